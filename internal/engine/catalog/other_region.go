package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// checkRegion refuses an LRN of another region of the cloud. The error is not NOT_FOUND, which a client would take to mean
// that the resource is gone.
func checkRegion(ctx context.Context, store persistence.Store, project hcp.ProjectID, l hcp.LRN) error {
	if l.Region == "" {
		return nil
	}
	cloud, err := region.Read(ctx, store)
	other, isKnown := cloud.Named(l.Region)
	if err != nil || !isKnown || other.Name == cloud.Self {
		return err
	}
	if isHere, err := usesLabel(ctx, store, project, l); err != nil || isHere {
		return err
	}
	return hcp.Errorf(hcp.CodeInvalidRequest, "wrong_region", "the LRN belongs to region %q, but this is region %q", other.Name, cloud.Self).
		WithHint("send the request to "+other.Endpoint).WithDetail("region", other.Name).WithDetail("endpoint", other.Endpoint)
}

// usesLabel reports whether the LRN's region is that of a local zone or resource, which may predate the cloud.
func usesLabel(ctx context.Context, store persistence.Store, project hcp.ProjectID, l hcp.LRN) (bool, error) {
	zones, err := persistence.ReadRecords[hcp.Zone](ctx, store, persistence.RecordZone, "")
	if err != nil || slices.ContainsFunc(zones, func(z hcp.Zone) bool { return z.Region == l.Region }) {
		return true, err
	}
	switch l.Type {
	case "vm":
		_, err = store.GetVM(ctx, project, l.ID)
	case "job":
		_, err = store.GetJob(ctx, project, hcp.JobID(l.ID))
	default:
		_, err = persistence.ResourcesOf(store).GetResource(ctx, cmp.Or(project, l.Project), l.Kind(), l.ID)
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	return true, err
}
