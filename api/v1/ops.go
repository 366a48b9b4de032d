package v1

import (
	"encoding/json"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// RegisterCluster makes a provider cluster known.
type RegisterCluster struct {
	Name        string            `json:"name" minLength:"1"`
	Driver      string            `json:"driver" minLength:"1" doc:"sim, libvirt, proxmox, vsphere or hyperv"`
	Endpoint    string            `json:"endpoint" minLength:"1" doc:"URL of the provider, without credentials. Separate multiple hosts with commas"`
	Credentials json.RawMessage   `json:"credentials,omitempty" doc:"Driver-specific credentials object. Encrypted at rest and never returned"`
	Options     map[string]string `json:"options,omitempty"`
	Unchecked   bool              `json:"unchecked,omitempty" doc:"Save the cluster without a successful connection test"`
}

// UpdateCluster changes the fields that are present.
type UpdateCluster struct {
	Name      *string            `json:"name,omitempty"`
	Endpoint  *string            `json:"endpoint,omitempty"`
	Options   *map[string]string `json:"options,omitempty" reset:"{}"`
	Unchecked bool               `json:"unchecked,omitempty" reset:"false" doc:"Save the change without a successful connection test"`
}

// SetMaintenance switches maintenance: no new VM, running jobs finish.
type SetMaintenance struct {
	Enabled bool `json:"enabled"`
}

// SetCredentials replaces the credentials of a cluster.
type SetCredentials struct {
	Credentials json.RawMessage `json:"credentials" doc:"Driver-specific credentials object. Encrypted at rest and never returned"`
	Unchecked   bool            `json:"unchecked,omitempty" doc:"Save the credentials without a successful connection test"`
}

// PutZone makes or replaces a zone. Members name clusters by name, id or LRN.
type PutZone struct {
	Name    string       `json:"name" minLength:"1"`
	Region  string       `json:"region" minLength:"1" maxLength:"64" pattern:"^[a-z0-9-]+$"`
	Members []ZoneMember `json:"members,omitempty" nullable:"false"`
}

type ZoneMember struct {
	Cluster     string  `json:"cluster" minLength:"1"`
	Pool        string  `json:"pool,omitempty"`
	Weight      int     `json:"weight,omitempty" minimum:"0" maximum:"1000"`
	CPURatio    float64 `json:"cpu_ratio,omitempty" minimum:"0" maximum:"64"`
	MemoryRatio float64 `json:"memory_ratio,omitempty" minimum:"0" maximum:"64"`

	Labels map[string]string `json:"labels,omitempty" doc:"Placement labels. Tenants can see them and use them as placement constraints"`
}

// OpsZone is an operator's sight of a zone.
type OpsZone struct {
	ID        hcp.ZoneID        `json:"id"`
	LRN       string            `json:"lrn"`
	Name      string            `json:"name"`
	Region    string            `json:"region"`
	Members   []hcp.ZoneCluster `json:"members" nullable:"false"`
	CreatedAt time.Time         `json:"created_at"`
}

// CreateFlavor makes a size. Sizes never change; retire a flavor and make another.
type CreateFlavor struct {
	Name      string `json:"name" minLength:"1"`
	VCPUs     int    `json:"vcpus" minimum:"1" maximum:"1024"`
	MemoryMiB int    `json:"memory_mib" minimum:"16" maximum:"16777216"`
	DiskGiB   int    `json:"disk_gib" minimum:"1" maximum:"65536"`
	GPUs      int    `json:"gpus,omitempty" minimum:"0" maximum:"16" doc:"Number of passthrough GPUs, all on one host. Requires gpu_pool"`
	GPUPool   string `json:"gpu_pool,omitempty" minLength:"1" doc:"Name, ID or LRN of the pool that the GPUs come from"`
}

// UpdateFlavor changes the fields that are present.
type UpdateFlavor struct {
	Retired *bool `json:"retired,omitempty" reset:"false"`
}

type CreateOrg struct {
	Name string `json:"name" minLength:"1"`
}

type Org struct {
	ID        hcp.OrgID `json:"id"`
	LRN       string    `json:"lrn"`
	Name      string    `json:"name"`
	CreatedAt time.Time `json:"created_at"`
}

// CreateProject makes a project; Org takes a name, an id or an LRN.
type CreateProject struct {
	Name string `json:"name" minLength:"1"`
	Org  string `json:"org" minLength:"1"`
}

type Project struct {
	ID        hcp.ProjectID `json:"id"`
	LRN       string        `json:"lrn"`
	Org       hcp.OrgID     `json:"org"`
	Name      string        `json:"name"`
	BinHours  int           `json:"bin_hours" doc:"Hours that deleted VMs stay in the recycle bin. 0 disables the recycle bin"`
	CreatedAt time.Time     `json:"created_at"`
}

// SetQuota sets the limits that are present: a whole number or "unlimited".
type SetQuota struct {
	Limits map[hcp.Resource]hcp.Limit `json:"limits"`
}

// CreateBinding gives a subject a role. Project roles need exactly one of
// Project and Org, ops roles need none.
type CreateBinding struct {
	Subject string `json:"subject" minLength:"1" maxLength:"255" doc:"A token subject, or group:NAME"`
	Role    string `json:"role" minLength:"1"`
	Project string `json:"project,omitempty" doc:"Name, ID or LRN"`
	Org     string `json:"org,omitempty" doc:"Name, ID or LRN"`
	Hours   int    `json:"hours,omitempty" minimum:"0" maximum:"87600" doc:"Lifetime in hours. If omitted, the binding never expires"`

	Resource string `json:"resource,omitempty" minLength:"1" maxLength:"1024" doc:"Limit the role to this ID, LRN or KIND/NAME in the project"`
}

// Role is a named set of actions.
type Role struct {
	Name    string    `json:"name"`
	Scope   hcp.Scope `json:"scope"`
	Actions []string  `json:"actions" nullable:"false"`
}

// OpsVM is an operator's sight of a VM.
type OpsVM struct {
	hcp.VMView
	Org          hcp.OrgID        `json:"org"`
	Cluster      hcp.ClusterID    `json:"cluster"`
	Pool         string           `json:"pool,omitempty"`
	ProviderName string           `json:"provider_name"`
	ProviderRef  *hcp.ProviderRef `json:"provider_ref,omitempty"`
	Host         string           `json:"host,omitempty"`
	DeletedAt    *time.Time       `json:"deleted_at,omitempty"`
	Move         *PendingMove     `json:"move,omitempty" doc:"Present until a move to another cluster is confirmed or rolled back"`
	HA           bool             `json:"ha,omitempty" doc:"The VM was last seen under the hypervisor's own high availability"`
	Service      *VMService       `json:"service,omitempty" doc:"Present for a VM of a managed service"`
}

// OpsJob is an operator's sight of a job.
type OpsJob struct {
	hcp.JobView
	Org     hcp.OrgID        `json:"org"`
	Project hcp.ProjectID    `json:"project"`
	Cluster hcp.ClusterID    `json:"cluster"`
	Cause   string           `json:"cause,omitempty" doc:"The provider's original error message"`
	Trail   []hcp.TrailEntry `json:"trail" nullable:"false"`
	// Tasks are the last of each step, as HCP followed them.
	Tasks []hcp.ProviderTask `json:"provider_tasks" nullable:"false" doc:"The latest provider task of each step, with its ID in the provider's task log"`

	FromHost string `json:"from_host,omitempty" doc:"The source host of a migration"`
	ToHost   string `json:"to_host,omitempty" doc:"The target host of a migration"`
}

// AbandonJob ends a job by an operator's word.
type AbandonJob struct {
	Reason string `json:"reason" minLength:"1" maxLength:"500" doc:"Reason, recorded in the audit log. Say how the leftover resources were handled"`
}

// CreateFreeze holds work back: no command of the scope is taken, and jobs of it
// make no further step.
type CreateFreeze struct {
	Scope  hcp.FreezeScope `json:"scope" enum:"all,cluster,project,verb"`
	Target string          `json:"target,omitempty" doc:"Name, ID or LRN of the cluster or project, or the operation to freeze. Omit for scope all"`
	Reason string          `json:"reason" minLength:"1" maxLength:"500"`
}

// Resume ends observe mode.
type Resume struct {
	Reason string `json:"reason" minLength:"1" maxLength:"500" doc:"Reason, recorded in the audit log. Say what was reviewed"`
}

// Resumed says what held the system until now.
type Resumed struct {
	Freezes []hcp.Freeze `json:"freezes" nullable:"false"`
}

// Problem is the body of every answer that is an error (RFC 9457).
type Problem struct {
	Type      string           `json:"type"`
	Title     string           `json:"title"`
	Status    int              `json:"status"`
	Detail    string           `json:"detail"`
	Instance  string           `json:"instance"`
	Code      hcp.Code         `json:"code"`
	Reason    string           `json:"reason"`
	Hint      string           `json:"hint"`
	Retryable bool             `json:"retryable"`
	TraceID   string           `json:"trace_id"`
	RequestID hcp.RequestID    `json:"request_id"`
	JobID     hcp.JobID        `json:"job_id,omitempty"`
	Details   map[string]any   `json:"details,omitempty"`
	Errors    []hcp.FieldError `json:"errors,omitempty" nullable:"false"`
}
