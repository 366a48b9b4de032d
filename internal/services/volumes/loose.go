package volumes

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Loose is an independent volume that no VM has, or a snapshot of a volume. No migration of a VM takes it along.
type Loose struct {
	resource.Meta
	Disk Disk
}

// ListLoose returns those of all projects in a cluster.
func ListLoose(ctx context.Context, store persistence.Store, cluster hcp.ClusterID) ([]Loose, error) {
	var all []Loose
	for _, kind := range []string{KindVolume, KindSnapshot} {
		filter := persistence.ResourceFilter{AllProjects: true, Kind: kind, Page: persistence.Page{Limit: persistence.MaxLimit}}
		for {
			page, err := persistence.ResourcesOf(store).ListResources(ctx, filter)
			if err != nil {
				return nil, err
			}
			for _, r := range page {
				one, isLoose, err := asLoose(ctx, store, r, cluster)
				if err != nil {
					return nil, err
				}
				if isLoose {
					all = append(all, one)
				}
			}
			if len(page) < persistence.MaxLimit {
				break
			}
			last := page[len(page)-1]
			filter.Page.After = &persistence.Position{CreatedAt: last.CreatedAt, ID: last.ID}
		}
	}
	return all, nil
}

func asLoose(ctx context.Context, store persistence.Store, r resource.Resource, cluster hcp.ClusterID) (_ Loose, isLoose bool, _ error) {
	var status Status // A snapshot's has the same field.
	if err := json.Unmarshal(r.Status, &status); err != nil || status.Private.Cluster != cluster {
		return Loose{}, false, err
	}
	one := Loose{Meta: r.Meta, Disk: status.Private}
	if r.Kind == KindSnapshot {
		return one, true, nil
	}
	holder, err := holderOf(ctx, store, r.Project, hcp.VolumeID(r.ID))
	if err != nil || holder != nil {
		return Loose{}, false, err
	}
	err = one.Disk.readLocation(ctx, store, r.ID)
	return one, !one.Disk.IsMissing, err
}
