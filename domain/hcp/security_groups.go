package hcp

import "slices"

// The job and the command that replace the security groups of a VM.
const (
	JobSetSecurityGroups  JobKind = "vm.set_security_groups"
	VerbSetSecurityGroups Verb    = "vm.set_security_groups"
)

// MaxSecurityGroups is how many security groups a VM can have.
const MaxSecurityGroups = 16

// ReasonNetworkProvider is the reason of the PROVIDER_UNAVAILABLE of a VM's job that waits for the network provider.
const ReasonNetworkProvider = "network_provider_unavailable"

// SecurityGroupChange is the security groups that a command gives a VM.
type SecurityGroupChange struct {
	IDs          []string `json:"ids,omitempty"`
	VPCs         []string `json:"vpcs,omitempty"` // the VPC of each
	IfGeneration int64    `json:"if_generation,omitempty"`
}

// SetSecurityGroups replaces the VM's security groups.
func (v *VM) SetSecurityGroups(c SecurityGroupChange) {
	v.SecurityGroups, v.SecurityGroupVPCs = c.IDs, c.VPCs
}

// CheckSecurityGroups refuses security groups that would not filter all traffic of the VM, or that would have no effect.
// The error calls the groups by names, which has one for each.
func (v VM) CheckSecurityGroups(names []string) error {
	refuse := func(reason, message, hint string) error {
		e := Errorf(CodeConflict, reason, "%s", message).WithHint(hint)
		e.Fields = []FieldError{{Pointer: "/security_groups", Reason: reason, Detail: message}}
		return e
	}
	switch {
	case len(v.SecurityGroups) == 0:
		return nil
	case v.NoPortSecurity:
		return refuse("no_port_security", "a VM without port security cannot have security groups",
			"omit the security groups, or create the VM with port security")
	case len(v.NICs) == 0 || slices.ContainsFunc(v.NICs, func(n NIC) bool { return !n.IsOnSubnet() }):
		return refuse("not_on_subnet", "a VM with security groups can have NICs only on subnets, because other networks are not filtered",
			"use only subnets, or no security groups")
	}
	for i, vpc := range v.SecurityGroupVPCs {
		if !slices.ContainsFunc(v.NICs, func(n NIC) bool { return n.VPC == vpc }) {
			return refuse("other_vpc", "security group "+names[i]+" requires a NIC on a subnet of its VPC "+vpc,
				"give the VM a NIC in that VPC, or take the group off the VM")
		}
	}
	return nil
}

// IsOnSubnet reports whether one of the VM's NICs is on a subnet.
func (v VM) IsOnSubnet() bool { return slices.ContainsFunc(v.NICs, NIC.IsOnSubnet) }

// withSubnetAddresses puts the addresses that HCP has given the VM on subnets before the reported ones.
func (v VM) withSubnetAddresses(reported []Address) []Address {
	if v.Lifecycle != LifecycleActive || !v.IsOnSubnet() {
		return reported
	}
	all := []Address{}
	for _, n := range v.NICViews() {
		for _, ip := range []string{n.Address, n.Address6} {
			if n.Subnet != "" && n.State == NICAttached && ip != "" {
				all = append(all, Address{IP: ip, Source: "provider"})
			}
		}
	}
	for _, a := range reported {
		if !slices.ContainsFunc(all, func(b Address) bool { return a.IP == b.IP }) {
			all = append(all, a)
		}
	}
	return all
}
