package drain

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// isLocal reports whether a volume in that storage would be lost with the host.
func (v survey) isLocal(storage string) bool {
	return v.info != nil && v.info.IsLocalTo(storage, v.Host)
}

// localVolumes lists the detached volumes and the snapshots of volumes that stay on the host's own storage.
func (e Env) localVolumes(ctx context.Context, v survey) (list []v1.DrainVM, _ error) {
	all, err := volumes.ListLoose(ctx, e.Store, v.Cluster)
	if err != nil {
		return nil, err
	}
	for _, one := range all {
		if !v.isLocal(one.Disk.Storage) {
			continue
		}
		owner := hcp.VM{Name: one.Name, Project: one.Project}
		if err := e.nameProjects(ctx, v, []hcp.VM{owner}); err != nil {
			return nil, err
		}
		what, remedy := "detached volume", "migrate it to a shared storage class, or attach it to a VM on this host"
		if one.Kind == volumes.KindSnapshot {
			what, remedy = "volume snapshot", "create a volume from it in a shared storage class, and delete it"
		}
		list = append(list, because(v.entry(owner), v1.DrainStuck, reasonLocalVolume,
			"the "+what+" "+one.ID+" is on the host's local storage; "+remedy))
	}
	return list, nil
}
