package steps

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// checkRevertPlan refuses a revert unless the hypervisor has the volumes attached that its request was told of. The
// refusal corrects the records, so that the next request and its dry run are planned from the truth.
func checkRevertPlan(ctx context.Context, in saga.Input) saga.Result {
	if in.Job.Params.Revert == nil { // An earlier release accepted it without a plan.
		return saga.Finish("")
	}
	found := withVolumes(ctx, in, saga.Finish(""))
	if found.Outcome != saga.Done {
		return found
	}
	now := in.VM.Clone()
	found.Change.Apply(&now)
	// An interrupted revert may have attached a spared volume, which its repetition detaches again.
	isFirst := in.Token.Attempt == 1 && taskFor(in, hcp.AimReverted) == nil
	for _, recorded := range in.VM.Volumes {
		v := now.Volumes[now.VolumeAt(recorded.ID)]
		isAttached := v.State == hcp.VolumeAttached
		reverted := hcp.AffectedVolume{ID: v.ID, Name: v.Name, Effect: hcp.VolumeEffectRevert}
		switch {
		case isAttached && in.Job.Spares(v.ID) && (isFirst || recorded.State == hcp.VolumeAttached):
			return withHint(never(hcp.CodeConflict, "volume_attached", "a volume that the revert was to leave alone is attached"),
				"detach the volume "+v.Name+", and revert again").With(found.Change)
		case !isAttached && slices.Contains(in.Job.Params.Affected, reverted):
			return withHint(never(hcp.CodeConflict, "volume_detached", "the volume "+v.Name+" is no longer attached to the VM"),
				"revert again; a dry run names the volumes that change now").With(found.Change)
		}
	}
	return saga.Finish("")
}

// aimRegrown is followed by a volume's ID, so that the task of one volume never counts for another.
const aimRegrown = hcp.AimGrown + ":"

// isRegrowing reports whether the revert itself is done, and regrowBorrowed has replaced its task.
func isRegrowing(in saga.Input) bool {
	return in.Step.Task != nil && strings.HasPrefix(string(in.Step.Task.Aim), string(aimRegrown))
}

// regrowBorrowed gives each independent volume that a revert has shrunk the size that its resource still has and counts.
// done is the result of the revert. It is withheld until then, because it replaces the recorded sizes.
func regrowBorrowed(ctx context.Context, in saga.Input, done saga.Result) saga.Result {
	disks, is := drivers.As[drivers.DiskManager](in.Driver)
	if !is || done.Outcome != saga.Done || done.Change.Volumes == nil {
		return done
	}
	for _, v := range in.VM.Volumes {
		hasShrunk := func(now drivers.Volume) bool {
			return now.Name == string(v.ID) && now.IsAttached && now.SizeGiB < v.SizeGiB
		}
		if !v.IsBorrowed() || !slices.ContainsFunc(done.Change.Volumes.Seen, hasShrunk) {
			continue
		}
		res := pursue(ctx, in, aimRegrown+hcp.Aim(v.ID), func() (drivers.Task, error) {
			return disks.GrowVolume(ctx, in.Token, *in.VM.Ref, string(v.ID), v.SizeGiB)
		}, notSo("still has its old size"))
		if res.Outcome != saga.Failed {
			return res
		}
		// A failure would invite a second revert, which discards what the guest has written since.
		done.Note, done.Trail = noteNotGrown, "the volume "+v.Name+" is smaller than before, and grows at its next attach: "+res.Err.Message
		break
	}
	return done
}
