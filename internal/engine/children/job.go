package children

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Job is a parent job at one attempt of a step. Each of its methods does what can be done now. It returns the job's
// children after that, and nil if the step is done, kind.Pending while it must wait, a Failure, or an error that may pass.
type Job struct {
	Job       hcp.Job
	Intent    persistence.Turn
	Kinds     kind.Registry
	Store     persistence.Store
	Submitter resource.Submitter
	NewID     func(hcp.IDKind) string
	// Parts are those of the job's resource. A request whose Target is one of them goes to its project.
	Parts []resource.Part
	// ForcesParts gives the deletes of the parts Force.
	ForcesParts bool
}

// Of returns the job of a step that submits its children itself.
func Of(job *kind.Job) Job {
	return Job{Job: job.Job, Intent: job.Intent, Store: job.Store, Submitter: job.Submitter, NewID: job.NewID}
}

// Failure is the error of a step whose child has failed. The child has had its retries, so the step gets none.
type Failure struct {
	Child Status
	IsOwn bool // The child does the parent's work, so its error is shown unchanged.
}

func (f Failure) Error() string { return f.Unwrap().Error() }

// Unwrap returns the child's error as the parent's.
func (f Failure) Unwrap() error {
	fault := cmp.Or(f.Child.Fault, hcp.Errorf(hcp.CodeCancelled, "", "its job was cancelled").Fault())
	e := &hcp.Error{Code: fault.Code, Reason: fault.Reason, Message: fault.Message, Hint: fault.Hint, Details: fault.Details}
	if !f.IsOwn {
		e = hcp.Errorf(fault.Code, "child_failed", "the child %s failed: %s", f.Child.Slot, fault.Message).
			WithHint(fault.Hint).WithDetail("slot", f.Child.Slot)
	}
	if f.Child.cause != "" {
		e.Err = errors.New(f.Child.cause)
	}
	return e
}

// IDs returns the resources of the job's children by slot.
func (j Job) IDs() map[string]string {
	ids := map[string]string{}
	for _, c := range j.Job.Children {
		if c.Resource != "" {
			ids[c.Slot] = c.Resource
		}
	}
	return ids
}

func indexOf(all []hcp.Child, step, slot string) int {
	return slices.IndexFunc(all, func(c hcp.Child) bool { return c.Step == step && c.Slot == slot })
}

// Run submits the wanted children and follows them. Owned children fail the step at once, and independent ones when all have ended.
func (j Job) Run(ctx context.Context, wanted []kind.Child, areOwned bool) ([]hcp.Child, error) {
	all, wait, err := j.submitMissing(ctx, wanted, areOwned)
	if err != nil {
		return all, err
	}
	ofStep := slices.DeleteFunc(slices.Clone(all), func(c hcp.Child) bool { return c.Step != j.Intent.Step })
	statuses, err := Read(ctx, j.Store, ofStep...)
	if err != nil {
		return all, err
	}
	isWaiting := len(ofStep) < len(wanted) || statuses.Unfinished() != nil
	if failed := statuses.Failed(); failed != nil && (areOwned || !isWaiting) {
		for _, s := range statuses {
			all[indexOf(all, s.Step, s.Slot)].Fault = s.Fault
		}
		return all, Failure{Child: *failed}
	}
	if isWaiting {
		return all, kind.Pending{Wait: wait}
	}
	return all, nil
}

// submitMissing also returns a clause for kind.Pending.Wait if a child has found its target's queue full.
func (j Job) submitMissing(ctx context.Context, wanted []kind.Child, areOwned bool) (all []hcp.Child, wait string, _ error) {
	all = slices.Clone(j.Job.Children)
	var requests []resource.Request
	for i, c := range wanted {
		if c.Verb = cmp.Or(c.Verb, resource.Create); areOwned && c.Verb != resource.Create {
			return all, "", fmt.Errorf("the child %q is owned but not a create", c.Slot)
		}
		if k, _ := j.Kinds.Named(c.Kind); areOwned && k.HoldsData() {
			return all, "", fmt.Errorf("the child %q holds data, which its tenant could copy; declare it as a part", c.Slot)
		}
		if slices.ContainsFunc(wanted[:i], func(other kind.Child) bool { return other.Slot == c.Slot }) { // Slots often come from the spec.
			return all, "", hcp.Errorf(hcp.CodeInvalidRequest, "repeated", "the child %q is requested twice", c.Slot)
		}
		if indexOf(all, j.Intent.Step, c.Slot) < 0 {
			r, err := j.request(c, areOwned, j.key(j.Intent.Step, c.Slot))
			if err != nil {
				return all, "", err
			}
			requests = append(requests, r)
		}
	}
	results, err := Batch{Submitter: j.Submitter, FindKey: j.findKey}.Submit(ctx, requests)
	for _, c := range results {
		if !mayPass(c.Fault) && (c.Fault == nil || ctx.Err() == nil) {
			all = append(all, c)
		} else if c.Fault.Reason == "queue_full" {
			wait = "it is waiting because " + c.Fault.Message
		}
	}
	return all, wait, err
}

// mayPass reports whether a refusal is no result, because the same request can be accepted later.
func mayPass(f *hcp.Fault) bool {
	return f != nil && (f.Code == hcp.CodeUnavailable || f.Reason == "frozen" || f.Reason == "observe_mode" || f.Reason == "queue_full")
}

// Undo deletes the owned children that a step has created. wanted are those that it may have submitted.
func (j Job) Undo(ctx context.Context, step string, wanted []kind.Child) ([]hcp.Child, error) {
	created := map[string]bool{}
	for _, c := range j.Job.Children {
		created[c.Resource] = created[c.Resource] || c.Step == step
	}
	for _, c := range wanted { // One may have been accepted just before a crash. The store accepts no more of them now.
		if indexOf(j.Job.Children, step, c.Slot) < 0 {
			answer, found, err := Recover(ctx, j.findKey, j.key(step, c.Slot))
			if err != nil {
				return j.Job.Children, err
			}
			created[string(answer.VM)] = found
		}
	}
	return j.Delete(ctx, func(id string) bool { return created[id] })
}

// Cancel cancels the job of the child that a step may have submitted, and returns kind.Pending until that has ended.
func (j Job) Cancel(ctx context.Context, step, slot string) error {
	answer, found, err := Recover(ctx, j.findKey, j.key(step, slot))
	if !found {
		return err
	}
	statuses, err := Read(ctx, j.Store, hcp.Child{Job: answer.Job})
	if err != nil || statuses.Unfinished() == nil {
		return err
	}
	if statuses[0].State != hcp.JobCancelling {
		err = statuses.Cancel(func(cmd hcp.Command) error {
			r, err := j.request(kind.Child{Slot: slot, Kind: "job", Verb: "cancel"}, false, j.key(j.Intent.Step, slot))
			if r.Command = &cmd; err == nil {
				_, err = j.Submitter.Submit(ctx, r)
			}
			return err
		})
	}
	return cmp.Or(err, error(kind.Pending{Renew: true}))
}

// Follow submits a request about an owned resource, unless one with the same token has been accepted in this step.
// It returns the request's status, and kind.Pending after a refusal that may pass.
func (j Job) Follow(ctx context.Context, c kind.Child, token string) (Status, error) {
	r, err := j.request(c, true, j.key(j.Intent.Step, token))
	if err != nil {
		return Status{}, err
	}
	results, err := Batch{Submitter: j.Submitter, FindKey: j.findKey}.Submit(ctx, []resource.Request{r})
	if err != nil {
		return Status{}, err
	}
	if f := results[0].Fault; mayPass(f) || f != nil && f.Reason == "job_running" {
		return Status{}, kind.Pending{}
	}
	statuses, err := Read(ctx, j.Store, results...)
	if err != nil {
		return Status{}, err
	}
	return statuses[0], nil
}

// With returns the children with c in place of the one that has its step and slot.
func With(all []hcp.Child, c hcp.Child) []hcp.Child {
	all = slices.Clone(all)
	if i := indexOf(all, c.Step, c.Slot); i >= 0 {
		all[i] = c
		return all
	}
	return append(all, c)
}

// request makes a child's request in the name of whoever requested the parent.
func (j Job) request(c kind.Child, isOwned bool, key *hcp.IdempotencyKey) (resource.Request, error) {
	var body json.RawMessage
	var err error
	if c.Body != nil {
		body, err = json.Marshal(c.Body)
	}
	asked := j.Job.Requests[0]
	r := resource.Request{Org: j.Job.Org, Project: j.Job.Project, Key: key, Kind: c.Kind, Verb: c.Verb, Target: c.Target, Body: body,
		Call: hcp.Call{RequestID: hcp.RequestID(j.NewID(hcp.KindRequest)), Within: asked.RequestID, TraceID: j.Job.TraceID, Sampling: asked.Sampling,
			Actor: asked.Actor, Scope: hcp.ScopeTenant, Action: v1.Kind{Name: c.Kind}.Action(c.Verb),
			Parent: &hcp.Parent{ID: string(j.Job.ID), Slot: c.Slot, Resource: string(j.Job.VM), Step: j.Intent.Step, Owned: isOwned}}}
	if i := slices.IndexFunc(j.Parts, func(p resource.Part) bool { return p.ID == c.Target }); i >= 0 {
		r.Project, r.Force = j.Parts[i].Project, j.ForcesParts
		if c.Verb == resource.Create { // Its owner has chosen its ID. A repair has no requester to charge it to.
			r.ID, r.Target, r.Owner = c.Target, "", j.Job.Owner
		}
	}
	return r, err
}

// key returns a key that no client can send, because theirs have no spaces.
func (j Job) key(step, slot string) *hcp.IdempotencyKey {
	name := "child " + step + " " + slot
	return &hcp.IdempotencyKey{Principal: j.Job.Requests[0].Actor, Project: j.Job.Project, Method: http.MethodPost,
		Path: "/v1/projects/" + string(j.Job.Project) + "/jobs/" + string(j.Job.ID), Key: name, Fingerprint: name}
}

func (j Job) findKey(ctx context.Context, key *hcp.IdempotencyKey) (persistence.IdempotencyRecord, error) {
	return j.Store.FindKey(ctx, *key)
}
