package children

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Reclaim frees a part that is reserved for what a deleted VM has left on its hypervisor, as after an abandoned delete.
// That takes a detach, which only the part's owner can request. It fails while that machine still has the volume.
func (j Job) Reclaim(ctx context.Context, part resource.Part) error {
	if !hcp.IsID(hcp.KindVolume, part.ID) {
		return nil
	}
	graph, err := persistence.GraphOf(j.Store)
	if err != nil {
		return err
	}
	volume := hcp.VolumeID(part.ID)
	holder, err := graph.VMOfVolume(ctx, part.Project, volume)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	if vm := holder.VM; err != nil || vm.Volumes[vm.VolumeAt(volume)].LeftOn == nil {
		return err
	}
	detach := kind.Child{Slot: part.Slot + " detach", Kind: part.Kind, Verb: "detach", Target: part.ID}
	switch status, err := j.Follow(ctx, detach, fmt.Sprint(part.ID, " from ", holder.VM.ID, " ", j.Intent.Attempt)); {
	case err != nil:
		return err
	case !status.State.Final():
		return kind.Pending{}
	case status.State != hcp.JobSucceeded:
		return Failure{Child: status}
	}
	return nil
}
