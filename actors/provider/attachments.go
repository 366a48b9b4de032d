package provider

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// attachmentChecks paces the reads of which volumes VMs have attached. An inventory scan shows only their total size.
type attachmentChecks struct {
	suspects  map[hcp.VMID]suspect
	isRunning atomic.Bool
	// hasReadAll is set once every VM has been read in observe mode, which also finds volumes of one size that were swapped.
	hasReadAll atomic.Bool
}

// suspect is a VM whose disks have not had the recorded size since some time.
type suspect struct{ since, next time.Time }

// checkAttachments reads each suspect at once, and then at doubling intervals, because a foreign disk can stay for good.
func (a *Actor) checkAttachments(s sweep, now time.Time) {
	c := &a.attachments
	if a.deps.Attachments == nil || c.isRunning.Load() {
		return
	}
	var due []hcp.VMID
	suspects := map[hcp.VMID]suspect{}
	for _, o := range s.seen {
		vm := s.known[o.VM].VM
		if !volumes.IsAtRest(vm) || vm.Cluster != a.id || a.stale(vm.ID, s.moment) || o.DiskGiB == 0 || o.DiskGiB == vm.Shape().DiskGiB {
			continue
		}
		one, isKnown := c.suspects[vm.ID]
		if !isKnown {
			one.since = now
		}
		if !now.Before(one.next) {
			one.next, due = now.Add(min(now.Sub(one.since), volumeSearchInterval)), append(due, vm.ID)
		}
		suspects[vm.ID] = one
	}
	c.suspects = suspects
	readsAll := a.freezes().Observing() != nil && !c.hasReadAll.Load()
	if len(due) == 0 && !readsAll {
		return
	}
	c.isRunning.Store(true)
	go func(d drivers.Driver) {
		defer c.isRunning.Store(false)
		for _, id := range due {
			a.readAttachments(d, id)
		}
		if readsAll {
			c.hasReadAll.Store(a.readAllAttachments(d))
		}
	}(a.driver)
}

// readAllAttachments runs outside the actor's turn. It reports whether it could list the VMs.
func (a *Actor) readAllAttachments(d drivers.Driver) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.deps.Policy.CallTimeout)
	defer cancel()
	known, err := rowsOf(ctx, a.deps.Store, a.id, nil)
	for id, k := range known {
		if len(k.VM.AttachedVolumes()) > 0 {
			a.readAttachments(d, id)
		}
	}
	return err == nil
}

// readAttachments runs outside the actor's turn.
func (a *Actor) readAttachments(d drivers.Driver, id hcp.VMID) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.deps.Policy.CallTimeout)
	defer cancel()
	found, err := volumes.ReadAttachments(ctx, a.deps.Store, d, id, a.deps.Clock.Now())
	if err != nil {
		a.log.Debug("failed to read which volumes a VM has attached", "vm", id, "err", err)
	}
	if found != nil {
		a.deps.Attachments(id, *found)
	}
}
