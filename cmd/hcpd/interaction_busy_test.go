package main

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// jobHold keeps a job running once its last step with Do has taken effect, so that a cancellation has the most to undo.
type jobHold struct {
	kind       hcp.JobKind
	fails      bool // The step fails once it is released.
	job        atomic.Pointer[hcp.JobID]
	isReleased atomic.Bool
}

// withHolds lets the hold that current returns, if any, catch the first job of its kind that a client has requested.
func withHolds(all kind.Registry, current func() *jobHold) (held kind.Registry) {
	for _, k := range all {
		held = append(held, k.WithSteps(func(jobKind hcp.JobKind, step kind.JobStep) kind.JobStep {
			do := step.Do
			if do == nil || step.Name != lastStepWithDo(k, jobKind) {
				return step
			}
			step.Do = func(ctx context.Context, r resource.Resource, job *kind.Job) (json.RawMessage, error) {
				h := current()
				if h == nil || h.kind != jobKind || job.Parent != nil {
					return do(ctx, r, job)
				}
				if id := h.job.Load(); id == nil {
					status, err := do(ctx, r, job)
					if err != nil || !h.job.CompareAndSwap(nil, &job.ID) {
						return status, err
					}
					return status, kind.Pending{After: 20 * time.Millisecond}
				} else if *id != job.ID {
					return do(ctx, r, job)
				}
				switch {
				case !h.isReleased.Load():
					return r.Status, kind.Pending{After: 20 * time.Millisecond}
				case h.fails:
					return r.Status, hcp.Errorf(hcp.CodeConflict, "held", "the test has failed the step")
				}
				return r.Status, nil
			}
			return step
		}))
	}
	return held
}

func lastStepWithDo(k kind.Kind, job hcp.JobKind) string {
	for _, step := range slices.Backward(k.Steps(job)) {
		if step.Do != nil {
			return step.Name
		}
	}
	return ""
}

// overlap is a job, and a delete that was requested while it ran. Both have ended.
type overlap struct{ job, deletion reply }

// deleteDuring sends a request, and deletes what target returns for its response while its job is held. A job that has no
// step with Do cannot be held, so the delete follows at once. No delete is sent unless the request starts a job.
func (p *project) deleteDuring(h *jobHold, k kind.Kind, request verbRequest, target func(reply) string) (o overlap) {
	p.hold.Store(h)
	defer p.hold.Store(nil)
	defer h.isReleased.Store(true)
	if o.job = p.send(request.method, request.path, request.body); o.job.job == "" {
		return o
	}
	p.await(fmt.Sprint(h.kind, " is held or has ended"), func() bool {
		job, err := p.plane.store.GetJob(p.t.Context(), "", hcp.JobID(o.job.job))
		p.must(err)
		return h.job.Load() != nil || job.State.Final() || lastStepWithDo(k, h.kind) == ""
	})
	deleted := target(o.job)
	o.deletion = p.send("DELETE", deleted, nil)
	h.isReleased.Store(true)
	o.job, o.deletion = p.finish(request.path, o.job), p.finish(deleted, o.deletion)
	p.expect(!strings.Contains(o.job.text, `"state":"needs_attention"`), "a delete has left %s stuck: %s", h.kind, o.job.text)
	if o.deletion.refusal != "" {
		isClear := o.deletion.resource["code"] == "CONFLICT" && o.deletion.resource["hint"] != nil
		p.expect(isClear, "the delete during %s is refused without a remedy: %s", h.kind, o.deletion.text)
		p.expect(o.job.succeeded(), "a refused delete has disturbed %s: %s", h.kind, o.job.text)
	}
	return o
}

// checkDeleteWhileBusy deletes a resource during each of its other jobs, and the source of a copy during its create.
func checkDeleteWhileBusy(p *project, v variant) {
	if !v.HasJobs() {
		return
	}
	create := verbRequest{"POST", p.collection(v.Kind), p.bodyOf(v)}
	before := p.settled()
	var r *item
	o := p.deleteDuring(&jobHold{kind: v.JobKind(resource.Create)}, v.Kind, create, func(created reply) string {
		r = &item{kind: v.Kind, id: created.resource["id"].(string)}
		r.path = create.path + "/" + r.id
		return r.path
	})
	p.require(r != nil, "the example is refused: %s", o.job.text)
	p.expectCleanEnd(r, resource.Create, o, before)

	r = nil
	for i := 0; r == nil || i < len(busyRequests(r)); i++ {
		if r == nil || r.isDeleted {
			r = p.tryCreate(v.Kind, create.body, p.do)
			p.require(r.id != "", "the example is refused after a delete: %s", r.created.text)
		}
		p.deleteDuringVerb(r, busyRequests(r)[i], before)
	}
	if !r.isDeleted {
		p.ok("DELETE", r.path, nil)
		p.expectGone(r, "nothing", before)
	}
	for _, field := range v.CopyOf {
		if source := p.targets[field]; source != nil {
			o := p.deleteDuring(&jobHold{kind: v.JobKind(resource.Create)}, v.Kind, create, func(reply) string { return source.path })
			p.expect(o.job.succeeded(), "the delete of its %s has stopped the create: %s", field, o.job.text)
		}
	}
}

// busyRequests returns an update and the kind's own verbs.
func busyRequests(r *item) []verbRequest {
	return append(ownRequests(r), verbRequest{"PATCH", r.path, kind.Body{"description": "busy"}})
}

func (p *project) deleteDuringVerb(r *item, request verbRequest, before contents) {
	verb := resource.Update
	if request.method == "POST" {
		verb = path.Base(request.path)
	}
	jobKind, itself := r.kind.JobKind(verb), func(reply) string { return r.path }
	// The names guard against a verb that lacks its declaration.
	makesRecoveryData := r.kind.MakesRecoveryData(jobKind) || slices.Contains([]string{"backup", "snapshot", "export"}, verb)
	if makesRecoveryData {
		o := p.deleteDuring(&jobHold{kind: jobKind, fails: true}, r.kind, request, itself)
		p.require(o.deletion.failure == hcp.ReasonCopyFailed, "the delete has not failed with its %s: %s%s", verb, o.deletion.text, o.job.text)
		p.expect(strings.Contains(o.deletion.text, o.job.job), "the delete does not name the failed job: %s", o.deletion.text)
		kept := p.ok("GET", r.path, nil)
		p.expect(kept.resource["state"] == "active", "after the failed %s and delete, it is %s", verb, kept.text)
	}
	o := p.deleteDuring(&jobHold{kind: jobKind}, r.kind, request, itself)
	if o.job.job == "" { // It took effect at once, or the example does not allow it.
		return
	}
	p.expect(!makesRecoveryData || o.job.succeeded(), "the delete has stopped %s: %s", verb, o.job.text)
	p.expectCleanEnd(r, verb, o, before)
}

// expectCleanEnd repeats a delete that was refused, because the job is over now.
func (p *project) expectCleanEnd(r *item, verb string, o overlap, before contents) {
	if o.deletion.refusal != "" {
		o.deletion = p.do("DELETE", r.path, nil)
	}
	p.require(o.deletion.succeeded(), "the delete during %s: %s", verb, o.deletion.text)
	p.expectGone(r, verb, before)
}

// expectGone deletes what is meant to outlive a deleted resource, and expects nothing else of it to remain.
func (p *project) expectGone(r *item, during string, before contents) {
	r.isDeleted = true
	p.expect(p.send("GET", r.path, nil).refusal != "", "it still exists after a delete during %s", during)
	for _, left := range slices.Concat(p.stored(p.id), p.stored(p.id.System())) {
		p.expect(left.Parent != r.id, "a delete during %s has left its part %s", during, left.ID)
		// HCP keeps an archive, and for a while the environment that it has created for a service whose create was cancelled.
		k := p.kindNamed(left.Kind)
		label, isAutomatic := left.Labels[k.ReservedLabel]
		isTarget := slices.ContainsFunc(p.made, func(other *item) bool { return other.id == left.ID })
		if label == r.id || isAutomatic && !isTarget && during == resource.Create {
			p.ok("DELETE", p.collection(k)+"/"+left.ID+"?force=true", nil)
		}
	}
	left := p.settled().without(before)
	p.expect(len(left) == 0, "a delete during %s has left %+v", during, left)
}
