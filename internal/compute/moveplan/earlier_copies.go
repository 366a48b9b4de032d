package moveplan

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// EarlierCopies returns a blocker for each copy of a VM that a target has, apart from those that the move created. A
// move could overwrite or delete such a copy. A search that fails blocks nothing, because it needs every host.
func EarlierCopies(ctx context.Context, d drivers.Driver, vm hcp.VMID, created []string) (blockers []string) {
	refs, _ := d.Find(ctx, vm)
	for _, ref := range refs {
		if !slices.Contains(created, ref.ID) {
			blockers = append(blockers, "the target already has a copy of the VM with provider ID "+ref.ID+"; delete it on the hypervisor")
		}
	}
	return blockers
}

// EarlierVolumes returns a blocker for each volume that a target already has under the name that a move would give it.
// An abandoned move leaves such volumes, and they may have newer data than the source.
func EarlierVolumes(ctx context.Context, d drivers.Driver, moved hcp.VM) (blockers []string, _ error) {
	// A borrowed volume is never copied. On a shared storage, the target would list its only file.
	moved.Volumes = slices.DeleteFunc(slices.Clone(moved.Volumes), hcp.Volume.IsBorrowed)
	disks, canList := drivers.As[drivers.DiskManager](d)
	if !canList || len(moved.Volumes) == 0 {
		return nil, nil
	}
	// With a storage in their records, the search for the volumes skips other storages that are offline.
	if keeper, canPlace := drivers.As[drivers.VolumeKeeper](d); canPlace {
		storage, _ := PlaceInVMPool(ctx, keeper, drivers.VolumePlacement{Pool: moved.Pool, SizeGiB: 1})
		for i := range moved.Volumes {
			moved.Volumes[i].Storage = storage
		}
	}
	found, err := disks.Volumes(drivers.WithVolumesOf(ctx, moved), moved.ID, hcp.ProviderRef{})
	for _, v := range found {
		if i := moved.VolumeAt(hcp.VolumeID(v.Name)); v.IsOurs && i >= 0 {
			blockers = append(blockers, fmt.Sprintf("the target already has a copy of volume %s in %s, under the ID %s; "+
				"delete that file or move it away, but keep the one that the VM uses", v.Name, v.Storage, moved.Stored(moved.Volumes[i]).Home))
		}
	}
	return blockers, err
}

// PlaceInVMPool is PlaceVolume for a want.Pool that is a VM's. On some hypervisors that is a resource pool, not a storage.
func PlaceInVMPool(ctx context.Context, keeper drivers.VolumeKeeper, want drivers.VolumePlacement) (string, error) {
	storage, err := keeper.PlaceVolume(ctx, want)
	if want.Pool == "" || !hcp.IsCode(err, hcp.CodeInvalidRequest) {
		return storage, err
	}
	want.Pool = ""
	return keeper.PlaceVolume(ctx, want)
}
