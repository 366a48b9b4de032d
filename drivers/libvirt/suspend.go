package libvirt

import (
	"context"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp"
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
	task, err := d.send(ctx, m.place, "suspend", func(_ context.Context, lv *golibvirt.Libvirt) error {
		return lv.DomainManagedSave(m.dom, uint32(golibvirt.DomainSaveRunning))
	})
	return task, fail(err, opChange)
}

// mustBeIdle: an order of a moment ago may still be under way, perhaps from before a
// restart of this process. Another one would queue behind it.
func (m *machine) mustBeIdle(ctx context.Context) error {
	is, err := isAtWork(ctx, m.place)
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	if is {
		return busy
	}
	return nil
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
		if err := m.mustBeIdle(ctx); err != nil { // paused because its memory is being written
			return drivers.Task{}, err
		}
		return drivers.Finished(""), fail(run(ctx, m.host, func(lv *golibvirt.Libvirt) error { return lv.DomainResume(m.dom) }), opChange)
	case hcp.PowerSuspended:
		task, err := d.wake(ctx, m.place)
		return task, fail(err, opStart)
	}
	return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_suspended", "the VM is stopped, not paused or suspended").WithHint("start it")
}

// wake reads the memory back. The guest keeps its address and asks for no new lease:
// those that are there go on to count.
func (d *Driver) wake(ctx context.Context, p *place) (drivers.Task, error) {
	if state, _, err := domainState(ctx, p); err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	} else if state == statePMSuspended { // the guest went to sleep by itself
		return drivers.Finished(""), run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return lv.DomainPmWakeup(p.dom, 0) })
	}
	if _, err := d.startNetworks(ctx, p); err != nil {
		return drivers.Task{}, err
	}
	return d.send(ctx, p, "resume", func(_ context.Context, lv *golibvirt.Libvirt) error {
		_, err := lv.DomainCreateWithFlags(p.dom, 0)
		return err
	})
}
