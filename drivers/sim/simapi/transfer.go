package simapi

// The operations of a move between clusters. Only OpReadDisk changes nothing.
const (
	OpRetire    Op = "retire"
	OpReadDisk  Op = "read_disk"
	OpWriteDisk Op = "write_disk"
)

// CodeRetired refuses to power on a retired VM.
const CodeRetired = "retired"

// RetireRequest is the body of retire.
type RetireRequest struct {
	Target
	Retired bool `json:"retired"`
}

// DiskRequest is the body of read_disk, whose response is DiskContent.
type DiskRequest struct {
	Target
	Volume string `json:"volume,omitempty"` // empty for the boot disk
}

// DiskContent is a compressed qcow2 file. It is empty for a disk that was never written.
type DiskContent struct {
	Gzip []byte `json:"gzip,omitempty"`
	// Header is that of an encrypted volume. A write with one replaces the volume's.
	Header VolumeHeader `json:"header,omitzero"`
}

// WriteDiskRequest is the body of write_disk.
type WriteDiskRequest struct {
	DiskRequest
	DiskContent
}
