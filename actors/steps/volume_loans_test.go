package steps

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// fixedSize has one volume of 1 GiB, which cannot grow.
type fixedSize struct {
	drivers.Driver
	drivers.DiskManager
	isAttached, isUnreachable bool
}

func (*fixedSize) Get(context.Context, hcp.ProviderRef) (drivers.Observation, error) {
	return drivers.Observation{}, nil
}

func (d *fixedSize) Volumes(context.Context, hcp.VMID, hcp.ProviderRef) ([]drivers.Volume, error) {
	if d.isUnreachable {
		return nil, hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the hypervisor is unreachable")
	}
	return []drivers.Volume{{Name: "vol_1", SizeGiB: 1, IsOurs: true, IsAttached: d.isAttached}}, nil
}

func (d *fixedSize) AttachVolume(context.Context, drivers.Token, hcp.ProviderRef, string) (drivers.Task, error) {
	d.isAttached = true
	return drivers.Finished(""), nil
}

func (d *fixedSize) DetachVolume(context.Context, drivers.Token, hcp.ProviderRef, string) (drivers.Task, error) {
	d.isAttached = false
	return drivers.Finished(""), nil
}

func (*fixedSize) GrowVolume(context.Context, drivers.Token, hcp.ProviderRef, string, int) (drivers.Task, error) {
	return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "in_snapshot", "the volume is in a snapshot")
}

// runToEnd repeats an action as the engine does, and returns its last outcome.
func runToEnd(ctx context.Context, action saga.Action, in *saga.Input) saga.Outcome {
	for in.Round = 0; ; {
		switch res := action(ctx, *in); res.Outcome {
		case saga.Again:
			in.Round++
		case saga.Journal:
			in.Step.Note, in.Round = res.Note, 0
		default:
			return res.Outcome
		}
	}
}

func TestAFailedAttachTakesBackOnlyWhatItHasDone(t *testing.T) {
	for _, before := range []fixedSize{{}, {isAttached: true}, {isAttached: true, isUnreachable: true}} {
		d := before
		in := &saga.Input{Driver: &d, VM: hcp.VM{Ref: &hcp.ProviderRef{ID: "1"}}, Token: drivers.Token{Attempt: 1}, Now: time.Now}
		in.Job.Params = hcp.JobParams{Volume: "vol_1", VolumeGiB: 2}
		if outcome := runToEnd(t.Context(), attachAndGrow, in); outcome != saga.Failed || !d.isAttached {
			t.Fatalf("%+v: the step ends with %v, and attached is %t", before, outcome, d.isAttached)
		}
		in.Job.Phase, in.Step.Ended, d.isUnreachable = hcp.PhaseUndo, &hcp.StepEnd{State: hcp.StepFailed}, false
		if outcome := runToEnd(t.Context(), takeBackAttach, in); outcome != saga.Done || d.isAttached != before.isAttached {
			t.Errorf("%+v: the rollback ends with %v, and attached is %t", before, outcome, d.isAttached)
		}
	}
}
