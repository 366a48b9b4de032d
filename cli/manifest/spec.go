package manifest

import (
	"github.com/lotuscloud/hcp"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

// Version is the apiVersion of every document.
const Version = "hcp/v1"

// Metadata says which thing a document is about.
type Metadata struct {
	Name    string            `json:"name" minLength:"1" doc:"Its name; the thing is known by it"`
	Project string            `json:"project,omitempty" doc:"Name, id or LRN of its project; that of the command when absent. A command for another project is refused"`
	Server  string            `json:"server,omitempty" doc:"URL of the only server that the document is for; any when absent"`
	Labels  map[string]string `json:"labels,omitzero" doc:"All labels that it shall have; those that it has stay when absent"`
}

// VM is a virtual machine. The last three fields count when it is made and are not looked
// at afterwards: nobody can read them again.
type VM struct {
	Image              string            `json:"image" minLength:"1" doc:"Name, id or LRN; cannot be changed later"`
	Flavor             string            `json:"flavor" minLength:"1" doc:"Size, by name, id or LRN"`
	DiskGiB            int               `json:"disk_gib,omitempty" minimum:"1" maximum:"65536" doc:"Size of the boot disk, where it is larger than the flavor's. A disk never gets smaller"`
	Zone               string            `json:"zone,omitempty" doc:"Where it is; HCP chooses when absent. Cannot be changed later"`
	Power              hcp.Power         `json:"power,omitempty" enum:"running,stopped" doc:"A new VM runs when it is absent"`
	Description        *string           `json:"description,omitempty" maxLength:"1024"`
	DeletionProtection *bool             `json:"deletion_protection,omitempty" doc:"Deletes are refused while it is true"`
	ExpiresAt          *string           `json:"expires_at,omitempty" doc:"RFC 3339; the VM is stopped then, and deleted 24 hours later. Empty: never"`
	Reconcile          *hcp.Reconcile    `json:"reconcile,omitempty" doc:"What HCP does when the VM is changed outside of it"`
	PlacementGroup     string            `json:"placement_group,omitempty" doc:"Keeps the VM apart from others, or with them; by name, id or LRN. Cannot be changed later"`
	Volumes            []VMVolume        `json:"volumes,omitzero" maxItems:"14" doc:"All data volumes that it shall have: another one would be detached, which needs a consent. Those that it has stay when absent"`
	Networks           []string          `json:"networks,omitempty" maxItems:"8" doc:"Names of networks of the zone, one a card; cannot be changed later"`
	Addresses          map[string]string `json:"addresses,omitempty" doc:"Fixed addresses, by network; cannot be changed later"`
	PlaceLabels        map[string]string `json:"place_labels,omitempty" doc:"What the place must be like. Only when it is made"`
	SSHKeys            []string          `json:"ssh_keys,omitempty" maxItems:"32" doc:"OpenSSH public keys. Only when it is made"`
	UserData           string            `json:"user_data,omitempty" doc:"Text for cloud-init, at most 64 KiB. Only when it is made"`
}

// VMVolume is a data volume in the document of its VM.
type VMVolume struct {
	Name string `json:"name" minLength:"1" doc:"Unique among the volumes of the VM"`
	VolumeSpec
}

// VolumeSpec is what a data volume is like.
type VolumeSpec struct {
	SizeGiB  int  `json:"size_gib" minimum:"1" maximum:"65536" doc:"A volume never gets smaller"`
	Detached bool `json:"detached,omitempty" doc:"It is kept and not attached to the VM"`
}

// Volume is a data volume in a document of its own.
type Volume struct {
	VM string `json:"vm" minLength:"1" doc:"Name, id or LRN of the VM that it belongs to"`
	VolumeSpec
}

// PlacementGroup keeps VMs apart, or together. It cannot be changed later.
type PlacementGroup struct {
	Rule hcp.GroupRule `json:"rule" enum:"anti_affinity,affinity" doc:"anti_affinity: each VM on a host of its own; affinity: all on one host"`
	Soft bool          `json:"soft,omitempty" doc:"The rule is a wish: no VM is refused for it"`
}

// Org is an organisation.
type Org struct{}

// Project is a project of an organisation.
type Project struct {
	Org      string `json:"org" minLength:"1" doc:"Name or id of its organisation; cannot be changed later"`
	BinHours *int   `json:"bin_hours,omitempty" minimum:"0" maximum:"2160" doc:"How long the recycle bin keeps deleted VMs; 0: there is none"`
}

// RoleBinding lets somebody into a project or an organisation; its name is who.
type RoleBinding struct {
	Role    string `json:"role" minLength:"1" doc:"hcpctl role list shows them"`
	Project string `json:"project,omitempty" doc:"Where the role holds, by name or id; or org"`
	Org     string `json:"org,omitempty" doc:"In all its projects"`
}

// Quota is the limits of a project, an organisation or a user; its name is theirs.
type Quota struct {
	Scope  hcp.QuotaScope             `json:"scope" enum:"org,project,user" doc:"What the name is of; a user's is project/subject"`
	Limits map[hcp.Resource]hcp.Limit `json:"limits" doc:"A whole number or unlimited; limits that are not named stay"`
}

// Flavor is a size that tenants choose from. Sizes cannot be changed later.
type Flavor struct {
	VCPUs     int   `json:"vcpus" minimum:"1" maximum:"1024"`
	MemoryMiB int   `json:"memory_mib" minimum:"16" maximum:"16777216"`
	DiskGiB   int   `json:"disk_gib" minimum:"1" maximum:"65536"`
	Retired   *bool `json:"retired,omitempty" doc:"Takes no new VM"`
}

// Zone is what tenants may name as a place.
type Zone struct {
	Region  string          `json:"region" minLength:"1" maxLength:"64"`
	Members []v1.ZoneMember `json:"members,omitzero" doc:"All clusters and pools that are in it; those that are stay when absent"`
}

// Network is what VMs of a zone may be on. It cannot be changed later.
type Network struct {
	Zone     string            `json:"zone" minLength:"1" doc:"Name or id"`
	CIDR     string            `json:"cidr,omitempty" doc:"Where fixed addresses are from; without it there are none"`
	Gateway  string            `json:"gateway,omitempty"`
	DNS      []string          `json:"dns,omitempty" maxItems:"8"`
	Clusters map[string]string `json:"clusters" doc:"Cluster to what the network is there: a bridge, a port group, a switch, a libvirt network"`
}
