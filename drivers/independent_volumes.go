package drivers

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// VolumeKeeper has volumes that need no VM, and that one VM after the other can use.
//
// A volume is never renamed. It is stored for good under the ID of its home, which is either the VM that it was created
// for or an ID that no VM has. The methods of DiskManager reach it in two ways:
//
//   - Volumes and DeleteVolume, given the home as the VM and the zero ref, treat it like a volume that a deleted VM left.
//   - If a VolumeRecord has a Home, every method of the driver treats that volume as one of the VM of the call. A
//     migration takes it along under its name, a snapshot includes it like any other, and Delete leaves it without
//     reporting it. Without such a record it is somebody else's disk.
//
// The VM that is the home of a lent volume has no record of it. Volumes of that VM still lists it, but its migration
// leaves the volume where it is. Volume.IsAttached always refers to the VM of the call.
//
// A move stores the volumes that it copies under an ID that no VM has, so their records have a Home too.
//
// HCP lends a volume to one VM at a time, and never while a snapshot of the previous VM includes it. As a second guard,
// AttachVolume returns CONFLICT "attached" if another VM that can reach the volume has it attached, running or not, and
// so does DeleteVolume. That also holds for the home VM, whose record has no Home. AttachVolume returns CONFLICT
// "out_of_reach" if the VM's host cannot access the volume's storage. The guard may skip the VMs of a host that is down.
type VolumeKeeper interface {
	// PlaceVolume only reads. It returns the Volume.Storage for a new volume, which is online and has room for it.
	// NO_CAPACITY. An unknown pool is INVALID_REQUEST "unknown_pool".
	PlaceVolume(ctx context.Context, want VolumePlacement) (storage string, err error)
	// CreateVolumeIn makes an empty volume whose home is tok.VM, and needs only that storage to be online. One that is
	// there is success with Task.Note NoteAlreadyThere. Whatever an interrupted call leaves, the next one or
	// DeleteVolume removes. NO_CAPACITY.
	CreateVolumeIn(ctx context.Context, tok Token, storage, name string, gib int) (Task, error)
}

// VolumePlacement describes a new volume.
type VolumePlacement struct {
	// Pool is the operator's name for a libvirt pool, a Proxmox VE storage, a datastore or a folder on Hyper-V. If it is
	// empty, the volume goes where the cluster keeps the disks of new VMs.
	Pool    string
	SizeGiB int
	// Near is a VM whose host must be able to access the volume. If it is zero, the driver chooses a host that is up and
	// not among Cordoned.
	Near     hcp.ProviderRef
	Cordoned []string
	// From is the storage that CopyVolumeTo will copy the volume from. One host must then be able to access both, or the
	// answer is CONFLICT ReasonCannotMigrate. If From is in Pool, PlaceVolume returns it, however full it is.
	From string
}

// VolumeCopier copies volumes on the hypervisor. Its driver is also a VolumeKeeper.
type VolumeCopier interface {
	// CopyVolume makes a volume whose home is tok.VM in the storage of from, with the size and the content that from has
	// at one instant. from.Home is always set, and from.Storage may be empty.
	// Afterwards, each of the two can be written, grown, copied and deleted without affecting the other.
	// A long copy is a Task. The caller repeats the call until the note is NoteAlreadyThere, which an interrupted copy
	// never gets. Whatever that leaves, the next CopyVolume or DeleteVolume removes.
	// NOT_FOUND: from does not exist. NO_CAPACITY. CONFLICT "attached": a VM has from attached, and its storage cannot
	// copy it in that state. Clusters with a storage that can have the capability copy_attached_volumes.
	CopyVolume(ctx context.Context, tok Token, name string, from VolumeRecord) (Task, error)
}

// VolumeHome returns the ID under which a volume of the VM is stored.
func VolumeHome(ctx context.Context, vm hcp.VMID, name string) hcp.VMID {
	records, _ := VolumeRecords(ctx)
	for _, r := range records {
		if r.Name == name && r.Home != "" {
			return r.Home
		}
	}
	return vm
}

// VolumeAttached is the error for a volume that must be detached first.
func VolumeAttached() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "attached", "the volume is attached").WithHint("detach it first")
}

// OutOfReach is the error of AttachVolume for a volume in a storage that the VM's host cannot access.
func OutOfReach() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "out_of_reach", "the VM's host cannot access the storage of the volume").
		WithHint("attach it to another VM, or ask an operator to migrate this VM")
}
