package admission

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// deletableEdges returns a resource's edges such that none of them blocks the delete of its owners forever.
// A reference to an indirect owner needs no edge, because ownership already makes that owner outlive the resource.
// A reference to the resource itself or to something that it owns is refused.
func (s *Service) deletableEdges(ctx context.Context, k kind.Kind, r resource.Resource) ([]resource.Edge, error) {
	var edges []resource.Edge
	owners, err := s.lineage(ctx, r.Project, r.Parent)
	if err != nil {
		return nil, err
	}
	for _, e := range r.Edges {
		if !e.Owned && slices.Contains(owners, e.Target) {
			continue
		}
		edges = append(edges, e)
		// A new resource owns nothing yet. What a resource backs up is never held, and may be a VM's own volume, or gone.
		if e.Owned || r.Generation == 0 || e.Type == hcp.EdgeBacksUp {
			continue
		}
		targetAndOwners, err := s.lineage(ctx, r.Project, e.Target)
		if err != nil {
			return nil, err
		}
		if slices.Contains(targetAndOwners, r.ID) {
			return nil, hcp.Errorf(hcp.CodeInvalidRequest, "circular_reference", "the %s cannot refer to itself or to a resource that it owns", k.Noun).
				WithDetail("target", e.Target)
		}
	}
	return edges, nil
}

// lineage returns an ID followed by those of the resource's owners. A resource's owner never changes.
func (s *Service) lineage(ctx context.Context, project hcp.ProjectID, id string) (ids []string, err error) {
	for id != "" {
		k, isRegistered := s.Kinds.OfID(id)
		if !isRegistered { // A reference to a VM or a zone cannot block the delete of an owner.
			break
		}
		found, err := s.Find(ctx, project, k.Name, id)
		if err != nil {
			return nil, err
		}
		ids, id = append(ids, id), found.Resource.Parent
	}
	return ids, nil
}

// checkUseOfParts refuses to add to a part, as a rule adds to its security group, and to refer to one whose owner is being deleted.
func (s *Service) checkUseOfParts(ctx context.Context, r resource.Request, current, next resource.Resource) error {
	for _, e := range next.Edges {
		k, isRegistered := s.Kinds.OfID(e.Target)
		if !isRegistered || e.Owned || e.Type == hcp.EdgeBacksUp || slices.Contains(current.Edges, e) {
			continue
		}
		target, err := s.Find(ctx, r.Project, k.Name, e.Target)
		if err != nil {
			return err
		}
		part := target.Resource
		if part.Parent == "" {
			continue
		}
		if e.Type == hcp.EdgeBelongsTo && k.Name != next.Kind {
			if err := r.Call.CheckPart(k.Noun, part.Project, part.Parent); err != nil {
				return err
			}
		}
		owner, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, part.Parent)
		if err != nil {
			return err
		}
		if !owner.Resource.AcceptsReferences() {
			return hcp.NotFound(k.Noun)
		}
	}
	return nil
}

// checkPartsDeletable refuses a delete that would stop at something that the resource owns.
func (s *Service) checkPartsDeletable(ctx context.Context, r resource.Request, k kind.Kind, current resource.Resource) error {
	owned, err := persistence.ResourcesOf(s.Store).OwnedChildren(ctx, current.ID)
	if err != nil || len(owned) == 0 {
		return err
	}
	family, err := children.CheckDeletable(ctx, s.Store, s.Kinds, owned)
	isForced := map[string]bool{current.ID: r.Force || current.Forced && current.State == hcp.ResourceDeleting}
	for _, owner := range append([]resource.Resource{current}, family...) { // Each comes before its parts.
		ownerKind, _ := s.Kinds.Named(owner.Kind)
		for _, p := range owner.Parts {
			isForced[p.ID] = isForced[owner.ID] && ownerKind.ForcesParts
		}
	}
	for _, part := range family {
		r.DryRun, r.Force = true, isForced[part.ID] // The guards run again in the delete of each.
		if guard := s.Guards[part.Kind]; guard != nil && err == nil {
			err = guard(ctx, r, part, part)
			if k.ForcesParts && !r.Force && hcp.IsCode(err, hcp.CodeConflict) { // The guard's hint is about a part that the tenant cannot reach.
				err = hcp.AsError(err).WithHint("delete it with all its data: hcpctl " + k.Name + " delete --force, or force=true in the API")
			}
		}
	}
	if !hcp.IsCode(err, hcp.CodeConflict) {
		return err
	}
	refusal := *hcp.AsError(err)
	refusal.Message = "the " + k.Noun + " cannot be deleted: " + refusal.Message
	return &refusal
}

// project returns the project of a request. A system project is created when a part first needs it.
func (s *Service) project(ctx context.Context, id hcp.ProjectID) (hcp.Project, error) {
	found, err := s.Catalog.Projects.Find(ctx, string(id))
	if !id.IsSystem() || !hcp.IsCode(err, hcp.CodeNotFound) {
		return found.Value, err
	}
	if found, err = s.Catalog.Projects.Find(ctx, string(id.Tenant())); err != nil {
		return hcp.Project{}, err
	}
	system := found.Value.SystemProject()
	record := persistence.Record{Kind: persistence.RecordProject, ID: string(id), Name: system.Name, Parent: string(id.Tenant())}
	if record.Body, err = json.Marshal(system); err != nil {
		return system, err
	}
	err = s.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
	if _, isRefused := persistence.RefusalOf(err); err != nil && !isRefused { // Another request may have been faster.
		return system, hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the request could not be saved to the database").WithCause(err)
	}
	found, err = s.Catalog.Projects.Fresh(ctx, string(id))
	return found.Value, err
}
