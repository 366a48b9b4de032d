package vsphere

import (
	"context"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Suspend writes the memory to disk.
func (d *Driver) Suspend(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch power(m.Runtime) {
	case hcp.PowerSuspended:
		return drivers.Finished(drivers.NoteAlreadySuspended), nil
	case hcp.PowerStopped, hcp.PowerPaused:
		return drivers.Task{}, notRunning
	}
	res, err := methods.SuspendVM_Task(ctx, d.api.changes, &types.SuspendVM_Task{This: m.Self})
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	return promised(res.Returnval, nil, opTaskOther)
}

// Resume lets a suspended machine run on; to the vCenter that is a power on. One that is
// held by an I/O error retries the failed operation.
func (d *Driver) Resume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch power(m.Runtime) {
	case hcp.PowerRunning:
		return drivers.Finished(drivers.NoteAlreadyRunning), nil
	case hcp.PowerPaused:
		return d.answer(ctx, m, "Retry")
	case hcp.PowerStopped:
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_suspended", "the VM is stopped, not suspended")
	}
	res, err := methods.PowerOnVM_Task(ctx, d.api.changes, &types.PowerOnVM_Task{This: m.Self})
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	return promised(res.Returnval, nil, opTaskStart)
}
