package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// CreateNetwork publishes a network in a zone.
type CreateNetwork struct {
	Name     string            `json:"name" minLength:"1" doc:"Unique within the zone. Tenants use this name to attach VMs"`
	Zone     string            `json:"zone" minLength:"1" doc:"Name, ID or LRN"`
	CIDR     string            `json:"cidr,omitempty" doc:"Range for static IP addresses, such as 10.0.0.0/24. If omitted, static IP addresses are not available"`
	Gateway  string            `json:"gateway,omitempty"`
	DNS      []string          `json:"dns,omitempty" nullable:"false" maxItems:"8"`
	Clusters map[string]string `json:"clusters" doc:"Maps each cluster to its provider network: a bridge (vmbr0, or vmbr0:12 for a VLAN), port group, switch or libvirt network"`

	AllocationRange hcp.AddressRange `json:"allocation_range,omitempty" doc:"IP addresses within cidr that HCP hands out, such as 10.0.0.100-10.0.0.200"`

	ServicesOnly bool `json:"services_only,omitempty" doc:"Only the VMs of managed services can use it, and tenants do not see it"`
}

// UpdateNetwork changes a network.
type UpdateNetwork struct {
	AllocationRange *hcp.AddressRange `json:"allocation_range,omitempty" reset:"" doc:"An empty value removes the range. VMs keep their IP addresses"`

	// Clusters is replaced as a whole, except by a merge patch. A mapping that a VM uses cannot be changed or removed.
	Clusters *map[string]string `json:"clusters,omitempty" doc:"Maps each cluster to its provider network. Mappings in use must stay"`
}

// Network is the tenant's sight of a network.
type Network struct {
	ID        hcp.NetworkID `json:"id"`
	LRN       string        `json:"lrn"`
	Name      string        `json:"name"`
	Zone      string        `json:"zone"`
	CIDR      string        `json:"cidr,omitempty" doc:"Range for static IP addresses. Omitted if the network has none"`
	Gateway   string        `json:"gateway,omitempty"`
	DNS       []string      `json:"dns" nullable:"false"`
	CreatedAt time.Time     `json:"created_at"`

	AllocationRange hcp.AddressRange `json:"allocation_range,omitempty" doc:"IP addresses that HCP hands out to VMs that ask for auto"`
}

// OpsNetwork is an operator's.
type OpsNetwork struct {
	Network
	On map[hcp.ClusterID]string `json:"on" doc:"Maps each cluster ID to its provider network"`
	// Unchecked is said once, to whoever publishes it.
	Unchecked []string `json:"unchecked,omitempty" doc:"Names of the clusters on which the provider network could not be verified"`
	// MissingOn is said once too.
	MissingOn []string `json:"missing_on,omitempty" doc:"Hosts that lack the provider network, as CLUSTER/HOST. Only in the response to a change"`

	ServicesOnly bool `json:"services_only,omitempty" doc:"Only the VMs of managed services can use it, and tenants do not see it"`
}

// NetworkAddress is a fixed address that is taken.
type NetworkAddress struct {
	Address string        `json:"address"`
	VM      hcp.VMID      `json:"vm"`
	Name    string        `json:"name" doc:"Name of the VM"`
	Project hcp.ProjectID `json:"project"`
	Left    bool          `json:"left" doc:"The VM is no longer managed by HCP but may still use the address on the hypervisor. Release the address once it is unused"`
}
