package v1

import "github.com/lotuscloud/hcp/domain/hcp"

// JobDrain is the kind of the job that drains a host. Only operators see it.
const JobDrain hcp.JobKind = "host_drain.create"

// DrainHost is the request to drain a host.
type DrainHost struct {
	Parallel int `json:"parallel,omitempty" minimum:"1" maximum:"32" doc:"How many VMs migrate at a time. Defaults to 2. A request that joins a running drain does not change it"`
}

// DrainAccepted is the response to DrainHost.
type DrainAccepted struct {
	ResourceID string        `json:"resource_id"`
	JobID      hcp.JobID     `json:"job_id"`
	Resource   DrainResource `json:"resource"`
	Job        hcp.JobView   `json:"job"`
}

// DrainResource is the target of a drain's job. It exists only while that job runs.
type DrainResource struct {
	hcp.ResourceView
	Cluster  hcp.ClusterID `json:"cluster"`
	Host     string        `json:"host"`
	Parallel int           `json:"parallel"`
}

// Drain is the plan, the progress or the result of draining a host.
type Drain struct {
	Job *hcp.JobView `json:"job,omitempty" doc:"A plan has no job"`
	VMs []DrainVM    `json:"vms" doc:"The VMs that are or were on the host, in the order of their migration"`
}

// DrainVM is what a drain does with one VM.
type DrainVM struct {
	ID          hcp.VMID      `json:"id,omitempty" doc:"An unmanaged VM has none, nor has an image or an independent volume that only this host has"`
	Name        string        `json:"name"`
	Project     hcp.ProjectID `json:"project,omitempty"`
	ProjectName string        `json:"project_name,omitempty"`
	State       DrainState    `json:"state" enum:"planned,waiting,migrating,migrated,stuck,ignored"`
	Target      string        `json:"target,omitempty" doc:"The host that it migrates to"`
	Job         hcp.JobID     `json:"job_id,omitempty" doc:"The job of its migration"`
	Reason      string        `json:"reason,omitempty" doc:"Why it stays on the host, such as no_capacity, blocked or unmanaged"`
	Message     string        `json:"message,omitempty"`
}

// DrainState is how far a drain has got with a VM.
type DrainState string

// The states of a VM in a drain.
const (
	DrainPlanned   DrainState = "planned"
	DrainWaiting   DrainState = "waiting" // for a job of the VM or for a freeze to end
	DrainMigrating DrainState = "migrating"
	DrainMigrated  DrainState = "migrated"
	DrainStuck     DrainState = "stuck"   // It stays on the host, which fails the drain.
	DrainIgnored   DrainState = "ignored" // It stays on the host, because HCP never migrates it.
)
