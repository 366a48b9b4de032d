package firewalls

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

// parallel is how many VMs of one cluster a caller updates at once.
const parallel = 8

// change is what a job does to firewalls.
type change struct {
	project hcp.ProjectID
	// vm and the members of group must enforce the change. Other VMs only have to know the groups of addresses.
	vm        hcp.VMID
	group     string
	addresses []netip.Addr
	// isRollback is set if the job only takes back what it may have written.
	isRollback bool
}

// changeOf is zero for a kind that has no effect on firewalls.
func changeOf(ctx context.Context, r netsync.Reader, id string) (change, error) {
	switch {
	case hcp.IsID(hcp.KindVM, id):
		k, err := r.VM(ctx, id)
		c := change{project: k.VM.Project, vm: k.VM.ID}
		for _, nic := range k.VM.NICs {
			for _, text := range []string{nic.Address, nic.Address6} {
				if address, err := netip.ParsePrefix(text); err == nil {
					c.addresses = append(c.addresses, address.Addr())
				}
			}
		}
		return c, err
	case hcp.IsID(hcp.IDKindOf(networking.KindSecurityGroup), id):
		o, _, err := netsync.Load[networking.SecurityGroupSpec, struct{}](ctx, r, id)
		return change{project: o.Project, group: id}, err
	case hcp.IsID(hcp.IDKindOf(networking.KindRule), id):
		o, isWanted, err := netsync.Load[networking.RuleSpec, struct{}](ctx, r, id)
		return change{project: o.Project, group: o.Spec.Group, isRollback: !isWanted && o.State == hcp.ResourceCreating}, err
	}
	return change{}, nil
}

func (c change) binds(vm hcp.VM) bool {
	return vm.ID == c.vm || slices.Contains(vm.SecurityGroups, c.group)
}

// Enforce implements netsync.Model.Enforce. It waits only for the VMs that the job's change concerns.
func (s *Service) Enforce(ctx context.Context, id string) error {
	c, err := changeOf(ctx, s.reader(), id)
	if err != nil || c.project == "" {
		return err
	}
	behind, err := s.behind(ctx, c)
	if err != nil {
		return err
	}
	var wait time.Duration
	for i, r := range s.askOwners(ctx, behind) {
		vm := behind[i].VM
		switch {
		case r.err == nil:
			wait = max(wait, r.wait)
		case hcp.IsCode(r.err, hcp.CodeNotFound): // A VM that is gone passes no traffic.
		case ctx.Err() != nil || hcp.AsError(r.err).Code.Entry().Retryable:
			err = cmp.Or(err, error(hcp.Errorf(hcp.CodeProviderUnavailable, hcp.ReasonNetworkProvider,
				"the firewall of VM %s has not been updated: %s", vm.Name, hcp.AsError(r.err).Message).
				WithDetail("vm_id", string(vm.ID)).WithCause(r.err)))
		case hcp.IsCode(r.err, hcp.CodeFeatureNotSupported) && (c.isRollback || !c.binds(vm)): // It has been stored.
		default:
			e := *hcp.AsError(r.err)
			e.Message = fmt.Sprintf("the firewall of VM %s has not been updated: %s", vm.Name, e.Message)
			return e.WithDetail("vm_id", string(vm.ID))
		}
	}
	if err == nil && wait > 0 {
		return kind.Pending{After: wait}
	}
	return err
}

// behind returns the VMs that have yet to confirm a change.
func (s *Service) behind(ctx context.Context, c change) (found []hcp.Known, _ error) {
	vms, err := networking.FirewalledVMs(ctx, s.reader(), c.project)
	if err != nil {
		return nil, err
	}
	from := &networking.Firewalls{Reader: s.Syncer.CachingReader(), Withheld: s.Syncer.Withheld}
	for _, k := range vms {
		if !isCreated(k.VM) || !c.binds(k.VM) && len(c.addresses) == 0 {
			continue
		}
		w, err := from.Wanted(ctx, k.VM)
		if err != nil {
			return nil, err
		}
		state, err := networking.FirewallStateOf(ctx, s.reader(), k.VM.ID)
		if err != nil {
			return nil, err
		}
		isChanged := func(ip netip.Addr) bool { return slices.Contains(c.addresses, ip) }
		if state.Digest != w.Digest && (c.binds(k.VM) || slices.ContainsFunc(unsure(state, w), isChanged)) {
			found = append(found, k)
		}
	}
	return found, nil
}

type result struct {
	wait time.Duration
	err  error
}

// askOwners has the firewalls applied. A cluster that hangs delays no other.
func (s *Service) askOwners(ctx context.Context, vms []hcp.Known) []result {
	results, byCluster := make([]result, len(vms)), map[hcp.ClusterID][]int{}
	for i, k := range vms {
		byCluster[k.VM.Cluster] = append(byCluster[k.VM.Cluster], i)
	}
	var clusters errgroup.Group
	for _, indexes := range byCluster {
		clusters.Go(func() error {
			var calls errgroup.Group
			calls.SetLimit(parallel)
			for _, i := range indexes {
				calls.Go(func() error {
					results[i].wait, results[i].err = s.askOwner(ctx, vms[i])
					return nil
				})
			}
			return calls.Wait()
		})
	}
	_ = clusters.Wait() // The results have the errors.
	return results
}

func (s *Service) askOwner(ctx context.Context, k hcp.Known) (wait time.Duration, err error) {
	if !k.Reachable() {
		return 0, hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "its hypervisor is unreachable")
	}
	answer, err := s.Send(ctx, hcp.Command{Verb: hcp.VerbClusterFirewall, Cluster: k.VM.Cluster, VM: k.VM.ID})
	if err != nil {
		return 0, err
	} else if answer.Fault != nil {
		return 0, answer.Fault.Error()
	}
	err = json.Unmarshal(answer.Body, &wait)
	return wait, err
}
