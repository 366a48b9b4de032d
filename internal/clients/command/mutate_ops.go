package command

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// OpsMutate is MutateOne for a command of the operators' scope.
func (a *App) OpsMutate(ctx context.Context, o *client.Ops, noun, name, verb string, w *WaitFlags,
	send func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error)) error {
	show := a.NewProgress(w.Progress)
	m, err := a.OpsMutateOne(ctx, o, a.About(noun, name, verb), w, show, send)
	show.Close()
	if err != nil {
		return err
	}
	return ShowOne(a, a.MutationListing(w), m)
}

// MutationListing shows the VM after its job, or the job if the command does not wait for it.
func (a *App) MutationListing(w *WaitFlags) Listing[Mutation] {
	switch {
	case a.IsDryRun:
		return TriedListing
	case w.NoWait:
		return startedListing
	}
	return WaitedListing
}

// OpsMutateOne is MutateOne for an operator.
func (a *App) OpsMutateOne(ctx context.Context, o *client.Ops, subject About, w *WaitFlags, show Progress,
	send func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error)) (Mutation, error) {
	key := w.Key
	if key == "" {
		key = uuid.NewString()
	}
	accepted, err := send(ctx, client.WithKey(key))
	if err != nil {
		return Mutation{}, subject.WithKey(key).Failed(err)
	}
	m := Mutation{accepted.AcceptedView, accepted.Meta.Replayed, a.IsDryRun, accepted.Resource, nil, nil}
	a.noteVolumeEffects(m.Job)
	if a.IsDryRun || w.NoWait {
		return m, nil
	}
	show.Update(m.Job)
	if m.Job, err = a.FollowOps(ctx, o, w, show, m.JobID); err != nil {
		return m, a.About("job", string(m.JobID), "").Failed(err)
	}
	if f := a.JobFailure(m.Job); f != nil {
		return m, f
	}
	if !hcp.IsID(hcp.KindVM, string(m.ResourceID)) {
		return m, nil
	}
	if v, err := o.GetVM(ctx, string(m.ResourceID)); err == nil {
		m.Resource = v.VMView
	} else {
		a.Warn("the job finished, but the VM could not be fetched afterwards: " + a.About("vm", "", "").Failed(err).Message)
	}
	return m, nil
}

// FollowOps is follow with an operator's token: the job is read again and again, for
// operators have no call that waits.
func (a *App) FollowOps(ctx context.Context, o *client.Ops, w *WaitFlags, show Progress, job hcp.JobID) (hcp.JobView, error) {
	return a.Follow(ctx, w, show, job, func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		j, err := o.GetJob(ctx, string(job))
		if err == nil && !j.State.Final() {
			a.Pause(ctx, min(d, opsLookPause))
		}
		return j.JobView, err
	})
}

// opsLookPause is between two looks at a job.
const opsLookPause = 250 * time.Millisecond
