package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// CreateVMs asks for VMs that differ in their names alone: {name}-1 to {name}-{count}.
type CreateVMs struct {
	Count int      `json:"count" minimum:"1" maximum:"200"`
	VM    CreateVM `json:"vm" doc:"Template for the VMs. Its name is used as their name prefix"`
}

// PickVMs says which VMs are meant, in exactly one way.
type PickVMs struct {
	VMs      []string          `json:"vms,omitempty" nullable:"false" maxItems:"200" doc:"Names, IDs or LRNs"`
	Labels   map[string]string `json:"labels,omitempty" doc:"Select all VMs that have these labels"`
	Filter   string            `json:"filter,omitempty" doc:"Select all VMs that match this list filter. Can be combined with labels"`
	FailedOf string            `json:"failed_of,omitempty" doc:"ID of an earlier bulk operation. Selects the VMs that it failed on"`
	Max      int               `json:"max,omitempty" minimum:"1" maximum:"200" doc:"If more VMs match, the request fails and nothing is changed. Defaults to 200"`
}

// StopVMs stops each as StopVM says.
type StopVMs struct {
	PickVMs
	StopVM
}

// DeleteVMs deletes each, through the recycle bin of the project if it has one.
type DeleteVMs struct {
	PickVMs
	Now           bool `json:"now,omitempty" doc:"Delete permanently and immediately, bypassing the recycle bin"`
	DeleteVolumes bool `json:"delete_volumes,omitempty" doc:"Also delete the data volumes"`
}

// Bulk is one call about many VMs, with the result of each.
type Bulk struct {
	ID          hcp.BulkID    `json:"id"`
	LRN         string        `json:"lrn"`
	Verb        hcp.Verb      `json:"verb" enum:"vm.create,vm.start,vm.stop,vm.reboot,vm.delete"`
	State       hcp.BulkState `json:"state" enum:"running,succeeded,partial,failed"`
	Total       int           `json:"total"`
	Succeeded   int           `json:"succeeded"`
	Failed      int           `json:"failed"`
	Items       []BulkItem    `json:"items" nullable:"false"`
	RequestedBy string        `json:"requested_by"`
	CreatedAt   time.Time     `json:"created_at"`
}

// BulkItem is what became of one VM.
type BulkItem struct {
	Name  string            `json:"name"`
	VM    hcp.VMID          `json:"vm,omitempty"`
	JobID hcp.JobID         `json:"job_id,omitempty"`
	State hcp.BulkItemState `json:"state" enum:"asked,unchanged,refused,not_asked,queued,running,waiting,cancelling,succeeded,failed,cancelled,needs_attention" doc:"State of the VM's job. If there is no job: asked (submitted), unchanged (already in the desired state), refused, or not_asked (the request was interrupted; repeat it to continue)"`
	Error *hcp.Fault        `json:"error,omitempty"`
}
