// Package lifecycle is the actor of a resource whose registered kind has jobs. It adapts the kind's definition to the
// job engine, as package vm does for VMs. Start reading at turn.accept, then worker.run.
package lifecycle

import (
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// state is a resource with its jobs. It is zero if there is no such resource.
type state struct {
	resource.Resource
	engine.Queue
}

// turn adds the resource to a turn of the job engine, and implements engine.Rules for it.
type turn struct {
	engine.Turn
	kind     kind.Kind
	res, old resource.Resource
	// isOutdated is set if the turn ends an outdated job.
	isOutdated bool
	// trigger is the reason of the repair that the turn starts.
	trigger string
}

func begin(c engine.Config, k kind.Kind, st state, now time.Time) *turn {
	t := &turn{kind: k, res: st.Resource, old: st.Resource}
	t.Turn = engine.Begin(c, t, st.Queue, now)
	return t
}

func (t *turn) decision(isDurable bool) engine.Decision[state] {
	d := engine.Decision[state]{Answer: t.Answer, Run: t.Next, WakeAt: t.WakeAt, Done: t.Done}
	if isDurable {
		t.derive()
		kind.Record(&t.Writer, t.old, &t.res)
		t.kind.AddEvents(&t.Writer, t.old, t.res)
		d.Commit = t.Close()
	}
	if t.res.State != hcp.ResourceDeleted {
		d.State = state{t.res, t.Queue}
	}
	return d
}

// derive sets the fields that follow from the others.
func (t *turn) derive() {
	t.res.Activity = t.Activity()
	t.kind.DerivePhase(&t.res)
}

// steps implements engine.Definition. Each step has its own intent.
type steps struct {
	all           []kind.JobStep
	isCancellable bool
}

func definitionOf(k kind.Kind, job hcp.JobKind) steps {
	return steps{k.Steps(job), job.Word() != resource.Delete}
}

func (s steps) Initial() []hcp.Step {
	initial := make([]hcp.Step, len(s.all))
	for i, step := range s.all {
		initial[i] = hcp.Step{Name: step.Name, State: hcp.StepPending, Cancellable: s.isCancellable && !step.Irreversible}
	}
	return initial
}

func (s steps) Knows(job hcp.Job) bool {
	return slices.EqualFunc(s.all, job.Steps, func(a kind.JobStep, b hcp.Step) bool { return a.Name == b.Name })
}

func (steps) IntentOf(i int) int { return i }

func (s steps) IsIrreversible(i int) bool { return s.all[i].Irreversible }

func (s steps) HasUndo(i int) bool {
	return s.all[i].Undo != nil || s.all[i].RemovesParts || s.all[i].Children != nil && !s.all[i].Independent
}

func (t *turn) Definition(job hcp.JobKind) engine.Definition { return definitionOf(t.kind, job) }

func (t *turn) JobEvent(typ hcp.EventType, job *hcp.Job) {
	t.AddEvent(kind.SubjectOf(t.res), typ, job, hcp.EventData{Name: t.res.Name})
}

// Skip cancels the kind's own operations once the create or update before them has failed, unless they allow that.
func (t *turn) Skip(job *hcp.Job) (reason string) {
	if t.res.State == hcp.ResourceDeleting && t.hasDataFor(job.Kind) { // The delete waits for it.
		return ""
	}
	if in := t.kind.VerbOf(job.Kind).In; in != nil && t.res.HasFailedUpdate() && slices.Contains(*in, string(hcp.ResourceError)) {
		return ""
	}
	if job.Kind.Word() != resource.Delete && t.res.State != hcp.ResourceActive && !t.kind.Revives(job.Kind, t.res.Meta) {
		return "resource_failed"
	}
	return ""
}

// StepBegun gives a step that waits for children the time of the whole job, because they are whole jobs.
func (t *turn) StepBegun(job *hcp.Job) {
	if t.kind.Steps(job.Kind)[job.Step].Do == nil {
		job.Current().Deadline = engine.Later(job.Current().Deadline, job.Deadline)
	}
}

// renewDeadline follows each new child of a rollback, a delete or a step with parts, which may handle one at a time.
// It also follows the request of a step.
func (t *turn) renewDeadline(job *hcp.Job, isRequested bool) {
	if job.Phase == hcp.PhaseUndo {
		job.UndoDeadline = engine.Later(job.UndoDeadline, t.Now.Add(t.Policy.UndoTimeout))
	} else if step := t.kind.Steps(job.Kind)[job.Step]; isRequested || step.DeletesChildren || step.AppliesParts() {
		job.Deadline = engine.Later(job.Deadline, t.Now.Add(t.Policy.JobTimeout))
		job.Current().Deadline = engine.Later(job.Current().Deadline, job.Deadline)
	}
}

func (*turn) Interrupted(*hcp.Job) {}

func (*turn) Failed(*hcp.Job, *hcp.Error) (isHandled bool) { return false }

func (*turn) ClockStepped(time.Duration) {}

func (t *turn) Undone(job *hcp.Job) {
	switch {
	case job.Cancel != nil:
		t.Finish(hcp.JobCancelled)
	case job.Kind.Word() == resource.Delete:
		t.Finish(hcp.JobNeedsAttention) // Part of what should be gone may still be there.
	default:
		t.Finish(hcp.JobFailed)
	}
}

func (t *turn) UndoFailed(job *hcp.Job) {
	if t.kind.Ops { // No resource is left that an operator could repair.
		t.Finish(hcp.JobFailed)
	} else {
		t.NeedsAttention(job)
	}
}

// Ending sets the resource's state after a create, an update or a delete.
func (t *turn) Ending(job *hcp.Job) {
	switch verb, ok := job.Kind.Word(), job.State == hcp.JobSucceeded; {
	case t.isOutdated && engine.IsOutdated(job.Error):
		t.keepData(job)
	case t.kind.Ops, verb == resource.Delete && (ok || job.Abandoned != nil && !job.StartedAt.IsZero()):
		t.res.State = hcp.ResourceDeleted
	case verb == resource.Delete && engine.LacksCopy(job):
		t.res.State, t.res.Forced = hcp.ResourceActive, false
		if t.res.ObservedGeneration < t.res.Generation { // An update had failed, or the delete has cancelled one.
			t.res.State = hcp.ResourceError
		}
	case verb == resource.Delete:
		t.res.State = hcp.ResourceError
	case ok && t.kind.Revives(job.Kind, t.res.Meta) && t.res.ObservedGeneration == t.res.Generation:
		t.kind.Activate(&t.res)
	case verb != resource.Create && verb != resource.Update, t.res.State == hcp.ResourceDeleting:
	case ok:
		t.kind.Activate(&t.res)
	default:
		t.res.State = hcp.ResourceError
		if verb == resource.Create && job.State != hcp.JobNeedsAttention { // Otherwise its rollback may still use them.
			kind.SuspendEdges(&t.res)
		}
	}
}

// Ran ends the need for attention of earlier jobs once the same operation has succeeded, or the resource is gone.
func (t *turn) Ran(job *hcp.Job) {
	t.res.LastJob = engine.Summary(job)
	switch verb := job.Kind.Word(); {
	case t.kind.Completed != "" && verb == resource.Create && job.State == hcp.JobSucceeded:
		t.JobEvent(t.kind.Completed, job)
	case t.kind.Failed != "" && verb != resource.Delete && (job.State == hcp.JobFailed || job.State == hcp.JobNeedsAttention):
		t.JobEvent(t.kind.Failed, job)
	}
	t.Resolve(func(old *hcp.Job) string {
		isRevived := t.res.State == hcp.ResourceActive && old.Kind.Word() == resource.Delete
		if t.res.State == hcp.ResourceDeleted || job.State == hcp.JobSucceeded && (job.Kind == old.Kind || isRevived) {
			return fmt.Sprintf("resolved by %s %s", job.Kind, job.ID)
		}
		return ""
	})
}
