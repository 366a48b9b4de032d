package volumes

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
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
	for _, name := range []string{KindVolume, KindSnapshot} { // Both have the same status.
		found, err := kind.List[struct{}, Status](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: name})
		if err != nil {
			return nil, err
		}
		for _, o := range found {
			one := Loose{Meta: o.Meta, Disk: o.Status.Private}
			if one.Disk.Cluster != cluster {
				continue
			}
			isLoose, err := one.locate(ctx, store)
			if err != nil {
				return nil, err
			}
			if isLoose {
				all = append(all, one)
			}
		}
	}
	return all, nil
}

// locate reads where a volume is now, unless a VM has it.
func (l *Loose) locate(ctx context.Context, store persistence.Store) (isLoose bool, _ error) {
	if l.Kind == KindSnapshot {
		return true, nil
	}
	holder, err := holderOf(ctx, store, l.Project, hcp.VolumeID(l.ID))
	if err != nil || holder != nil {
		return false, err
	}
	err = l.Disk.readLocation(ctx, store, l.ID)
	return !l.Disk.IsMissing, err
}
