// Package firewalls keeps the firewalls of hypervisors in line with the security groups of their VMs. Only the owner of a
// VM's cluster writes, in Service.Apply. Jobs ask for that in Service.Enforce, and the leader in Service.Repair.
package firewalls

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/persistence"
)

// Service is safe for concurrent use, except for Repair.
type Service struct {
	Syncer *netsync.Syncer
	Clock  clock.Clock
	// Send routes a command to the owner of its cluster.
	Send          func(context.Context, hcp.Command) (hcp.Answer, error)
	DriftInterval time.Duration
	Log           *slog.Logger
	IDs           ident.Source
	// PublishEvents and CountRepair are called for each firewall that was changed outside HCP and has been repaired.
	PublishEvents func()
	CountRepair   func()

	turns drivers.Turns // by VM
	tried map[hcp.VMID]attempt
}

func (s *Service) reader() netsync.Reader { return netsync.Reader{Store: s.Syncer.Store} }

func (s *Service) update(ctx context.Context, vm hcp.VMID, next func(networking.FirewallState) networking.FirewallState) error {
	return netsync.UpdateRecord(ctx, s.Syncer.Store, networking.RecordFirewall, string(vm), next)
}

// isCreated is false while the VM's create has yet to apply its firewall, and for a VM that is being deleted.
func isCreated(vm hcp.VM) bool {
	return vm.Ref != nil && !vm.CreateIntent && vm.Holding && vm.Lifecycle != hcp.LifecycleDeleting
}

// Apply implements drivers.ApplyFirewall. It reads the store in the VM's turn, so the last call decides.
func (s *Service) Apply(ctx context.Context, cluster hcp.ClusterID, id hcp.VMID, d drivers.FirewallSetter) (time.Duration, error) {
	release, err := s.turns.Take(ctx, string(id))
	if err != nil {
		return 0, hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "an earlier change of the VM's firewall has not finished").WithCause(err)
	}
	defer release()
	k, w, err := s.begin(ctx, id)
	switch {
	case err != nil:
		return 0, err
	case k.VM.Cluster != cluster || w.Digest == "":
		return 0, hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "the VM is being created, moved or deleted")
	}
	var changes []string
	noting := drivers.WithFirewallChanges(ctx, func(change string) { changes = append(changes, change) })
	wait, failure := d.SetFirewall(noting, id, hcp.ProviderRef{ID: k.VM.Ref.ID, Host: k.CurrentHost()}, w.Firewall)
	if failure == nil && w.Obstacle != "" {
		failure = networking.Unenforceable(k.VM.Name, w.Obstacle)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	wasInForce := false
	err = s.update(ctx, id, func(state networking.FirewallState) networking.FirewallState {
		wasInForce = state.Digest == w.Digest
		switch {
		case failure != nil:
			state.Digest, state.Fault = "", faultOf(id, failure, state.Fault, s.Clock.Now())
		case wait == 0:
			state = networking.FirewallState{Digest: w.Digest}
			if len(w.Groups) > 0 {
				state.Groups = w.Groups
			}
		case !state.Fault.IsOff(): // That one lasts until the hypervisor filters again.
			state.Digest, state.Fault = "", nil
		}
		return state
	})
	if wasInForce && len(changes) > 0 && k.VM.Activity == "" { // A job may have replaced the VM or its NICs.
		s.reportRepair(ctx, k.VM, changes)
	}
	if failure != nil {
		return 0, failure
	}
	return wait, err
}

// recordTimeout bounds the record of a call, which may have used up its own time.
const recordTimeout = 5 * time.Second

// begin returns a firewall that it has read after the VM's record showed the change as unconfirmed. A job that commits
// later therefore never mistakes the record for proof. The firewall is zero if the VM needs none.
func (s *Service) begin(ctx context.Context, id hcp.VMID) (k hcp.Known, w networking.WantedFirewall, err error) {
	for isRecorded := false; !isRecorded && err == nil; {
		if k, err = s.reader().VM(ctx, string(id)); err != nil || !k.VM.HasFirewall() || !isCreated(k.VM) {
			return k, networking.WantedFirewall{}, err
		}
		from := &networking.Firewalls{Reader: s.reader(), Withheld: s.Syncer.Withheld}
		if w, err = from.Wanted(ctx, k.VM); err != nil {
			return k, w, err
		}
		if err = s.checkNotFrozen(ctx, k.VM); err != nil {
			return k, w, err
		}
		err = s.update(ctx, id, func(state networking.FirewallState) networking.FirewallState {
			next := state
			if state.Digest != w.Digest {
				next.Digest, next.Unsure = "", unsure(state, w)
			}
			isRecorded = reflect.DeepEqual(next, state)
			return next
		})
	}
	return k, w, err
}

// checkNotFrozen follows the read of the firewall, so that no change which was made during a freeze is written.
func (s *Service) checkNotFrozen(ctx context.Context, vm hcp.VM) error {
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, s.Syncer.Store, persistence.RecordFreeze, "")
	if hcp.Freezes(freezes).Of(vm.Cluster, vm.Project, hcp.JobSetSecurityGroups) != nil {
		return hcp.Errorf(hcp.CodeProviderUnavailable, "frozen", "an operator has frozen changes to the VM")
	}
	return err
}

// unsure returns the sorted addresses whose memberships on the hypervisor may not be the wanted ones.
func unsure(state networking.FirewallState, w networking.WantedFirewall) []netip.Addr {
	type membership struct {
		group string
		ip    netip.Addr
	}
	differs := map[membership]bool{}
	for _, groups := range []map[string][]netip.Addr{state.Groups, w.Groups} {
		for group, members := range groups {
			for _, ip := range members {
				differs[membership{group, ip}] = !differs[membership{group, ip}]
			}
		}
	}
	maps.DeleteFunc(differs, func(_ membership, isDifferent bool) bool { return !isDifferent })
	all := slices.Clone(state.Unsure)
	for m := range differs {
		all = append(all, m.ip)
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

// faultOf keeps the finding that the firewall is off through an outage, which does not refute it.
func faultOf(vm hcp.VMID, err error, last *networking.FirewallFault, now time.Time) *networking.FirewallFault {
	e := hcp.AsError(err)
	if last != nil && last.Reason == e.Reason || last.IsOff() && e.Code.Entry().Retryable {
		return last
	}
	fault := &networking.FirewallFault{VM: vm, Reason: e.Reason, Message: e.Message, Since: now}
	if e.Err != nil {
		fault.Cause = e.Err.Error()
	}
	return fault
}
