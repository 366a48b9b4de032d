package v1

// AddNIC attaches a VM to another network.
type AddNIC struct {
	Network string `json:"network" minLength:"1" doc:"The name, ID or LRN of a subnet of the project, or else the name of a network. It must be in the VM's zone"`
	Address string `json:"address,omitempty" minLength:"1" doc:"Static IP address, or auto for the next free address of the network's allocation range. If omitted, a NIC on a subnet gets a free address, and any other uses DHCP"`
}

// SetSecurityGroups replaces the security groups of a VM.
type SetSecurityGroups struct {
	SecurityGroups []string `json:"security_groups" maxItems:"16" nullable:"false" doc:"Names, IDs or LRNs of all groups that the VM should have. An empty list removes all"`
}
