package fault

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Resources = (*Store)(nil)

// LoadResource implements persistence.Resources.
func (f *Store) LoadResource(ctx context.Context, id string) (persistence.ResourceState, error) {
	return around(ctx, f, "LoadResource", func() (persistence.ResourceState, error) {
		return persistence.ResourcesOf(f.Store).LoadResource(ctx, id)
	})
}

// GetResource implements persistence.Resources.
func (f *Store) GetResource(ctx context.Context, project hcp.ProjectID, kind, idOrName string) (persistence.ResourceState, error) {
	return around(ctx, f, "GetResource", func() (persistence.ResourceState, error) {
		return persistence.ResourcesOf(f.Store).GetResource(ctx, project, kind, idOrName)
	})
}

// ListResources implements persistence.Resources.
func (f *Store) ListResources(ctx context.Context, filter persistence.ResourceFilter) ([]resource.Resource, error) {
	return around(ctx, f, "ListResources", func() ([]resource.Resource, error) {
		return persistence.ResourcesOf(f.Store).ListResources(ctx, filter)
	})
}

// OwnedChildren implements persistence.Resources.
func (f *Store) OwnedChildren(ctx context.Context, id string) ([]string, error) {
	return around(ctx, f, "OwnedChildren", func() ([]string, error) { return persistence.ResourcesOf(f.Store).OwnedChildren(ctx, id) })
}

// StrandedResources implements persistence.Resources.
func (f *Store) StrandedResources(ctx context.Context, limit int) ([]persistence.ResourceState, error) {
	return around(ctx, f, "StrandedResources", func() ([]persistence.ResourceState, error) {
		return persistence.ResourcesOf(f.Store).StrandedResources(ctx, limit)
	})
}

// ClaimHolder implements persistence.Claims.
func (f *Store) ClaimHolder(ctx context.Context, c resource.Claim, claimant string) (string, error) {
	claims, err := persistence.ClaimsOf(f.Store)
	if err != nil {
		return "", err
	}
	return around(ctx, f, "ClaimHolder", func() (string, error) { return claims.ClaimHolder(ctx, c, claimant) })
}
