package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// acceptMigrate queues a migration, and reserves the target host in the VM's placement group in the same commit.
func (t *turn) acceptMigrate(cmd hcp.Command) (Decision, error) {
	vm, plan := &t.vm, cmd.Migrate
	if i := slices.IndexFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind.IsForOperators() }); i >= 0 {
		job := &t.Jobs[i]
		if job.Kind == hcp.JobMigrate && goesOn(job) && job.Params.Migrate.To.Host == plan.To.Host {
			return t.joined(cmd, job)
		}
		return Decision{}, hasActiveJob(job)
	}
	if err := vm.CheckMigratable(); err != nil {
		return Decision{}, err
	}
	if err := t.CheckQueue(noun); err != nil {
		return Decision{}, err
	}
	if vm.Group != nil {
		t.Commit.Groups = append(t.Commit.Groups, persistence.GroupChange{Pin: *vm.Group, Crowd: plan.To.Crowd, WithGroup: plan.WithGroup,
			GroupMember: hcp.GroupMember{Group: vm.Group.ID, VM: vm.ID, Cluster: vm.Cluster, Host: plan.To.Host, IsIncoming: true}})
	}
	return t.accepted(cmd, t.enqueue(hcp.JobMigrate, hcp.JobParams{Migrate: plan}))
}

func hasActiveJob(job *hcp.Job) error {
	return hcp.Errorf(hcp.CodeConflict, "job_running", "the VM already has an active %s job", job.Kind.Word()).
		WithHint("wait for the job, or cancel it").WithDetail("job_id", string(job.ID))
}

// applyMigration records what a migration's step or rollback found out about the VM's host.
func (t *turn) applyMigration(job *hcp.Job, r *saga.StepResult, isUndo bool) {
	ref, vm := r.Change.Ref, &t.vm
	t.isDiskMigrated = job.Kind == hcp.JobMigrateDisk && isUndo && r.Note == drivers.NoteAlreadyThere
	if job.Kind != hcp.JobMigrate {
		return
	}
	if left := r.Change.Residue; left != nil { // It replaces what earlier attempts have reported.
		job.Residue = append([]hcp.Residue(nil), left...)
	}
	if ref == nil {
		return
	}
	t.foundOn = ref.Host
	if r.Outcome == saga.Journal { // The VM had left its source before the job began.
		plan := *job.Params.Migrate
		plan.From = ref.Host
		job.Params.Migrate = &plan
	}
	if isUndo && r.Change.Observed != nil {
		t.noteObservation(*r.Change.Observed)
	}
	if vm.Group != nil {
		vm.Host = ref.Host
		t.Commit.Groups = append(t.Commit.Groups, persistence.GroupChange{Pin: *vm.Group, Standing: true,
			GroupMember: hcp.GroupMember{Group: vm.Group.ID, VM: vm.ID, Cluster: vm.Cluster, Host: ref.Host}})
	}
}

// isOnTarget reports whether a migration has seen the VM on its target host in this turn.
func (t *turn) isOnTarget(job *hcp.Job) bool {
	return job.Kind == hcp.JobMigrate && t.foundOn == job.Params.Migrate.To.Host
}

// finishMigrated lets a migration succeed whose rollback found the VM unharmed on the target, or its disks there.
func (t *turn) finishMigrated(job *hcp.Job) (isFinished bool) {
	if !t.isOnTarget(job) && !t.isDiskMigrated || t.old.Power == hcp.PowerRunning && t.vm.Power != hcp.PowerRunning {
		return false
	}
	step := job.Current()
	step.State, step.Error, step.Ended = hcp.StepSucceeded, nil, nil
	job.Phase, job.Error, job.Residue = hcp.PhaseForward, nil, keptDisks(job)
	t.Trail(job, "the migration had already completed, so it was not rolled back")
	t.Finish(hcp.JobSucceeded)
	return true
}

// settleMigration releases the target host that a migration reserved, and reports a VM that has reached it.
func (t *turn) settleMigration(job *hcp.Job) {
	vm := &t.vm
	if job.Kind != hcp.JobMigrate {
		return
	}
	if vm.Group != nil {
		t.Commit.Groups = append(t.Commit.Groups, persistence.GroupChange{GroupMember: hcp.GroupMember{Group: vm.Group.ID, VM: vm.ID, IsIncoming: true}})
	}
	if t.isOnTarget(job) && (job.Current().UndoBase == 0 || t.old.Ref.Host != t.foundOn) { // A retried rollback does not report it again.
		t.effect(hcp.EventVMMigrated, job, hcp.EventData{})
	}
}

// recordLateMigration queues a job that completes a migration which took effect after its own job had failed.
func (t *turn) recordLateMigration(f lateFinding) bool {
	plan := f.call.Params.Migrate
	if f.machine.Ref.Host != plan.To.Host || t.vm.Ref.Host == plan.To.Host {
		return false
	}
	if !slices.ContainsFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind == hcp.JobMigrate }) {
		t.enqueue(hcp.JobMigrate, hcp.JobParams{Migrate: plan, Trigger: hcp.JobTriggerLateEffect})
	}
	return true
}

// sourceHost returns the host that a job migrates the VM from, or "".
func sourceHost(job *hcp.Job) string {
	if job.Kind != hcp.JobMigrate {
		return ""
	}
	return job.Params.Migrate.From
}
