package vm

import (
	"context"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// checkMoveUnfinished keeps a move from overwriting or deleting a target that has been in service.
func (w *worker) checkMoveUnfinished(ctx context.Context) saga.Result {
	switch finished, err := findFinishedMove(ctx, w.input(w.run.Step, saga.Change{})); {
	case err != nil:
		return saga.Fail(err)
	case finished != nil:
		return saga.Fail(hcp.Errorf(hcp.CodeConflict, engine.DatabaseRestored,
			"HCP's database was restored to a time when this move had not ended; the VM is already on the target, and stays there").
			WithHint("an operator can check the VM, and then confirm the move")).With(*finished)
	}
	return saga.Result{}
}

// findFinishedMove asks both hypervisors whether a move has put its target into service without the store knowing. If
// so, the change makes the target the VM. Otherwise the target has no data of its own, and the job can go on.
func findFinishedMove(ctx context.Context, in saga.Input) (finished *saga.Change, err error) {
	c := in.VM.Counterpart
	if c == nil {
		return nil, nil
	}
	remote, err := in.Mover.Remote(ctx)
	if err != nil {
		return nil, err
	}
	from, to := vmCopy{in.Driver, in.VM.ID, in.VM.Ref}, vmCopy{remote.Driver, in.VM.ID, c.Ref}
	if c.IsSource {
		from, to = to, from
	}
	original, err := from.get(ctx)
	isStartingTarget := c.IsSource && in.Job.Phase == hcp.PhaseForward
	if err != nil || original != nil && (!original.Retired || isStartingTarget) {
		return nil, err
	}
	moved, err := to.find(ctx)
	if err != nil || moved == nil || moved.Retired && original != nil {
		return nil, err
	}
	return &saga.Change{Edit: func(vm *hcp.VM) {
		if !vm.Counterpart.IsSource {
			*vm = vm.Switched()
		}
		vm.Ref = &moved.Ref
		if original == nil { // It may have been lost before the copy was complete.
			markIfUnfinished(vm, in, *moved)
		}
	}}, nil
}

// vmCopy is the source or the target of a move.
type vmCopy struct {
	driver drivers.Driver
	vm     hcp.VMID
	ref    *hcp.ProviderRef
}

// get returns nil if the copy does not exist.
func (c vmCopy) get(ctx context.Context) (*drivers.Observation, error) {
	if c.ref == nil {
		return nil, nil
	}
	switch obs, err := c.driver.Get(ctx, *c.ref); {
	case hcp.IsCode(err, hcp.CodeNotFound), err == nil && !obs.Marked(c.vm):
		return nil, nil
	case err != nil:
		return nil, err
	default:
		return &obs, nil
	}
}

// find is get for a copy whose provider ID the store may not know.
func (c vmCopy) find(ctx context.Context) (*drivers.Observation, error) {
	if obs, err := c.get(ctx); obs != nil || err != nil {
		return obs, err
	}
	refs, err := c.driver.Find(ctx, c.vm)
	if err != nil || len(refs) == 0 {
		return nil, err
	}
	c.ref = &refs[0]
	return c.get(ctx)
}
