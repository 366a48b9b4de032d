package fault

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Graph = (*Store)(nil)

func aroundGraph[T any](ctx context.Context, f *Store, method string, read func(persistence.Graph) (T, error)) (T, error) {
	return around(ctx, f, method, func() (none T, err error) {
		g, err := persistence.GraphOf(f.Store)
		if err != nil {
			return none, err
		}
		return read(g)
	})
}

// ReferringVMs implements persistence.Graph.
func (f *Store) ReferringVMs(ctx context.Context, project hcp.ProjectID, target string, page persistence.Page) ([]hcp.Known, error) {
	return aroundGraph(ctx, f, "ReferringVMs", func(g persistence.Graph) ([]hcp.Known, error) { return g.ReferringVMs(ctx, project, target, page) })
}

// ReferringResources implements persistence.Graph.
func (f *Store) ReferringResources(ctx context.Context, project hcp.ProjectID, target string, page persistence.Page) ([]resource.Resource, error) {
	return aroundGraph(ctx, f, "ReferringResources", func(g persistence.Graph) ([]resource.Resource, error) {
		return g.ReferringResources(ctx, project, target, page)
	})
}

// VMOfVolume implements persistence.Graph.
func (f *Store) VMOfVolume(ctx context.Context, project hcp.ProjectID, volume hcp.VolumeID) (hcp.Known, error) {
	return aroundGraph(ctx, f, "VMOfVolume", func(g persistence.Graph) (hcp.Known, error) { return g.VMOfVolume(ctx, project, volume) })
}

// Dependents implements persistence.Graph.
func (f *Store) Dependents(ctx context.Context, ref persistence.Reference, limit int) ([]persistence.Dependent, error) {
	return aroundGraph(ctx, f, "Dependents", func(g persistence.Graph) ([]persistence.Dependent, error) { return g.Dependents(ctx, ref, limit) })
}
