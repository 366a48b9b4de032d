package volumes

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Diagnoser returns a function that finds the conditions of an independent volume or a snapshot.
func Diagnoser(ctx context.Context, store persistence.Store) (func(resource.Resource) ([]hcp.Condition, error), error) {
	clusters, err := store.Reachability(ctx)
	return func(r resource.Resource) ([]hcp.Condition, error) {
		o, err := kind.Decode[struct{}, Status](r)
		if err != nil {
			return nil, err
		}
		disk := o.Status.Private
		if reach, isProbed := clusters[disk.Cluster]; isProbed && !reach.Reachable {
			return []hcp.Condition{{
				Type: hcp.ConditionUnobserved, Reason: "unreachable", Message: "HCP cannot reach its hypervisor", Since: reach.ChangedAt,
			}}, nil
		}
		if disk.IsMissing && r.Kind == KindVolume { // While a VM has the volume, that knows better.
			f, err := Find(ctx, store, r.Project, r.ID)
			if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
				return nil, err
			}
			disk.IsMissing = err == nil && f.View().State == hcp.VolumeMissing
		}
		if !disk.IsMissing {
			return nil, nil
		}
		return []hcp.Condition{{Type: "missing", Reason: "not_found", Message: "the hypervisor no longer has it", Since: r.UpdatedAt}}, nil
	}, err
}
