package volumes

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Diagnoser returns a function that finds the conditions of an independent volume or a snapshot.
func Diagnoser(ctx context.Context, store persistence.Store) (func(resource.Resource) ([]hcp.Condition, error), error) {
	clusters, err := store.Reachability(ctx)
	infos := map[hcp.ClusterID]hcp.ClusterInfo{} // of the clusters that have lost hosts
	for id, reach := range clusters {
		if err == nil && len(reach.Unreached) > 0 {
			infos[id], err = infoOf(ctx, store, id)
		}
	}
	return func(r resource.Resource) ([]hcp.Condition, error) {
		o, err := kind.Decode[struct{}, Status](r)
		if err != nil {
			return nil, err
		}
		disk := o.Status.Private
		if reach, isProbed := clusters[disk.Cluster]; isProbed && isCutOff(disk.Storage, reach, infos[disk.Cluster]) {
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

func infoOf(ctx context.Context, store persistence.Store, id hcp.ClusterID) (hcp.ClusterInfo, error) {
	stored, err := store.LoadCluster(ctx, string(id))
	if info := stored.Cluster.Info; info != nil {
		return *info, err
	} else if hcp.IsCode(err, hcp.CodeNotFound) {
		err = nil
	}
	return hcp.ClusterInfo{}, err
}

// isCutOff reports whether no host that has a storage responds.
func isCutOff(storage string, reach hcp.Reachability, info hcp.ClusterInfo) bool {
	responds := func(h hcp.Host) bool { return !slices.Contains(reach.Unreached, h.Name) }
	return !reach.Reachable || len(reach.Unreached) > 0 && !slices.ContainsFunc(info.Hosts, responds) ||
		slices.ContainsFunc(reach.Unreached, func(host string) bool { return info.IsLocalTo(storage, host) })
}
