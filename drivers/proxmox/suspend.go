package proxmox

import (
	"context"
	"net/url"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	opTaskSuspend = "suspend"
	opTaskResume  = "resume"
)

var notRunning = hcp.Errorf(hcp.CodeConflict, "not_running", "the VM is not running").WithHint("start it first")

// Pause stops the processors.
func (d *Driver) Pause(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return d.hold(ctx, tok, ref, hcp.PowerPaused, drivers.NoteAlreadyPaused, nil)
}

// Suspend saves the memory into a volume of the machine's own storage.
func (d *Driver) Suspend(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return d.hold(ctx, tok, ref, hcp.PowerSuspended, drivers.NoteAlreadySuspended, url.Values{"todisk": {"1"}})
}

func (d *Driver) hold(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, want hcp.Power, note string, params url.Values) (drivers.Task, error) {
	return d.switching(ctx, tok, ref, func(ctx context.Context, m *machine, s state) (drivers.Task, error) {
		if s.power() == want {
			return drivers.Finished(note), nil
		}
		kind := "qmsuspend"
		if want == hcp.PowerPaused {
			kind = "qmpause"
		}
		if t, is := d.underWay(ctx, m, opTaskSuspend, kind); is {
			return t, nil
		}
		if s.power() != hcp.PowerRunning {
			return drivers.Task{}, notRunning
		}
		if err := m.mustRest(); err != nil {
			return drivers.Task{}, err
		}
		if want == hcp.PowerSuspended && s.HA.Managed.isSet() {
			return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "ha_managed", "a VM managed by the hypervisor's high availability (HA) cannot be suspended")
		}
		return d.order(ctx, m, opTaskSuspend, "suspend", params)
	})
}

// Resume lets a machine run on. Proxmox starts one whose memory was saved, and
// finds the memory by itself.
func (d *Driver) Resume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return d.switching(ctx, tok, ref, func(ctx context.Context, m *machine, s state) (drivers.Task, error) {
		switch s.power() {
		case hcp.PowerRunning:
			return drivers.Finished(drivers.NoteAlreadyRunning), nil
		case hcp.PowerPaused, hcp.PowerSuspended:
		default:
			return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_suspended", "the VM is stopped, not paused or suspended").WithHint("start it")
		}
		if t, is := d.underWay(ctx, m, opTaskResume, "qmresume", "qmstart"); is {
			return t, nil
		}
		return d.order(ctx, m, opTaskResume, s.wakeVerb(), nil)
	})
}
