package lifecycle

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// accept decides about a command and renders its response. An error refuses it.
func (t *turn) accept(cmd hcp.Command) error {
	t.Call = cmd.Call
	if err := t.CheckOperatorJob(cmd); err != nil {
		return err
	}
	if err := cmd.Call.CheckPart(t.kind.Noun, t.res.Project, t.res.Parent); err != nil {
		return err
	}
	job, err := t.dispatch(cmd)
	if err != nil {
		return err
	}
	t.res.UpdatedAt = t.Now
	t.derive()
	if job == nil {
		t.Answer = t.Respond(kind.SubjectOf(t.res), cmd.Key, "", http.StatusOK, t.res.View())
		return nil
	}
	body, err := cmp.Or(cmd.Shown, t.res.Shown()).AcceptedBody(*job)
	t.Answer = t.Respond(kind.SubjectOf(t.res), cmd.Key, job.ID, http.StatusAccepted, body)
	return err
}

// dispatch returns the job that the command created or concerns, or nil if it took effect at once.
func (t *turn) dispatch(cmd hcp.Command) (*hcp.Job, error) {
	switch {
	case t.kind.Ops && cmd.Resource == nil && hcp.JobKind(cmd.Verb) == t.kind.JobKind(resource.Create):
		return t.join(cmd)
	case t.res.ID == "" && hcp.JobKind(cmd.Verb) != t.kind.JobKind(resource.Create):
		return nil, hcp.NotFound(t.kind.Noun)
	case cmd.Verb == hcp.VerbCancel:
		return t.Cancel(cmd.Job)
	case cmd.Verb == hcp.VerbRetryUndo:
		return t.RetryUndo(t.kind.Noun, cmd.Job)
	case cmd.Verb == hcp.VerbRetry:
		return t.retry(cmd)
	case cmd.Verb == hcp.VerbAbandon:
		return t.abandon(cmd)
	}
	return t.change(cmd, nil)
}

// join adds a request to the running job of an operator-scope kind.
func (t *turn) join(cmd hcp.Command) (*hcp.Job, error) {
	if t.res.ID == "" {
		return nil, hcp.Errorf(hcp.CodeConflict, "job_over", "the job has already finished")
	}
	job := t.Joinable(hcp.JobKind(cmd.Verb))
	if job == nil {
		return nil, hcp.Errorf(hcp.CodeConflict, "job_running", "the previous %s is still stopping", t.kind.Noun).
			WithHint("wait for its job to finish, and try again").WithDetail("job_id", string(t.Head().ID))
	}
	t.Join(job)
	return job, nil
}

// change accepts one of the kind's verbs.
func (t *turn) change(cmd hcp.Command, retryOf *hcp.EarlierJob) (*hcp.Job, error) {
	jobKind, params := hcp.JobKind(cmd.Verb), hcp.JobParams{Storage: cmd.Storage, Trigger: t.trigger}
	if cmd.Args != nil {
		params.Args = *cmd.Args
	}
	next, err := t.kind.Apply(&t.Writer, t.res, cmd)
	if err == nil {
		err = t.checkState(jobKind)
	}
	if err == nil {
		err = t.kind.CheckVerb(jobKind, t.res, params.Args)
	}
	if err != nil {
		return nil, err
	}
	t.res = next
	if jobKind.Word() == resource.Delete && t.res.Forced {
		t.hurryDelete(jobKind)
	}
	if job := t.Joinable(jobKind); job != nil && asksTheSame(job.Params, params) {
		t.Join(job)
		return job, nil
	}
	switch jobKind.Word() {
	case resource.Delete:
		params.After = t.cancelForDelete()
	case resource.Update:
		if len(t.kind.Steps(jobKind)) == 0 {
			t.res.ObservedGeneration = t.res.Generation
			if isUnchecked(t.res.Meta) {
				t.kind.Activate(&t.res)
			}
			return nil, nil
		}
		t.res.State = hcp.ResourceUpdating
	}
	return t.enqueue(jobKind, params, retryOf), nil
}

func asksTheSame(queued, asked hcp.JobParams) bool {
	queued.After = nil
	return reflect.DeepEqual(queued, asked)
}

// cancelForDelete cancels all jobs but those that make recovery data, and returns these. A forced delete cancels all.
func (t *turn) cancelForDelete() (awaited []hcp.AwaitedJob) {
	var kept []hcp.JobID
	for _, job := range t.Jobs {
		if t.hasDataFor(job.Kind) && engine.IsAdvancing(job) && !t.res.Forced {
			kept, awaited = append(kept, job.ID), append(awaited, hcp.AwaitedJob{ID: job.ID, Kind: job.Kind})
		}
	}
	t.CancelExcept("deleted", kept)
	return awaited
}

// hurryDelete makes a delete that was accepted without force stop waiting for recovery data.
func (t *turn) hurryDelete(jobKind hcp.JobKind) {
	if job := t.Joinable(jobKind); job != nil && job.StartedAt.IsZero() && len(job.Params.After) > 0 {
		job.Params.After, job.Error = nil, nil
		t.Trail(job, "a later request has forced the delete")
		t.CancelExcept("deleted", []hcp.JobID{job.ID})
	}
}

// hasDataFor reports whether a kind of job makes recovery data, and the resource has been created, so that it has any.
func (t *turn) hasDataFor(job hcp.JobKind) bool {
	return t.kind.MakesRecoveryData(job) && t.res.ObservedGeneration > 0
}

// checkState refuses a verb that the resource's state or its jobs do not allow. A delete is always allowed.
func (t *turn) checkState(job hcp.JobKind) error {
	noun, state := t.kind.Noun, t.res.State
	mayUpdate := t.res.HasFailedUpdate() || isUnchecked(t.res.Meta)
	switch verb := job.Word(); {
	case verb == resource.Create, verb == resource.Delete:
		return nil
	case verb != resource.Update && len(t.kind.Steps(job)) == 0:
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "other_release", "the node that owns the %s does not support %s", noun, job).
			WithHint("retry when the HCP upgrade is complete")
	case state == hcp.ResourceDeleting:
		return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the %s is being deleted", noun)
	case t.kind.VerbOf(job).In != nil:
		return cmp.Or(t.kind.CheckState(t.kind.VerbOf(job), t.res.Meta), t.CheckQueue(noun))
	case state == hcp.ResourceError && (verb != resource.Update || !mayUpdate) && !t.kind.Revives(job, t.res.Meta):
		return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the %s is in error state", noun).WithHint("retry its last job, or delete it")
	case verb == resource.Update && len(t.Jobs) > 0: // A job must see one spec from its first step to its last.
		return hcp.Errorf(hcp.CodeConflict, "job_running", "the %s cannot be updated while a job is running", noun).
			WithHint("wait for the job, or cancel it").WithDetail("job_id", string(t.Head().ID))
	case t.Joinable(job) != nil:
		return nil
	}
	return t.CheckQueue(noun)
}

func (t *turn) enqueue(jobKind hcp.JobKind, params hcp.JobParams, retryOf *hcp.EarlierJob) *hcp.Job {
	r := &t.res
	job := t.Enqueue(hcp.Job{Kind: jobKind, RetryOf: retryOf, VM: hcp.VMID(r.ID), VMName: r.Name, Cluster: resource.Shard(r.ID),
		Org: r.Org, Project: r.Project, Owner: r.Owner, Params: params, Service: r.Service, LRNType: r.LRNType, Region: r.Region})
	if retryOf != nil { // Independent children are never undone, so only those that failed are submitted again.
		job.Children = slices.DeleteFunc(slices.Clone(t.Last.Children), func(c hcp.Child) bool {
			step, _ := stepOf(t.kind, t.Last, c)
			return !step.Independent || c.Fault != nil
		})
	}
	t.Accepted()
	return job
}

// retry repeats the last job as a new one.
func (t *turn) retry(cmd hcp.Command) (*hcp.Job, error) {
	if err := t.CheckRetry(t.kind.Noun, cmd.Job); err != nil {
		return nil, err
	}
	if t.Last.Kind.Word() == resource.Create && isUnchecked(t.res.Meta) {
		return nil, hcp.Errorf(hcp.CodeConflict, "not_retryable", "the job cannot be retried, because it could overwrite data that is in use").
			WithHint(uncheckedHint(t.kind.Noun))
	}
	if leftChildren(t.kind, t.Last) {
		return nil, hcp.Errorf(hcp.CodeConflict, "children_remain", "the job cannot be retried, because the children that it created were not rolled back").
			WithHint("resume the job's rollback if it failed, or delete the " + t.kind.Noun)
	}
	jobKind, retryOf := t.Last.Kind, &hcp.EarlierJob{ID: t.Last.ID, TraceID: t.Last.TraceID}
	switch jobKind.Word() {
	case resource.Create:
		t.res.State = hcp.ResourceCreating
		kind.ResumeEdges(&t.Writer, &t.res)
	case resource.Update:
		t.res.State = hcp.ResourceUpdating
	default:
		cmd.Verb, cmd.Force, cmd.Storage = hcp.Verb(jobKind), t.res.Forced, t.Last.Params.Storage
		if args := t.Last.Params.Args; args != nil {
			cmd.Args = &args
		}
		return t.change(cmd, retryOf)
	}
	return t.enqueue(jobKind, t.Last.Params, retryOf), nil
}

// stepOf returns the step that submitted a child, and its state. They are zero for the deletes of a rollback.
func stepOf(k kind.Kind, job *hcp.Job, c hcp.Child) (kind.JobStep, hcp.StepState) {
	for i, step := range k.Steps(job.Kind) {
		if step.Name == c.Step && i < len(job.Steps) {
			return step, job.Steps[i].State
		}
	}
	return kind.JobStep{}, ""
}

// leftChildren reports whether a job created an owned child and did not finish undoing that step.
func leftChildren(k kind.Kind, job *hcp.Job) bool {
	return slices.ContainsFunc(job.Children, func(c hcp.Child) bool {
		step, state := stepOf(k, job, c)
		return c.Resource != "" && step.Children != nil && !step.Independent && state != hcp.StepUndone
	})
}

// abandon ends a job. Abandoning a delete removes the resource, and leaves what it stood for to the operator.
func (t *turn) abandon(cmd hcp.Command) (*hcp.Job, error) {
	job, wasFinal, err := t.Abandon(cmd.Job, cmd.Reason)
	if err != nil || !wasFinal || t.Last == nil || t.Last.ID != job.ID {
		return job, err
	}
	t.Ran(job)
	if job.Kind.Word() == resource.Delete && len(t.Jobs) == 0 {
		t.res.State = hcp.ResourceDeleted
		t.AbandonEarlier(job.Abandoned)
	}
	return job, nil
}
