package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// Attachments is where the hypervisor contradicts a VM's records of its volumes, as it does after a restore of the store
// or a change outside HCP.
type Attachments struct {
	At time.Time // when the read began
	// States has attached or detached for volumes that the VM lists.
	States map[hcp.VolumeID]hcp.VolumeState
	// Unlisted has the project's independent volumes that are attached to the VM, and that no VM lists.
	Unlisted []hcp.VolumeWish
}

// IsAtRest reports whether nothing that HCP has begun can still attach or detach a volume of the VM.
func IsAtRest(vm hcp.VM) bool {
	return vm.Lifecycle == hcp.LifecycleActive && vm.Ref != nil && vm.Activity == "" && vm.Counterpart == nil &&
		vm.Rebuilding == nil && len(vm.LateCalls) == 0
}

// ReadAttachments compares a VM with its hypervisor, and only reads. It returns nil if there is nothing to correct.
func ReadAttachments(ctx context.Context, store persistence.Store, d drivers.Driver, id hcp.VMID, now time.Time) (*Attachments, error) {
	k, err := store.GetVM(ctx, "", string(id))
	disks, canList := drivers.As[drivers.DiskManager](d)
	if err != nil || !canList || !IsAtRest(k.VM) {
		return nil, err
	}
	vm, found := k.VM, Attachments{At: now, States: map[hcp.VolumeID]hcp.VolumeState{}}
	seen, err := disks.Volumes(drivers.WithVolumesOf(ctx, vm), id, *vm.Ref)
	if err != nil {
		return nil, err
	}
	for _, v := range vm.Volumes {
		switch one, exists := named(seen, v.ID); {
		case v.State == hcp.VolumeAttached && exists && !one.IsAttached:
			found.States[v.ID] = hcp.VolumeDetached
		case v.State == hcp.VolumeDetached && one.IsAttached:
			found.States[v.ID] = hcp.VolumeAttached
		}
	}
	var searchErr error // It does not invalidate States.
	if slices.ContainsFunc(seen, func(v drivers.Volume) bool { return !v.IsOurs }) {
		found.Unlisted, searchErr = unlistedVolumes(ctx, store, disks, vm)
	}
	if len(found.States)+len(found.Unlisted) == 0 {
		return nil, searchErr
	}
	// The volumes of a machine that is gone look detached too.
	if o, err := d.Get(ctx, *vm.Ref); err != nil || !o.Marked(id) || o.Locked {
		return nil, err
	}
	return &found, searchErr
}

// unlistedVolumes offers the driver each free volume of the project, because it recognizes only those that it has records of.
func unlistedVolumes(ctx context.Context, store persistence.Store, disks drivers.DiskManager, vm hcp.VM) (all []hcp.VolumeWish, _ error) {
	free, err := freeVolumes(ctx, store, vm)
	if err != nil || len(free) == 0 {
		return nil, err
	}
	records := make([]drivers.VolumeRecord, len(free))
	for i, f := range free {
		records[i] = drivers.VolumeRecord{Name: string(f.ID), Home: f.Disk.Home, Storage: f.Disk.Storage, Leftover: f.Disk.Leftover}
	}
	seen, err := disks.Volumes(drivers.WithVolumeRecords(ctx, records), vm.ID, *vm.Ref)
	if err != nil {
		return nil, err
	}
	for _, f := range free {
		if one, _ := named(seen, f.ID); one.IsAttached {
			all = append(all, hcp.VolumeWish{ID: f.ID, Name: f.Resource.Name, SizeGiB: one.SizeGiB,
				Loan: f.Loan(f.Resource.Generation)})
		}
	}
	return all, nil
}

// freeVolumes returns the independent volumes that the VM could attach now.
func freeVolumes(ctx context.Context, store persistence.Store, vm hcp.VM) (free []Found, _ error) {
	for page := (persistence.Page{Limit: persistence.MaxLimit}); ; {
		rows, err := List(ctx, store, vm.Project, page)
		if err != nil {
			return nil, err
		}
		for _, f := range rows {
			if f.VM == nil && f.Cluster() == vm.Cluster && f.Resource.Activity == "" && f.CheckUsable() == nil {
				free = append(free, f)
			}
			page.After = new(f.Position())
		}
		if len(rows) < page.Limit {
			return free, nil
		}
	}
}

func named(seen []drivers.Volume, id hcp.VolumeID) (_ drivers.Volume, exists bool) {
	if i := slices.IndexFunc(seen, func(v drivers.Volume) bool { return v.IsOurs && v.Name == string(id) }); i >= 0 {
		return seen[i], true
	}
	return drivers.Volume{}, false
}
