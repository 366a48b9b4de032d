package steps

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// The steps about one data volume. Each looks at what is there, asks for what is
// missing, and looks again: only the look ends it.

// volumeJobs declares what can be asked of a data volume.
func volumeJobs() []saga.Definition {
	return []saga.Definition{
		{Kind: hcp.JobCreateVolume, Steps: []saga.Step{
			{Name: "create", Do: makeVolume, Undo: dropVolume, Cancellable: true},
			{Name: "attach", Do: attachIfAsked, Undo: detachVolume, Cancellable: true},
		}},
		{Kind: hcp.JobAttachVolume, Steps: []saga.Step{
			{Name: "attach", Do: attachAndGrow, Undo: takeBackAttach, Cancellable: true},
		}},
		{Kind: hcp.JobDetachVolume, Steps: []saga.Step{
			{Name: "detach", Do: detachOrConfirm, Cancellable: true},
		}},
		{Kind: hcp.JobGrowVolume, Steps: []saga.Step{
			{Name: "grow", Do: growVolume, Cancellable: true},
		}},
		{Kind: hcp.JobDeleteVolume, Steps: []saga.Step{
			{Name: "delete", Do: afterBackups(dropVolume)},
		}},
	}
}

// sight is one look at a VM's volumes, and the one that the job is about.
type sight struct {
	disks drivers.DiskManager
	ref   hcp.ProviderRef // of the machine; zero: it is gone
	name  string
	all   []drivers.Volume
	one   *drivers.Volume // nil: there is none of that name
}

func (s sight) change() saga.Change { return saga.Change{Volumes: &saga.Volumes{Seen: s.all}} }

// lookAtVolumes reads what there is for the VM.
func lookAtVolumes(ctx context.Context, in saga.Input) (s sight, err error) {
	disks, is := drivers.As[drivers.DiskManager](in.Driver)
	if !is {
		return s, hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the cluster does not support data volumes")
	}
	s = sight{disks: disks, name: string(in.Job.Params.Volume)}
	if in.VM.Ref != nil {
		s.ref = *in.VM.Ref
	}
	if s.all, err = disks.Volumes(ctx, in.VM.ID, s.ref); err != nil {
		return s, err
	}
	if i := slices.IndexFunc(s.all, func(v drivers.Volume) bool { return v.IsOurs && v.Name == s.name }); i >= 0 {
		s.one = &s.all[i]
	}
	return s, nil
}

// reached ends a step with what was seen, and tells how large the machine is now.
func reached(ctx context.Context, in saga.Input, s sight, note string) saga.Result {
	res := saga.Finish(note).With(s.change())
	if in.VM.Ref == nil {
		return res
	}
	if obs, err := in.Driver.Get(ctx, *in.VM.Ref); err == nil && obs.Marked(in.VM.ID) {
		res = res.With(seen(in, obs))
	}
	return res
}

// noteAt is a step's note when there was nothing to do.
func noteAt(in saga.Input, note string) string {
	if in.Round == 0 && in.Step.Task == nil && in.Token.Attempt == 1 {
		return note
	}
	return ""
}

// otherTaskOver follows a task with another aim than this action's: an undo must not
// meet the task of its step half-way.
func otherTaskOver(ctx context.Context, in saga.Input, aim hcp.Aim) (saga.Result, bool) {
	t := in.Step.Task
	if t == nil || t.ID == "" || t.Aim == aim {
		return saga.Result{}, true
	}
	status, err := in.Driver.Poll(ctx, *t)
	switch {
	case err != nil:
		return saga.Fail(err), false
	case status.State == drivers.TaskRunning:
		return advancing(in, status), false
	}
	return saga.Result{}, true
}

func notSo(what string) func(time.Duration) *hcp.Error {
	return func(time.Duration) *hcp.Error {
		return hcp.Errorf(hcp.CodeVerificationFailed, "unchanged", "the hypervisor reported success, but the volume %s", what)
	}
}

// toMachine asks for something that needs the machine.
func toMachine(ctx context.Context, in saga.Input, s sight, aim hcp.Aim, ask func() (drivers.Task, error), untrue string) saga.Result {
	if in.VM.Ref == nil {
		return noMachine()
	}
	res := pursue(ctx, in, aim, ask, notSo(untrue))
	if res.Outcome == saga.Failed && hcp.IsCode(res.Err, hcp.CodeNotFound) {
		// The volume is there, or is to be made: so it is the machine that is not.
		res = noMachine()
	}
	return res.With(s.change())
}

func makeVolume(ctx context.Context, in saga.Input) saga.Result {
	s, err := lookAtVolumes(ctx, in)
	switch {
	case err != nil:
		return saga.Fail(err)
	case s.one != nil:
		return reached(ctx, in, s, noteAt(in, drivers.NoteAlreadyThere))
	}
	return toMachine(ctx, in, s, hcp.AimMade, func() (drivers.Task, error) {
		return s.disks.CreateVolume(ctx, in.Token, s.ref, s.name, in.Job.Params.VolumeGiB)
	}, "does not exist")
}

func attachIfAsked(ctx context.Context, in saga.Input) saga.Result {
	if !in.Job.Params.AttachVolume {
		return saga.Finish("not_asked")
	}
	return attachVolume(ctx, in)
}

func attachVolume(ctx context.Context, in saga.Input) saga.Result {
	s, err := lookAtVolumes(ctx, in)
	switch {
	case err != nil:
		return saga.Fail(err)
	case s.one == nil:
		return volumeMissing(s)
	case s.one.IsAttached:
		return reached(ctx, in, s, noteAt(in, drivers.NoteAlreadyThere))
	}
	if err := checkCertain(ctx, in, in.Job.Params.Volume); err != nil {
		return saga.Fail(err)
	}
	return toMachine(ctx, in, s, hcp.AimAttached, func() (drivers.Task, error) {
		return s.disks.AttachVolume(ctx, in.Token, s.ref, s.name)
	}, "is not attached")
}

// detachVolume is a job, and takes back what an attach did.
func detachVolume(ctx context.Context, in saga.Input) saga.Result {
	isUndo := in.Job.Phase == hcp.PhaseUndo
	if res, isOver := otherTaskOver(ctx, in, hcp.AimDetached); !isOver {
		return res
	}
	s, err := lookAtVolumes(ctx, in)
	switch {
	case err != nil:
		return saga.Fail(err)
	case s.one == nil && !isUndo:
		return volumeMissing(s)
	case s.one != nil && s.one.IsAttached:
		return toMachine(ctx, in, s, hcp.AimDetached, func() (drivers.Task, error) {
			return s.disks.DetachVolume(ctx, in.Token, s.ref, s.name)
		}, "is still attached")
	case isUndo && in.Now().Before(in.Step.LookUntil): // an attach that nobody heard of may still come true
		return saga.Repeat(min(time.Second, in.Step.LookUntil.Sub(in.Now())))
	}
	return reached(ctx, in, s, noteAt(in, drivers.NoteAlreadyDetached))
}

func growVolume(ctx context.Context, in saga.Input) saga.Result {
	s, err := lookAtVolumes(ctx, in)
	switch {
	case err != nil:
		return saga.Fail(err)
	case s.one == nil:
		return volumeMissing(s)
	case s.one.SizeGiB >= in.Job.Params.VolumeGiB:
		return reached(ctx, in, s, noteAt(in, drivers.NoteAlreadyThere))
	}
	return toMachine(ctx, in, s, hcp.AimGrown, func() (drivers.Task, error) {
		return s.disks.GrowVolume(ctx, in.Token, s.ref, s.name, in.Job.Params.VolumeGiB)
	}, "still has its old size")
}

// dropVolume is a job, and takes back what a create made.
func dropVolume(ctx context.Context, in saga.Input) saga.Result {
	isUndo := in.Job.Phase == hcp.PhaseUndo
	if res, isOver := otherTaskOver(ctx, in, hcp.AimGone); !isOver {
		return res
	}
	s, err := lookAtVolumes(ctx, in)
	switch {
	case err != nil:
		return saga.Fail(err)
	case s.one == nil && isUndo && in.Now().Before(in.Step.LookUntil):
		return saga.Repeat(min(time.Second, in.Step.LookUntil.Sub(in.Now())))
	case s.one == nil:
		return reached(ctx, in, s, noteAt(in, drivers.NoteAlreadyAbsent))
	}
	res := pursue(ctx, in, hcp.AimGone, func() (drivers.Task, error) {
		return s.disks.DeleteVolume(ctx, in.Token, usedBy(in, s), s.name)
	}, notSo("still exists"))
	if res.Outcome == saga.Failed && hcp.IsCode(res.Err, hcp.CodeNotFound) { // a call that was lost has done it
		res = saga.Result{Outcome: saga.Journal}
	}
	return res.With(s.change())
}

// usedBy is the machine that may use the volume: the VM's, or one that lost its marker.
func usedBy(in saga.Input, s sight) hcp.ProviderRef {
	if i := in.VM.VolumeAt(hcp.VolumeID(s.name)); i >= 0 && in.VM.Volumes[i].LeftOn != nil {
		return *in.VM.Volumes[i].LeftOn
	}
	return s.ref
}

func volumeMissing(s sight) saga.Result {
	return withHint(never(hcp.CodeNotFound, "volume_missing", "the volume no longer exists on the hypervisor"),
		"ask the operator to bring its disk back, or restore it from a backup").With(s.change())
}

// leaveVolumes ends the delete of a VM: its machine is gone, and its volumes stay, or go
// one by one. What a machine may still use that lost its marker stays in any case.
func leaveVolumes(ctx context.Context, in saga.Input) saga.Result {
	if len(in.VM.Volumes) == 0 {
		return saga.Finish("")
	}
	if res, settled := follow(ctx, in); settled && res.Outcome != saga.Done && (res.Outcome != saga.Failed || res.Err.Code != hcp.CodeNotFound) {
		return res
	}
	s, err := lookAtVolumes(ctx, in)
	if err != nil {
		return saga.Fail(err)
	}
	for _, v := range in.VM.Volumes {
		isThere := slices.ContainsFunc(s.all, func(one drivers.Volume) bool { return one.IsOurs && one.Name == string(v.ID) })
		if !isThere || !in.Job.Params.DropVolumes || v.LeftOn != nil || v.IsBorrowed() {
			continue
		}
		// Each volume has its own aim, so that it is not judged by the task of the one before.
		res := pursue(ctx, in, hcp.AimGone+hcp.Aim(":"+v.ID), func() (drivers.Task, error) {
			return s.disks.DeleteVolume(ctx, in.Token, s.ref, string(v.ID))
		}, notSo("still exists"))
		if res.Outcome == saga.Failed && hcp.IsCode(res.Err, hcp.CodeNotFound) { // A lost call has deleted it.
			res = saga.Result{Outcome: saga.Journal}
		}
		if res.Outcome == saga.Failed {
			return res.With(s.change())
		}
		return res
	}
	return saga.Finish("").With(s.change())
}

// withVolumes adds what there is of the VM's volumes to a look at its machine.
func withVolumes(ctx context.Context, in saga.Input, res saga.Result) saga.Result {
	if len(in.VM.Volumes) == 0 || res.Outcome != saga.Done {
		return res
	}
	s, err := lookAtVolumes(ctx, in)
	if err != nil {
		return saga.Fail(err).With(res.Change)
	}
	return res.With(s.change())
}
