package steps

import (
	"context"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// deleteMachine removes the machine and its disks. Without a provider id it
// looks for our marker: a create that nobody heard of again may have worked.
func deleteMachine(ctx context.Context, in saga.Input) saga.Result {
	if res, settled := follow(ctx, in); settled {
		return res
	}
	ref := in.VM.Ref
	if ref == nil {
		refs, err := findOurs(ctx, in)
		switch {
		case err != nil:
			return saga.Fail(err)
		case len(refs) == 0 && in.Round == 0 && in.Step.Task == nil:
			return saga.Finish(drivers.NoteAlreadyAbsent).With(goneFor(in))
		case len(refs) == 0:
			return saga.Finish("").With(goneFor(in))
		case len(refs) > 1:
			return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: duplicate(len(refs))}
		}
		ref = &refs[0]
		if res := removeOne(ctx, in, *ref); res.Outcome != saga.Done {
			return res
		}
		return saga.Finish("").With(saga.Change{Ref: ref})
	}
	task, err := in.Driver.Delete(ctx, in.Token, *ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return saga.Finish(drivers.NoteAlreadyAbsent)
	case isStranger(err):
		return saga.Finish(noteNotOurs) // verifyGone says what that means
	case isNotStopped(err):
		return removeOne(ctx, in, *ref)
	}
	return await(task, err)
}

// noteNotOurs is said where the machine under the VM's id does not carry its marker, and
// noteLeft where that may be the VM's own all the same: somebody took the marker off.
const (
	noteNotOurs = "not_ours"
	noteLeft    = "left_unmarked"
)

func isStranger(err error) bool {
	return hcp.IsCode(err, hcp.CodeConflict) && hcp.AsError(err).Reason == "foreign_object"
}

func isNotStopped(err error) bool {
	return hcp.IsCode(err, hcp.CodeConflict) && hcp.AsError(err).Reason == "not_stopped"
}

// verifyGone asks the provider directly; only its "not found" ends a delete.
func verifyGone(ctx context.Context, in saga.Input) saga.Result {
	gone := goneFor(in)
	if in.VM.Ref == nil {
		return saga.Finish("").With(gone)
	}
	obs, err := in.Driver.Get(ctx, *in.VM.Ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return saga.Finish("").With(gone)
	case err != nil:
		return saga.Fail(err)
	case obs.VM == "":
		return leftBehind(in, obs).With(gone)
	case !obs.Marked(in.VM.ID): // our id was given to another VM: ours is gone
		return saga.Finish(noteNotOurs).With(gone)
	case obs.Locked:
		return locked(in, obs)
	}
	return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: stillThere()}.With(seen(in, obs))
}

// leftBehind ends a delete that found no marker under the VM's id. HCP touches no such
// machine, and the VM must not hang on it; but it may run on with all its data, so the job
// names it.
func leftBehind(in saga.Input, obs drivers.Observation) saga.Result {
	left := hcp.Residue{Kind: "unmarked", Name: in.VM.ProviderName, Where: in.VM.ZoneName, Ref: obs.Ref.ID}
	if in.VM.Adoption != nil {
		left.Name = in.VM.Name // the provider's name is somebody's own word
	}
	return saga.Finish(noteLeft).With(saga.Change{Observed: &obs, Residue: []hcp.Residue{left}, LeftOn: &obs.Ref})
}

// goneFor says that the VM has no machine. A create whose outcome nobody knows
// may still come true: its intent stays on record, so that the sweep knows such
// a late machine for residue.
func goneFor(in saga.Input) saga.Change {
	open := in.VM.CreateIntent
	return saga.Change{Gone: true, CreateIntent: &open}
}

func stillThere() *hcp.Error {
	return hcp.Errorf(hcp.CodeVerificationFailed, "still_there", "the hypervisor reported the VM as deleted, but it still exists").
		WithHint("delete it again; if that fails, ask the operator to check the cluster")
}
