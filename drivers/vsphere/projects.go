package vsphere

import (
	"context"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// folderFor is that of the project, if each has one; it is made when it is missing.
func (d *Driver) folderFor(ctx context.Context, s *site, at home, project hcp.ProjectID) (types.ManagedObjectReference, error) {
	if !d.opts.isPerProject || project == "" {
		return at.folder, nil
	}
	if f, ok := s.folderIn(at.folder, string(project)); ok {
		return f, nil
	}
	res, err := methods.CreateFolder(ctx, d.api.changes, &types.CreateFolder{This: at.folder, Name: string(project)})
	if err != nil {
		return madeBefore(err)
	}
	return res.Returnval, nil
}

// poolFor is that of the zone, or the one of the project below it, if each has one. A new
// one neither reserves nor limits anything: an operator may.
func (d *Driver) poolFor(ctx context.Context, s *site, at home, spec drivers.Spec) (types.ManagedObjectReference, error) {
	parent, err := s.pool(at, d.opts, spec.Pool)
	if err != nil || !d.opts.hasProjectPools || spec.Project == "" {
		return parent, err
	}
	for _, p := range s.pools {
		if p.Parent != nil && *p.Parent == parent && plain(p.Name) == string(spec.Project) {
			return p.Self, nil
		}
	}
	res, err := methods.CreateResourcePool(ctx, d.api.changes, &types.CreateResourcePool{This: parent, Name: string(spec.Project),
		Spec: types.ResourceConfigSpec{CpuAllocation: unbounded(), MemoryAllocation: unbounded()}})
	if err != nil {
		return madeBefore(err)
	}
	return res.Returnval, nil
}

func unbounded() types.ResourceAllocationInfo {
	none, limit, mayGrow := int64(0), int64(-1), true
	return types.ResourceAllocationInfo{Reservation: &none, Limit: &limit, ExpandableReservation: &mayGrow, Shares: &types.SharesInfo{Level: types.SharesLevelNormal}}
}

// madeBefore is what stands there already: another create was faster, or made it since the
// last look.
func madeBefore(err error) (types.ManagedObjectReference, error) {
	if f, isThere := faultIn(err).(*types.DuplicateName); isThere {
		return f.Object, nil
	}
	return types.ManagedObjectReference{}, fail(err, opChange)
}
