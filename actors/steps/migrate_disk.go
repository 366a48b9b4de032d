package steps

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// maxDiskTasks ends a migration whose tasks keep succeeding without effect. It allows for several per disk.
const maxDiskTasks = 64

func migrateDiskJob() saga.Definition {
	return saga.Definition{Kind: hcp.JobMigrateDisk, Steps: []saga.Step{
		{Name: "migrate", Do: addingLeftovers(migrateDisks), Undo: addingLeftovers(abortDiskMigration), Cancellable: true},
	}}
}

func migrateDisks(ctx context.Context, in saga.Input) saga.Result {
	m, can := drivers.As[drivers.DiskMigrator](in.Driver)
	switch {
	case !can:
		return lacks(hcp.CapMigrateDisk)
	case in.VM.Ref == nil:
		return noMachine()
	}
	if res, isOver := awaitTask(ctx, in, aimMigrated); !isOver {
		res.NoRetry = res.TaskOver // Another attempt would copy everything again while the VM's other jobs wait.
		return res
	}
	if in.Job.Cancel != nil {
		return saga.Repeat(pause(0)) // The rollback finds out where the disks are.
	}
	switch task, err := m.MigrateDisks(ctx, in.Token, *in.VM.Ref, in.Job.Params.Storage.Pool); {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return noMachine()
	case err != nil:
		return failsIfFull(saga.Fail(err))
	case task.Note == drivers.NoteAlreadyThere:
		return withVolumes(ctx, in, saga.Finish(""))
	case in.Step.TaskCount >= maxDiskTasks, task.Done && isOutOfPatience(in, aimMigrated):
		return never(hcp.CodeVerificationFailed, "not_migrated", "the hypervisor reported the migration as complete, but it is not")
	default:
		return callAgain(in, task, aimMigrated)
	}
}

// abortDiskMigration ends with drivers.NoteAlreadyThere if the migration has completed after all.
func abortDiskMigration(ctx context.Context, in saga.Input) saga.Result {
	m, can := drivers.As[drivers.DiskMigrator](in.Driver)
	if !can || in.VM.Ref == nil {
		return saga.Finish("")
	}
	if res, isOver := awaitTask(ctx, in, aimAborted); !isOver {
		return res
	}
	ref, pool := *in.VM.Ref, in.Job.Params.Storage.Pool
	task, err := m.AbortDiskMigration(ctx, in.Token, ref, pool)
	switch left := in.Step.LookUntil.Sub(in.Now()); {
	case hcp.IsCode(err, hcp.CodeNotFound), isStranger(err):
		return saga.Finish("")
	case err != nil:
		return saga.Fail(err)
	case task.Note != drivers.NoteAlreadyAbsent:
		return callAgain(in, task, aimAborted)
	case left > 0: // A call that got no response may still start the migration.
		return saga.Repeat(min(time.Second, left))
	}
	if err := m.CheckDiskMigration(ctx, in.VM.ID, ref, pool); err != nil && hcp.AsError(err).Reason == "already_in_state" {
		return saga.Finish(drivers.NoteAlreadyThere)
	}
	return saga.Finish("")
}
