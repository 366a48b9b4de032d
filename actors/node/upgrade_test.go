package node

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/persistence"
)

// newer shows unfinished jobs as a node of a newer release has them: with a step more.
type newer struct {
	persistence.Store
	shown atomic.Int64
	over  atomic.Bool
}

func (s *newer) LoadVM(ctx context.Context, id hcp.VMID) (persistence.VMState, error) {
	st, err := s.Store.LoadVM(ctx, id)
	if !s.over.Load() {
		for i := range st.Jobs {
			st.Jobs[i].Steps = append([]hcp.Step{{Name: "bless"}}, st.Jobs[i].Steps...)
			s.shown.Add(1)
		}
	}
	return st, err
}

func TestI10_AJobOfAnotherReleaseWaitsForANodeThatKnowsIt(t *testing.T) {
	// A job goes on by the place of its step. A node of the release before took up the wrong
	// step of a job that had one more, or fell over.
	t.Parallel()
	b := newBundle(t)
	b.faults.Set(fault.Rule{Op: "Start", When: fault.Before, Err: awayForAMoment}) // the job cannot end on this node
	a := b.create("web")
	b.stop()
	b.faults.Set()
	if j, err := b.store.GetJob(context.Background(), "", a.Job); err != nil || j.State.Final() {
		t.Fatalf("the job is over before the upgrade: %s, %v", j.State, err)
	}
	other := &newer{Store: b.store}
	b.wrap = other
	b.start()
	_, err := b.ask(hcp.Command{Verb: hcp.VerbStop, VM: a.VM, Stop: &hcp.StopVM{Mode: hcp.StopForce}})
	var e *hcp.Error
	if !errors.As(err, &e) || e.Code != hcp.CodeUnavailable || e.Reason != "other_release" || e.RetryAfter == 0 {
		t.Errorf("a call for the VM was answered with %v, want UNAVAILABLE other_release and when to come back", err)
	}
	b.eventually("each scan looks again", func() bool { return other.shown.Load() > 2 })
	if j, err := b.store.GetJob(context.Background(), "", a.Job); err != nil || j.State.Final() {
		t.Errorf("the job was touched: %s, %v", stepsOf(j), err)
	}
	other.over.Store(true)
	if j := b.final(a.Job); j.State != hcp.JobSucceeded {
		t.Errorf("%s; error %+v", stepsOf(j), j.Error)
	}
}
