package provider

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

func (a *Actor) onSwept(s sweep) {
	a.isSweeping = false
	a.noteSweep(s)
	a.noteSettled(s)
	now := a.deps.Clock.Now()
	a.sweepAgain(s, now)
	faultlog.Warn(a.log, s.err, "inventory scan failed")
	if s.err != nil {
		s.index.DiscardListing()
		if !a.first.isOver { // work waits for it
			a.first.retryAfter = min(a.deps.Policy.InventoryInterval, max(2*a.first.retryAfter, time.Second))
			a.nextSweep = now.Add(a.first.retryAfter)
		}
		if isAway(s.err) {
			a.probe(nil)
		}
		return
	}
	if s.limit != nil {
		a.setLimit(*s.limit)
	}
	at, copied := layoutOf(a.id, s.seen), []hcp.VMID{}
	for i := range s.seen {
		o := s.seen[i]
		vm := s.known[o.VM].VM
		switch {
		case vm.ID == "":
		case at.isCopy(vm, o.Ref):
			if a.reportsCopy(vm, o.Ref, s.moment) {
				copied = append(copied, vm.ID)
			}
		case a.stale(o.VM, s.moment):
		default:
			if at.isOwn(vm, o.Ref) {
				a.note(vm, o, s.began)
			}
			a.judge(vm, &o, s.began)
		}
	}
	a.storeRemovedHosts(s, at)
	a.judgeGroups(s, at)
	a.storeHalted(s, at)
	a.checkCounterparts(s)
	a.tellCopies(copied, len(s.unreached) == 0)
	a.searchVolumesIfDue(now)
	a.checkAttachments(s, now)
	for id, instead := range s.confirmed {
		if a.stale(id, s.moment) {
			continue
		}
		if o := *cmp.Or(s.known[id].Observed, &hcp.Observed{}); !o.Missing {
			o.SeenAt = o.At
			o.VM, o.Cluster, o.Missing, o.At = id, a.id, true, s.began
			a.fresh[id] = o
		}
		if instead == nil {
			instead = soleCarrier(s.seen, id)
		}
		vm, hasChangedID := s.known[id].VM, instead != nil && instead.Marked(id)
		if !isKnownMissing(vm) || hasChangedID != vm.HasChangedID() || vm.HasDriftToReport(nil) { // a notice that came during a job was dropped
			a.deps.VMs.Notice(id, instead, true, false, s.began)
		}
	}
	a.forget(s)
	a.flush()
}

func isKnownMissing(vm hcp.VM) bool {
	return slices.ContainsFunc(vm.Conditions, func(c hcp.Condition) bool { return c.Type == "missing" })
}

// mutation is the end of a mutating call of ours.
type mutation struct {
	moment int64
	at     time.Time
}

// forget drops what is remembered of VMs that are gone, and of calls that ended
// before any read that may still be out began.
func (a *Actor) forget(s sweep) {
	for id, k := range s.known {
		if k.Observed == nil { // A move drops the row too.
			delete(a.stored, keyOf(id)) // of a VM made meanwhile one row is written once more
		}
	}
	dropGone(a.stored, s)
	dropGone(a.stats.own, s)
	oldest := a.deps.Clock.Now().Add(-2 * a.deps.Policy.CallTimeout)
	for id, m := range a.mutated {
		if m.moment <= s.moment && m.at.Before(oldest) {
			delete(a.mutated, id)
		}
	}
}

// stale reports whether a call of ours may have overtaken an observation whose
// read began at that moment.
func (a *Actor) stale(vm hcp.VMID, moment int64) bool {
	return a.mutating[vm] > 0 || a.mutated[vm].moment > moment
}

// judge tells the VM's actor what its record does not say.
func (a *Actor) judge(vm hcp.VM, o *drivers.Observation, at time.Time) {
	switch {
	case vm.Activity.TakesSlot() && needsRestart(vm, *o) && a.mayRestart(vm, o.Ref.Host): // The job may only be waiting.
		a.deps.Restart(vm.ID, o, at)
	case vm.Activity != "":
	case vm.Lifecycle == hcp.LifecycleError || vm.Lifecycle == hcp.LifecycleDeleted:
		if vm.IsLate(o.Ref.ID, a.deps.Clock.Now()) {
			a.deps.VMs.Notice(vm.ID, o, false, true, at)
		}
	case vm.Lifecycle != hcp.LifecycleActive:
	case needsRestart(vm, *o) && a.mayRestart(vm, o.Ref.Host):
		a.deps.Restart(vm.ID, o, at)
	case needsNotice(vm, *o, at):
		a.deps.VMs.Notice(vm.ID, o, false, false, at)
	}
}

func needsRestart(vm hcp.VM, o drivers.Observation) bool {
	return vm.WantsAutoRestart() && RunAfter(vm, o).Interrupted
}

func needsNotice(vm hcp.VM, o drivers.Observation, at time.Time) bool {
	return o.Power != vm.Power || o.IOError || o.HAFailed || len(vm.Conditions) > 0 || wantsReconcile(vm) ||
		o.PanickedAt.After(vm.PanickedAt) || vm.AutoRestart && NextRun(vm.LastRun, o) != vm.LastRun ||
		vm.HasDriftToReport(new(ObservedOf(o, at)))
}

// wantsReconcile reports whether the VM's actor may do something about its power.
func wantsReconcile(vm hcp.VM) bool {
	return vm.DriftsPower() && vm.Reconcile.OfPower() != hcp.DriftReport
}

// ObservedOf converts an observation whose read began at that time. It leaves the cluster unset.
func ObservedOf(o drivers.Observation, at time.Time) hcp.Observed {
	return hcp.Observed{VM: o.VM, Power: o.Power, Host: o.Ref.Host, VCPUs: o.VCPUs, MemoryMiB: o.MemoryMiB,
		DiskGiB: o.DiskGiB, Disks: o.Disks, Addresses: o.Addresses, HAManaged: o.HAManaged, At: at}
}

func (a *Actor) rowOf(o drivers.Observation, at time.Time) hcp.Observed {
	row := ObservedOf(o, at)
	row.Cluster = a.id
	return row
}

// note keeps an observation for the store when it says anything new. Unchanged values are new if
// the stored row is too old to count as drift of vm, which is the zero value when it was not read, or as a sighting.
func (a *Actor) note(vm hcp.VM, o drivers.Observation, at time.Time) {
	a.trackForStats(o)
	row := a.rowOf(o, at)
	last, ok := a.lastObserved(o.VM)
	old := row
	old.At = time.Unix(0, last.at)
	if ok && !clock.IsFuture(old.At, at) && last.digest == summarize(row).digest && !needsSighting(vm, old.At, a.settled.resumedAt, at) &&
		slices.Equal(hcp.Known{VM: vm, Observed: &old}.Drift(), hcp.Known{VM: vm, Observed: &row}.Drift()) {
		return
	}
	a.fresh[o.VM] = row
	a.settled.unsettle(o.VM)
}

// storeTimeout bounds one write of observations.
const storeTimeout = 10 * time.Second

// look reads one VM, or sweeps when the hint names none.
func (a *Actor) look(vm hcp.VMID) {
	if a.driver == nil || !a.reach.Reachable {
		return
	}
	if vm == "" {
		a.sweepSoon()
		return
	}
	d, store, began, moment := a.driver, a.deps.Store, a.deps.Clock.Now(), a.moment
	timeout := a.deps.Policy.CallTimeout
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		k, err := store.GetVM(ctx, "", string(vm))
		if err != nil || k.VM.Ref == nil || k.VM.Cluster != a.id {
			return
		}
		o, err := d.Get(ctx, *k.VM.Ref)
		if err != nil || !o.Marked(vm) {
			return // the sweep weighs absence
		}
		a.self.Tell(looked{o, k, began, moment})
	}()
}

// looked is the answer of a look.
type looked struct {
	obs    drivers.Observation
	known  hcp.Known
	began  time.Time
	moment int64
}

func (a *Actor) onLooked(m looked) {
	if a.stale(m.obs.VM, m.moment) {
		return
	}
	a.note(m.known.VM, m.obs, m.began)
	a.judge(m.known.VM, &m.obs, m.began)
}

// flush stores what is new, in one batch.
func (a *Actor) flush() {
	if a.isStoring || len(a.fresh) == 0 {
		return
	}
	a.isStoring = true
	rows := make([]hcp.Observed, 0, len(a.fresh))
	for _, o := range a.fresh {
		rows = append(rows, o)
	}
	a.fresh = map[hcp.VMID]hcp.Observed{}
	by, awaiting := a.governor(), a.awaiting
	a.awaiting = nil
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
		defer cancel()
		err := a.deps.Store.PutObserved(ctx, by, rows)
		a.self.Tell(storedRows{rows, err})
		for _, stored := range awaiting {
			stored <- err
		}
	}()
}

func (a *Actor) onStored(m storedRows) {
	a.isStoring = false
	for _, o := range m.rows {
		a.settled.unsettle(o.VM) // A scan may have read the row just before this write.
	}
	faultlog.Error(a.log, m.err, "failed to save inventory results")
	if m.err != nil {
		a.leaveIfFenced(m.err)
		return // the next sweep sees them again
	}
	for _, o := range m.rows {
		a.stored[keyOf(o.VM)] = summarize(o)
	}
	if len(a.awaiting) > 0 {
		a.flush()
	}
}

// setLimit stores how much may be claimed, when it changed.
func (a *Actor) setLimit(limit hcp.Sizes) {
	if a.isShut || a.limit != nil && *a.limit == limit {
		return
	}
	a.limit = &limit
	a.commit(persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: a.id, Limit: limit}}}, nil, a.tellRoom)
}
