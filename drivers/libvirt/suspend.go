package libvirt

import (
	"context"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Pause stops the processors.
func (d *Driver) Pause(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch m.power {
	case hcp.PowerPaused:
		return drivers.Finished(drivers.NoteAlreadyPaused), nil
	case hcp.PowerRunning:
	default:
		return drivers.Task{}, notRunning
	}
	if err := m.mustBeUnlocked(ctx); err != nil {
		return drivers.Task{}, err
	}
	return drivers.Finished(""), fail(run(ctx, m.host, func(lv *golibvirt.Libvirt) error { return lv.DomainSuspend(m.dom) }), opChange)
}

// Suspend is libvirt's managed save. Its file goes with the next start, or with a
// forced stop, or with the machine.
func (d *Driver) Suspend(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch m.power {
	case hcp.PowerSuspended:
		return drivers.Finished(drivers.NoteAlreadySuspended), nil
	case hcp.PowerRunning:
	default:
		return drivers.Task{}, notRunning
	}
	if err := m.mustBeIdle(ctx); err != nil {
		return drivers.Task{}, err
	}
	if err := d.checkClose(drivers.WithReopen(ctx), m.place, hcp.StopGraceful); err != nil {
		return drivers.Task{}, err
	}
	task, err := d.send(ctx, m.place, "suspend", func(_ context.Context, lv *golibvirt.Libvirt) error {
		return lv.DomainManagedSave(m.dom, uint32(golibvirt.DomainSaveRunning))
	})
	return task, fail(err, opChange)
}

// Resume lets a machine run on.
func (d *Driver) Resume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch m.power {
	case hcp.PowerRunning:
		return drivers.Finished(drivers.NoteAlreadyRunning), nil
	case hcp.PowerPaused:
		return drivers.Finished(""), fail(d.unpause(ctx, m.place, m.state, m.reason), opChange)
	case hcp.PowerSuspended:
		_ = d.armBootCounter(ctx, m.host)
		task, err := d.wake(ctx, m.place)
		return task, fail(err, opStart)
	}
	return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_suspended", "the VM is stopped, not paused or suspended").WithHint("start it")
}

// unpause lets a machine continue whose memory is on the host.
func (d *Driver) unpause(ctx context.Context, p *place, state, reason int32) error {
	if isCrashed(state, reason) {
		return errGuestCrashed
	}
	if err := p.mustBeUnlocked(ctx); err != nil {
		return err
	}
	err := run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		if state == statePMSuspended {
			return lv.DomainPmWakeup(p.dom, 0)
		}
		return lv.DomainResume(p.dom)
	})
	if err == nil {
		d.syncClock(p)
	}
	return err
}

// wake reads the memory back. The guest keeps its address and asks for no new lease:
// those that are there go on to count.
func (d *Driver) wake(ctx context.Context, p *place) (drivers.Task, error) {
	if _, err := d.startNetworks(ctx, p); err != nil {
		return drivers.Task{}, err
	}
	if err := d.checkRBDBeforeStart(ctx, p); err != nil {
		return drivers.Task{}, err
	}
	return d.send(ctx, p, "resume", func(ctx context.Context, lv *golibvirt.Libvirt) error {
		brief, cancel := d.bounded(ctx)
		defer cancel()
		relock, err := d.unlockDomain(brief, p)
		if err != nil {
			return err
		}
		defer relock()
		if err := drivers.MaySend(ctx); err != nil {
			return err
		}
		_, err = lv.DomainCreateWithFlags(p.dom, 0)
		if err == nil {
			d.syncClock(p)
		}
		return err
	})
}
