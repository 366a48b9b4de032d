package command

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// Mutation is what a command that makes a job answers: the API's 202, with the
// VM and the job as they are when the wait is over.
type Mutation struct {
	hcp.AcceptedView
	Replayed bool            `json:"replayed,omitempty"` // the server knew this idempotency key
	DryRun   bool            `json:"dry_run,omitempty"`  // nothing was done: there is no such job
	Before   hcp.VMView      `json:"-"`
	Other    *v1.Resource    `json:"-"` // replaces Resource if the job belongs to a registered kind
	Volume   *hcp.VolumeView `json:"-"` // replaces Resource if the request was about a volume
}

// WaitedListing shows the VM that came of it, startedListing the job to wait for.
var (
	WaitedListing  = MapListing(VMListing, func(m Mutation) hcp.VMView { return m.Resource })
	startedListing = MapListing(JobListing, func(m Mutation) hcp.JobView { return m.Job })
)

// MapListing shows a U as the T in it.
func MapListing[T, U any](l Listing[T], of func(U) T) Listing[U] {
	m := Listing[U]{Noun: l.Noun, Name: func(u U) string { return l.Name(of(u)) }}
	for _, c := range l.Columns {
		m.Columns = append(m.Columns,
			Column[U]{Head: c.Head, IsWide: c.IsWide, Keep: c.Keep, spare: c.spare, room: c.room, State: c.State, Right: c.Right,
				Cell: func(a *App, u U) string { return c.Cell(a, of(u)) }})
		if c.Matters != nil {
			m.Columns[len(m.Columns)-1].Matters = func(u U) bool { return c.Matters(of(u)) }
		}
	}
	return m
}

// SendCommand is one call that answers 202.
type SendCommand func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error)

// MutateAll sends a command for every name, waits for its jobs and shows the VMs.
func (a *App) MutateAll(ctx context.Context, noun, verb string, w *WaitFlags, names []string, send SendCommand) error {
	return a.MutateAndShow(ctx, noun, verb, w, names, WaitedListing, send)
}

// MutateAndShow is MutateAll for commands about a part of a VM: that is shown, and not the VM.
func (a *App) MutateAndShow(
	ctx context.Context, noun, verb string, w *WaitFlags, names []string, result Listing[Mutation], send SendCommand,
) error {
	if err := w.Check(); err != nil {
		return err
	}
	names = a.distinctVMs(ctx, Unique(names))
	if len(names) > 0 { // where to and as whom is wrong for all names or for none
		if _, err := a.scopeOf(noun, names[0]); err != nil {
			return err
		}
	}
	show := a.NewProgress(w.Progress)
	results, err := ForEach(ctx, a, names, func(ctx context.Context, name string) (Mutation, error) {
		return a.MutateOne(ctx, noun, verb, w, show, name, send)
	})
	show.Close()
	if a.IsDryRun {
		return ShowPartial(a, TriedListing, results, len(names), err)
	}
	if w.NoWait || noun == "job" && slices.ContainsFunc(results, func(m Mutation) bool { return m.Other != nil || m.Volume != nil }) {
		return ShowPartial(a, startedListing, results, len(names), err)
	}
	return ShowPartial(a, result, results, len(names), err)
}

// MutateOne sends one request, waits for its job unless w says not to, and reads the resource again.
func (a *App) MutateOne(
	ctx context.Context, noun, verb string, w *WaitFlags, show Progress, name string, send SendCommand,
) (Mutation, error) {
	p, err := a.scopeOf(noun, name)
	if err != nil {
		return Mutation{}, err
	}
	key := w.Key
	if key == "" {
		key = uuid.NewString()
	}
	accepted, err := send(ctx, p, name, client.WithKey(key))
	if err != nil {
		if w.Volume != "" {
			noun, name = "volume", w.Volume
		}
		return Mutation{}, a.About(noun, name, verb).WithKey(key).Failed(err)
	}
	m := Mutation{accepted.AcceptedView, accepted.Meta.Replayed, a.IsDryRun, accepted.Resource, accepted.Other, accepted.Volume}
	a.noteVolumeEffects(m.Job)
	for _, warning := range m.Job.Warnings {
		if !a.IsDocument() { // A document has them.
			a.Warn(name + ": " + warning)
		}
	}
	if w.NoWait || a.IsDryRun || m.Other != nil && m.JobID == "" { // An update that changes nothing has no job.
		return m, nil
	}
	show.Update(m.Job)
	m.Job, err = a.Follow(ctx, w, show, m.JobID, func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		return p.WaitJobOnce(ctx, string(m.JobID), d)
	})
	if err != nil {
		return Mutation{}, a.About("job", string(m.JobID), "").Failed(err)
	}
	if f := a.JobFailure(m.Job); f != nil && !wasCancelledOnRequest(m.Job, verb) {
		return Mutation{}, f
	}
	if slices.ContainsFunc(m.Job.Residue, func(r hcp.ResidueView) bool { return r.Kind == hcp.ResidueDisk }) {
		a.Warn("disks of " + name +
			" that are not recorded as owned by HCP, or could not be removed, were kept on the hypervisor; an operator can list them with: " +
			"hcpctl job explain " + string(m.JobID))
	}
	if slices.ContainsFunc(m.Job.Steps, func(s hcp.StepView) bool { return s.Note == hcp.NoteForcedOff }) {
		a.Warn("the guest of " + name + " did not shut down in time, so the hypervisor's high availability (HA) manager powered it off")
	}
	switch {
	case m.Other != nil:
		m.Other = a.otherAfterwards(ctx, p, m)
	case m.Volume != nil:
		m.Volume = a.volumeAfterwards(ctx, p, m)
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
func (a *App) afterwards(ctx context.Context, p *client.Project, m Mutation) hcp.VMView {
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
	a.Warn("the job finished, but the VM could not be fetched afterwards: " + a.About("vm", "", "").Failed(err).Message)
	return m.Resource
}

// Unique keeps the first of equal names: one name is one effect.
func Unique(names []string) []string {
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

// otherAfterwards is afterwards for a resource of a registered kind.
func (a *App) otherAfterwards(ctx context.Context, p *client.Project, m Mutation) *v1.Resource {
	k, isKnown := a.Kind(m.Other.Kind)
	r := *m.Other
	if isKnown && (m.Job.Kind.Word() != "delete" || m.Job.State != hcp.JobSucceeded) {
		current, _, err := p.Resources(k.Kind).Get(ctx, r.ID)
		switch {
		case err == nil:
			for _, f := range k.Fields {
				if secret, isShown := r.Fields[f.Name]; isShown && f.Once {
					current.Fields[f.Name] = secret
				}
			}
			return &current
		case !IsMissing(err):
			a.Warn("the job finished, but the " + k.Noun + " could not be fetched afterwards: " + a.About(k.Name, "", "").Failed(err).Message)
			return m.Other
		}
	}
	if isKnown {
		r.State, r.Activity, r.Phase = hcp.ResourceDeleted, "", ""
		if slices.Contains(k.Phases, string(r.State)) {
			r.Phase = string(r.State)
		}
	}
	return &r
}

// name returns the name of the VM or other resource.
func (m Mutation) name() string {
	if m.Other != nil {
		return m.Other.Name
	}
	if m.Volume != nil {
		return m.Volume.Name
	}
	return m.Resource.Name
}

// MarshalJSON puts a resource of a registered kind in the place of the VM.
func (m Mutation) MarshalJSON() ([]byte, error) {
	type plain Mutation
	var resource any = m.Other
	switch {
	case m.Volume != nil:
		resource = m.Volume
	case m.Other == nil:
		return EncodeJSON(plain(m), "")
	}
	return EncodeJSON(struct {
		plain
		Resource any `json:"resource"`
	}{plain(m), resource}, "")
}

// VolumeEffects has a sentence for each volume that a job changes.
func VolumeEffects(job hcp.JobView) (sentences []string) {
	loss := "loses its newer data."
	if job.Kind == hcp.JobRevert { // On vSphere, a volume is an independent disk, whose data no snapshot includes.
		loss = "loses its newer data (except on vSphere)."
	}
	for _, v := range job.Volumes {
		effect := "is reverted, and " + loss
		switch v.Effect {
		case hcp.VolumeEffectOverwrite:
			effect = "is detached now. It is attached again and reverted, and " + loss
		case hcp.VolumeEffectDetach:
			effect = "is detached, and keeps its data."
		}
		sentences = append(sentences, "Volume "+display.Printable(v.Name)+" "+effect)
	}
	return sentences
}

// noteVolumeEffects adds to the result of a dry run what its table has no column for.
func (a *App) noteVolumeEffects(job hcp.JobView) {
	if a.IsDryRun {
		for _, sentence := range VolumeEffects(job) {
			a.Note("%s", sentence)
		}
	}
}

// volumeAfterwards is afterwards for a response that has a volume.
func (a *App) volumeAfterwards(ctx context.Context, p *client.Project, m Mutation) *hcp.VolumeView {
	v := *m.Volume
	if word := m.Job.Kind.Word(); m.Job.State == hcp.JobSucceeded && (word == "delete" || m.Job.Kind == hcp.JobDeleteVolume) {
		v.State, v.Activity = "deleted", ""
		return &v
	}
	current, err := p.GetVolume(ctx, string(v.ID))
	if err != nil {
		a.Warn("the job finished, but the volume could not be fetched afterwards: " + a.About("volume", "", "").Failed(err).Message)
		return &v
	}
	return &current
}
