package steps

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const reasonRecordingDisks = "recording_kept_disks"

// recordingKeptDisks wraps an action that deletes a machine, and adds the disks that the
// driver keeps to the job's residue. The driver is interrupted until the residue is
// committed, so that a crash or a lost response cannot lose track of a disk.
func recordingKeptDisks(action saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		var added []hcp.Residue
		ctx = drivers.WithKeptDisks(ctx, func(disks []string) error {
			for _, disk := range disks {
				isSame := func(r hcp.Residue) bool { return r.Kind == hcp.ResidueDisk && r.Ref == disk }
				if !slices.ContainsFunc(in.Job.Residue, isSame) && !slices.ContainsFunc(added, isSame) {
					added = append(added, diskResidue(in.VM, disk))
				}
			}
			if len(added) == 0 {
				return nil
			}
			return hcp.Errorf(hcp.CodeConflict, reasonRecordingDisks, "the deletion will continue once the retained disks are recorded in the job")
		})
		res := action(ctx, in)
		if t := taskFor(in, hcp.AimGone); res.Outcome == saga.Done && t != nil && t.ID != "" {
			// The action saw that the VM is gone without polling its task, which reports the disks it
			// could not remove. A failed poll is no reason to hold back a finished delete.
			_, _ = in.Driver.Poll(ctx, *t)
		}
		if len(added) == 0 {
			return res
		}
		if res.Outcome == saga.Again || res.Outcome == saga.Failed && res.Err.Reason == reasonRecordingDisks {
			res = saga.Result{Outcome: saga.Journal, Task: in.Step.Task, Change: res.Change}
			if t := res.Task; t != nil && t.ID != "" {
				res.Task = nil // The task has ended or is lost, or Delete would not have been called.
			}
		}
		res.Change.Residue = append(res.Change.Residue, added...)
		return res
	}
}

// diskResidue names a kept disk after its VM. The provider's name of the disk goes into
// Ref, which tenants do not see.
func diskResidue(vm hcp.VM, disk string) hcp.Residue {
	name := vm.ProviderName
	if vm.Adoption != nil {
		name = vm.Name
	}
	return hcp.Residue{Kind: hcp.ResidueDisk, Name: name, Where: vm.ZoneName, Ref: disk}
}
