package vm

import (
	"context"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ImageLossFunc reports that a cluster does not have the copy seen of an image. It returns the copy
// that has replaced it, if there is one. Otherwise coming says whether a new copy is on its way.
type ImageLossFunc func(ctx context.Context, image hcp.ImageID, cluster hcp.ClusterID,
	seen hcp.ImageCopyRef) (newer hcp.ImageCopyRef, coming bool)

// seenCopy is the completion time of the image copy that a create last learned of. A create does
// not read the image's record first, so its first report names no copy and only repeats the call.
type seenCopy struct {
	mu      sync.Mutex
	readyAt time.Time
}

// lostImage returns saga.Input.LostImage for a VM. Workers call the result.
func (a *adapter) lostImage(vm hcp.VM) func(context.Context) (string, bool) {
	return func(ctx context.Context) (string, bool) {
		switch {
		case a.deps.ReportImageLoss != nil:
			a.imageCopy.mu.Lock()
			defer a.imageCopy.mu.Unlock()
			seen := hcp.ImageCopyRef{Artefact: vm.Image.Artefact, ReadyAt: a.imageCopy.readyAt}
			newer, coming := a.deps.ReportImageLoss(ctx, vm.Image.ID, vm.Cluster, seen)
			if newer.Artefact != "" {
				a.imageCopy.readyAt = newer.ReadyAt
			}
			return newer.Artefact, coming
		case a.deps.LostImage != nil:
			return a.deps.LostImage(ctx, vm.Image.ID, vm.Cluster, vm.Image.Artefact)
		}
		return "", false
	}
}
