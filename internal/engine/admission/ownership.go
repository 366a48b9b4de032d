package admission

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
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
