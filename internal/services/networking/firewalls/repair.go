package firewalls

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/persistence"
)

// retryInterval is the pause after a fault that does not pass by itself.
const retryInterval = time.Minute

// attempt is the last repair of a VM.
type attempt struct {
	facts facts
	dueAt time.Duration
}

// facts are what makes a repair due at once if it changes.
type facts struct {
	digest, host string
	isCapable    bool
}

// Repair applies what no job does, such as the deletion of a remote group's member, and repairs drift. The leader calls
// it at a short interval. The faults of single VMs are in their records.
func (s *Service) Repair(ctx context.Context) (failure error) {
	records, err := s.Syncer.Store.ListRecords(ctx, networking.RecordFirewall, "")
	if err != nil {
		return err
	}
	vms, err := networking.FirewalledVMs(ctx, s.reader(), "")
	if err != nil {
		return err
	}
	from := &networking.Firewalls{Reader: s.Syncer.CachingReader(), Withheld: s.Syncer.Withheld}
	tried, isCapable := map[hcp.VMID]attempt{}, map[hcp.ClusterID]bool{}
	var due []hcp.Known
	for _, k := range vms {
		vm := k.VM
		tried[vm.ID] = s.tried[vm.ID]
		if !isCreated(vm) {
			continue
		}
		if _, isRead := isCapable[vm.Cluster]; !isRead {
			isCapable[vm.Cluster] = networking.CheckFirewall(ctx, s.Syncer.Store, vm.Cluster) == nil
		}
		w, err := from.Wanted(ctx, vm)
		if err != nil {
			failure = cmp.Or(failure, fmt.Errorf("VM %s: %w", vm.ID, err))
			continue
		}
		if now := (facts{w.Digest, k.CurrentHost(), isCapable[vm.Cluster]}); now != tried[vm.ID].facts || s.Clock.Mono() >= tried[vm.ID].dueAt {
			due, tried[vm.ID] = append(due, k), attempt{facts: now}
		}
	}
	s.tried = tried
	if err := s.forget(ctx, records); err != nil {
		return err
	}
	for i, r := range s.askOwners(ctx, due) {
		a := tried[due[i].VM.ID]
		if r.err == nil && r.wait == 0 {
			a.dueAt = s.Clock.Mono() + s.DriftInterval
		} else if r.err != nil && ctx.Err() == nil && !hcp.AsError(r.err).Code.Entry().Retryable {
			a.dueAt = s.Clock.Mono() + min(retryInterval, s.DriftInterval)
		}
		tried[due[i].VM.ID] = a
		if r.err != nil && hcp.AsError(r.err).Reason == "frozen" {
			failure = cmp.Or(failure, s.noteCapability(ctx, due[i].VM.ID, a.facts.isCapable))
		}
	}
	return failure
}

// noteCapability reports from the cluster's last probe whether a VM is filtered, while a freeze keeps Apply from running.
func (s *Service) noteCapability(ctx context.Context, vm hcp.VMID, isCapable bool) error {
	return s.update(ctx, vm, func(state networking.FirewallState) networking.FirewallState {
		if !isCapable {
			state.Digest, state.Fault = "", faultOf(vm, hcp.FirewallOff(), state.Fault, s.Clock.Now())
		} else if state.Fault.IsOff() {
			state.Fault = nil
		}
		return state
	})
}

// forget deletes the records of the VMs that no longer have a firewall.
func (s *Service) forget(ctx context.Context, records []persistence.Record) error {
	for _, r := range slices.DeleteFunc(records, func(r persistence.Record) bool { _, has := s.tried[hcp.VMID(r.ID)]; return has }) {
		if err := s.Syncer.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}}); err != nil {
			return err
		}
	}
	return nil
}
