package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

func moveRoutes() []Route {
	return []Route{
		opsVMJobRoute("ops.vms.move", "/move", auth.OpsVMMove, "vm move", "Move a VM to another cluster of its zone", v1.MoveRequest{}, (*Server).moveVM),
		opsVMJobRoute("ops.vms.confirm_move", "/confirm-move", auth.OpsVMMove, "vm move", "Confirm a move, and delete the VM's retired copy",
			nil, endMove(hcp.VerbConfirmMove)),
		opsVMJobRoute("ops.vms.roll_back_move", "/roll-back-move", auth.OpsVMMove, "vm move", "Roll back a move, and discard the changes made since",
			nil, endMove(hcp.VerbRollBackMove)),
	}
}

func (s *Server) moveVM(c *call) (answer, error) {
	var in v1.MoveRequest
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	to, err := c.clusterNamed(in.ToCluster)
	if err != nil {
		return answer{}, catalog.InField(err, "/to_cluster")
	}
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.MoveVM(c.ctx, attempt, k, to, in)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func endMove(verb hcp.Verb) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		k, err := c.anyVM()
		if err != nil {
			return answer{}, err
		}
		attempt := c.attempt()
		a, err := s.Admission.EndMove(c.ctx, attempt, k, verb)
		if a = c.noteOutcome(attempt, a); err != nil {
			return answer{}, err
		}
		return c.accepted(a), nil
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
