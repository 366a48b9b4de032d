package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
)

func moveRoutes() []rest.Route {
	return []rest.Route{
		opsVMJobRoute("ops.vms.move", "/move", auth.OpsVMMove, "vm move", "Move a VM to another cluster of its zone", v1.MoveRequest{}, moveVM),
		opsVMJobRoute("ops.vms.confirm_move", "/confirm-move", auth.OpsVMMove, "vm move", "Confirm a move, and delete the VM's retired copy",
			nil, endMove(hcp.VerbConfirmMove)),
		opsVMJobRoute("ops.vms.roll_back_move", "/roll-back-move", auth.OpsVMMove, "vm move", "Roll back a move, and discard the changes made since",
			nil, endMove(hcp.VerbRollBackMove)),
	}
}

func moveVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.MoveRequest
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	to, err := c.ClusterNamed(in.ToCluster)
	if err != nil {
		return rest.Answer{}, catalog.InField(err, "/to_cluster")
	}
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.MoveVM(c.Ctx, attempt, k, to, in)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

func endMove(verb hcp.Verb) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		k, err := c.AnyVM()
		if err != nil {
			return rest.Answer{}, err
		}
		attempt := c.Attempt()
		a, err := s.Admission.EndMove(c.Ctx, attempt, k, verb)
		if a = c.NoteOutcome(attempt, a); err != nil {
			return rest.Answer{}, err
		}
		return c.Accepted(a), nil
	}
}

func pendingMove(vm hcp.VM) *v1.PendingMove {
	other := vm.Counterpart
	if other == nil {
		return nil
	}
	move := v1.PendingMove{State: v1.MoveLeftover, Cluster: other.Cluster, ProviderRef: other.Ref, Job: other.Job, Since: other.Since}
	switch {
	case vm.Activity == hcp.JobMove || vm.Activity == hcp.JobRollBackMove:
		move.State = v1.MoveInProgress
	case other.IsSource:
		move.State = v1.MoveUnconfirmed
	}
	return &move
}
