package networking

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// VirtualIPSpec is what users set.
type VirtualIPSpec struct {
	Subnet  string   `json:"subnet" ref:"subnet" edge:"connected_to" kind:"immutable,column" doc:"The subnet that the address is from"`
	Address string   `json:"address,omitempty" kind:"immutable" assigned_in:"ip_address" maxLength:"64" doc:"The IP address to use in the subnet's cidr or ipv6_cidr. If omitted, HCP chooses one in cidr"`
	VMs     []string `json:"vms,omitempty" ref:"vm" edge:"connected_to" kind:"column" maxItems:"32" doc:"The VMs that may use the address. Each needs a NIC on the subnet"`
}

// VirtualIPStatus is what HCP sets.
type VirtualIPStatus struct {
	IPAddress string `json:"ip_address,omitempty" kind:"immutable,column" doc:"Its IP address in the subnet"`
	Former    former `json:"private"`
}

// VirtualIP is a resource of its kind.
type VirtualIP = kind.Object[VirtualIPSpec, VirtualIPStatus]

// IP returns the address.
func (s VirtualIPStatus) IP() netip.Addr {
	ip, _ := netip.ParseAddr(s.IPAddress) // HCP wrote it.
	return ip
}

// former has the values that a field had before the updates which have yet to succeed. They name the ports to close.
type former struct {
	Values []string `json:"values,omitempty"`
}

// replace notes the values that an update replaces.
func (f *former) replace(isApplied bool, values ...string) {
	if isApplied {
		f.Values = nil
	}
	f.Values = slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.Values, values))))
}

// VirtualIPKind returns the kind.
func VirtualIPKind() kind.Kind {
	return define("", kind.Definition[VirtualIPSpec, VirtualIPStatus]{
		Name: KindVirtualIP, Noun: "virtual IP", DefaultLimit: 100,
		Summary: "A virtual IP is an address of a subnet that a set of VMs may move among themselves, as keepalived does",
		Example: VirtualIPSpec{Subnet: "web"},
		Admit: func(o *VirtualIP) error {
			if o.Spec.Address == "" {
				return nil
			}
			return admitAddress("address", &o.Spec.Address)
		},
		Prepare: placeVirtualIP,
	})
}

func placeVirtualIP(ctx context.Context, o *VirtualIP, env kind.Env) error {
	subnet, err := Get[SubnetSpec, SubnetStatus](ctx, env.Store, o.Project, KindSubnet, o.Spec.Subnet)
	if err != nil {
		return err
	}
	for _, id := range o.Spec.VMs {
		if o.Stored != nil && slices.Contains(o.Stored.VMs, id) {
			continue
		}
		vm, nics, err := nicsOf(ctx, env.Store, o.Project, id)
		if err != nil {
			return err
		}
		if !nics.canHoldVirtualIP(vm, subnet.ID) {
			return conflict("/vms", "not_on_subnet", "VM "+vm.Name+" has no NIC on subnet "+subnet.Name+" that can use a virtual IP",
				"add a NIC on the subnet, on a cluster that does not reach it through a VLAN")
		}
	}
	if o.Stored != nil {
		o.Status.Former.replace(o.ObservedGeneration == o.Generation, o.Stored.VMs...)
		return nil
	}
	if ip, _ := netip.ParseAddr(o.Spec.Address); ip.Is6() && len(subnet.Spec.CIDRs()) > 1 {
		o.Status.IPAddress = o.Spec.Address
		return reservePair(ctx, env, subnet, ip)
	}
	o.Status.IPAddress, err = takeAddress(ctx, env, subnet, o.ID, o.Spec.Address)
	return err
}

// reservePair reserves an IPv6 address of a dual-stack subnet by the IPv4 address that a VM would get along with it.
func reservePair(ctx context.Context, env kind.Env, subnet Subnet, ip6 netip.Addr) error {
	n, cidrs := NetworkOf(subnet), subnet.Spec.CIDRs()
	if ip := network.Unpaired(ip6, cidrs[0], cidrs[1]); ip.IsValid() && isAssignable(n, ip.String()) {
		return reserve(ctx, env, n, ip.String())
	}
	paired := func(ip netip.Addr) netip.Addr {
		return network.Paired(netip.PrefixFrom(ip, cidrs[0].Bits()), cidrs[1]).Addr()
	}
	first, last := n.AllocationRange.Bounds()
	message := fmt.Sprintf("an IPv6 address must be in the range %s-%s of subnet %s", paired(first), paired(last), n.Name)
	return hcp.InvalidField("/address", "invalid_address", message)
}

// canHoldVirtualIP also accepts a part on the subnet's VLAN, where ARP alone moves the address unless a firewall filters it.
// A tenant's virtual IP can be the target of a route or a floating IP, which needs a port.
func (nics NICs) canHoldVirtualIP(vm hcp.VM, subnet string) bool {
	return slices.ContainsFunc(nics, func(nic NIC) bool {
		return string(nic.Network) == subnet && (nic.Port != "" || vm.Project.IsSystem() && vm.NoPortSecurity)
	})
}

func (nics NICs) portsOn(subnet string) (ports []string) {
	for _, nic := range nics {
		if string(nic.Network) == subnet && nic.Port != "" {
			ports = append(ports, nic.Port)
		}
	}
	return ports
}

func deriveVirtualIP(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[VirtualIPSpec, VirtualIPStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	virtual := network.VirtualIP{ID: id, Subnet: o.Spec.Subnet, Address: o.Status.IP()}
	for _, vm := range o.Spec.VMs {
		nics, err := readNICs(ctx, r, vm)
		if err != nil {
			return nil, err
		}
		virtual.Ports = append(virtual.Ports, nics.portsOn(o.Spec.Subnet)...)
	}
	return virtual, nil
}

// readNICs returns none for a VM that is gone.
func readNICs(ctx context.Context, r netsync.Reader, vm string) (NICs, error) {
	known, err := r.VM(ctx, vm)
	if err != nil {
		return nil, err
	}
	return NICsOf(ctx, r.Store, known.VM)
}

// usersOfVirtualIP returns the VMs that have or had the address, and the zones that name it.
func usersOfVirtualIP(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[VirtualIPSpec, VirtualIPStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	zones, err := zonesOfSubnet(ctx, r, o.Spec.Subnet)
	return slices.Concat(o.Status.Former.Values, o.Spec.VMs, zones), err
}

func forwardToVirtualIP(ctx context.Context, r netsync.Reader, o FloatingIP) (backend.Object, error) {
	at, err := addressOfTarget(ctx, r.Store, o)
	if err != nil {
		return nil, err
	}
	subnet, _, err := netsync.Load[SubnetSpec, SubnetStatus](ctx, r, at.subnet)
	if err != nil {
		return nil, err
	}
	return forward(ctx, r, o, subnet.Spec.VPC, at.address)
}
