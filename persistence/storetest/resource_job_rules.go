package storetest

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *suite) TestAResourceIsLoadedWithItsJobsAndTurn(t *testing.T) {
	w := s.world(t)
	r := w.widget("a")
	old, stuck, last := w.jobOf(r, hcp.JobSucceeded, 1), w.jobOf(r, hcp.JobNeedsAttention, 2), w.jobOf(r, hcp.JobFailed, 3)
	running, queued := w.jobOf(r, hcp.JobRunning, 4), w.jobOf(r, hcp.JobQueued, 5)
	r.LastJob = &hcp.LastJob{ID: last.ID, Kind: last.Kind, State: last.State}
	turn := persistence.Turn{Job: running.ID, Step: "create", Attempt: 2}
	c := w.save(r, 0)
	c.Jobs, c.Turn = []hcp.Job{queued, running, last, stuck, old}, &turn
	w.must(c)
	w.must(w.save(r, 1)) // A commit without a turn keeps the stored one.
	w.same("the state", persistence.ResourceState{Resource: r, Epoch: 1, Seq: 2, Turn: turn,
		Jobs: []hcp.Job{running, queued}, Last: &last, Attention: []hcp.Job{stuck}}, ok(w.resources().LoadResource(w.ctx, r.ID))(w))

	due := ok(w.store.DueJobs(w.ctx, w.at(1<<20), persistence.DueJob{}, 10))(w)
	if len(due) != 2 || due[0].VM != hcp.VMID(r.ID) || due[0].Cluster != resource.Shard(r.ID) {
		t.Errorf("the due jobs are %+v, want two on the resource's shard", due)
	}
}

func (s *suite) TestAChildIsAcceptedOnlyWhileItsParentIsAtItsStep(t *testing.T) {
	w := s.world(t)
	parent := w.widget("parent")
	job := w.jobOf(parent, hcp.JobRunning, 1)
	moveTo := func(step string, seq int64) persistence.Commit {
		c := w.save(parent, seq)
		c.Jobs, c.Turn = []hcp.Job{job}, &persistence.Turn{Job: job.ID, Step: step, Attempt: 1}
		return c
	}
	from := func(p hcp.Parent, c persistence.Commit) persistence.Commit {
		c.Parent = &p
		return c
	}
	at := hcp.Parent{ID: string(job.ID), Resource: parent.ID, Step: "children"}
	_ = w.refused(from(at, w.insert(w.vm())), persistence.RefusedReference)
	w.must(moveTo("children", 0))
	w.must(from(at, w.insert(w.vm())))
	w.must(from(at, w.save(w.widget("a"), 0)))
	_ = w.refused(from(hcp.Parent{ID: w.id(hcp.KindJob), Resource: parent.ID, Step: at.Step}, w.insert(w.vm())), persistence.RefusedReference)

	w.must(moveTo(hcp.UndoOf("children"), 1))
	for _, late := range []persistence.Commit{w.insert(w.vm()), w.save(w.widget("b"), 0)} {
		w.same("reason", "parent_moved_on", w.refused(from(at, late), persistence.RefusedReference).Err.Reason)
	}
	w.must(from(hcp.Parent{ID: w.id(hcp.KindBulk)}, w.insert(w.vm()))) // A bulk operation has no step.
}

func (s *suite) TestOwnedChildrenAreListedNewestFirst(t *testing.T) {
	w := s.world(t)
	parent := w.stored("parent")
	first := w.stored("first", edgeTo(parent, true))
	v := w.vm(func(v *hcp.VM) { v.Parent = parent.ID })
	w.must(w.insert(v))
	last := w.stored("last", edgeTo(parent, true), func(r *resource.Resource) { r.Kind = "gadget" })
	w.stored("independent", edgeTo(parent, false))
	w.stored("grandchild", edgeTo(first, true))
	w.same("children", []string{last.ID, string(v.ID), first.ID}, ok(w.resources().OwnedChildren(w.ctx, parent.ID))(w))

	w.must(w.remove(last, 1))
	v.Lifecycle = hcp.LifecycleDeleted
	w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, VM: &v})
	w.same("children after two deletes", []string{first.ID}, ok(w.resources().OwnedChildren(w.ctx, parent.ID))(w))
}

func (s *suite) TestTheJobsOfAResourceArePurgedAsThoseOfAVM(t *testing.T) {
	w := s.world(t)
	isKept := map[hcp.JobID]bool{}
	for _, c := range []struct {
		resource hcp.ResourceState
		job      hcp.JobState
		isKept   bool
	}{
		{hcp.ResourceActive, hcp.JobSucceeded, false},
		{hcp.ResourceActive, hcp.JobRunning, true},
		{hcp.ResourceError, hcp.JobFailed, true}, // It can still be retried.
		{hcp.ResourceDeleted, hcp.JobFailed, false},
		{hcp.ResourceDeleted, hcp.JobSucceeded, false},
	} {
		r := w.stored(string(c.resource) + "-" + string(c.job))
		r.State = c.resource
		commit := w.save(r, 1)
		commit.Jobs = []hcp.Job{w.jobOf(r, c.job, 1)}
		w.must(commit)
		isKept[commit.Jobs[0].ID] = c.isKept
	}
	for kind, want := range map[string]int{"vm": 0, w.jobOf(w.stored("other"), hcp.JobFailed, 1).Kind.TargetKind(): len(isKept)} {
		w.same("jobs of the kind "+kind, want, len(ok(w.store.ListJobs(w.ctx, persistence.JobFilter{TargetKind: kind, Page: page(10)}))(w)))
	}
	w.same("purged before they ended", int64(0), ok(w.store.PurgeJobs(w.ctx, w.at(1)))(w))
	w.same("purged", int64(3), ok(w.store.PurgeJobs(w.ctx, w.at(100)))(w))
	for _, job := range ok(w.store.ListJobs(w.ctx, persistence.JobFilter{Page: page(10)}))(w) {
		if !isKept[job.ID] {
			t.Errorf("the %s job of %s was kept", job.State, job.VMName)
		}
	}
}
