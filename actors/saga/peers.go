package saga

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Peers reaches the other VMs of a cluster. Only a VM's own actor changes it.
type Peers interface {
	// Load reads a VM and its unfinished jobs, the running one first.
	Load(context.Context, hcp.VMID) (hcp.VM, []hcp.Job, error)
	// ParentOf reads the job that has requested a job. The error is NOT_FOUND if there is none.
	ParentOf(context.Context, hcp.JobID) (hcp.Job, error)
	// Send asks a VM's actor for something. A refusal is an error.
	Send(context.Context, hcp.Command) error
}
