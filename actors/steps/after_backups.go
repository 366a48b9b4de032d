package steps

import (
	"context"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// afterBackups makes the first step of a job that destroys disks wait until the backups that have read them are complete.
// The VM's own job ends with the copy, but a backup can still fail after that, as when it is read back.
func afterBackups(do saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		for _, awaited := range in.Job.Params.After {
			if awaited.Kind != hcp.JobBackup {
				continue
			}
			backup, err := in.Peers.ParentOf(ctx, awaited.ID)
			switch {
			case err != nil && !hcp.IsCode(err, hcp.CodeNotFound):
				return saga.Fail(err)
			case err != nil, backup.State == hcp.JobSucceeded:
			case backup.State.Final():
				return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: hcp.MissingCopy(backup)}
			default:
				return saga.Result{Outcome: saga.Again, After: holdPause, IsQueued: true,
					Wait: "it is waiting until the backup " + backup.VMName + " is complete"}
			}
		}
		return do(ctx, in)
	}
}
