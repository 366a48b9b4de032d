package vm

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// lastDiscardingStep names, for each such kind of job, the step after which it is safe to continue.
var lastDiscardingStep = map[hcp.JobKind]string{
	hcp.JobRestoreInPlace: "verify", hcp.JobRevert: "revert", hcp.JobRebuild: "delete", hcp.JobRollBackMove: "delete_volumes",
	hcp.JobConfirmMove: "delete_volumes", hcp.JobDeleteVolume: "delete", hcp.JobDeleteSnapshot: "delete",
	hcp.JobMigrateVolume: "delete_source",
}

func isOutdated(job *hcp.Job) bool { return engine.IsOutdated(job.Error) }

// isKeptByOutdated reports whether an outdated job has found the VM that it creates, which is then active.
func isKeptByOutdated(job *hcp.Job, vm *hcp.VM) bool {
	return isOutdated(job) && job.Kind.Creates() && vm.Ref != nil
}

// mayDiscardData reports whether the run could overwrite or delete what has come into use since the job began.
func (w *worker) mayDiscardData() bool {
	switch kind := w.job.Kind; {
	case kind == hcp.JobMove, kind == hcp.JobCleanup:
		return true
	case kind.Creates():
		isCopying := kind.CreatesCopy() && w.run.Step <= w.stepNamed("copy")
		return w.vm.Lifecycle == hcp.LifecycleCreating && (w.run.Undo || isCopying)
	case kind == hcp.JobCreateVolume:
		return w.run.Undo
	}
	return w.run.Step <= w.stepNamed(lastDiscardingStep[w.job.Kind])
}

// beginsDeleteOfFailedCreate reports whether the run starts to delete a VM that was never in use, as far as the store
// knows. Clients send such a delete without asking. The create of a part is never retried.
func (w *worker) beginsDeleteOfFailedCreate() bool {
	return w.job.Kind == hcp.JobDelete && w.run.Step == 0 && !w.run.Undo && w.vm.HasCondition(createFailed) && w.vm.Parent == ""
}

func (w *worker) stepNamed(name string) int {
	return slices.IndexFunc(w.job.Steps, func(s hcp.Step) bool { return s.Name == name })
}

// checkCurrent returns a result with an error if the run must not take place, and with what has become of the VM.
func (w *worker) checkCurrent(ctx context.Context) saga.Result {
	if engine.BeginsRetriedCreate(w.job) || w.beginsDeleteOfFailedCreate() {
		return w.checkNotCreated(ctx)
	}
	if !w.mayDiscardData() {
		return saga.Result{}
	}
	isRestored, err := w.isFromRestoredStore(ctx)
	var found saga.Change
	switch {
	case err != nil:
	case !isRestored:
		return saga.Result{}
	case w.job.Kind == hcp.JobMove:
		return w.checkMoveUnfinished(ctx)
	case w.job.Kind == hcp.JobRestoreInPlace:
		found, err = findInterruptedRestore(ctx, w.input(w.run.Step, saga.Change{}))
	case w.job.Kind == hcp.JobMigrateVolume:
		found, err = findMigratedVolume(ctx, w.input(w.run.Step, saga.Change{}))
	case w.job.Kind.Creates():
		found, err = findCreatedVM(ctx, w.input(w.run.Step, saga.Change{}))
	}
	if err != nil {
		return saga.Fail(err)
	}
	return outdated(found)
}

func outdated(found saga.Change) saga.Result {
	const hint = "refresh the VM and check its data; repeat the request only if it has not taken effect"
	return saga.Fail(engine.Outdated().WithHint(hint)).With(found)
}

func (w *worker) isFromRestoredStore(ctx context.Context) (bool, error) {
	var freezes hcp.Freezes
	if w.a.deps.Freezes != nil {
		freezes = w.a.deps.Freezes()
	}
	return engine.IsFromRestoredStore(ctx, w.a.deps.Store, freezes, w.job, w.now())
}

// endOutdated ends the job without a rollback if checkCurrent has refused its run.
func (t *turn) endOutdated(run Run, results []saga.StepResult) (isEnded bool) {
	job := t.Head()
	if job == nil || job.ID != run.Job || len(results) == 0 || results[0].Err == nil || results[0].Err.Reason != engine.DatabaseRestored {
		return false
	}
	t.apply(job, &results[0], run.Undo)
	t.Running, job.Error = nil, results[0].Err.Fault()
	if job.Kind == hcp.JobMove || job.Kind == hcp.JobMigrateVolume && t.vm.Ref != nil || isKeptByOutdated(job, &t.vm) {
		t.enqueue(hcp.JobRefresh, hcp.JobParams{})
	}
	t.EndOutdated(results[0].Err)
	return true
}
