package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Page is one page of a list, newest first. An empty NextPageToken ends the list.
type Page[T any] struct {
	Items         []T    `json:"items" nullable:"false"`
	NextPageToken string `json:"next_page_token" doc:"Pass this as page_token with the same filter to get the next page. Empty on the last page"`
}

// CreateVM asks for a machine. Image, Flavor and Zone take a name, an id or an LRN.
type CreateVM struct {
	Name               string            `json:"name" minLength:"1" doc:"Unique among the project's existing VMs"`
	Image              string            `json:"image" ref:"image" minLength:"1" doc:"The image of the boot disk"`
	Flavor             string            `json:"flavor" ref:"flavor" minLength:"1" doc:"The vCPUs, memory and boot disk"`
	DiskGiB            int               `json:"disk_gib,omitempty" minimum:"1" maximum:"65536" doc:"Size of the boot disk: at least the flavor's, which is the default, and at least the image's minimum"`
	Zone               string            `json:"zone,omitempty" ref:"zone" doc:"If empty, HCP selects a zone"`
	SSHKeys            []string          `json:"ssh_keys,omitempty" maxItems:"32" nullable:"false" doc:"Each item is an OpenSSH public key, or the name, ID or LRN of a stored SSH key of the project"`
	UserData           string            `json:"user_data,omitempty" doc:"cloud-init user data, at most 64 KiB. Never returned"`
	UserDataBase64     string            `json:"user_data_base64,omitempty" doc:"Base64-encoded user data, for binary content. Mutually exclusive with user_data"`
	Labels             map[string]string `json:"labels,omitempty" doc:"Up to 64 labels"`
	Description        string            `json:"description,omitempty" maxLength:"1024"`
	DeletionProtection bool              `json:"deletion_protection,omitempty" doc:"While true, delete requests are rejected"`
	ExpiresAt          string            `json:"expires_at,omitempty" doc:"When the VM expires (RFC 3339). It is stopped at this time and deleted 24 hours later. If empty, it never expires"`
	Networks           []string          `json:"networks,omitempty" maxItems:"8" nullable:"false" doc:"One per NIC: the name, ID or LRN of a subnet of the project, or else the name of a network in the zone. Defaults to the cluster's default network"`
	Addresses          map[string]string `json:"addresses,omitempty" doc:"Static IP addresses by network, such as {\"front\":\"10.0.0.5\"}. The value auto takes the next free address of the network's allocation range, and is the default on a subnet"`
	SecurityGroups     []string          `json:"security_groups,omitempty" ref:"security-group" maxItems:"16" nullable:"false" doc:"Names, IDs or LRNs of security groups. All NICs must be on subnets, and each group must be in the VPC of one of them"`
	PortSecurity       *bool             `json:"port_security,omitempty" doc:"If false, the VM's traffic on subnets is not filtered and it cannot have security groups. Defaults to true, and cannot be changed later"`
	SecureBoot         bool              `json:"secure_boot,omitempty" doc:"Enforce Secure Boot with Microsoft's keys. Requires a UEFI image, and cannot be changed later"`
	TPM                bool              `json:"tpm,omitempty" doc:"Give the VM a virtual TPM 2.0. Requires a UEFI image, and cannot be changed later"`
	Power              hcp.Power         `json:"power,omitempty" enum:"running,stopped" doc:"Desired power state after creation. Defaults to running"`
	PlacementGroup     string            `json:"placement_group,omitempty" ref:"placement-group" doc:"Name or ID of an affinity or anti-affinity placement group"`
	PlaceLabels        map[string]string `json:"place_labels,omitempty" doc:"Placement constraints, such as {\"disk\":\"nvme\"}. The zone lists the available labels"`
	AutoRestart        *bool             `json:"auto_restart,omitempty" doc:"Restart the VM if a crash or a reboot of its host stops it. Defaults to true"`
}

// UpdateVM changes the fields that are present. Labels replace the whole set, except in a merge patch.
type UpdateVM struct {
	Name               *string            `json:"name,omitempty"`
	Labels             *map[string]string `json:"labels,omitempty" reset:"{}"`
	Description        *string            `json:"description,omitempty" reset:"" maxLength:"1024"`
	DeletionProtection *bool              `json:"deletion_protection,omitempty" reset:"false"`
	ExpiresAt          *string            `json:"expires_at,omitempty" reset:"" doc:"When the VM expires (RFC 3339). If empty, it never expires"`
	Reconcile          *hcp.Reconcile     `json:"reconcile,omitempty" reset:"{}" doc:"How HCP reconciles changes made to the VM outside HCP"`
	AutoRestart        *bool              `json:"auto_restart,omitempty" reset:"true" doc:"Restart the VM if a crash or a reboot of its host stops it"`
}

// StopVM says how to stop. An absent body is a graceful stop of 60 seconds.
type StopVM struct {
	Mode     hcp.StopMode `json:"mode,omitempty" enum:"graceful,force"`
	TimeoutS int          `json:"timeout_s,omitempty" minimum:"1" maximum:"3600" doc:"Timeout for a graceful stop, in seconds"`
}

// DryRun is what a create would do; nothing was written.
type DryRun struct {
	Hostname     string           `json:"hostname" doc:"The host name that the guest would get. At most 15 characters for Windows images"`
	Zone         string           `json:"zone"`
	Region       string           `json:"region"`
	Image        hcp.ImagePinView `json:"image"`
	Flavor       hcp.FlavorView   `json:"flavor"`
	Quota        []QuotaSubject   `json:"quota" nullable:"false" doc:"Quota usage after the VM is created"`
	Capabilities hcp.Capabilities `json:"capabilities"`
	Placement    Placement        `json:"placement" doc:"Summary of the placement decision"`
}

// Image is the tenant's sight of an image.
type Image struct {
	ID           hcp.ImageID    `json:"id"`
	LRN          string         `json:"lrn"`
	Name         string         `json:"name"`
	Version      string         `json:"version"`
	VersionRef   string         `json:"version_ref,omitempty" doc:"How to address this version, normally NAME@VERSION. Absent for the version that the name refers to"`
	SHA256       string         `json:"sha256"`
	Firmware     hcp.Firmware   `json:"firmware" enum:"bios,uefi"`
	OS           hcp.OSKind     `json:"os,omitempty" enum:"linux,windows" doc:"Guest operating system. Omitted if not specified"`
	State        hcp.ImageState `json:"state" enum:"importing,failed,active,deprecated,retired" doc:"An operator's image is hidden from tenants while it is importing or failed"`
	ISO          bool           `json:"iso,omitempty" doc:"Whether the image is installation or rescue media. A VM that is created from it gets a blank disk"`
	Project      hcp.ProjectID  `json:"project,omitempty" doc:"The project that captured the image, and the only one that can see it. Omitted for an operator's image"`
	Copying      bool           `json:"copying,omitempty" doc:"Whether a captured image is still being copied to its zones"`
	MinDiskGiB   int            `json:"min_disk_gib"`
	MinMemoryMiB int            `json:"min_memory_mib"`
	Zones        []string       `json:"zones" nullable:"false" doc:"Names of the zones where the image is available"`
	InZones      []ImageZone    `json:"in_zones,omitempty" nullable:"false" doc:"Availability and capabilities of the image in each zone. Omitted in lists"`
	CreatedAt    time.Time      `json:"created_at"`
}

// ImageZone is what a VM of the image finds in one zone.
type ImageZone struct {
	Zone         string           `json:"zone"`
	Available    bool             `json:"available" doc:"Whether a VM can currently be created from the image in this zone, given enough capacity for its flavor"`
	Reason       string           `json:"reason,omitempty" doc:"If unavailable, the reason that a create request would fail with"`
	Detail       string           `json:"detail,omitempty" doc:"Human-readable explanation of the reason"`
	Capabilities hcp.Capabilities `json:"capabilities" doc:"Capabilities of a VM created from the image, with a reason for each unsupported one"`
}

// Flavor is a size tenants choose from.
type Flavor struct {
	ID        hcp.FlavorID `json:"id"`
	LRN       string       `json:"lrn"`
	Name      string       `json:"name"`
	VCPUs     int          `json:"vcpus"`
	MemoryMiB int          `json:"memory_mib"`
	DiskGiB   int          `json:"disk_gib"`
	GPUs      int          `json:"gpus,omitempty" doc:"Number of passthrough GPUs"`
	GPUPool   string       `json:"gpu_pool,omitempty" doc:"Name of the pool that the GPUs come from"`
	Retired   bool         `json:"retired" doc:"A retired flavor cannot be used for new VMs"`
	CreatedAt time.Time    `json:"created_at"`
}

// Zone is what a tenant may name.
type Zone struct {
	ID           hcp.ZoneID       `json:"id"`
	LRN          string           `json:"lrn"`
	Name         string           `json:"name"`
	Region       string           `json:"region"`
	Available    bool             `json:"available" doc:"Whether the zone currently accepts new VMs"`
	Capabilities hcp.Capabilities `json:"capabilities" doc:"Capabilities supported by at least one cluster in the zone, with a reason for each unsupported one"`
	// PlaceLabels are what creates may ask of a place there.
	PlaceLabels    map[string][]string `json:"place_labels" doc:"Placement labels available in the zone, each with its values"`
	StorageClasses []string            `json:"storage_classes,omitempty" doc:"Storage classes that a new volume can have in the zone"`
}

// Quota is the use of a project: its org, itself, and the caller in it.
type Quota struct {
	Subjects []QuotaSubject `json:"subjects" nullable:"false"`
}

// QuotaSubject is one counter.
type QuotaSubject struct {
	Scope hcp.QuotaScope  `json:"scope" enum:"org,project,user"`
	ID    string          `json:"id"`
	Lines []hcp.QuotaLine `json:"lines" nullable:"false"`

	DefaultLimits map[hcp.Resource]int64 `json:"default_limits,omitempty" doc:"For a project, the limits that apply while its own are unlimited"`
}

// EffectiveLimit returns the limit that applies to one of the subject's lines, and whether that is a default limit.
func (s QuotaSubject) EffectiveLimit(line hcp.QuotaLine) (limit hcp.Limit, isDefault bool) {
	if n, hasDefault := s.DefaultLimits[line.Resource]; hasDefault && line.Limit.Unlimited {
		return hcp.LimitOf(n), true
	}
	return line.Limit, false
}

// QuotaVerify compares the counters with what live VMs add up to.
type QuotaVerify struct {
	Drift       int               `json:"drift" doc:"Number of inconsistencies. 0 means that usage is consistent"`
	Differences []QuotaDifference `json:"differences" nullable:"false"`
}

type QuotaDifference struct {
	Scope    hcp.QuotaScope `json:"scope"`
	ID       string         `json:"id"`
	Resource hcp.Resource   `json:"resource"`
	Counter  int64          `json:"counter"`
	Derived  int64          `json:"derived"`
}

// Event is one event as a stream or a history shows it.
type Event struct {
	ID      hcp.EventID   `json:"id"`
	Type    hcp.EventType `json:"type"`
	Subject string        `json:"subject" doc:"LRN of the affected resource"`
	Actor   string        `json:"actor" doc:"Who caused the event"`
	Seq     int64         `json:"seq" doc:"Sequence number that increases by one per event from the same source: the VM, or its cluster for reachability changes"`
	Time    time.Time     `json:"time"`
	TraceID string        `json:"trace_id"`
	Org     hcp.OrgID     `json:"org"`
	Project hcp.ProjectID `json:"project"`
	Owner   string        `json:"owner"`
	VM      hcp.VMID      `json:"vm"`
	Job     hcp.JobID     `json:"job"`
	Data    hcp.EventData `json:"data"`
}

// EventView renders a stored event. EventData holds nothing a tenant may not see.
func EventView(e hcp.Event) Event {
	return Event{e.ID, e.Type, e.Subject, e.Actor, e.Seq, e.Time, e.TraceID, e.Org, e.Project, e.Owner, e.VM, e.Job, e.Data}
}

// WhoAmI tells a caller how HCP sees it.
type WhoAmI struct {
	Subject   string          `json:"subject"`
	Scope     hcp.Scope       `json:"scope" enum:"tenant,ops"`
	ExpiresAt time.Time       `json:"expires_at"`
	Roles     []string        `json:"roles" nullable:"false" doc:"Roles in the ops scope"`
	Projects  []ProjectAccess `json:"projects" nullable:"false"`
	Warnings  []string        `json:"warnings,omitempty" nullable:"false" doc:"Problems with the token that may cost the caller roles, such as ignored groups"`

	Actions     []string `json:"actions,omitempty" nullable:"false" doc:"The actions that the roles in the ops scope allow"`
	SelfService bool     `json:"self_service" doc:"Projects can manage their own members and service accounts"`
}

// ProjectAccess is what the caller may do in one project.
type ProjectAccess struct {
	ID      hcp.ProjectID `json:"id"`
	Name    string        `json:"name"`
	Org     hcp.OrgID     `json:"org"`
	Roles   []string      `json:"roles" nullable:"false"`
	Actions []string      `json:"actions" nullable:"false"`

	Resources []ResourceAccess `json:"resources" doc:"The resources on which the caller has further, limited roles"`
}

// Version is what serves the API.
type Version struct {
	Version string `json:"version"`
	API     string `json:"api"`
}
