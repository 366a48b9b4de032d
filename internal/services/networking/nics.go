package networking

import (
	"context"
	"net/netip"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// NIC is a VM's NIC on a subnet.
type NIC struct {
	hcp.NIC
	VPC       string
	Port      string         // hcp.PortID; empty if the NIC is on a VLAN
	Addresses []netip.Prefix // one per IP version
}

// NICs are those of one VM, in their order.
type NICs []NIC

// NICsOf returns a VM's NICs on subnets. A VM that has given up its addresses, or is being deleted, has none.
func NICsOf(ctx context.Context, store persistence.Store, vm hcp.VM) (nics NICs, err error) {
	if !vm.Holding || vm.Lifecycle == hcp.LifecycleDeleting {
		return nil, nil
	}
	for _, n := range vm.NICs {
		if !n.IsOnSubnet() {
			continue
		}
		subnet, err := Get[SubnetSpec, SubnetStatus](ctx, store, vm.Project, KindSubnet, string(n.Network))
		if err != nil {
			return nil, err
		}
		nic := NIC{NIC: n, VPC: subnet.Spec.VPC, Addresses: prefixes(n.Address, n.Address6)}
		if n.On == hcp.OnOVN {
			nic.Port = hcp.PortID(vm.ID, n.MAC)
		}
		nics = append(nics, nic)
	}
	return nics, nil
}

func nicsOf(ctx context.Context, store persistence.Store, project hcp.ProjectID, id string) (hcp.VM, NICs, error) {
	known, err := store.GetVM(ctx, project, id)
	if err != nil {
		return hcp.VM{}, nil, err
	}
	nics, err := NICsOf(ctx, store, known.VM)
	return known.VM, nics, err
}

// First returns the first NIC that has an address of an IP version, and that address. An empty vpc stands for any.
func (nics NICs) First(vpc string, is4 bool) (nic NIC, address netip.Prefix, found bool) {
	for _, n := range nics {
		for _, a := range n.Addresses {
			if a.Addr().Is4() == is4 && (vpc == "" || n.VPC == vpc) {
				return n, a, true
			}
		}
	}
	return nic, address, false
}

// Member returns the VM as a member of a load balancer, if it can be one.
func (nics NICs) Member(vpc string, is4 bool) (network.Member, bool) {
	nic, address, found := nics.First(vpc, is4)
	if !found {
		return network.Member{}, false
	}
	return network.Member{Address: address.Addr(), Port: nic.Port, Prober: network.Prober(address)}, true
}
