package containers

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// patience is how long a deployment waits for a node and for the pull of its image.
const patience = 10 * time.Minute

// deploySteps move the requests only to revisions that are healthy. Until then, the others serve as before.
func deploySteps(plan func(context.Context, app) error) []appStep {
	return []appStep{
		{name: "plan", do: plan, undo: dropPlan},
		{name: "resolve_image", do: resolveImage},
		{name: "start_replicas", do: startReplicas},
		{name: "switch_traffic", do: switchTraffic},
	}
}

func createSteps() []appStep {
	steps := slices.Concat([]appStep{environmentStepOfApp()}, deploySteps(planNewRevision), connectSteps())
	steps[0].undo = func(ctx context.Context, a app) error { return cmp.Or(stopTriggers(ctx, a), unlist(ctx, a)) }
	return steps
}

// updateSteps change or end the present route and triggers first, so that a revision which fails cannot keep a wider one.
func updateSteps(plan func(context.Context, app) error) []appStep {
	return slices.Concat([]appStep{
		{name: "update_route", parts: func(a app, slot kind.Slot) bool { return slot != slotInbox && a.partID(slot) != "" }},
		{name: "stop_triggers", do: dropTriggers},
		environmentStepOfApp(),
	}, deploySteps(plan), connectSteps())
}

func connectSteps() []appStep {
	return []appStep{
		{name: "apply_parts", parts: func(app, kind.Slot) bool { return true }},
		{name: "start_triggers", do: startTriggers},
	}
}

func deleteSteps() []appStep {
	return []appStep{
		{name: "stop_triggers", do: stopTriggers},
		{name: "withdraw", do: withdraw},
		{name: "delete_environment", do: deleteUnusedEnvironment},
		{name: "delete_logs", do: func(ctx context.Context, a app) error {
			return nodeOf(a.job).Telemetry.Forget(ctx, string(a.Project), a.ID)
		}},
	}
}

func planSpec(ctx context.Context, a app) error {
	h := &a.status.Private
	if h.needsRevision(a.template) {
		return planNewRevision(ctx, a)
	}
	asked, err := h.splitOf(a.traffic, h.latestNumber(false))
	if err == nil {
		h.plan(asked, a.traffic)
	}
	return err
}

func planNewRevision(ctx context.Context, a app) error { return planRevision(ctx, a, false) }

func planRedeploy(ctx context.Context, a app) error { return planRevision(ctx, a, true) }

// planRevision also begins again with the revision of a job that is retried, because its cause may be gone.
func planRevision(ctx context.Context, a app, isRedeployed bool) error {
	h := &a.status.Private
	newest := h.newest()
	isRepeated := newest != nil && newest.Job == a.job.ID
	r, revisionErr := newRevision(ctx, a.job.Store, a)
	r.Number, r.Job, r.CreatedAt, r.IsRedeployed = h.latestNumber(true), a.job.ID, a.job.Now, isRedeployed
	if isRepeated {
		r.Number = newest.Number
	}
	asked, err := h.splitOf(a.traffic, r.Number)
	if err := cmp.Or(revisionErr, err); err != nil {
		return err
	}
	if !isRepeated {
		h.add(r, asked)
	} else if !newest.IsProven {
		*newest = r
	}
	h.plan(asked, a.traffic)
	return nil
}

func planRollback(_ context.Context, a app) error {
	h := &a.status.Private
	number, err := h.rollbackTarget(a.rollback.Revision)
	if err == nil {
		h.Planned, h.IsRollback = split{number: 100}, true
	}
	return err
}

// dropPlan does not wait for the gateways, whose failure may be the cause.
func dropPlan(ctx context.Context, a app) error {
	a.status.Private.Planned = nil
	return role().Send(ctx, a.job, a.status.Environment, func(to *desired) {
		for key, r := range to.Config.Apps[a.ID].Revisions {
			if r.IsCandidate {
				delete(to.Config.Apps[a.ID].Revisions, key)
			}
		}
	})
}

var digestForm = regexp.MustCompile(`^sha(256:[0-9a-f]{64}|512:[0-9a-f]{128})$`)

func resolveImage(ctx context.Context, a app) error {
	return awaitCandidates(ctx, a, func(r *revision, s workload.RevisionStatus) bool {
		if r.Digest == "" && digestForm.MatchString(s.Digest) {
			r.Digest = s.Digest
		}
		return r.Digest != ""
	})
}

func startReplicas(ctx context.Context, a app) error {
	return awaitCandidates(ctx, a, func(r *revision, s workload.RevisionStatus) bool {
		isReady := s.Ready > 0 && s.Starting == 0 && !s.Problem.IsFinal
		r.IsProven = r.IsProven || isReady
		return isReady
	})
}

// awaitCandidates returns nil once the active gateway reports each candidate as isDone wants it.
func awaitCandidates(ctx context.Context, a app, isDone func(*revision, workload.RevisionStatus) bool) error {
	if err := publish(ctx, a); err != nil {
		return err
	}
	view, err := servicevms.Look(ctx, a.job.Store, a.status.Environment, a.job.Now)
	if err != nil {
		return err
	}
	reported, waited := statusOf(view.Leader()).Revisions, a.job.Now.Sub(a.job.Current().StartedAt)
	for _, r := range a.status.Private.candidates(a.job.ID) {
		s := reported[r.key()]
		if isDone(r, s) {
			continue
		}
		cause := servicevms.Printable(cmp.Or(s.Problem.Message, "no replica is healthy yet"))
		if s.Problem.IsFinal || waited > patience+time.Duration(a.limits.StartSeconds)*time.Second {
			return fail(a, r, reasonOf(s.Problem), cause)
		}
		err = kind.Pending{Wait: fmt.Sprintf("revision %d: %s", r.Number, cause), After: 250 * time.Millisecond}
	}
	return err
}

func fail(a app, r *revision, reason, cause string) error {
	if !r.IsProven {
		r.Failure = cause
	}
	hint := "read its logs; then correct the cause and retry the job, or delete the " + a.Kind + " and create it with other settings"
	if len(a.status.Private.Split) > 0 {
		hint = "the requests still go to revision " + a.status.Private.Split.String() + "; correct the cause, and update it again"
	}
	if reason == workload.NoCapacity || reason == reasonNotReady {
		hint += "; hcpctl container-environment describe " + a.status.Environment + " shows what holds up its nodes"
	}
	return hcp.Errorf(hcp.CodeConflict, reason, "revision %d has failed: %s", r.Number, cause).WithHint(hint)
}

const reasonNotReady = "not_ready"

// reasonOf trusts no report.
func reasonOf(p workload.Problem) string {
	if slices.Contains(workload.Reasons(), p.Reason) {
		return p.Reason
	}
	return reasonNotReady
}

func switchTraffic(ctx context.Context, a app) error {
	a.status.Private.commit(a.traffic)
	return publish(ctx, a)
}

type none = struct{}

// entry has the steps that put an app in the documents of its environment, and the object for them.
func entry(a app) (servicevms.Entry[none, none, workload.Config, workload.App], *kind.Object[none, none]) {
	return servicevms.Entry[none, none, workload.Config, workload.App]{
		Role: role(), GroupKind: KindEnvironment,
		GroupOf: func(*kind.Object[none, none]) string { return a.status.Environment },
		Value:   func(ctx context.Context, _ *kind.Object[none, none]) (*workload.App, error) { return valueOf(ctx, a) },
		Swap: func(to *desired, _ *kind.Object[none, none], v *workload.App) *workload.App {
			return servicevms.SwapIn(&to.Config.Apps, a.ID, v)
		},
	}, &kind.Object[none, none]{Meta: a.Meta, Job: a.job}
}

// publish returns nil once the gateways have the app as its status describes it.
func publish(ctx context.Context, a app) error {
	e, err := kind.Get[none, none](ctx, a.job.Store, a.Project, KindEnvironment, a.status.Environment)
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && !e.AcceptsReferences() {
		return hcp.Errorf(hcp.CodeConflict, reasonNoEnvironment, "its container environment has been deleted").
			WithHint("retry the job, or run redeploy, which creates another")
	} else if err != nil {
		return err
	}
	steps, o := entry(a)
	return steps.Apply(ctx, o)
}

const reasonNoEnvironment = "environment_deleted"

// valueOf keeps the revisions that the documents have, so that one which serves outlasts the deletion of its secrets' versions.
func valueOf(ctx context.Context, a app) (*workload.App, error) {
	config, err := role().Config(ctx, kind.Instance[*servicevms.Hub](a.job.Services), a.status.Environment)
	if err != nil {
		return nil, err
	}
	h, listed := &a.status.Private, config.Apps[a.ID]
	value := &workload.App{Name: a.Name, Port: h.Port, Limits: a.limits, Revisions: map[string]workload.Revision{}}
	if len(h.Split) > 0 {
		value.Queues, value.Triggers = a.queues(), fmt.Sprint(a.triggers)
	}
	for i, r := range h.Revisions {
		isCandidate := slices.Contains(h.candidates(a.job.ID), &h.Revisions[i])
		if !isCandidate && h.Split[r.Number] == 0 {
			continue
		}
		out, isListed := listed.Revisions[r.key()]
		if !isListed {
			if out, err = r.render(ctx, a.job.Store, nodeOf(a.job).Sealer, a.Project); err != nil {
				return nil, err
			}
		}
		out.Percent, out.IsCandidate, out.Digest = h.Split[r.Number], isCandidate, r.Digest
		value.Revisions[r.key()] = out
	}
	return value, nil
}

func unlist(ctx context.Context, a app) error {
	if a.status.Environment == "" {
		return nil
	}
	h := &a.status.Private
	h.Split, h.Asked, a.status.Serving = nil, nil, ""
	steps, o := entry(a)
	return steps.Unlist(ctx, o)
}

// withdraw does not wait for gateways that another delete is removing.
func withdraw(ctx context.Context, a app) error {
	if err := unlist(ctx, a); err != nil || a.status.Environment == "" {
		return err
	}
	e, err := kind.Get[none, none](ctx, a.job.Store, a.Project, KindEnvironment, a.status.Environment)
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && (!e.AcceptsReferences() || e.HasFailedDelete()) {
		return nil
	}
	return cmp.Or(err, role().ConfirmDelete(ctx, a.job, e.ID))
}
