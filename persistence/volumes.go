package persistence

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// VolumeFilter selects data volumes: those of the newest VM first, and of one VM in
// their order. Position.ID is the VM's id, a slash and the volume's, CreatedAt the VM's.
type VolumeFilter struct {
	Project hcp.ProjectID
	Cluster hcp.ClusterID
	Page    Page
}

// OwnedVolume is a volume with the VM for which it was made.
type OwnedVolume struct {
	Volume hcp.VolumeView
	VM     hcp.Known
}

// VolumeReader reads what VMs have beside their machine, and what HCP must do about
// them by itself.
type VolumeReader interface {
	// ListVolumes lists also those whose VM is deleted.
	ListVolumes(ctx context.Context, f VolumeFilter) ([]OwnedVolume, error)
	// DueVMs lists VMs with hcp.VM.DueAt <= now, the longest due first.
	DueVMs(ctx context.Context, now time.Time, limit int) ([]hcp.VM, error)
}
