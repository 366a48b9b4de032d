package lifecycle

import (
	"context"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// checkCurrent refuses a call that could discard data if its job comes from a restored store; see kind.Definition.HasData.
func (w *worker) checkCurrent(ctx context.Context, job *kind.Job, r *result) error {
	k, deps := w.actor.kind, w.actor.deps
	if !k.Discards(w.Job.Kind, w.Run.Step, w.Run.Undo, w.res) {
		return nil
	}
	isRestored, err := engine.IsFromRestoredStore(ctx, deps.Engine.Store, deps.Freezes(), w.Job, w.Now())
	if err == nil && !isRestored && (engine.BeginsRetriedCreate(w.Job) || deletesFailedCreate(w.Job, w.res.Meta)) {
		isRestored, err = engine.PredatesRestore(ctx, deps.Engine.Store, w.res.CreatedAt)
	}
	if err != nil || !isRestored {
		return err
	}
	hasData, status, err := k.HasData(ctx, w.res, job)
	if err != nil || !hasData {
		return err
	}
	r.Status, r.IsOutdated = k.Conceal(status), true
	if w.Job.Kind.Word() == resource.Delete {
		return engine.Outdated().WithHint("check the " + k.Noun + ", and delete it again if you no longer need it")
	}
	return engine.Outdated().WithHint(uncheckedHint(k.Noun))
}

// deletesFailedCreate reports whether a job deletes a resource that has no data, as far as the store knows. Clients send
// such a delete without asking, and deletion protection does not apply. The create of a part is never retried.
func deletesFailedCreate(job hcp.Job, r resource.Meta) bool {
	return job.Kind.Word() == resource.Delete && r.ObservedGeneration == 0 && r.Parent == ""
}

func uncheckedHint(noun string) string {
	return "the " + noun + " may be incomplete, so check its data; to keep it, update it, for example its description; " +
		"otherwise delete it and create it again"
}

// endedOutdated reports whether a resource's last job was outdated.
func endedOutdated(r resource.Meta) bool {
	return r.LastJob != nil && engine.IsOutdated(r.LastJob.Error)
}

// isUnchecked reports whether an outdated job has left a resource whose data may be incomplete. An update accepts that data.
func isUnchecked(r resource.Meta) bool {
	return r.State == hcp.ResourceError && r.ObservedGeneration > 0 && endedOutdated(r)
}

// keepData sets the state after an outdated job. A resource whose create may have finished counts as created, so that
// its owner can reach the data.
func (t *turn) keepData(job *hcp.Job) {
	r := &t.res
	isDelete := job.Kind.Word() == resource.Delete
	switch {
	case !isDelete && r.State == hcp.ResourceDeleting: // The delete that follows decides.
	case r.ObservedGeneration == 0:
		t.kind.Activate(r)
		r.State = hcp.ResourceError
	case isDelete && r.ObservedGeneration == r.Generation && !endedOutdated(r.Meta):
		r.State = hcp.ResourceActive
	default:
		r.State = hcp.ResourceError
	}
}
