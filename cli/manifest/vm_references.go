package manifest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// The registered kinds that a VM can refer to.
func sshKeyKind() v1.Kind { return v1.Kind{Name: "ssh-key", Plural: "ssh-keys", Type: "SSHKey"} }
func subnetKind() v1.Kind { return v1.Kind{Name: "subnet", Plural: "subnets", Type: "Subnet"} }
func groupKind() v1.Kind {
	return v1.Kind{Name: "security-group", Plural: "security-groups", Type: "SecurityGroup"}
}

func referencesTo(k v1.Kind, refs []string) (all []reference) {
	for _, ref := range refs {
		all = append(all, reference{k, ref})
	}
	return all
}

// references lists the resources that the VM refers to. Each of its networks may be a subnet.
func (v *VM) references() []reference {
	return slices.Concat(referencesTo(sshKeyKind(), v.storedKeys()), referencesTo(subnetKind(), v.Networks), referencesTo(groupKind(), v.SecurityGroups))
}

// loadOfVM reads the subnets and security groups that are needed to compare a VM with its document.
func (in *inventory) loadOfVM(ctx context.Context, now hcp.VMView, want *VM) error {
	if !slices.ContainsFunc(now.NICs, func(n hcp.NICView) bool { return n.Subnet != "" }) {
		return in.load(ctx, referencesTo(groupKind(), want.SecurityGroups))
	}
	subnets := slices.Concat(want.Networks, slices.Collect(maps.Keys(want.Addresses)))
	for _, n := range now.NICs {
		if n.Subnet != "" {
			subnets = append(subnets, n.Subnet)
		}
	}
	return in.load(ctx, slices.Concat(referencesTo(subnetKind(), subnets), referencesTo(groupKind(), want.SecurityGroups),
		referencesTo(groupKind(), now.SecurityGroups)))
}

// withSubnetNames returns a VM with the present names of its subnets. A NIC keeps the name that its subnet had when it
// was created, which may be another subnet's by now.
func (in *inventory) withSubnetNames(vm hcp.VMView) hcp.VMView {
	if !slices.ContainsFunc(vm.NICs, func(n hcp.NICView) bool { return n.Subnet != "" }) {
		return vm
	}
	vm.NICs, vm.Networks, vm.FixedAddresses = slices.Clone(vm.NICs), nil, map[string]string{}
	for i := range vm.NICs {
		n := &vm.NICs[i]
		if subnet := in.find(reference{subnetKind(), n.Subnet}); subnet != nil && hasNetwork(vm, subnet.Name) {
			n.Network = subnet.ID
		} else if subnet != nil {
			n.Network = subnet.Name
		}
		if n.Network != "" {
			vm.Networks = append(vm.Networks, n.Network)
		}
		if n.Network != "" && n.Address != "" {
			vm.FixedAddresses[n.Network] = n.Address
		}
	}
	return vm
}

// hasNetwork reports whether a VM has a NIC on the operator's network of that name. A subnet can have the same name.
func hasNetwork(vm hcp.VMView, name string) bool {
	return slices.ContainsFunc(vm.NICs, func(n hcp.NICView) bool { return n.Subnet == "" && n.Network == name })
}

// wantedNICs returns the networks and addresses of a document in the terms of a VM from withSubnetNames. A NIC on a
// subnet always has an address.
func (in *inventory) wantedNICs(now hcp.VMView, want *VM) (networks []string, addresses map[string]string) {
	nameOf := func(ref string) string {
		subnet := in.find(reference{subnetKind(), ref})
		if hasNetwork(now, ref) {
			return ref
		}
		if i := slices.IndexFunc(now.NICs, func(n hcp.NICView) bool { return subnet != nil && n.Subnet == subnet.ID }); i >= 0 {
			return now.NICs[i].Network
		}
		return ref
	}
	for _, ref := range want.Networks {
		networks = append(networks, nameOf(ref))
	}
	addresses = map[string]string{}
	for _, n := range now.NICs {
		if n.Subnet != "" && len(want.Addresses) > 0 {
			addresses[n.Network] = hcp.AutoAddress
		}
	}
	for ref, address := range want.Addresses {
		addresses[nameOf(ref)] = address
	}
	return networks, addresses
}

// groupNames returns the sorted names of security groups.
func (in *inventory) groupNames(refs []string) []string {
	names := []string{}
	for _, r := range referencesTo(groupKind(), refs) {
		names = append(names, in.name(r))
	}
	slices.Sort(names)
	return names
}

// setSecurityGroups comes before any start of the VM, so that it never runs with the old rules.
func (c *Change) setSecurityGroups(in *inventory, now hcp.VMView, want *VM) {
	old, next := in.groupNames(now.SecurityGroups), in.groupNames(want.SecurityGroups)
	if want.SecurityGroups == nil || slices.Equal(old, next) {
		return
	}
	c.field(Field{Name: "security_groups", Old: cmp.Or(strings.Join(old, ", "), "none"), New: cmp.Or(strings.Join(next, ", "), "none")})
	(&onVM{c: c, vm: string(now.ID)}).do("set security groups",
		func(p *client.Project, ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return p.SetSecurityGroups(ctx, vm, want.SecurityGroups, opts...)
		})
}

// exportSubnets gives the document of a VM the current names of its subnets, and its security groups.
func (in *inventory) exportSubnets(v hcp.VMView, out *VM) {
	if v.PortSecurity == nil {
		return
	}
	if *v.PortSecurity {
		out.SecurityGroups = in.groupNames(v.SecurityGroups)
	} else {
		out.PortSecurity = v.PortSecurity
	}
	v = in.withSubnetNames(v)
	out.Networks, out.Addresses = v.Networks, v.FixedAddresses
}
