package steps

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// prepare reserves the provider id. It has no effect at the provider; the id is
// committed before any call uses it. A VM that was prepared keeps its id, unless
// it turned out to be taken.
func prepare(ctx context.Context, in saga.Input) saga.Result {
	if in.VM.Ref != nil {
		return saga.Finish("")
	}
	spec, err := in.Spec()
	if err != nil {
		return saga.Fail(err)
	}
	ref, err := in.Driver.Prepare(ctx, in.Token, spec, in.Job.TakenRefs)
	if err != nil {
		return awaitImage(ctx, in, saga.Fail(err))
	}
	return saga.Finish("").With(saga.Change{Ref: &ref})
}

// create brings the machine into being, once. Every try after the first looks
// for our marker before it acts: the try before may have worked.
func create(ctx context.Context, in saga.Input) saga.Result {
	if res, settled := follow(ctx, in); settled {
		if res.Outcome == saga.Done {
			return res.With(exists(nil))
		}
		return awaitImage(ctx, in, res)
	}
	mayExist := in.Token.Attempt > 1 || in.Step.Unknown || in.Step.Task != nil
	if mayExist {
		refs, err := findOurs(ctx, in)
		switch {
		case err != nil:
			return saga.Fail(err)
		case len(refs) > 1:
			return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: duplicate(len(refs))}
		case len(refs) == 1:
			return stillWorking(ctx, in, refs[0])
		case in.Now().Before(in.Step.LookUntil):
			// Absence proves nothing yet: the object may take this long to show.
			return saga.Repeat(min(time.Second, in.Step.LookUntil.Sub(in.Now())))
		}
	}
	spec, err := in.Spec()
	if err != nil {
		return saga.Fail(err)
	}
	res := await(in.Driver.Create(ctx, in.Token, *in.VM.Ref, spec))
	if res.Err != nil && errors.Is(res.Err, drivers.ErrIncompleteVM) {
		res.Change.Residue = []hcp.Residue{{Kind: "unmarked", Name: in.VM.ProviderName, Where: in.VM.ZoneName, Ref: in.VM.Ref.ID}}
	}
	if res.Outcome == saga.Done {
		return res.With(exists(nil))
	}
	return awaitImage(ctx, in, res)
}

// findOurs looks for what HCP itself has made for the VM: our marker under a provider id
// that HCP has named for it. A copy that somebody made by hand carries the marker too,
// under another id; it is an orphan, and no step may touch it.
func findOurs(ctx context.Context, in saga.Input) ([]hcp.ProviderRef, error) {
	refs, err := in.Driver.Find(ctx, in.VM.ID)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(refs, func(r hcp.ProviderRef) bool { return !in.VM.AskedFor(r.ID) }), nil
}

// stillWorking takes over a machine that an earlier try made, once the provider
// has let go of it.
func stillWorking(ctx context.Context, in saga.Input, ref hcp.ProviderRef) saga.Result {
	obs, err := in.Driver.Get(ctx, ref)
	switch {
	case err != nil:
		return saga.Fail(err)
	case obs.Locked && obs.LockedBy != "":
		return locked(in, obs) // The lock may be stale, so the operator has to learn of it.
	case obs.Locked:
		return saga.Repeat(pause(in.Round))
	}
	return saga.Finish(drivers.NoteAlreadyThere).With(exists(&ref))
}

// exists says that the create's outcome is known.
func exists(ref *hcp.ProviderRef) saga.Change {
	settled := false
	return saga.Change{Ref: ref, CreateIntent: &settled}
}

func duplicate(n int) *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "duplicate", "the cluster has %d VMs with this VM's ownership marker; HCP will not change any of them", n).
		WithHint("ask the operator to remove the duplicates")
}

// configure sets sizes, disks, seed and nics, as often as the driver asks.
func configure(ctx context.Context, in saga.Input) saga.Result {
	if res, settled := follow(ctx, in); settled && res.Outcome != saga.Done {
		return res
	}
	spec, err := in.Spec()
	if err != nil {
		return saga.Fail(err)
	}
	task, more, err := in.Driver.Configure(ctx, in.Token, *in.VM.Ref, spec)
	res := await(task, err)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound) && isAbsent(ctx, in):
		return notCreated()
	case err != nil || !more:
		return res
	case in.Step.TaskCount >= maxConfigureCalls, in.Step.Task == nil && in.Round >= maxConfigureCalls:
		return never(hcp.CodeVerificationFailed, "not_configured", "the hypervisor reported success, but the VM's configuration is unchanged")
	case res.Outcome != saga.Done:
		return res
	case in.Step.Task != nil:
		return saga.Result{Outcome: saga.Journal} // This resets Round, which has counted the polls of the task.
	case in.Round == 0:
		return saga.Repeat(0)
	}
	return saga.Repeat(pause(in.Round))
}

// maxConfigureCalls is more calls than any driver needs to configure a VM. A driver repeats a
// change that had no effect, so it would otherwise ask for more until the step's deadline.
const maxConfigureCalls = 64

func isAbsent(ctx context.Context, in saga.Input) bool {
	_, err := in.Driver.Get(ctx, *in.VM.Ref)
	return hcp.IsCode(err, hcp.CodeNotFound)
}

// startIfAsked powers a new machine on, if the caller wanted that.
func startIfAsked(ctx context.Context, in saga.Input) saga.Result {
	if !in.Job.Params.StartAfter {
		return saga.Finish("not_asked")
	}
	res := start(ctx, in)
	if res.Outcome == saga.Failed && res.Err.Reason == "missing" {
		return notCreated()
	}
	return res
}

func notCreated() saga.Result {
	return never(hcp.CodeVerificationFailed, "missing", "the hypervisor reported success, but the VM does not exist there")
}

// verifyMade reads the new machine back: success is what the provider shows, not
// what it answered.
func verifyMade(ctx context.Context, in saga.Input) saga.Result {
	want := hcp.PowerStopped
	if in.Job.Params.StartAfter {
		want = hcp.PowerRunning
	}
	return verifyPower(ctx, in, want)
}

// remove takes a machine away wholly: it finds what HCP has made for the VM,
// forces it off and deletes it. It undoes a create and cleans up residue.
func remove(ctx context.Context, in saga.Input) saga.Result {
	if in.VM.Adopting() {
		return unmarkLate(ctx, in) // the machine is somebody's own
	}
	if in.Job.Phase == hcp.PhaseUndo {
		if res, isOver := ownTaskOver(ctx, in); !isOver {
			return res
		}
	}
	refs, err := findOurs(ctx, in)
	if err != nil {
		return saga.Fail(err)
	}
	if len(refs) == 0 {
		if in.Now().Before(in.Step.LookUntil) {
			return saga.Repeat(min(time.Second, in.Step.LookUntil.Sub(in.Now())))
		}
		if res := clearRemains(ctx, in); res.Outcome != saga.Done {
			return res
		}
		late := in.Step.Unknown
		// A create whose outcome nobody knows may still come true. The intent stays on
		// record, so that the sweep knows such a late machine for residue.
		return saga.Finish("").With(saga.Change{Gone: true}).With(saga.Change{CreateIntent: &late})
	}
	if len(refs) > 1 {
		// Both are under ids of ours, and one may have changed hands. A person decides.
		return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: duplicate(len(refs))}
	}
	if res := removeOne(ctx, in, refs[0]); res.Outcome != saga.Done {
		return res
	}
	return saga.Repeat(0) // look once more: only absence ends it
}

// clearRemains deletes what a create made before the machine itself: disks that no machine
// names, so that no look at machines shows them. That takes an id which is surely free. One
// that a stranger has, or whose host Find could do without, must not hold the undo up.
func clearRemains(ctx context.Context, in saga.Input) saga.Result {
	if in.VM.Ref == nil || !in.VM.CreateIntent { // a machine that was there took its disks along
		return saga.Finish("")
	}
	switch _, err := in.Driver.Get(ctx, *in.VM.Ref); {
	case err == nil, isStranger(err), hcp.IsCode(err, hcp.CodeProviderUnavailable):
		return saga.Finish("")
	case !hcp.IsCode(err, hcp.CodeNotFound):
		return saga.Fail(err)
	}
	task, err := in.Driver.Delete(ctx, in.Token, *in.VM.Ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound), isStranger(err): // somebody else has the id by now
		return saga.Finish("")
	case err == nil && !task.Done: // the machine has shown up after all
		return journal(task.Ref, hcp.AimGone, time.Time{})
	}
	return await(task, err)
}

// removeOne forces one machine off and deletes it, a look and a request at a time.
func removeOne(ctx context.Context, in saga.Input, ref hcp.ProviderRef) saga.Result {
	obs, err := in.Driver.Get(ctx, ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return saga.Finish(drivers.NoteAlreadyAbsent)
	case err != nil:
		return saga.Fail(err)
	case obs.Power != hcp.PowerStopped:
		return cutPower(ctx, in, ref, obs)
	case obs.Locked && taskFor(in, hcp.AimGone) == nil:
		return locked(in, obs)
	}
	return pursue(ctx, in, hcp.AimGone, func() (drivers.Task, error) { return in.Driver.Delete(ctx, in.Token, ref) },
		func(time.Duration) *hcp.Error { return stillThere() })
}

// locked waits for a machine that the hypervisor is at work on. What goes on for long
// is said: somebody may have to end a backup.
func locked(in saga.Input, obs drivers.Observation) saga.Result {
	if in.Round < verifyRounds {
		return saga.Repeat(pause(in.Round))
	}
	busy := hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "the VM is locked by another hypervisor operation")
	if obs.LockedBy != "" {
		busy.Err = errors.New(obs.LockedBy)
	}
	return saga.Fail(busy)
}
