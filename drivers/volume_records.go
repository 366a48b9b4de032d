package drivers

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// VolumeRecord is what HCP has stored about one data volume of a VM.
type VolumeRecord struct {
	Name string
	// Storage is the Volume.Storage that the driver last reported. It is empty for a volume
	// that no driver has reported one for.
	Storage string
	// IsNew marks a volume whose create has not ended. It can only be where CreateVolume puts it.
	IsNew bool
	// IsUnwanted marks a volume that is to be deleted. Volumes then also lists it if an interrupted
	// create has left only a part of it, which DeleteVolume removes. See also IsElsewhere.
	IsUnwanted bool
	// IsSpared marks a volume that a revert must neither attach nor change. See IsSpared.
	IsSpared bool
	// Home is set if the volume is stored under another ID than the VM's. See VolumeKeeper.
	Home hcp.VMID
	// Leftover is a storage whose file with this name is not the volume. See IsElsewhere.
	Leftover string
	// Key is the ID of the key of an encrypted volume. See WithKeyring.
	Key string
}

type volumeRecordsKey struct{}

// WithVolumeRecords tells the methods of DiskManager which volumes the VM has, so that a
// storage that has nothing to do with the VM cannot fail the call. With records, a driver
// must be able to read only:
//
//   - the storage in which CreateVolume puts a volume of this machine,
//   - the storage of each record, and
//   - every storage, if a record that is not new has no storage and was not found elsewhere.
//
// If a record's storage does not have the volume, the driver also searches the storages
// that are online, because somebody may have moved it, unless it is unwanted. Without records, every storage
// that can hold a volume must be read.
func WithVolumeRecords(ctx context.Context, records []VolumeRecord) context.Context {
	return context.WithValue(ctx, volumeRecordsKey{}, records)
}

// VolumeRecords returns what WithVolumeRecords was given; ok is false if it was not called.
func VolumeRecords(ctx context.Context) (records []VolumeRecord, ok bool) {
	records, ok = ctx.Value(volumeRecordsKey{}).([]VolumeRecord)
	return records, ok
}

// WithVolumesOf is WithCopy and WithVolumeRecords for a call that only reads, with all volumes that the VM has.
func WithVolumesOf(ctx context.Context, vm hcp.VM) context.Context {
	records := make([]VolumeRecord, len(vm.Volumes))
	for i, v := range vm.Volumes {
		records[i] = VolumeRecord{Name: string(v.ID), Storage: v.Storage, Home: v.StoredUnder(), Leftover: v.Leftover, Key: v.Key}
	}
	return WithVolumeRecords(WithCopy(ctx, Copy{ID: vm.CopyID, Pool: vm.Pool}), records)
}

// IsElsewhere reports whether a file with a volume's name must be ignored, because the volume is to be deleted and is
// recorded in another storage. Such a file may be an administrator's copy, or belong to a VM of another cluster.
// The file in the record's Leftover is always ignored.
func IsElsewhere(ctx context.Context, name, storage string) bool {
	records, _ := VolumeRecords(ctx)
	return slices.ContainsFunc(records, func(r VolumeRecord) bool {
		return r.Name == name && (r.IsUnwanted && r.Storage != "" && r.Storage != storage || r.Leftover != "" && r.Leftover == storage)
	})
}

// IsSpared reports whether a revert must leave a data volume alone that its snapshot includes. That holds if its record
// says so, and if the VM's records lack it, because another VM may have it by now.
func IsSpared(ctx context.Context, name string) bool {
	records, hasRecords := VolumeRecords(ctx)
	return hasRecords && !slices.ContainsFunc(records, func(r VolumeRecord) bool { return r.Name == name && !r.IsSpared })
}
