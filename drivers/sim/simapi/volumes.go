package simapi

// The operations on volumes that need no VM. OpPlaceVolume changes nothing.
const (
	OpPlaceVolume Op = "place_volume"
	OpCopyVolume  Op = "copy_volume"
)

// CodeOutOfReach says that a VM's host cannot access a volume. Only the fail control produces it.
const CodeOutOfReach = "out_of_reach"

// PlaceVolumeRequest is the body of place_volume, which checks that a host is up and has room for a volume.
type PlaceVolumeRequest struct {
	GiB      int      `json:"gib"`
	Near     string   `json:"near,omitempty"` // a VM; only its host is considered
	Cordoned []string `json:"cordoned,omitempty"`
}

// CopyVolumeRequest is the body of copy_volume. The copy appears when the task ends.
type CopyVolumeRequest struct {
	Volume       string `json:"volume"`
	From         string `json:"from"`
	Owner        string `json:"owner,omitempty"`
	Serial       string `json:"serial,omitempty"`
	OnlyDetached bool   `json:"only_detached,omitempty"`
	// FromPool chooses between the two copies of a volume that is migrating.
	FromPool string `json:"from_pool,omitempty"`
}
