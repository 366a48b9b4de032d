package admission

import (
	"context"
	"encoding/json"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/moveplan"
)

// MoveVM plans a move and asks the VM's owner for it. The body of the response to a dry run is a v1.MovePlan, also if
// the plan has blockers.
func (s *Service) MoveVM(ctx context.Context, a *Attempt, k hcp.Known, to hcp.Cluster, in v1.MoveRequest) (answer hcp.Answer, err error) {
	for _, format := range []hcp.Format{hcp.FormatVMMoves, hcp.FormatCopyIDs} {
		if err := s.requireFormat(ctx, format, "VMs cannot be moved"); err != nil {
			return answer, err
		}
	}
	cmd := hcp.Command{Verb: hcp.VerbMove, Cluster: k.VM.Cluster, VM: k.VM.ID, Stop: StopOptions(v1.StopVM{TimeoutS: in.StopTimeoutS})}
	if err := s.refuseFrozen(ctx, a, cmd); err != nil {
		return answer, err
	}
	plan, err := s.planMove(ctx, a, moveplan.Facts{Request: in, VM: k, To: to})
	if err != nil {
		return answer, err
	}
	if len(plan.Blockers) == 0 {
		cmd.Move = &plan.Move
		if answer, err = s.Send(ctx, a, cmd); err != nil || !a.DryRun {
			return answer, err
		}
	} else if !a.DryRun {
		return s.replayOr(ctx, a.Request, plan.Refusal())
	}
	body, err := json.Marshal(plan.MovePlan)
	return hcp.Answer{Status: http.StatusOK, Body: body, VM: k.VM.ID, DryRun: true}, err
}

// EndMove sends hcp.VerbConfirmMove or hcp.VerbRollBackMove. Both change the VM's other cluster too.
func (s *Service) EndMove(ctx context.Context, a *Attempt, k hcp.Known, verb hcp.Verb) (hcp.Answer, error) {
	if err := s.requireFormat(ctx, hcp.FormatVMMoves, "VMs cannot be moved"); err != nil {
		return hcp.Answer{}, err
	}
	if other := k.VM.Counterpart; other != nil {
		if err := s.refuseFrozen(ctx, a, hcp.Command{Verb: verb, Cluster: other.Cluster, VM: k.VM.ID}); err != nil {
			return hcp.Answer{}, err
		}
	}
	return s.Send(ctx, a, hcp.Command{Verb: verb, Cluster: k.VM.Cluster, VM: k.VM.ID})
}

// planMove completes the facts. A hypervisor that does not respond is a blocker, so that the others are still listed.
func (s *Service) planMove(ctx context.Context, a *Attempt, f moveplan.Facts) (plan moveplan.Plan, err error) {
	if err := s.readZone(ctx, &f); err != nil {
		return plan, err
	}
	if err := s.readSubnets(ctx, &f); err != nil {
		return plan, err
	}
	if f.CanAskSource() {
		f.Source, f.SourceErr = askAbout[moveplan.Source](ctx, s, a, hcp.VerbClusterCheckSource, f.VM.VM)
	}
	if f.CanAskTarget() {
		f.Target, f.TargetErr = askAbout[moveplan.Target](ctx, s, a, hcp.VerbClusterCheckTarget, moveplan.Make(f).Moved)
	}
	for _, err := range []error{f.SourceErr, f.TargetErr} {
		if hcp.IsCode(err, hcp.CodeUnavailable) { // HCP itself failed, and the client will retry.
			return plan, err
		}
	}
	return moveplan.Make(f), nil
}

// readZone adds the facts that the store has.
func (s *Service) readZone(ctx context.Context, f *moveplan.Facts) error {
	vm := f.VM.VM
	pic, err := s.Catalog.Infra.Get(ctx, true)
	if err != nil {
		return err
	}
	zone, err := s.Catalog.Zones.Fresh(ctx, string(vm.Zone))
	if err != nil {
		return err
	}
	f.From, f.Candidates = pic.Clusters[vm.Cluster], pic.Candidates([]hcp.Zone{zone.Value})
	networks, err := s.Catalog.Networks.List(ctx)
	for _, n := range networks {
		f.Networks = append(f.Networks, n.Value)
	}
	if err == nil && vm.Group != nil {
		f.Members, err = s.seatsOf(ctx, *vm.Group, f.To.ID)
	}
	return err
}

// readSubnets adds the VM's subnets and the names of its security groups.
func (s *Service) readSubnets(ctx context.Context, f *moveplan.Facts) error {
	vm := f.VM.VM
	for _, nic := range vm.NICs {
		if !nic.IsOnSubnet() {
			continue
		}
		if n, err := s.findSubnet(ctx, vm, string(nic.Network)); err != nil {
			return err
		} else if n != nil {
			f.Subnets = append(f.Subnets, n.Network)
		}
	}
	var err error
	if vm.IsOnSubnet() && !vm.NoPortSecurity {
		if f.FirewallObstacle, err = s.firewallObstacle(ctx, vm); err != nil {
			return err
		}
	}
	_, f.SecurityGroups, err = s.resolveSecurityGroups(ctx, vm.Project, vm.SecurityGroups)
	return err
}

// seatsOf lists the members of a group, and the hosts that their moves to a cluster have chosen. The store checks the
// rule only at the switch, which would waste a whole copy.
func (s *Service) seatsOf(ctx context.Context, group hcp.GroupPin, to hcp.ClusterID) ([]hcp.GroupMember, error) {
	members, err := s.Store.GroupMembers(ctx, group.ID, "")
	if err != nil || group.Rule != hcp.RuleAntiAffinity {
		return members, err
	}
	var incoming []hcp.GroupMember
	for _, m := range members {
		st, err := s.Store.LoadVM(ctx, m.VM)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
		if c := st.VM.Counterpart; c != nil && c.Cluster == to {
			incoming = append(incoming, hcp.GroupMember{Group: group.ID, VM: m.VM, Cluster: to, Host: c.Host, IsIncoming: true})
		}
	}
	return append(members, incoming...), nil
}

// askAbout puts a question about a VM to the owner of vm.Cluster.
func askAbout[T any](ctx context.Context, s *Service, a *Attempt, verb hcp.Verb, vm hcp.VM) (*T, error) {
	answer, err := s.Send(ctx, a, hcp.Command{Verb: verb, Cluster: vm.Cluster, Create: &hcp.CreateVM{VM: vm}})
	if err != nil {
		return nil, err
	}
	var result T
	if err := json.Unmarshal(answer.Body, &result); err != nil {
		return nil, err
	}
	return &result, nil
}
