package steps

import (
	"context"
	"io"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

func captureJob() saga.Definition {
	return saga.Definition{Kind: hcp.JobCapture, Steps: []saga.Step{
		{Name: "check", Do: checkCapture, Reads: true, Cancellable: true},
		{Name: "copy", Do: captureDisk, Undo: sequence(cancelCopy, clearExport), Cancellable: true},
	}}
}

// checkCapture waits for one of the node's slots. It also finds the snapshots that were taken on the hypervisor, whose
// changes some drivers would not read.
func checkCapture(ctx context.Context, in saga.Input) saga.Result {
	if !in.Mover.TakeSlot() {
		return saga.Result{Outcome: saga.Again, After: pause(in.Round), IsQueued: true}
	}
	res := staysStopped(ctx, in, "captured")
	snapshotter, is := drivers.As[drivers.Snapshotter](in.Driver)
	if !is || res.Outcome != saga.Done {
		return res
	}
	switch snapshots, err := snapshotter.Snapshots(ctx, *in.VM.Ref); {
	case err != nil && !hcp.IsCode(err, hcp.CodeFeatureNotSupported):
		return saga.Fail(err)
	case len(snapshots) > 0:
		res = never(hcp.CodeConflict, "has_snapshots", "the VM has snapshots on the hypervisor, so it cannot be captured")
		res.Err = res.Err.WithHint("delete its snapshots, or ask the operator to")
	}
	return res
}

func staysStopped(ctx context.Context, in saga.Input, while string) saga.Result {
	obs, res, ok := ours(ctx, in)
	switch {
	case !ok:
		return res
	case obs.Power != hcp.PowerStopped:
		res = never(hcp.CodeConflict, "not_stopped", "the VM must stay stopped while it is "+while)
		res.Err = res.Err.WithHint("stop the VM, then try again")
		return res.With(seen(in, obs))
	}
	return saga.Finish("")
}

// captureDisk polls the copy of the boot disk into the image store.
func captureDisk(ctx context.Context, in saga.Input) saga.Result {
	reader, is := drivers.As[drivers.DiskReader](in.Driver)
	if !is {
		return lacks(hcp.CapDiskExport)
	}
	image := in.Job.Params.Capture
	store := diskcopy.WriteFunc(func(ctx context.Context, file drivers.DiskFile) error {
		return in.Images.StoreCapture(ctx, image.ID, file.Size, io.NewSectionReader(file.Content, 0, file.Size))
	})
	state := in.Mover.Copy(diskcopy.Request{From: reader, To: store, Token: in.Token, FromRef: *in.VM.Ref,
		Volume: drivers.BootDisk, SizeGiB: image.Owner.SizeGiB, Format: hcp.FormatQCOW2})
	if state.Err != nil {
		return saga.Fail(state.Err)
	}
	if state.SHA256 == "" {
		if in.Round%sourceCheckEvery == sourceCheckEvery-1 { // A failed read is no reason to repeat a long copy.
			if res := staysStopped(ctx, in, "captured"); res.NoRetry {
				return res
			}
		}
		res := saga.Repeat(pause(in.Round))
		res.Progress, res.Moved = state.Percent, state.Moved
		return res
	}
	res := staysStopped(ctx, in, "captured")
	if res.Outcome != saga.Done {
		return res
	}
	file, err := in.Images.CapturedFile(image.ID, state.SHA256)
	if err != nil {
		return saga.Fail(err)
	}
	res.Captured, res.Trail = &file, "captured the boot disk as image "+string(image.ID)
	return res
}

// clearExport removes what an interrupted read has left on the hypervisor, which SetRetired does for a stopped VM.
func clearExport(ctx context.Context, in saga.Input) saga.Result {
	if isLeaving(in) {
		return saga.Finish("")
	}
	return unlessGone(unretire)(ctx, in)
}
