package drivers

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// DiskManager keeps the data volumes of a VM: disks beside the boot disk, which
// outlive the machine. Delete of the machine leaves them; they go only by
// DeleteVolume. Volumes is the proof of each verb.
//
// A volume bears the id of its VM and a name that HCP gives it: letters, digits,
// underscores, at most 40. Both are its marker: token.VM reaches its own volumes and
// no others. A disk that somebody else put on the machine is listed, and every verb
// on it is CONFLICT "foreign_object".
//
// The guest sees a volume with hcp.VolumeSerial of its name as its serial number.
type DiskManager interface {
	// Volumes lists the data volumes of vm, attached or not, and the other disks of the
	// machine under ref but the boot disk. The machine may be gone, and ref with it (the
	// zero value): then what it left. Without error every store that may have one was read;
	// WithVolumeRecords says which those are.
	Volumes(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) ([]Volume, error)
	// CreateVolume makes an empty volume of gib where the machine can reach it, and does
	// not attach it. One that is there is success with Task.Note NoteAlreadyThere.
	// NO_CAPACITY.
	CreateVolume(ctx context.Context, tok Token, ref hcp.ProviderRef, name string, gib int) (Task, error)
	// AttachVolume gives the volume to the machine. An attached one is success with
	// Task.Note NoteAlreadyThere. NOT_FOUND: there is no such volume. CONFLICT
	// "not_stopped": this machine cannot take it while it runs; nothing was changed.
	AttachVolume(ctx context.Context, tok Token, ref hcp.ProviderRef, name string) (Task, error)
	// DetachVolume takes it off the machine and keeps it. One that is not attached is
	// success with Task.Note NoteAlreadyDetached. CONFLICT "not_stopped": the guest does
	// not let go of it; nothing was changed.
	DetachVolume(ctx context.Context, tok Token, ref hcp.ProviderRef, name string) (Task, error)
	// GrowVolume makes an attached volume gib large. CONFLICT "shrink" as GrowDisk says
	// it, and "not_attached".
	GrowVolume(ctx context.Context, tok Token, ref hcp.ProviderRef, name string, gib int) (Task, error)
	// DeleteVolume destroys a volume; the machine may be gone, and ref with it. CONFLICT "attached", and
	// "in_snapshot" when a snapshot of the machine needs it. An absent one is success
	// with Task.Note NoteAlreadyAbsent, only after every store that may have it was read.
	DeleteVolume(ctx context.Context, tok Token, ref hcp.ProviderRef, name string) (Task, error)
}

// Volume is one disk beside the boot disk.
type Volume struct {
	Name       string // HCP's; the provider's when it is not ours
	SizeGiB    int
	IsAttached bool
	IsOurs     bool
	// Storage says, in the driver's own terms, where a volume of ours is. See WithVolumeRecords.
	Storage string
	// HasOverlay says that the latest data is in a file that somebody else put on top of the volume, and that the volume
	// would lack it if it were attached to another VM.
	HasOverlay bool
	// Key is the ID of the key of an encrypted volume. It may be empty if the volume has a VolumeRecord.
	Key string
}
