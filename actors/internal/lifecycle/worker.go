package lifecycle

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/parts"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
	"github.com/lotuscloud/hcp/persistence"
)

// result is the outcome of a step, with the resource's status and parts and the job's children after it.
type result struct {
	engine.Result
	Status   json.RawMessage
	Parts    []resource.Part
	Children []hcp.Child
	Renew    bool // The deadline is extended.
	// Finding is that of the observer, after a job's last step has succeeded.
	Finding *kind.Finding
	// IsOutdated says that checkCurrent has refused the call. A child's error can have the same reason.
	IsOutdated bool
}

// worker is one run of a step, outside of the mailbox.
type worker struct {
	engine.Work[result]
	actor *adapter
	res   resource.Resource
}

func (a *adapter) Submit(work engine.Work[result]) {
	w := worker{work, a, a.State.Resource}
	if work.Job.Result != nil {
		w.res.Status = *work.Job.Result
	}
	go w.run(correlate.AtStep(correlate.With(a.alive, correlate.OfJob(work.Job)), work.Intent.Step))
}

var errNotOwner = errors.New("this node no longer owns the resource")

// run waits until the step may run, runs it once and reports the result.
func (w *worker) run(ctx context.Context) {
	w.Run.Frozen = w.awaitThaw(ctx)
	r := result{Result: engine.Result{Index: w.Run.Step, StartedAt: w.Now()}, Status: w.res.Status, Parts: w.res.Parts,
		Children: w.Job.Children}
	err := w.call(ctx, &r)
	if errors.Is(err, errNotOwner) || ctx.Err() != nil { // A handover is not a failed attempt. The new owner resumes the job.
		w.actor.self.Tell(engine.Moved{Now: true})
		return
	}
	if err == nil && w.needsObservation() {
		w.observe(ctx, &r)
	}
	r.EndedAt = w.Now()
	r.Durable = !bytes.Equal(r.Status, w.res.Status) || !reflect.DeepEqual(r.Children, w.Job.Children) ||
		!reflect.DeepEqual(r.Parts, w.res.Parts)
	pending, isPending := errors.AsType[kind.Pending](err)
	policy := w.actor.deps.Config.Policy
	r.Progress, r.Renew = pending.Progress, pending.Renew && w.Deadline.Sub(r.EndedAt) < min(policy.JobTimeout, policy.UndoTimeout)/2
	r.Wait, r.Durable = pending.Wait, r.Durable || r.Renew
	switch {
	case err == nil:
		r.Outcome = engine.Done
	case isPending && pending.After > 0:
		r.Outcome, r.After = engine.Again, pending.After
	case isPending:
		r.Outcome, r.After = engine.Again, min(20*time.Millisecond<<min(w.Run.Round, 6), time.Second)
	case errors.Is(err, context.DeadlineExceeded):
		r.Outcome, r.Err = engine.Failed, hcp.Errorf(hcp.CodeOutcomeUnknown, "call_timeout", "the step's call timed out").WithCause(err)
	default:
		r.Outcome, r.Err = engine.Failed, hcp.AsError(err)
		_, r.NoRetry = errors.AsType[children.Failure](err)
	}
	w.Report(w.Run, []result{r})
}

// needsObservation reports whether this step ends a job that leaves an observed resource behind.
func (w *worker) needsObservation() bool {
	k := w.actor.kind
	return k.IsObserved() && !w.Run.Undo && w.Run.Step == len(k.Steps(w.Job.Kind))-1 && w.Job.Kind.Word() != resource.Delete
}

// observe lets the commit that ends a job also store what the job has led to, so that no phase rests on an earlier observation.
func (w *worker) observe(ctx context.Context, r *result) {
	res := w.res
	res.Status, res.Parts = r.Status, r.Parts
	o := w.actor.deps.observe(ctx, w.actor.kind, res, true)
	r.Status, r.Finding = o.Status, &o.Finding
}

// awaitThaw returns how long a freeze held the job.
func (w *worker) awaitThaw(ctx context.Context) (held time.Duration) {
	deps := w.actor.deps
	began := deps.Engine.Clock.Mono()
	for ctx.Err() == nil && deps.Freezes().Of(w.Job.Cluster, w.Job.Project, w.Job.Kind) != nil && deps.Engine.Owns(w.Job.Cluster) {
		over := make(chan struct{})
		stop := deps.Engine.Clock.AfterFunc(time.Second, func() { close(over) })
		select {
		case <-over:
		case <-ctx.Done():
			stop()
		}
		held = deps.Engine.Clock.Mono() - began
	}
	return held
}

func (w *worker) call(ctx context.Context, r *result) (err error) {
	defer func() {
		if p := recover(); p != nil {
			w.actor.deps.Engine.Log.ErrorContext(ctx, "step panicked", "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			err = fmt.Errorf("the step panicked: %v", p)
		}
	}()
	step := w.actor.kind.Steps(w.Job.Kind)[w.Run.Step]
	if step.Do != nil {
		if err := w.actor.calls.Acquire(ctx, 1); err != nil {
			return err
		}
		defer w.actor.calls.Release(1)
	}
	ctx, cancel := context.WithTimeout(ctx, w.actor.deps.CallTimeout)
	defer cancel()
	if err := w.checkFence(ctx); err != nil {
		return err
	}
	parent := children.Job{Job: w.Job, Intent: w.Intent, Kinds: w.actor.deps.Kinds, Parts: w.res.Parts,
		Store: w.actor.deps.Engine.Store, Submitter: w.actor.deps.Children, NewID: w.actor.deps.Config.NewID}
	job := &kind.Job{Job: w.Job, Intent: w.Intent, IDs: parent.IDs(), Now: w.Now(), Store: parent.Store, Submitter: parent.Submitter,
		Syncer: w.actor.deps.Syncer, Services: w.actor.deps.Services, NewID: parent.NewID}
	if err := w.checkCurrent(ctx, job, r); err != nil {
		return err
	}
	return w.perform(ctx, step, job, parent, r)
}

// perform runs a step of any sort, or its undo.
func (w *worker) perform(ctx context.Context, step kind.JobStep, job *kind.Job, parent children.Job, r *result) (err error) {
	if step.DeletesChildren {
		parent.ForcesParts = w.actor.kind.ForcesParts && w.res.Forced
		r.Children, err = parent.Delete(ctx, func(string) bool { return true })
		return err
	}
	k := w.actor.kind
	res, err := k.Reveal(ctx, job.Store, w.actor.deps.Sealer, w.res)
	switch {
	case err != nil:
	case step.Do != nil:
		act := step.Do
		if w.Run.Undo {
			act = step.Undo
		}
		r.Status, err = act(ctx, res, job)
		r.Status, r.Children, r.Note = k.Conceal(r.Status), job.Children, job.Note
	case step.AppliesParts():
		err = w.applyParts(ctx, step, res, job, &parent)
		r.Parts, r.Children, r.Note = parent.Parts, parent.Job.Children, job.Note
	default:
		var wanted []kind.Child
		if wanted, err = step.Children(res, job); err != nil {
			return err
		}
		if w.Run.Undo {
			r.Children, err = parent.Undo(ctx, step.Name, wanted)
		} else {
			r.Children, err = parent.Run(ctx, wanted, !step.Independent)
		}
	}
	return err
}

func (w *worker) applyParts(ctx context.Context, step kind.JobStep, res resource.Resource, job *kind.Job, parent *children.Job) error {
	wanted, err := step.WantedParts(res, job)
	switch {
	case err != nil:
		return err
	case w.Run.Undo:
		return parts.Remove(ctx, parent, func(p resource.Part) bool { return wanted.Selects(kind.Slot(p.Slot)) })
	}
	isWanted := slices.ContainsFunc(wanted.Parts, func(p kind.Part) bool { return wanted.Selects(p.Slot) })
	hasAny := slices.ContainsFunc(parent.Parts, func(p resource.Part) bool { return wanted.Selects(kind.Slot(p.Slot)) })
	hasBegun := slices.ContainsFunc(parent.Job.Children, func(c hcp.Child) bool { return c.Step == step.Name })
	if !isWanted && !hasAny && !hasBegun && w.Run.Round == 0 {
		job.Note = hcp.NoteNotNeeded
	}
	return parts.Apply(ctx, parent, wanted)
}

// checkFence permits a call only while the stored row has this activation's epoch and this run's intent.
func (w *worker) checkFence(ctx context.Context) error {
	deps := w.actor.deps.Engine
	row, err := persistence.ResourcesOf(deps.Store).GetResource(ctx, w.res.Project, w.res.Kind, w.res.ID)
	switch {
	case err != nil && !hcp.IsCode(err, hcp.CodeNotFound):
		return hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the database is unreachable").WithCause(err)
	case row.Epoch != w.Epoch, deps.MayAct() != nil, !deps.Owns(w.Job.Cluster):
		return errNotOwner
	case row.Turn != w.Intent: // The actor has moved on, and drops this result.
		return hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonFenced, "the call was superseded before it was sent")
	}
	return nil
}
