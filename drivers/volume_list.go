package drivers

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// VolumeLister finds the data volumes that HCP has lost its records of. Its driver is also a VolumeKeeper.
type VolumeLister interface {
	// ListVolumes only reads. It searches all storage of the cluster for data volumes of any home, and returns each
	// complete one once, unless it is known. unread names the hosts and storages that could not be searched, for volumes
	// or for the VMs that have them attached.
	ListVolumes(ctx context.Context, isKnown VolumeFilter) (found []ListedVolume, unread []string, err error)
}

// VolumeFilter is called for each copy of a volume that a VolumeLister sees, possibly several times and concurrently.
// pool is as in ListedVolume, and may be empty on a driver that has only one.
type VolumeFilter func(name, pool string) bool

// ListedVolume is a data volume that a VolumeLister has found.
type ListedVolume struct {
	Name    string
	Home    hcp.VMID
	SizeGiB int
	Storage string // as in Volume
	Pool    string // as in VolumePlacement
	// AttachedTo is the provider ID of a VM that has it attached, running or not, and Marker is that VM's marker.
	AttachedTo string
	Marker     hcp.VMID
	// Key is the ID of the key of an encrypted volume.
	Key string
	// IsKeyLost is the result of WrappedPassphrase.IsLost.
	IsKeyLost bool
}
