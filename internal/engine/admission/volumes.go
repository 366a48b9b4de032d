package admission

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// A request about a volume becomes a job of the volume if that is independent and the request is no attach or detach.
// Otherwise it becomes a job of a VM. Each method responds with the volume, unless the attempt has Shown set.

// FindVolume returns a volume of the attempt's project.
func (s *Service) FindVolume(ctx context.Context, a *Attempt, ref string) (volumes.Found, error) {
	f, err := volumes.Find(ctx, s.Store, a.In.ID, ref)
	if err == nil {
		a.LRN = hcp.LRNOfResource(volumes.KindVolume, a.In.ID, string(f.ID))
	}
	return f, err
}

// submitAttachment admits the verbs attach and detach of a volume.
func (s *Service) submitAttachment(ctx context.Context, a *Attempt) (hcp.Answer, error) {
	var in struct {
		VM string `json:"vm"`
	}
	f, err := s.FindVolume(ctx, a, a.Target)
	switch err := cmp.Or(err, decode(a.Body, &in)); {
	case err != nil:
		return hcp.Answer{}, err
	case a.Verb == "detach":
		return s.DetachVolume(ctx, a, f)
	}
	return s.AttachVolume(ctx, a, f, in.VM)
}

// AttachVolume attaches a volume to a VM of its cluster. One that belongs to another VM becomes independent first.
func (s *Service) AttachVolume(ctx context.Context, a *Attempt, f volumes.Found, vm string) (hcp.Answer, error) {
	to, err := volumes.FindVM(ctx, s.Store, a.In.ID, vm)
	if err != nil {
		return hcp.Answer{}, err
	}
	hasIt := f.VM != nil && f.VM.VM.ID == to.VM.ID
	switch {
	case hasIt && f.Resource == nil:
		return s.sendVolume(ctx, a, f, hcp.VerbAttachVolume, hcp.VolumeWish{})
	case f.Cluster() != to.VM.Cluster:
		return hcp.Answer{}, hcp.Errorf(hcp.CodeConflict, "other_cluster", "the volume and the VM are in different clusters, so the VM cannot access it").
			WithHint("attach it to a VM beside it, or create volumes with near_vm")
	case f.Resource == nil:
		return s.releaseAndAttach(ctx, a, f, to)
	case f.VM != nil && !hasIt:
		return hcp.Answer{}, f.HeldError()
	}
	if err := f.CheckUsable(); err != nil {
		return hcp.Answer{}, err
	}
	return s.lend(ctx, a, f, to, f.Resource.Generation)
}

func (s *Service) lend(ctx context.Context, a *Attempt, f volumes.Found, to hcp.Known, generation int64) (hcp.Answer, error) {
	r := f.Resource
	cmd := hcp.Command{Verb: hcp.VerbAttachVolume, Cluster: to.VM.Cluster, VM: to.VM.ID, Volume: &hcp.VolumeWish{ID: f.ID, Name: r.Name, SizeGiB: f.SizeGiB(),
		Loan: f.Loan(generation)}}
	a.Found, cmd.Shown = &to, cmp.Or(a.Shown, f.Shown())
	return s.sendOrReplay(ctx, a, cmd)
}

// releaseAndAttach tries the attach first, so that a request that the VM refuses leaves the volume as it was.
func (s *Service) releaseAndAttach(ctx context.Context, a *Attempt, f volumes.Found, to hcp.Known) (hcp.Answer, error) {
	if err := s.checkFormat(ctx, volumes.Kind()); err != nil {
		return hcp.Answer{}, err
	}
	if err := volumes.Require(ctx, s.Store, to.VM.Cluster, hcp.CapIndependentVolumes); err != nil {
		return hcp.Answer{}, err
	}
	if err := s.refuseResourceFrozen(ctx, a.In.ID, volumes.Kind().JobKind(resource.Create)); err != nil {
		return hcp.Answer{}, err
	}
	view := f.View()
	if view.State == hcp.VolumeMissing {
		return hcp.Answer{}, hcp.Errorf(hcp.CodeConflict, "volume_missing", "the volume no longer exists on the hypervisor").WithHint("refresh its VM to check again")
	}
	if _, err := s.Find(ctx, a.In.ID, volumes.KindVolume, view.Name); err == nil { // Its name had to be unique only within its VM.
		view.Name = fmt.Sprintf("%.50s-%s", view.Name, f.ID[len(f.ID)-8:])
	}
	released := f.Released(view.Name, to.VM)
	independent, err := volumes.Of(released)
	if err != nil {
		return hcp.Answer{}, err
	}
	trial := *a
	trial.DryRun = true
	answer, err := s.lend(ctx, &trial, independent, to, 0)
	if err != nil || answer.Replayed {
		return answer, err
	}

	release := Attempt{Request: a.Request, In: a.In, Found: f.VM}
	release.Key, release.Call.Within, release.Call.RequestID = nil, a.Call.RequestID, hcp.RequestID(s.IDs.New(hcp.KindRequest))
	body, err := json.Marshal(released)
	if err == nil {
		_, err = s.Send(ctx, &release, hcp.Command{Verb: hcp.VerbReleaseVolume, Cluster: f.VM.VM.Cluster, VM: f.VM.VM.ID, Resource: new(json.RawMessage(body))})
	}
	switch {
	case err != nil && hcp.AsError(err).Reason != "already_in_state":
		return hcp.Answer{}, err
	case a.DryRun:
		return answer, nil
	}
	if f, err = s.FindVolume(ctx, a, released.ID); err != nil {
		return hcp.Answer{}, err
	}
	return s.AttachVolume(ctx, a, f, string(to.VM.ID))
}

// DetachVolume detaches a volume from the VM that has it.
func (s *Service) DetachVolume(ctx context.Context, a *Attempt, f volumes.Found) (hcp.Answer, error) {
	if f.VM == nil || f.VM.VM.Lifecycle == hcp.LifecycleDeleted && f.VM.VM.Volumes[f.VM.VM.VolumeAt(f.ID)].LeftOn == nil {
		return s.replayOr(ctx, a.Request, hcp.Errorf(hcp.CodeConflict, "already_in_state", "the volume is already detached").WithHint("no action is needed"))
	}
	return s.sendVolume(ctx, a, f, hcp.VerbDetachVolume, hcp.VolumeWish{})
}

// GrowVolume makes a volume larger.
func (s *Service) GrowVolume(ctx context.Context, a *Attempt, f volumes.Found, gib int) (hcp.Answer, error) {
	switch {
	case f.Resource == nil:
		return s.sendVolume(ctx, a, f, hcp.VerbGrowVolume, hcp.VolumeWish{SizeGiB: gib})
	case gib == f.Disk.SizeGiB && gib == f.View().SizeGiB && f.Resource.State == hcp.ResourceActive:
		return s.replayOr(ctx, a.Request, hcp.Errorf(hcp.CodeConflict, "already_in_state", "the volume already has the requested size").WithHint("no action is needed"))
	}
	return s.UpdateVolume(ctx, a, f, fmt.Appendf(nil, `{"size_gib":%d}`, gib))
}

// UpdateVolume replaces the fields of an independent volume that the body has.
func (s *Service) UpdateVolume(ctx context.Context, a *Attempt, f volumes.Found, body json.RawMessage) (hcp.Answer, error) {
	if err := f.CheckUsable(); err != nil {
		return hcp.Answer{}, err
	}
	a.Kind, a.Verb, a.Target, a.Body = volumes.KindVolume, resource.Update, string(f.ID), body
	return s.Admit(ctx, a)
}

// DeleteVolume deletes a volume that is detached.
func (s *Service) DeleteVolume(ctx context.Context, a *Attempt, f volumes.Found) (hcp.Answer, error) {
	switch {
	case f.Resource == nil:
		return s.sendVolume(ctx, a, f, hcp.VerbDeleteVolume, hcp.VolumeWish{})
	case f.VM != nil:
		return hcp.Answer{}, f.HeldError()
	}
	a.Kind, a.Verb, a.Target = volumes.KindVolume, resource.Delete, string(f.ID)
	return s.Admit(ctx, a)
}

// sendVolume sends a command to the VM that has the volume.
func (s *Service) sendVolume(ctx context.Context, a *Attempt, f volumes.Found, verb hcp.Verb, change hcp.VolumeWish) (hcp.Answer, error) {
	if err := s.requireFormat(ctx, volumes.Kind().Format(), "a volume cannot be changed without naming its VM"); err != nil {
		return hcp.Answer{}, err
	}
	a.Found, change.ID = f.VM, f.ID
	return s.sendOrReplay(ctx, a, hcp.Command{Verb: verb, Cluster: f.VM.VM.Cluster, VM: f.VM.VM.ID, Volume: &change, Shown: cmp.Or(a.Shown, f.Shown())})
}

func (s *Service) sendOrReplay(ctx context.Context, a *Attempt, cmd hcp.Command) (hcp.Answer, error) {
	answer, err := s.Send(ctx, a, cmd)
	if err != nil && !a.Unknown {
		return s.replayOr(ctx, a.Request, err)
	}
	return answer, err
}

// shownResource returns what a response has in place of the generic view, or nil. An independent volume is shown like those
// of VMs, as the request will leave it.
func (s *Service) shownResource(ctx context.Context, r resource.Request, next resource.Resource) (*hcp.ShownResource, error) {
	if r.Shown != nil || r.Kind != volumes.KindVolume {
		return r.Shown, nil
	}
	verb := r.Verb
	next.Activity = volumes.Kind().JobKind(verb)
	switch verb {
	case resource.Create:
		next.State, next.CreatedAt = hcp.ResourceCreating, s.Clock.Now()
	case resource.Delete:
		next.State = hcp.ResourceDeleting
	}
	f, err := volumes.Of(next)
	if err == nil && verb == resource.Update {
		var now volumes.Found
		now, err = volumes.Find(ctx, s.Store, next.Project, next.ID)
		f.VM = now.VM
	}
	return f.Shown(), err
}

// volumeOfJob returns the volume for the response to a command about its job. If there is none, its actor refuses that.
func (s *Service) volumeOfJob(ctx context.Context, id hcp.JobID) *hcp.ShownResource {
	job, _ := s.Store.GetJob(ctx, "", id)
	f, err := volumes.Find(ctx, s.Store, job.Project, string(job.VM))
	if err != nil {
		return nil
	}
	return f.Shown()
}

// refuseLockedRestart refuses a job that would stop or rebuild a VM, and then be unable to open one of its encrypted volumes.
func (s *Service) refuseLockedRestart(ctx context.Context, cmd hcp.Command) error {
	if !slices.Contains([]hcp.Verb{hcp.VerbReboot, hcp.VerbRebuild, hcp.VerbRestoreInPlace, hcp.VerbSuspend}, cmd.Verb) {
		return nil
	}
	k, err := s.Store.GetVM(ctx, "", string(cmd.VM))
	if err != nil || cmd.Verb != hcp.VerbRebuild && k.View().State == hcp.StateStopped {
		return err
	}
	for _, v := range k.VM.AttachedVolumes() {
		if v.Key != "" && err == nil {
			err = volumes.CheckKeyUsable(ctx, s.Store, k.VM.Project, v.Key)
		}
	}
	return err
}
