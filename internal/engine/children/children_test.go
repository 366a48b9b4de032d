package children

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// bySlot is a Submitter that responds according to the slot of a request.
type bySlot func(slot string) (hcp.Answer, error)

func (f bySlot) Submit(_ context.Context, r resource.Request) (hcp.Answer, error) {
	return f(r.Call.Parent.Slot)
}

func requestsFor(slots ...string) (requests []resource.Request) {
	for _, slot := range slots {
		requests = append(requests, resource.Request{Call: hcp.Call{Parent: &hcp.Parent{ID: "parent", Slot: slot}}, Key: &hcp.IdempotencyKey{Key: slot}})
	}
	return requests
}

func TestEachChildOfABatchHasItsOwnResult(t *testing.T) {
	batch := Batch{
		Log: slog.New(slog.DiscardHandler),
		Submitter: bySlot(func(slot string) (hcp.Answer, error) {
			switch slot {
			case "panics":
				panic("bug")
			case "refused", "earlier":
				return hcp.Answer{}, hcp.Errorf(hcp.CodeConflict, "name_taken", "the name is in use")
			case "unknown":
				return hcp.Answer{}, hcp.Errorf(hcp.CodeUnavailable, "timeout", "no response")
			}
			return hcp.Answer{Job: "job_new"}, nil
		}),
		FindKey: func(_ context.Context, key *hcp.IdempotencyKey) (persistence.IdempotencyRecord, error) {
			if key.Key == "earlier" {
				return persistence.IdempotencyRecord{Job: "job_earlier"}, nil
			}
			return persistence.IdempotencyRecord{}, hcp.NotFound("key")
		},
	}
	results, err := batch.Submit(t.Context(), requestsFor("panics", "refused", "earlier", "new"))
	var got []string
	for _, c := range results {
		if c.Fault != nil {
			got = append(got, c.Fault.Reason)
		} else {
			got = append(got, string(c.Job))
		}
	}
	if want := []string{"panic", "name_taken", "job_earlier", "job_new"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and the error %v, want %v", got, err, want)
	}
	results, err = batch.Submit(t.Context(), requestsFor("unknown", "new"))
	if !hcp.IsCode(err, hcp.CodeUnavailable) || results[0].Fault == nil || results[1].Job != "job_new" {
		t.Errorf("with an unknown outcome: got %+v and the error %v", results, err)
	}
}

func TestABatchIsBoundedAndPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var started, finished atomic.Int32
		release := make(chan struct{})
		batch := Batch{
			Submitter: bySlot(func(string) (hcp.Answer, error) { started.Add(1); <-release; return hcp.Answer{}, nil }),
			Pace:      func() func() { return func() { finished.Add(1) } },
		}
		slots := make([]string, 3*concurrency)
		for i := range slots {
			slots[i] = strconv.Itoa(i)
		}
		go func() { _, _ = batch.Submit(t.Context(), requestsFor(slots...)) }()
		synctest.Wait()
		if started.Load() != concurrency || finished.Load() != 0 {
			t.Errorf("%d started and %d finished, want %d and 0", started.Load(), finished.Load(), concurrency)
		}
		close(release)
		synctest.Wait()
		if int(finished.Load()) != len(slots) {
			t.Errorf("%d of %d finished", finished.Load(), len(slots))
		}
	})
}

// jobsNamedByState is a store in which the ID of a job is its state.
type jobsNamedByState struct{ persistence.JobReader }

func (jobsNamedByState) GetJob(_ context.Context, _ hcp.ProjectID, id hcp.JobID) (hcp.Job, error) {
	return hcp.Job{ID: id, State: hcp.JobState(id), VM: "vm_1", Cluster: "cl_1"}, nil
}

func TestStatusesFindTheBlockingChildAndCancelTheUnfinished(t *testing.T) {
	all, err := Read(t.Context(), jobsNamedByState{}, hcp.Child{Slot: "immediate"}, hcp.Child{Job: "cancelled"}, hcp.Child{Job: "running"},
		hcp.Child{Slot: "refused", Fault: hcp.NotFound("VM").Fault()}, hcp.Child{Job: "queued"})
	if err != nil {
		t.Fatal(err)
	}
	if state, succeeded, failed := all.Sum(); state != hcp.BulkRunning || succeeded != 1 || failed != 2 {
		t.Errorf("got %s with %d succeeded and %d failed", state, succeeded, failed)
	}
	if all.Unfinished().Job != "running" || all.Failed().Slot != "refused" || all[:2].Failed().Job != "cancelled" || all[:1].Failed() != nil {
		t.Errorf("unfinished: %+v, failed: %+v", all.Unfinished(), all.Failed())
	}
	var cancelled []hcp.JobID
	err = all.Cancel(func(c hcp.Command) error {
		if c.Verb == hcp.VerbCancel && c.Cluster == "cl_1" && c.VM == "vm_1" {
			cancelled = append(cancelled, c.Job)
		}
		return hcp.Errorf(hcp.CodeConflict, "not_cancellable", "the job can no longer be cancelled")
	})
	if err != nil || !slices.Equal(cancelled, []hcp.JobID{"running", "queued"}) {
		t.Errorf("cancelled %v with the error %v", cancelled, err)
	}
}
