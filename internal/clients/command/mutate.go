package cli

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// mutation is what a command that makes a job answers: the API's 202, with the
// VM and the job as they are when the wait is over.
type mutation struct {
	hcp.AcceptedView
	Replayed bool `json:"replayed,omitempty"` // the server knew this idempotency key
	DryRun   bool `json:"dry_run,omitempty"`  // nothing was done: there is no such job
	before   hcp.VMView
	other    *v1.Resource    // replaces Resource if the job belongs to a registered kind
	volume   *hcp.VolumeView // replaces Resource if the request was about a volume
}

// waitedListing shows the VM that came of it, startedListing the job to wait for.
var (
	waitedListing  = mapListing(vmListing, func(m mutation) hcp.VMView { return m.Resource })
	startedListing = mapListing(jobListing, func(m mutation) hcp.JobView { return m.Job })
)

// mapListing shows a U as the T in it.
func mapListing[T, U any](l listing[T], of func(U) T) listing[U] {
	m := listing[U]{noun: l.noun, name: func(u U) string { return l.name(of(u)) }}
	for _, c := range l.columns {
		m.columns = append(m.columns, column[U]{head: c.head, isWide: c.isWide, keep: c.keep, spare: c.spare, room: c.room, state: c.state, right: c.right,
			cell: func(a *app, u U) string { return c.cell(a, of(u)) }})
	}
	return m
}

// sendCommand is one call that answers 202.
type sendCommand func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error)

// mutateAll sends a command for every name, waits for its jobs and shows the VMs.
func (a *app) mutateAll(ctx context.Context, noun, verb string, w *waitFlags, names []string, send sendCommand) error {
	return a.mutateAndShow(ctx, noun, verb, w, names, waitedListing, send)
}

// mutateAndShow is mutateAll for commands about a part of a VM: that is shown, and not the VM.
func (a *app) mutateAndShow(ctx context.Context, noun, verb string, w *waitFlags, names []string, result listing[mutation], send sendCommand) error {
	if err := w.check(); err != nil {
		return err
	}
	names = a.distinctVMs(ctx, unique(names))
	if len(names) > 0 { // where to and as whom is wrong for all names or for none
		if _, err := a.projectFor(names[0]); err != nil {
			return err
		}
	}
	show := a.newProgress(w.progress)
	results, err := forEach(ctx, a, names, func(ctx context.Context, name string) (mutation, error) {
		return a.mutateOne(ctx, noun, verb, w, show, name, send)
	})
	show.close()
	if a.isDryRun {
		return showPartial(a, triedListing, results, len(names), err)
	}
	if w.noWait || noun == "job" && slices.ContainsFunc(results, func(m mutation) bool { return m.other != nil || m.volume != nil }) {
		return showPartial(a, startedListing, results, len(names), err)
	}
	return showPartial(a, result, results, len(names), err)
}

func (a *app) mutateOne(ctx context.Context, noun, verb string, w *waitFlags, show progress, name string, send sendCommand) (mutation, error) {
	p, err := a.projectFor(name)
	if err != nil {
		return mutation{}, err
	}
	key := w.key
	if key == "" {
		key = uuid.NewString()
	}
	accepted, err := send(ctx, p, name, client.WithKey(key))
	if err != nil {
		if w.volume != "" {
			noun, name = "volume", w.volume
		}
		return mutation{}, a.about(noun, name, verb).withKey(key).failed(err)
	}
	m := mutation{accepted.AcceptedView, accepted.Meta.Replayed, a.isDryRun, accepted.Resource, accepted.Other, accepted.Volume}
	a.noteVolumeEffects(m.Job)
	for _, warning := range m.Job.Warnings {
		if !a.isDocument() { // A document has them.
			a.warn(name + ": " + warning)
		}
	}
	if w.noWait || a.isDryRun || m.other != nil && m.JobID == "" { // An update that changes nothing has no job.
		return m, nil
	}
	show.update(m.Job)
	m.Job, err = a.follow(ctx, w, show, m.JobID, func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		return p.WaitJobOnce(ctx, string(m.JobID), d)
	})
	if err != nil {
		return mutation{}, a.about("job", string(m.JobID), "").failed(err)
	}
	if f := a.jobFailure(m.Job); f != nil && !wasCancelledOnRequest(m.Job, verb) {
		return mutation{}, f
	}
	if slices.ContainsFunc(m.Job.Residue, func(r hcp.ResidueView) bool { return r.Kind == hcp.ResidueDisk }) {
		a.warn("disks of " + name + " that are not recorded as owned by HCP, or could not be removed, were kept on the hypervisor; an operator can list them with: hcpctl job explain " + string(m.JobID))
	}
	if slices.ContainsFunc(m.Job.Steps, func(s hcp.StepView) bool { return s.Note == hcp.NoteForcedOff }) {
		a.warn("the guest of " + name + " did not shut down in time, so the hypervisor's high availability (HA) manager powered it off")
	}
	switch {
	case m.other != nil:
		m.other = a.otherAfterwards(ctx, p, m)
	case m.volume != nil:
		m.volume = a.volumeAfterwards(ctx, p, m)
	default:
		m.Resource = a.afterwards(ctx, p, m)
	}
	return m, nil
}

// wasCancelledOnRequest reports whether the end of the job is what `job cancel` asked for.
func wasCancelledOnRequest(j hcp.JobView, verb string) bool {
	return verb == "cancel" && j.State == hcp.JobCancelled
}

// afterwards reads the VM again, to show it as the job left it. The result of
// the job stands whether or not this read succeeds. What was deleted is not asked
// for: the refusal would stand in the audit log.
func (a *app) afterwards(ctx context.Context, p *client.Project, m mutation) hcp.VMView {
	if m.Job.Kind == hcp.JobDelete && m.Job.State == hcp.JobSucceeded {
		gone := m.Resource
		gone.State, gone.Lifecycle, gone.Power, gone.Activity = hcp.StateDeleted, hcp.LifecycleDeleted, hcp.PowerUnknown, ""
		gone.Addresses, gone.Observed, gone.LastSeen = []hcp.Address{}, nil, nil
		return gone
	}
	if m.Resource.Lifecycle == hcp.LifecycleDeleted { // a volume that outlived it is gone
		return m.Resource
	}
	v, err := p.GetVM(ctx, string(m.ResourceID))
	if err == nil {
		return v
	}
	a.warn("the job finished, but the VM could not be fetched afterwards: " + a.about("vm", "", "").failed(err).Message)
	return m.Resource
}

// unique keeps the first of equal names: one name is one effect.
func unique(names []string) []string {
	seen := make(map[string]bool, len(names))
	var out []string
	for _, n := range names {
		if key := canonicalRef(n); !seen[key] {
			seen[key] = true
			out = append(out, n)
		}
	}
	return out
}
