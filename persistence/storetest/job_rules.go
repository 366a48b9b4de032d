package storetest

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *suite) TestJobsAreReplacedByIDAndWakeByTheCommit(t *testing.T) {
	w := s.world(t)
	v := w.vm()
	a := w.job(v, hcp.JobCreate, 1, func(j *hcp.Job) { j.State = hcp.JobRunning })
	b := w.job(v, hcp.JobStart, 2)
	w.must(persistence.Commit{Actor: vmActor(v.ID), VM: &v, Jobs: []hcp.Job{b, a}, Wake: map[hcp.JobID]time.Time{a.ID: w.at(10), b.ID: w.at(5)}})
	w.same("by queue", []hcp.Job{a, b}, ok(w.store.LoadVM(w.ctx, v.ID))(w).Jobs)
	w.same("not due", 0, len(ok(w.store.DueJobs(w.ctx, w.at(4), persistence.DueJob{}, 10))(w)))
	due := ok(w.store.DueJobs(w.ctx, w.at(10), persistence.DueJob{}, 10))(w)
	w.same("due, oldest first", []persistence.DueJob{{Job: b.ID, VM: v.ID, Cluster: v.Cluster, WakeAt: w.at(5)}, {Job: a.ID, VM: v.ID, Cluster: v.Cluster, WakeAt: w.at(10)}}, due)
	w.same("the next page", due[1:], ok(w.store.DueJobs(w.ctx, w.at(10), due[0], 10))(w))
	w.same("limited", due[:1], ok(w.store.DueJobs(w.ctx, w.at(10), persistence.DueJob{}, 1))(w))

	a.State, a.NextAttemptAt = hcp.JobWaiting, w.at(99)
	w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, Jobs: []hcp.Job{a}, Wake: map[hcp.JobID]time.Time{a.ID: w.at(99)}})
	w.same("woken later", []persistence.DueJob{due[0]}, ok(w.store.DueJobs(w.ctx, w.at(98), persistence.DueJob{}, 10))(w))
	w.same("oldest of each kind", map[hcp.JobKind]time.Time{hcp.JobCreate: a.CreatedAt, hcp.JobStart: b.CreatedAt}, ok(w.store.OldestJobs(w.ctx))(w))
	w.same("count", map[hcp.JobKind]map[hcp.JobState]int{hcp.JobCreate: {hcp.JobWaiting: 1}, hcp.JobStart: {hcp.JobQueued: 1}}, ok(w.store.CountJobs(w.ctx))(w))

	b.State = hcp.JobRunning // says nothing of its wake-up: it keeps the one it has
	w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 2, Jobs: []hcp.Job{b}})
	w.same("kept", []persistence.DueJob{due[0]}, ok(w.store.DueJobs(w.ctx, w.at(98), persistence.DueJob{}, 10))(w))

	a.State, a.FinishedAt = hcp.JobSucceeded, w.at(20)
	b.State, b.FinishedAt = hcp.JobFailed, w.at(21)
	w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 3, Jobs: []hcp.Job{b, a}})
	st := ok(w.store.LoadVM(w.ctx, v.ID))(w)
	if len(st.Jobs) != 0 || st.Last == nil {
		t.Fatalf("%d live jobs, last %v", len(st.Jobs), st.Last)
	}
	w.same("the newest final", b, *st.Last)
	v.LastJob = &hcp.LastJob{ID: a.ID}
	w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 4, VM: &v})
	w.same("the one that the VM names", a, *ok(w.store.LoadVM(w.ctx, v.ID))(w).Last)
	w.same("none due", 0, len(ok(w.store.DueJobs(w.ctx, w.at(1<<20), persistence.DueJob{}, 10))(w)))
	w.same("none counted", 0, len(ok(w.store.CountJobs(w.ctx))(w)))
	w.same("none is the oldest", 0, len(ok(w.store.OldestJobs(w.ctx))(w)))
}

func (s *suite) TestAnActivationKnowsEveryJobThatNeedsAPerson(t *testing.T) {
	// Only the last job of a VM was read: one before it needed attention for ever, for nobody
	// who could end that knew of it.
	w := s.world(t)
	v := w.vm()
	ended := func(kind hcp.JobKind, n int64, state hcp.JobState) hcp.Job {
		return w.job(v, kind, n, func(j *hcp.Job) { j.State, j.FinishedAt = state, w.at(int(n)) })
	}
	a, b := ended(hcp.JobCreate, 1, hcp.JobNeedsAttention), ended(hcp.JobRefresh, 2, hcp.JobSucceeded)
	c, d := ended(hcp.JobDelete, 3, hcp.JobNeedsAttention), ended(hcp.JobCleanup, 4, hcp.JobNeedsAttention)
	w.must(persistence.Commit{Actor: vmActor(v.ID), VM: &v, Jobs: []hcp.Job{a, b, c, d}})
	st := ok(w.store.LoadVM(w.ctx, v.ID))(w)
	w.same("the last", d, *st.Last)
	w.same("those before it", []hcp.Job{a, c}, st.Attention)
}

func (s *suite) TestManyActivationsAtOnceDoNotWaitForEachOther(t *testing.T) {
	// Each held its connection while it asked for a second one, where the VM's last job was
	// purged: a few at once locked up every read of the node.
	w := s.world(t)
	v := w.vm()
	v.LastJob = &hcp.LastJob{ID: "job_purged"}
	w.must(persistence.Commit{Actor: vmActor(v.ID), VM: &v})
	ctx, cancel := context.WithTimeout(w.ctx, 20*time.Second)
	defer cancel()
	const activations = 64
	done := make(chan error, activations)
	for range activations {
		go func() {
			var err error
			for n := 0; n < 20 && err == nil; n++ {
				_, err = w.store.LoadVM(ctx, v.ID)
			}
			done <- err
		}()
	}
	for range activations {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}

func (s *suite) TestANewJobWithoutAWakeTimeIsDueAtOnce(t *testing.T) {
	w := s.world(t)
	v := w.vm()
	w.must(persistence.Commit{Actor: vmActor(v.ID), VM: &v, Jobs: []hcp.Job{w.job(v, hcp.JobCreate, 1)}})
	if due := ok(w.store.DueJobs(w.ctx, w.at(0), persistence.DueJob{}, 10))(w); len(due) != 1 {
		t.Errorf("%d due", len(due))
	}
}

func (s *suite) TestPurgingJobsLeavesWhatALifecycleAsksFor(t *testing.T) {
	// A request row that was purged left its machine behind elsewhere: VMs must not depend
	// on the history of their jobs, and what they do depend on must stay.
	w := s.world(t)
	ended := func(state hcp.JobState, at int) func(*hcp.Job) {
		return func(j *hcp.Job) { j.State, j.FinishedAt = state, w.at(at) }
	}
	vm := func(l hcp.Lifecycle) hcp.VM { v := w.vm(); v.Lifecycle = l; return v }
	kept, dropped := map[hcp.JobID]string{}, map[hcp.JobID]string{}
	put := func(v hcp.VM, what string, stays bool, jobs ...hcp.Job) {
		w.must(persistence.Commit{Actor: vmActor(v.ID), VM: &v, Jobs: jobs})
		for i, j := range jobs {
			into := dropped
			if stays && i == len(jobs)-1 {
				into = kept
			}
			into[j.ID] = what
		}
	}
	v := vm(hcp.LifecycleActive)
	put(v, "of an active VM", false, w.job(v, hcp.JobCreate, 1, ended(hcp.JobFailed, 1)), w.job(v, hcp.JobStop, 2, ended(hcp.JobSucceeded, 2)))
	v = vm(hcp.LifecycleActive)
	put(v, "too young", true, w.job(v, hcp.JobCreate, 1, ended(hcp.JobSucceeded, 1)), w.job(v, hcp.JobStop, 2, ended(hcp.JobSucceeded, 10)))
	v = vm(hcp.LifecycleActive)
	put(v, "at work", true, w.job(v, hcp.JobCreate, 1, ended(hcp.JobSucceeded, 1)), w.job(v, hcp.JobStop, 2))
	v = vm(hcp.LifecycleActive)
	put(v, "the last one, failed", true, w.job(v, hcp.JobCreate, 1, ended(hcp.JobSucceeded, 1)), w.job(v, hcp.JobStop, 2, ended(hcp.JobNeedsAttention, 2)))
	v = vm(hcp.LifecycleError)
	put(v, "the last one of a VM in error", true, w.job(v, hcp.JobCreate, 1, ended(hcp.JobFailed, 1)), w.job(v, hcp.JobRefresh, 2, ended(hcp.JobSucceeded, 1)))
	v = vm(hcp.LifecycleDeleted)
	put(v, "of a deleted VM", false, w.job(v, hcp.JobCreate, 1, ended(hcp.JobSucceeded, 1)), w.job(v, hcp.JobDelete, 2, ended(hcp.JobFailed, 2)))
	w.same("dropped", int64(len(dropped)), ok(w.store.PurgeJobs(w.ctx, w.at(10)))(w))
	w.same("no more", int64(0), ok(w.store.PurgeJobs(w.ctx, w.at(10)))(w))
	for id, what := range kept {
		if _, err := w.store.GetJob(w.ctx, "", id); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	for id, what := range dropped {
		if _, err := w.store.GetJob(w.ctx, "", id); !hcp.IsCode(err, hcp.CodeNotFound) {
			t.Errorf("%s is still there: %v", what, err)
		}
	}
}
