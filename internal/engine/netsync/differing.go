package netsync

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// recordDiffering has the tenants for which the provider whose ID it has is known to differ from the store.
const recordDiffering persistence.RecordKind = "provider_differing"

// storeDiffering lets every node tell a tenant that its resources may not be in force.
func (f *follower) storeDiffering(ctx context.Context) error {
	var tenants []hcp.ProjectID
	for _, t := range f.queue {
		if t.project != "" && (t.differs || t.failures > 0) {
			tenants = append(tenants, t.project.Tenant())
		}
	}
	slices.Sort(tenants)
	tenants = slices.Compact(tenants)
	if !f.hasScanned || f.isDifferingStored && slices.Equal(tenants, f.differing) {
		return nil
	}
	err := UpdateRecord(ctx, f.Store, recordDiffering, f.provider.ID, func([]hcp.ProjectID) []hcp.ProjectID { return tenants })
	f.differing, f.isDifferingStored = tenants, err == nil
	return err
}

// Differs reports whether one of a tenant's objects is known to differ at a provider, and has not been repaired.
func (r Reader) Differs(ctx context.Context, providerID string, project hcp.ProjectID) (bool, error) {
	var tenants []hcp.ProjectID
	_, err := r.ReadRecord(ctx, recordDiffering, providerID, &tenants)
	return slices.Contains(tenants, project.Tenant()), err
}
