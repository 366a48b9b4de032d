package admission

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
)

// Reinstate stores the lost record of a VM or a resource again, under the orphan's name. It changes nothing at a
// provider, so it also works in observe mode. What the orphan uses is counted and never refused. isComing reports the IDs
// that are adopted with it, and that may not be stored yet.
func (s *Service) Reinstate(ctx context.Context, a *Attempt, o orphan.Orphan, isComing func(id string) bool) error {
	if err := s.refuseRevocationFrozen(ctx, o.Project, hcp.JobAdopt); err != nil {
		return err
	}
	needs := slices.DeleteFunc(o.Needs(), func(r persistence.Reference) bool { return isComing(r.ID) })
	for _, need := range needs {
		if err := s.checkStored(ctx, need); err != nil {
			return err
		}
	}
	if err := s.checkOwnerHas(ctx, o, isComing); err != nil {
		return err
	}
	if o.Project.IsSystem() && !a.DryRun {
		if _, err := s.project(ctx, o.Project); err != nil {
			return err
		}
	}
	if o.Lost.VM != nil {
		return s.reinstateVM(ctx, a, o, isComing)
	}
	return s.reinstateResource(ctx, a, o, needs)
}

func (s *Service) checkStored(ctx context.Context, r persistence.Reference) (err error) {
	switch r.Kind {
	case persistence.RecordResource:
		_, err = persistence.ResourcesOf(s.Store).LoadResource(ctx, r.ID)
	case persistence.RecordCluster:
		_, err = s.Store.LoadCluster(ctx, r.ID)
	default:
		_, err = s.Store.GetRecord(ctx, r.Kind, r.ID)
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return missing(r)
	}
	return err
}

func missing(r persistence.Reference) error {
	return hcp.Errorf(hcp.CodeConflict, "reference_missing", "it needs the %s %s, which the database lacks", r.Kind, r.ID).
		WithHint("if that is an orphan, remove what keeps it from being adopted")
}

// checkOwnerHas refuses a part that is newer than the record of its owner, which would neither manage nor delete it.
func (s *Service) checkOwnerHas(ctx context.Context, o orphan.Orphan, isComing func(string) bool) error {
	if o.Parent == "" || isComing(o.Parent) {
		return nil
	}
	owner, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, o.Parent)
	parts := owner.Resource.Parts
	if err != nil || len(parts) == 0 || slices.ContainsFunc(parts, func(p resource.Part) bool { return p.ID == o.ID }) {
		if hcp.IsCode(err, hcp.CodeNotFound) {
			return nil // It may be a VM, and otherwise is among the needs.
		}
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, "owner_is_older", "it became a part of the %s %s after the backup", owner.Resource.Kind, o.Parent).
		WithHint("save its data if it has the only copy, delete it at the provider, and run hcpctl system forget")
}

func (s *Service) reinstateResource(ctx context.Context, a *Attempt, o orphan.Orphan, needs []persistence.Reference) error {
	k, isKnown := s.Kinds.Named(o.Kind)
	if !isKnown {
		return hcp.Errorf(hcp.CodeConflict, "unknown_kind", "a later release of HCP has created it").WithHint("upgrade HCP")
	}
	if err := s.checkFormat(ctx, k); err != nil {
		return err
	}
	w := journal.Writer{Call: a.Call, Now: s.Clock.Now(), NewID: s.IDs.New, KeyTTL: s.KeyTTL}
	r := withoutJob(k, *o.Lost.Resource, hcp.JobID(s.IDs.New(hcp.KindJob)))
	r.Name = o.Name
	lost, err := takeLocation(&r, *o.Lost)
	if err != nil {
		return err
	}
	o.Lost = &lost
	kind.Record(&w, resource.Resource{}, &r)
	answer := w.Respond(kind.SubjectOf(r), nil, "", http.StatusCreated, nil)
	c := w.Commit
	c.Actor, c.DryRun, c.Needs = persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}, a.DryRun, needs
	c.MarkStanding()
	if err := s.settleLost(ctx, o, &c); err != nil {
		return err
	}
	if k.Grants != "" {
		withheld, err := selfservice.WithholdAdopted(ctx, s.Store, r.ID, lost.At)
		if err != nil {
			return err
		}
		c.Records = append(c.Records, withheld...)
	}
	_, err = s.finish(ctx, a, c, answer)
	if errors.Is(err, kind.ErrRace) {
		return hcp.Errorf(hcp.CodeConflict, "already_managed", "the database has just got a record with its ID")
	}
	return err
}

// withoutJob returns a resource whose unfinished job was lost as if that had been stopped by the restore. Its create may
// have finished, so it counts as created, and its owner can reach the data.
func withoutJob(k kind.Kind, r resource.Resource, job hcp.JobID) resource.Resource {
	if r.Activity == "" {
		return r
	}
	lost := hcp.Errorf(hcp.CodeConflict, hcp.ReasonDatabaseRestored, "HCP's database was lost before this job had ended").
		WithHint("check the " + k.Noun + "; to keep it, update it, for example its description; otherwise delete it")
	r.LastJob = &hcp.LastJob{ID: job, Kind: r.Activity, State: hcp.JobFailed, Error: lost.Fault(), FinishedAt: r.UpdatedAt}
	if r.ObservedGeneration == 0 {
		k.Activate(&r)
	}
	if r.State != hcp.ResourceActive || r.LastJob.Kind.Word() == resource.Create {
		r.State = hcp.ResourceError
	}
	r.Activity = ""
	return r
}

// settleLost adds to a commit that the record is no longer lost, and that its permissions are compared with the providers.
func (s *Service) settleLost(ctx context.Context, o orphan.Orphan, c *persistence.Commit) error {
	reviews, err := netsync.ReviewAgain(ctx, s.Store, o.Project)
	if err != nil {
		return err
	}
	c.Records = append(c.Records, reviews...)
	return recovery.Settle(ctx, s.Store, *o.Lost, c)
}

func (s *Service) reinstateVM(ctx context.Context, a *Attempt, o orphan.Orphan, isComing func(string) bool) error {
	vm := o.Lost.VM.Clone()
	vm.Name = o.Name
	if found := o.Found; found != nil && found.Cluster == vm.Cluster {
		vm.Ref, vm.Power, vm.CreateIntent = &found.Ref, found.Power, false
	}
	if vm.Group != nil && s.checkStored(ctx, persistence.Reference{Kind: persistence.RecordPlacementGroup, ID: string(vm.Group.ID)}) != nil {
		vm.Group = nil
	}
	// The backup may have one of its volumes with another VM. The inventory scan corrects that.
	for _, v := range o.Lost.VM.Volumes {
		if !v.IsBorrowed() {
			continue
		}
		if _, err := s.Store.GetRecord(ctx, recovery.RecordLost, string(v.ID)); err == nil && !isComing(string(v.ID)) {
			return missing(persistence.Reference{Kind: persistence.RecordResource, ID: string(v.ID)})
		}
		isFree, err := s.isVolumeFree(ctx, vm.Project, v.ID)
		if err != nil {
			return err
		} else if !isFree {
			vm.Volumes = slices.DeleteFunc(vm.Volumes, func(other hcp.Volume) bool { return other.ID == v.ID })
		}
	}
	cmd := hcp.Command{Verb: hcp.VerbReinstate, Cluster: vm.Cluster, VM: vm.ID, Create: &hcp.CreateVM{VM: vm}}
	if a.DryRun {
		_, err := s.deliver(ctx, a, cmd)
		return err
	}
	// The VM's actor cannot commit these records. The first review covers a crash, and the second one that was faster.
	err := s.commitRecords(ctx, func(c *persistence.Commit) (err error) {
		c.Records, err = netsync.ReviewAgain(ctx, s.Store, o.Project)
		return err
	})
	if err != nil {
		return err
	}
	if _, err := s.deliver(ctx, a, cmd); err != nil {
		return err
	}
	err = s.commitRecords(ctx, func(c *persistence.Commit) error { return s.settleLost(ctx, o, c) })
	if hcp.IsCode(err, hcp.CodeNotFound) { // The recovery log has noticed the row first.
		return nil
	}
	return err
}

// commitRecords starts over if a record has changed since fill read it.
func (s *Service) commitRecords(ctx context.Context, fill func(*persistence.Commit) error) error {
	for {
		var c persistence.Commit
		if err := fill(&c); err != nil || len(c.Records) == 0 {
			return err
		}
		err := s.Store.Commit(ctx, c)
		if refusal, isRefused := persistence.RefusalOf(err); !isRefused || refusal.Kind != persistence.RefusedVersion {
			return err
		}
	}
}
