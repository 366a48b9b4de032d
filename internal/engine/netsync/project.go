package netsync

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// ObjectsOf returns the objects of some of a project's resources and VMs, without what is withheld. It only reads the store.
func (m Model) ObjectsOf(ctx context.Context, r Reader, project hcp.ProjectID, resources []resource.Resource, vms []hcp.Known) (
	all []backend.Object, _ error,
) {
	reviewed, err := r.review(ctx, project, m.Service)
	if err != nil {
		return nil, err
	}
	add := func(o backend.Object, err error) error {
		if o = reviewed.apply(o); o != nil && err == nil {
			all = append(all, o)
		}
		return err
	}
	r = cachingReader(r.Store, resources...)
	for _, one := range resources {
		if i := m.rankOf(one.ID); i >= 0 && m.Sources[i].Want != nil {
			if err := add(m.Sources[i].Want(ctx, r, one.ID)); err != nil {
				return nil, err
			}
		}
	}
	for _, known := range vms {
		if err := add(m.WantOfVM(ctx, r, known.VM)); err != nil {
			return nil, err
		}
	}
	return all, nil
}
