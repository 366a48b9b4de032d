package v1

import "github.com/lotuscloud/hcp/domain/hcp"

// VLANMapping bridges a subnet to a VLAN, through which VMs without port security join it on clusters without OVN.
type VLANMapping struct {
	Subnet     string            `json:"subnet" doc:"The ID of the subnet"`
	SubnetName string            `json:"subnet_name"`
	Project    hcp.ProjectID     `json:"project"`
	VLAN       int               `json:"vlan"`
	Clusters   map[string]string `json:"clusters" doc:"The provider network on each cluster, by the cluster's name"`
	Unchecked  []string          `json:"unchecked,omitempty" doc:"The clusters that could not confirm their provider network. Only in the response to a change"`
	MissingOn  []string          `json:"missing_on,omitempty" doc:"Hosts that lack the provider network, as CLUSTER/HOST. Only in the response to a change"`
}

// SetVLANMapping creates or replaces the mapping of a subnet.
type SetVLANMapping struct {
	VLAN     int               `json:"vlan" minimum:"1" maximum:"4094"`
	Clusters map[string]string `json:"clusters" nullable:"false" doc:"The bridge, port group, switch or libvirt network that carries the VLAN, by cluster name, ID or LRN"`
}
