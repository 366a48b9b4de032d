package admission

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// AdoptVolume stores an orphan as the independent volume r of the attempt's project, and changes nothing on the
// hypervisor. If a VM has it attached, that VM borrows it in a job of its own, and the response is that of the attach.
func (s *Service) AdoptVolume(ctx context.Context, a *Attempt, orphan hcp.OrphanVolume, r resource.Resource) (hcp.Answer, error) {
	f, err := volumes.Of(r)
	if err == nil {
		err = s.checkFormat(ctx, volumes.Kind())
	}
	if err == nil {
		err = s.refuseResourceFrozen(ctx, a.In.ID, volumes.Kind().JobKind(resource.Create))
	}
	if err != nil {
		return hcp.Answer{}, err
	}
	user, err := s.userOf(ctx, a.In.ID, f.Cluster(), orphan)
	if err != nil {
		return hcp.Answer{}, err
	}
	// Every part is tried first, so that a refusal leaves the volume an orphan.
	answer, err := s.adopt(ctx, a, f, user, true)
	if err != nil || a.DryRun {
		return answer, err
	}
	return s.adopt(ctx, a, f, user, false)
}

// userOf returns the VM that has the orphan attached, or nil.
func (s *Service) userOf(ctx context.Context, project hcp.ProjectID, cluster hcp.ClusterID, v hcp.OrphanVolume) (*hcp.Known, error) {
	if v.AttachedTo == "" {
		return nil, nil
	}
	switch k, err := s.Store.VMByRef(ctx, cluster, v.AttachedTo); {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return nil, hcp.Errorf(hcp.CodeConflict, "attached", "the volume is attached to the unmanaged VM %s", v.AttachedTo).
			WithHint("adopt that VM first, or detach the volume on the hypervisor")
	case err != nil:
		return nil, err
	case k.VM.Project != project:
		return nil, hcp.Errorf(hcp.CodeConflict, "other_project", "the volume is attached to VM %s of another project", k.VM.Name).
			WithHint("adopt it into the project " + string(k.VM.Project))
	default:
		return &k, nil
	}
}

func (s *Service) adopt(ctx context.Context, a *Attempt, f volumes.Found, user *hcp.Known, isDryRun bool) (hcp.Answer, error) {
	part := func() *Attempt {
		p := &Attempt{Request: a.Request, In: a.In}
		p.Key, p.DryRun, p.Call.Within, p.Call.RequestID = nil, isDryRun, a.Call.RequestID, hcp.RequestID(s.IDs.New(hcp.KindRequest))
		return p
	}
	if err := s.disown(ctx, part(), f); err != nil {
		return hcp.Answer{}, err
	}
	answer, err := s.storeAdopted(ctx, a, f, isDryRun)
	if err != nil || user == nil {
		return answer, err
	}
	generation := f.Resource.Generation
	if isDryRun {
		generation = 0
	}
	if answer, err = s.lend(ctx, part(), f, *user, generation); err != nil && !isDryRun {
		err = hcp.AsError(err).WithHint("the volume was adopted, but VM " + user.VM.Name + " has no record of it; attach it to that VM")
	}
	return answer, err
}

// disown tells the VM that the volume was created for, if the store knows it.
func (s *Service) disown(ctx context.Context, a *Attempt, f volumes.Found) error {
	home, err := s.Store.GetVM(ctx, "", string(f.Disk.Home))
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	a.Found = &home
	cmd := hcp.Command{Verb: hcp.VerbDisownVolume, Cluster: home.VM.Cluster, VM: home.VM.ID, Volume: &hcp.VolumeWish{ID: f.ID}}
	_, err = s.Send(ctx, a, cmd)
	return err
}

// storeAdopted needs no actor, because the store refuses a second row with the ID.
func (s *Service) storeAdopted(ctx context.Context, a *Attempt, f volumes.Found, isDryRun bool) (hcp.Answer, error) {
	r := *f.Resource
	w := journal.Writer{Call: a.Call, Now: s.Clock.Now(), NewID: s.IDs.New, KeyTTL: s.KeyTTL}
	kind.Record(&w, resource.Resource{}, &r)
	shown := f.Shown()
	body, err := json.Marshal(map[string]any{"resource_id": shown.ID, "resource": shown.View})
	if err != nil {
		return hcp.Answer{}, err
	}
	answer := w.Respond(kind.SubjectOf(r), a.Key, "", http.StatusCreated, body)
	c := w.Commit
	c.Actor, c.DryRun = persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}, isDryRun
	c.Needs = append(c.Needs, persistence.Reference{Kind: persistence.RecordProject, ID: string(r.Project)})
	for _, e := range r.Edges {
		c.Needs = append(c.Needs, persistence.NeedsOf(e.Target)...)
	}
	for i := range c.Claims { // The volume already takes its space.
		c.Claims[i].Standing = true
	}
	stored, err := s.finish(ctx, a, c, answer)
	if errors.Is(err, kind.ErrRace) {
		err = hcp.Errorf(hcp.CodeConflict, "already_managed", "the store already has a record with the volume's ID")
	}
	return stored, err
}

// takeLocation moves the location of a volume from the attached records into its row.
func takeLocation(r *resource.Resource, lost recovery.Lost) (_ recovery.Lost, err error) {
	i := slices.IndexFunc(lost.Attached, func(a persistence.Record) bool { return a.Kind == persistence.RecordVolumeLocation })
	if i >= 0 {
		*r, err = volumes.WithLocation(*r, lost.Attached[i])
		lost.Attached = slices.Delete(slices.Clone(lost.Attached), i, i+1)
	}
	return lost, err
}

// isVolumeFree reports whether the store has an independent volume, and no VM that has borrowed it.
func (s *Service) isVolumeFree(ctx context.Context, project hcp.ProjectID, id hcp.VolumeID) (bool, error) {
	found, err := volumes.Find(ctx, s.Store, project, string(id))
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	return err == nil && found.Resource != nil && found.VM == nil, err
}
