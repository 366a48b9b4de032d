package manifest

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Version is the apiVersion of every document.
const Version = "hcp/v1"

// Metadata says which thing a document is about.
type Metadata struct {
	Name    string            `json:"name" minLength:"1" doc:"Name that identifies the resource"`
	Project string            `json:"project,omitempty" doc:"Project name, ID or LRN. Defaults to the command's project; a command for a different project is rejected"`
	Server  string            `json:"server,omitempty" doc:"URL of the only server that this document can be applied to. If omitted, any server is allowed"`
	Labels  map[string]string `json:"labels,omitzero" doc:"Complete set of labels. If omitted, existing labels are kept"`
	ID      string            `json:"id,omitempty" minLength:"1" doc:"ID of the existing resource that the document describes. Such a document never creates a resource"`
	Origin  *Origin           `json:"origin,omitempty" doc:"Where hcpctl export found the resource. hcpctl delete refuses the document elsewhere"`
}

// VM is a virtual machine. The last three fields count when it is made and are not looked
// at afterwards: nobody can read them again.
type VM struct {
	Image              string            `json:"image" minLength:"1" doc:"Image name, ID or LRN. Cannot be changed later"`
	Flavor             string            `json:"flavor" minLength:"1" doc:"Flavor name, ID or LRN"`
	DiskGiB            int               `json:"disk_gib,omitempty" minimum:"1" maximum:"65536" doc:"Boot disk size in GiB, if larger than the flavor's. Disks cannot be shrunk"`
	Zone               string            `json:"zone,omitempty" doc:"Zone of the VM. If omitted, HCP chooses one. Cannot be changed later"`
	Power              hcp.Power         `json:"power,omitempty" enum:"running,stopped" doc:"Desired power state. If omitted, a new VM is started"`
	Description        *string           `json:"description,omitempty" maxLength:"1024"`
	DeletionProtection *bool             `json:"deletion_protection,omitempty" doc:"If true, requests to delete the VM are rejected"`
	AutoRestart        *bool             `json:"auto_restart,omitempty" doc:"Restart the VM after a reboot of its host. If omitted, a new VM gets true and an existing VM keeps its setting"`
	ExpiresAt          *string           `json:"expires_at,omitempty" doc:"Expiry time (RFC 3339). The VM is stopped at this time and deleted 24 hours later. Empty means never"`
	Reconcile          *hcp.Reconcile    `json:"reconcile,omitempty" doc:"How HCP handles drift when the VM is changed outside HCP"`
	PlacementGroup     string            `json:"placement_group,omitempty" doc:"Name, ID or LRN of an affinity or anti-affinity group. Cannot be changed later"`
	SecureBoot         *bool             `json:"secure_boot,omitempty" doc:"Enforce Secure Boot. Requires a UEFI image. Cannot be changed later"`
	TPM                *bool             `json:"tpm,omitempty" doc:"Give the VM a virtual TPM 2.0. Requires a UEFI image. Cannot be changed later"`
	Volumes            []VMVolume        `json:"volumes,omitzero" maxItems:"14" doc:"Complete list of data volumes. Unlisted volumes are detached, which requires --allow-destructive. If omitted, existing volumes are kept"`
	Networks           []string          `json:"networks,omitempty" maxItems:"8" doc:"Subnets of the project or networks of the zone, one per NIC. Change them later with hcpctl vm nic"`
	Addresses          map[string]string `json:"addresses,omitempty" doc:"Static IP addresses, keyed by network; auto takes the next free one. Change them later with hcpctl vm nic"`
	SecurityGroups     []string          `json:"security_groups,omitzero" maxItems:"16" doc:"Complete list of security groups, by name, ID or LRN. If omitted, existing groups are kept"`
	PortSecurity       *bool             `json:"port_security,omitempty" doc:"If false, the VM's traffic on subnets is not filtered. Defaults to true. Cannot be changed later"`
	PlaceLabels        map[string]string `json:"place_labels,omitempty" doc:"Placement constraints: labels that the cluster or pool must have. Used only at creation"`
	SSHKeys            []string          `json:"ssh_keys,omitempty" maxItems:"32" doc:"OpenSSH public keys, or the names, IDs or LRNs of stored SSH keys. Used only at creation"`
	UserData           string            `json:"user_data,omitempty" doc:"User data for cloud-init, at most 64 KiB. Used only at creation"`
}

// VMVolume is a data volume in the document of its VM.
type VMVolume struct {
	Name string `json:"name" minLength:"1" doc:"Volume name, unique within the VM"`
	VolumeSpec
	Key string `json:"key,omitempty" doc:"ID of the key of a volume that a restore has made. Such a volume must already exist"`
}

// VolumeSpec is what a data volume is like.
type VolumeSpec struct {
	SizeGiB  int  `json:"size_gib" minimum:"1" maximum:"65536" doc:"Size in GiB. Volumes cannot be shrunk"`
	Detached bool `json:"detached,omitempty" doc:"If true, the volume is kept but not attached to the VM"`
}

// Volume is a data volume in a document of its own.
type Volume struct {
	VM string `json:"vm" minLength:"1" doc:"Name, ID or LRN of the VM that owns the volume"`
	VolumeSpec
}

// PlacementGroup keeps VMs apart, or together. It cannot be changed later.
type PlacementGroup struct {
	Rule hcp.GroupRule `json:"rule" enum:"anti_affinity,affinity,zone_anti_affinity" doc:"anti_affinity places each VM on a different host; affinity places all VMs on the same host; zone_anti_affinity spreads the VMs evenly over zones"`
	Soft bool          `json:"soft,omitempty" doc:"If true, the rule is best-effort and never causes a VM to be rejected"`

	MaxPerZone int `json:"max_per_zone,omitempty" minimum:"1" maximum:"10000" doc:"VM limit per zone for zone_anti_affinity. Defaults to 1"`
}

// Org is an organisation.
type Org struct{}

// Project is a project of an organisation.
type Project struct {
	Org      string `json:"org" minLength:"1" doc:"Organization name or ID. Cannot be changed later"`
	BinHours *int   `json:"bin_hours,omitempty" minimum:"0" maximum:"2160" doc:"Hours that deleted VMs stay in the recycle bin; 0 disables the recycle bin"`
}

// RoleBinding lets somebody into a project or an organisation; its name is who.
type RoleBinding struct {
	Role    string `json:"role" minLength:"1" doc:"Role name; see hcpctl role list"`
	Project string `json:"project,omitempty" doc:"Name or ID of the project that the role applies to. Mutually exclusive with org"`
	Org     string `json:"org,omitempty" doc:"Organization in whose projects the role applies"`
}

// Quota is the limits of a project, an organisation or a user; its name is theirs.
type Quota struct {
	Scope  hcp.QuotaScope             `json:"scope" enum:"org,project,user" doc:"Type of subject that metadata.name refers to. A user is named project/subject"`
	Limits map[hcp.Resource]hcp.Limit `json:"limits" doc:"Limit for each resource: an integer or unlimited. Omitted limits are unchanged"`
}

// Flavor is a size that tenants choose from. Sizes cannot be changed later.
type Flavor struct {
	VCPUs     int    `json:"vcpus" minimum:"1" maximum:"1024"`
	MemoryMiB int    `json:"memory_mib" minimum:"16" maximum:"16777216"`
	DiskGiB   int    `json:"disk_gib" minimum:"1" maximum:"65536"`
	GPUs      int    `json:"gpus,omitempty" minimum:"0" maximum:"16" doc:"Number of passthrough GPUs. Requires gpu_pool"`
	GPUPool   string `json:"gpu_pool,omitempty" minLength:"1" doc:"Name of an existing GPU pool"`
	Retired   *bool  `json:"retired,omitempty" doc:"If true, new VMs cannot use the flavor"`
}

// Zone is what tenants may name as a place.
type Zone struct {
	Region  string          `json:"region" minLength:"1" maxLength:"64"`
	Members []v1.ZoneMember `json:"members,omitzero" doc:"Complete list of member clusters and pools. If omitted, existing members are kept"`
}

// Network is what VMs of a zone may be on. Only its allocation range can be changed later.
type Network struct {
	Zone     string            `json:"zone" minLength:"1" doc:"Zone name or ID"`
	CIDR     string            `json:"cidr,omitempty" doc:"Subnet for static IP addresses. If omitted, the network has no static IP addresses"`
	Gateway  string            `json:"gateway,omitempty"`
	DNS      []string          `json:"dns,omitempty" maxItems:"8"`
	Clusters map[string]string `json:"clusters" doc:"Maps each cluster to its backing network: a bridge, port group, switch or libvirt network"`

	AllocationRange hcp.AddressRange `json:"allocation_range,omitempty" doc:"IP addresses within cidr that HCP hands out, such as 10.0.0.100-10.0.0.200"`

	ServicesOnly bool `json:"services_only,omitempty" doc:"Only the VMs of managed services can use it, and tenants do not see it"`
}
