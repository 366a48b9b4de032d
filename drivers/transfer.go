package drivers

import (
	"context"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// BootDisk names the boot disk where the name of a data volume is expected.
const BootDisk = ""

// ReasonRetired is the reason of the CONFLICT with which Start refuses a retired VM.
const ReasonRetired = "retired"

// Retirer keeps a VM off while its counterpart on another cluster may run.
type Retirer interface {
	// SetRetired marks a stopped VM as retired, visibly for the hypervisor's administrators, and turns off its high
	// availability and autostart. With isRetired false it removes the mark and restores both. The ownership marker
	// stays, and Delete still works. The caller repeats it until the note is NoteAlreadyThere. CONFLICT "not_stopped".
	SetRetired(ctx context.Context, tok Token, ref hcp.ProviderRef, isRetired bool) (Task, error)
}

// DiskReader reads the disks of a stopped VM.
type DiskReader interface {
	Retirer
	// Hardware only reads. The VM may run.
	Hardware(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) (Hardware, error)
	// ReadDisk passes the boot disk or a data volume, attached or not, to receive. A disk that is an overlay may come
	// as several layers, the base first. The call lasts as long as the transfer, uses constant memory and does not delay
	// other calls. It fails unless every layer was delivered whole, and returns an error of receive unchanged.
	// Whatever it leaves on the provider when it is interrupted, the next ReadDisk, SetRetired or Delete removes.
	// CONFLICT "not_stopped".
	ReadDisk(ctx context.Context, tok Token, ref hcp.ProviderRef, volume string, receive func(DiskLayer) error) error
}

// DiskLayer is one file of a disk. The guest controls its bytes.
type DiskLayer struct {
	// Format comes from the hypervisor's configuration, and never from the content. A VMDK is stream-optimized or
	// monolithic sparse, and a VHDX is not a differencing disk. Only qcow2 can follow another layer.
	Format  hcp.ImageFormat
	Size    int64 // in bytes; 0 if it is not known
	Content io.Reader
	// Passphrase is the one in the header of an encrypted volume.
	Passphrase WrappedPassphrase
	// Raw replaces Format, Size and Content, and no other layer follows. It is set only for a RawRead.
	Raw *RawDisk
}

// DiskWriter replaces the content of the disks of a stopped VM. Its driver also supports Spec.BlankDisk.
type DiskWriter interface {
	Retirer
	// CheckTarget only reads. It describes the VM that Create would make of spec, which has BlankDisk set.
	CheckTarget(ctx context.Context, spec Spec) (DiskTarget, error)
	// WriteDisk replaces the boot disk, or a data volume that is attached, with a file in the format that CheckTarget
	// named and with the disk's virtual size. The disk keeps its name, serial number and owner, and stays sparse where
	// the storage allows. The call lasts as long as the transfer, uses constant memory and does not delay other calls.
	// It succeeds only if the provider's copy has the file's checksum: VERIFICATION_FAILED "checksum_mismatch".
	// Whatever it leaves on the provider when it is interrupted, the next WriteDisk or Delete removes.
	// CONFLICT "not_stopped".
	WriteDisk(ctx context.Context, tok Token, ref hcp.ProviderRef, volume string, file DiskFile) error
}

// DiskFile is a standalone disk image that HCP wrote. A VMDK is stream-optimized, and a VHDX is dynamic.
type DiskFile struct {
	Format  hcp.ImageFormat
	Size    int64 // in bytes
	Content io.ReaderAt
	// SHA256 waits for the checksum, which is computed while the file is sent. It is empty if the file cannot be read.
	// The file may be a stream, which can pause, and starts again if Content is read out of order. If SHA256 is called
	// first, the file is stored in scratch space and does neither.
	SHA256 func() string
	// Passphrase is that of the source's DiskLayer, for a driver that keeps it apart from the content.
	Passphrase WrappedPassphrase
}

// DiskBus is the kind of controller for which a guest needs a driver to boot.
type DiskBus string

// The buses. Every guest supports BusEmulated, which stands for IDE and SATA.
const (
	BusEmulated   DiskBus = "emulated"
	BusVirtio     DiskBus = "virtio" // virtio-blk
	BusVirtioSCSI DiskBus = "virtio-scsi"
	BusPVSCSI     DiskBus = "pvscsi"
	BusLSI        DiskBus = "lsi"
	BusHyperV     DiskBus = "hyperv"
)

// Hardware is what decides whether a VM can be reproduced on another hypervisor. Only operators see it.
type Hardware struct {
	Firmware   hcp.Firmware
	SecureBoot bool
	TPM        bool
	Bus        DiskBus // of the boot disk
	// Format is what WriteDisk takes for the boot disk. It is empty if that is always the format of CheckTarget.
	Format hcp.ImageFormat
	// Storage is the Volume.Storage of the boot disk, if the disk is named after the VM wherever it is.
	Storage string
	MACs    []string // in the order of the NICs, in lower case with colons
	// Blockers are sentences about anything else that would be lost or cannot be read, such as a passed-through device or
	// an encrypted disk. Snapshots and foreign disks are left out, because Snapshots and Volumes report them.
	Blockers []string
	// OverwriteBlockers says, for BootDisk and for attached data volumes by name, why the disk could not be read, saved and
	// overwritten even if the VM were stopped. Tenants see these sentences, so they name no host, storage or file.
	OverwriteBlockers map[string]string
}

// BlockOverwrite adds to OverwriteBlockers, unless why is empty or the disk already has a blocker.
func (h *Hardware) BlockOverwrite(volume, why string) {
	if why == "" || h.OverwriteBlockers[volume] != "" {
		return
	}
	if h.OverwriteBlockers == nil {
		h.OverwriteBlockers = map[string]string{}
	}
	h.OverwriteBlockers[volume] = why
}

// DiskTarget is the result of CheckTarget. Only operators see it.
type DiskTarget struct {
	Format hcp.ImageFormat
	Bus    DiskBus // of the boot disk
	// Blockers are sentences about why the cluster cannot run such a VM.
	Blockers []string
	// VolumeBlocker is a sentence about why WriteDisk can write only the boot disk. It is empty if it can write data volumes.
	VolumeBlocker string
}

// ChecksumMismatch is the error of WriteDisk for a copy that differs from the file.
func ChecksumMismatch() *hcp.Error {
	return hcp.Errorf(hcp.CodeVerificationFailed, "checksum_mismatch", "the copy of a disk does not match its checksum")
}

// Retired is the error of Start for a retired VM.
func Retired() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, ReasonRetired, "this copy of the VM is retired, because the VM is being moved or has been moved").
		WithHint("if no move is in progress, ask the operator to look for the moved VM among the orphans of the other clusters")
}
