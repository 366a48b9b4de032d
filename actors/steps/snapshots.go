package steps

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// onSnapshot reads what the machine has under the name of the job's snapshot; nil:
// nothing. ok is false when the result stands.
func onSnapshot(ctx context.Context, in saga.Input) (s drivers.Snapshotter, there *drivers.Snapshot, res saga.Result, ok bool) {
	s, is := drivers.As[drivers.Snapshotter](in.Driver)
	if !is {
		return nil, nil, lacks(hcp.CapSnapshot), false
	}
	if in.VM.Ref == nil {
		return nil, nil, noMachine(), false
	}
	all, err := s.Snapshots(ctx, *in.VM.Ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return nil, nil, noMachine(), false
	case err != nil:
		return nil, nil, saga.Fail(err), false
	}
	if i := slices.IndexFunc(all, func(o drivers.Snapshot) bool { return o.Name == nameOf(in) }); i >= 0 {
		there = &all[i]
	}
	return s, there, saga.Result{}, true
}

func nameOf(in saga.Input) string { return string(in.Job.Params.Snapshot) }

func takeSnapshot(ctx context.Context, in saga.Input) saga.Result {
	s, there, res, ok := onSnapshot(ctx, in)
	if !ok {
		return res
	}
	if there != nil && there.IsWhole {
		return withVolumes(ctx, in, saga.Finish("").With(saga.Change{Taken: there})) // The snapshot records which are attached.
	}
	return pursue(ctx, in, hcp.AimTaken, func() (drivers.Task, error) {
		return s.TakeSnapshot(ctx, in.Token, *in.VM.Ref, nameOf(in), in.Job.Params.Memory)
	}, func(said time.Duration) *hcp.Error {
		return hcp.Errorf(hcp.CodeVerificationFailed, "no_snapshot", "the hypervisor reported the snapshot as created %s ago, but it does not exist", said)
	})
}

// dropSnapshot takes a snapshot back, wherever it stands.
func dropSnapshot(ctx context.Context, in saga.Input) saga.Result {
	if isLeaving(in) {
		return saga.Finish("")
	}
	if wait, over := settled(ctx, in, hcp.AimTaken); !over {
		return wait
	}
	return deleteSnapshot(ctx, in)
}

func deleteSnapshot(ctx context.Context, in saga.Input) saga.Result {
	s, there, res, ok := onSnapshot(ctx, in)
	if !ok {
		return res
	}
	if there == nil {
		note := ""
		if taskFor(in, hcp.AimDropped) == nil && in.Round == 0 && in.Token.Attempt == 1 {
			note = drivers.NoteAlreadyAbsent
		}
		return saga.Finish(note)
	}
	return pursue(ctx, in, hcp.AimDropped, func() (drivers.Task, error) {
		return s.DeleteSnapshot(ctx, in.Token, *in.VM.Ref, nameOf(in))
	}, func(said time.Duration) *hcp.Error {
		return hcp.Errorf(hcp.CodeVerificationFailed, "still_there", "the hypervisor reported the snapshot as deleted %s ago, but it still exists", said)
	})
}

// revertSnapshot goes back to one. That the machine descends from it already says
// nothing of what was written since, so that the hypervisor is asked once in any case;
// it is done when the machine shows the snapshot, its sizes and its power.
func revertSnapshot(ctx context.Context, in saga.Input) saga.Result {
	s, there, res, ok := onSnapshot(ctx, in)
	if !ok {
		return res
	}
	if there == nil {
		return never(hcp.CodeNotFound, "snapshot_missing", "the snapshot no longer exists on the hypervisor")
	}
	if asked := taskFor(in, hcp.AimReverted); there.IsCurrent && (asked != nil && !asked.SaidDoneAt.IsZero() || isRegrowing(in)) {
		if done, isDone := reverted(ctx, in, *there); isDone {
			return regrowBorrowed(ctx, in, done)
		}
	}
	if there.HasMemory { // The revert starts the VM.
		if res := awaitFirewallOnce(ctx, in); res.Outcome != saga.Done {
			return res
		}
	}
	var check saga.Result
	res = pursue(ctx, in, hcp.AimReverted, func() (drivers.Task, error) {
		if check = checkRevertPlan(ctx, in); check.Err != nil {
			return drivers.Task{}, check.Err
		}
		return s.RevertSnapshot(ctx, in.Token, *in.VM.Ref, nameOf(in))
	}, func(said time.Duration) *hcp.Error {
		return hcp.Errorf(hcp.CodeVerificationFailed, "not_reverted", "the hypervisor reported the revert as complete %s ago, but the VM does not match the snapshot", said)
	})
	if check.Err != nil {
		return check
	}
	if res.Outcome == saga.Again && taskFor(in, hcp.AimReverted) == nil {
		return saidDone(in, hcp.AimReverted, time.Time{}) // it was asked: from here on the look counts
	}
	return res
}

// reverted looks whether the machine is what the snapshot has. Which size its disk has
// again depends on the storage.
func reverted(ctx context.Context, in saga.Input, there drivers.Snapshot) (saga.Result, bool) {
	obs, res, ok := ours(ctx, in)
	if !ok {
		return res, true
	}
	has, want := *in.Job.Params.Flavor, hcp.PowerStopped
	if there.HasMemory {
		want = hcp.PowerRunning
	}
	if obs.Power != want || obs.VCPUs != has.VCPUs || obs.MemoryMiB != has.MemoryMiB {
		return saga.Result{}, false
	}
	if was := in.Job.Params.Was.DiskGiB; was > has.DiskGiB {
		disk, err := diskOf(ctx, in, has.DiskGiB, was)
		if err != nil {
			return saga.Fail(err), true
		}
		has.DiskGiB = disk
	}
	return withVolumes(ctx, in, saga.Finish("").With(seen(in, obs)).With(saga.Change{Flavor: &has})), true
}
