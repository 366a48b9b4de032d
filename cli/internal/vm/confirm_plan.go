package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// checkSameVolumes plans again after a prompt, because volumes may have been attached while it was open.
func checkSameVolumes(shown hcp.JobView, plan func() (hcp.AcceptedView, error)) error {
	current, err := plan()
	if err != nil || slices.Equal(current.Job.Volumes, shown.Volumes) {
		return err
	}
	return &failure.Error{Code: hcp.CodeConflict, Reason: "volumes_changed", Hint: "run the command again to see what it changes now",
		Message: "the VM's volumes changed while the prompt was open; nothing was done"}
}
