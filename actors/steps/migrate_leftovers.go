package steps

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// namingLeftovers wraps an action of a migration, and returns the files that the driver has left on a host as the
// job's residue. Each report replaces the previous one, because a later cleanup may remove the files.
func namingLeftovers(action saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		left := []hcp.Residue{}
		res := action(drivers.WithKeptDisks(ctx, func(files []string) error {
			for _, file := range files {
				left = append(left, diskResidue(in.VM, file))
			}
			return nil
		}), in)
		if len(left) > 0 || res.Outcome == saga.Done {
			res.Change.Residue = left
		}
		return res
	}
}

// addingLeftovers wraps an action whose driver reports each file once, and adds the files to the job's residue.
func addingLeftovers(action saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		var left []string
		res := action(drivers.WithKeptDisks(ctx, func(files []string) error {
			left = append(left, files...)
			return nil
		}), in)
		res.Change.Residue = unreported(in, left)
		if res.Outcome == saga.Again && len(res.Change.Residue) > 0 {
			res.Outcome, res.Task = saga.Journal, in.Step.Task
		}
		return res
	}
}

// unreported returns the residue for those files that the job does not name yet.
func unreported(in saga.Input, files []string) (added []hcp.Residue) {
	for _, file := range files {
		if r := diskResidue(in.VM, file); !slices.Contains(in.Job.Residue, r) && !slices.Contains(added, r) {
			added = append(added, r)
		}
	}
	return added
}
