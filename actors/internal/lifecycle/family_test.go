package lifecycle_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
)

// The child cannot be deleted separately, so its reference would keep both forever.
func TestAGrandchildMayReferToItsGrandparent(t *testing.T) {
	w := newWorld(t)
	w.results.Store("body a", body{"name": "a", "uses": "p", "owned": []string{"b"}})
	w.results.Store("body b", body{"name": "b", "uses": "p"})
	w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a"}}), hcp.JobSucceeded, "a active", "b active", "p active")
	w.refused("owned", "update", "b", body{"description": "x"})
	w.expect(w.submit("delete", "p", nil), hcp.JobSucceeded)
}

// The reference would stop the parent's delete, after which it can no longer be updated.
func TestAResourceCannotReferToWhatItOwns(t *testing.T) {
	w := newWorld(t)
	w.results.Store("body a", body{"name": "a", "owned": []string{"b"}})
	w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a"}}), hcp.JobSucceeded, "a active", "b active", "p active")
	for _, target := range []string{"p", "a", "b"} {
		w.refused("circular_reference", "update", "p", body{"uses": target})
		w.Settle()
	}
	w.expect(w.submit("delete", "p", nil), hcp.JobSucceeded)
}

func TestARetryRepeatsOnlyTheIndependentChildrenThatFailed(t *testing.T) {
	w := newWorld(t)
	w.expect(w.submit("create", "", body{"name": "b"}), hcp.JobSucceeded, "b active")
	job := w.submit("create", "", body{"name": "p", "independent": []string{"a", "b"}})
	w.expect(job, hcp.JobFailed, "a active", "b active", "p error")
	w.expect(w.submit("delete", "b", nil), hcp.JobSucceeded, "a active", "p error")
	w.expect(w.command(hcp.VerbRetry, job), hcp.JobSucceeded, "a active", "b active", "p active")
}

// failRollback returns a create whose rollback could not delete the child a.
func (w *world) failRollback() hcp.Job {
	w.results.Store("check p", errRejected)
	w.results.Store("remove a", errRejected)
	return w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a"}}), hcp.JobNeedsAttention, "a error", "p error")
}

// The new job would collide with the remaining children, and the old rollback could no longer be retried.
func TestARetryWaitsUntilTheOwnedChildrenAreRolledBack(t *testing.T) {
	w := newWorld(t)
	job := w.failRollback()
	w.results.Clear()
	if _, err := w.Command(hcp.VerbRetry, job); err == nil || hcp.AsError(err).Reason != "children_remain" {
		t.Fatalf("got %v, want a refusal", err)
	}
	w.expect(w.command(hcp.VerbRetryUndo, job), hcp.JobFailed, "p error")
	w.expect(w.command(hcp.VerbRetry, job), hcp.JobSucceeded, "a active", "p active")
}

func TestAFailedRollbackOrDeleteIsExplainedByTheChildThatRemains(t *testing.T) {
	w := newWorld(t)
	rollback := w.failRollback()
	remove := w.expect(w.submit("delete", "p", nil), hcp.JobNeedsAttention, "a error", "p error")
	for _, job := range []hcp.Job{rollback, remove} {
		child, err := children.Blocking(t.Context(), w.Store, job.View(), "")
		if err != nil || child == nil || w.Job(child.Job).Kind != "box.delete" {
			t.Errorf("%s: got the child %+v and the error %v", job.Kind, child, err)
		}
	}
	w.results.Clear()
	w.expect(w.submit("delete", "p", nil), hcp.JobSucceeded)
}

// Children are deleted one at a time, so one deadline for all would fail a parent that has many.
func TestEachDeletedChildRenewsTheDeadline(t *testing.T) {
	for _, verb := range []string{"create", "delete"} {
		t.Run(verb, func(t *testing.T) {
			w := newWorld(t)
			w.block("remove a")
			w.block("remove b")
			if verb == "create" {
				w.results.Store("check p", errRejected)
			}
			job := w.submit("create", "", body{"name": "p", "owned": []string{"a", "b"}})
			if verb == "delete" {
				w.Settle()
				job = w.submit("delete", "p", nil)
			}
			awaitDeletes := func(n int) hcp.Job {
				w.Await("the parent deletes a child", func() bool {
					job = w.Job(job.ID)
					return len(slices.DeleteFunc(job.Children, func(c hcp.Child) bool { return c.Step == "owned" })) == n
				})
				return job
			}
			first := awaitDeletes(1).CurrentDeadline()
			w.awaitCall("remove")
			w.results.Delete(w.called("remove")[0])
			if second := awaitDeletes(2).CurrentDeadline(); !second.After(first) {
				t.Errorf("the deadline was %s and is %s", first, second)
			}
		})
	}
}

func TestARepeatedSlotIsTheCallersMistake(t *testing.T) {
	w := newWorld(t)
	job := w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a", "a"}}), hcp.JobFailed, "p error")
	if job.Error.Code != hcp.CodeInvalidRequest {
		t.Errorf("got the error %+v", job.Error)
	}
}
