package netsync

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// slice is how long a step starts new work before it looks for events again.
const slice = time.Second

// task is an object that must be synced.
type task struct {
	id      string
	project hcp.ProjectID // empty until it is looked up, and if only the provider has the object
	rank    int           // see orderOf

	// isDrift is set if a scan found a difference that no job or event explains. scanned is what that scan derived.
	isDrift bool
	scanned backend.Object
	// differs is set if a scan found a difference, whatever explains it. title names the object for operators.
	differs bool
	title   string

	failures int
	failure  string // the cause of the last
	dueAt    time.Duration
	isLost   bool // An attempt has found that the provider no longer has the object.

	// rechecks is how often it is still to be synced after a success. isRecheck is set while only that is due.
	rechecks  int
	isRecheck bool
}

// guestRechecks, with the pauses of backoff, cover the first three minutes of a guest. No event tells of the address
// that its hypervisor then reports; see Source.ReadsGuest.
const guestRechecks = 8

// outcome is the result of one attempt at a task.
type outcome struct {
	isOrphan, isHeld, isChanged, isRepair bool
	isUnsettled                           bool // see backend.Settler
	err                                   error
}

// enqueue queues an object because of an event. One that has been failing keeps its pause.
func (f *follower) enqueue(id string, project hcp.ProjectID, rechecks int) {
	t := f.queue[id]
	if t == nil {
		t = &task{id: id}
		f.queue[id] = t
	}
	if t.isRecheck {
		t.isRecheck, t.dueAt = false, 0
	}
	t.project, t.rank, t.rechecks = cmp.Or(project, t.project), f.orderOf(id, byEvent), max(t.rechecks, rechecks)
	f.excuse(id)
}

// The reasons for a task, in the order in which they are served. Removals free addresses that other objects may need.
const (
	byEvent = iota
	toRemove
	toRestore
)

// orderOf sorts an object after those that it needs, and a removal before them.
func (f *follower) orderOf(id string, reason int) int {
	rank := f.model.rankOf(id)
	if reason == toRemove {
		rank = len(f.model.Sources) - 1 - rank
	}
	return reason*(len(f.model.Sources)+1) + rank
}

// runTasks syncs the objects that are due for one slice of time, and reports whether more are.
func (f *follower) runTasks(ctx context.Context, freezes hcp.Freezes) (more bool) {
	began := f.clock.Mono()
	var due []*task
	for _, t := range f.queue {
		if t.dueAt <= began && freezes.Of("", t.project, "") == nil {
			due = append(due, t)
		}
	}
	slices.SortFunc(due, func(a, b *task) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.id, b.id)) })
	for len(due) > 0 && f.clock.Mono()-began < slice {
		n := 1
		for n < min(len(due), parallel) && due[n].rank == due[0].rank {
			n++
		}
		outcomes := make([]outcome, n)
		var group sync.WaitGroup
		for i, t := range due[:n] {
			group.Go(func() { outcomes[i] = f.attempt(ctx, t, freezes) })
		}
		if group.Wait(); ctx.Err() != nil {
			return true
		}
		for i, t := range due[:n] {
			f.settle(t, outcomes[i])
		}
		due = due[n:]
	}
	return len(due) > 0
}

// attempt runs beside other attempts, and changes only its task.
func (f *follower) attempt(ctx context.Context, t *task, freezes hcp.Freezes) outcome {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if t.project == "" {
		var err error
		if t.project, err = f.recordedProject(ctx, t.id); err != nil {
			return outcome{err: err}
		}
		from := f.sourceOf(t.id) // It has none if a later release created the object.
		isAnyFrozen := slices.ContainsFunc(freezes, func(z hcp.Freeze) bool { return z.Scope == hcp.FreezeProject })
		if from.model.Service != f.model.Service || t.project == "" && (!f.RemoveOrphans || isAnyFrozen || from.HoldsData) {
			return outcome{isOrphan: true}
		}
		if t.project == "" { // A VM that the store does not know may use the object.
			if vms, err := orphan.ReportedVMs(ctx, f.Store); err != nil || len(vms) > 0 {
				return outcome{err: err, isOrphan: err == nil}
			}
		}
		if freezes.Of("", t.project, "") != nil {
			return outcome{isHeld: true}
		}
	}
	derived, changed, err := f.syncObject(ctx, t.id)
	if hasReason(err, f.model.ReasonNotEmpty) { // Only a forced delete removes data, and that is no orphan.
		st, _ := persistence.ResourcesOf(f.Store).LoadResource(ctx, t.id)
		return outcome{isOrphan: st.Resource.ID == ""}
	}
	isSettled := true
	if err == nil && derived != nil && f.sourceOf(t.id).Settles {
		isSettled, err = f.isSettled(ctx, t.id)
	}
	// If the store has changed since the scan, the difference is that change, whose job or event has yet to come.
	isRepair := changed && t.isDrift && reflect.DeepEqual(derived, t.scanned)
	return outcome{err: err, isChanged: changed, isRepair: isRepair, isUnsettled: !isSettled}
}

// settleInterval is the pause between the syncs of an object that has not settled.
const settleInterval = 5 * time.Second

func (f *follower) isSettled(ctx context.Context, id string) (bool, error) {
	provider, err := f.Providers.Use(ctx, f.model.Service)
	if settler, settles := provider.(backend.Settler); settles {
		return settler.IsSettled(ctx, id)
	}
	return true, err
}

// recordedProject returns the project of a VM or a resource that the store has or has had, or else nothing. An object
// without such a record was probably created after the backup that the store was restored from, and may be in use.
func (s *Syncer) recordedProject(ctx context.Context, id string) (hcp.ProjectID, error) {
	if hcp.IsID(hcp.KindVM, id) {
		known, err := Reader{s.Store}.VM(ctx, id)
		return known.VM.Project, err
	}
	st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id)
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		return st.Resource.Project, err
	}
	jobs, err := s.Store.ListJobs(ctx, persistence.JobFilter{VM: hcp.VMID(id), Page: persistence.Page{Limit: 1}})
	if len(jobs) == 0 {
		return "", err
	}
	return jobs[0].Project, err
}

func (f *follower) settle(t *task, o outcome) {
	if o.err != nil || t.failures > 0 {
		faultlog.Warn(f.log, o.err, "failed to sync an object", "id", t.id)
	}
	switch {
	case o.isHeld:
		return
	case o.err != nil:
		t.failures, t.failure, t.isRecheck = t.failures+1, causeOf(o.err), false
		t.isLost = t.isLost || hasReason(o.err, f.model.ReasonLost)
		t.dueAt = f.clock.Mono() + backoff(t.failures)
		f.Metrics.SyncFailed(string(f.model.Service))
		if hcp.IsCode(o.err, hcp.CodeProviderUnavailable) {
			f.probeAt = 0
		}
		return
	case o.isOrphan:
		f.foundOrphan(t.id)
	case o.isRepair:
		f.repaired(t)
	}
	if t.differs && o.isChanged {
		f.repairs++
	}
	if delete(f.queue, t.id); o.isUnsettled {
		f.queue[t.id] = &task{id: t.id, project: t.project, rank: t.rank, isRecheck: true, dueAt: f.clock.Mono() + settleInterval}
	} else if t.rechecks > 0 {
		f.queue[t.id] = &task{id: t.id, project: t.project, rank: t.rank, rechecks: t.rechecks - 1, isRecheck: true,
			dueAt: f.clock.Mono() + backoff(guestRechecks-t.rechecks+1)}
	}
}
