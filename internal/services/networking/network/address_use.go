package network

import (
	"context"
	"net/netip"
)

// AddressUse is an address that an object has at the provider.
type AddressUse struct {
	Owner string
	// Subnet is empty for a public address.
	Subnet  string
	Address netip.Addr
}

// AddressLister is a provider that can tell which addresses are in use without the store.
type AddressLister interface {
	// Addresses only reads. It returns those of the installation's ports on subnets, virtual IPs and public addresses.
	Addresses(ctx context.Context) ([]AddressUse, error)
}

// Addresses implements AddressLister.
func (p simulatedProvider) Addresses(context.Context) (all []AddressUse, _ error) {
	for id, o := range p.Objects(p.Installation) {
		add := func(subnet string, addresses ...netip.Addr) {
			for _, ip := range addresses {
				all = append(all, AddressUse{Owner: id, Subnet: subnet, Address: ip})
			}
		}
		switch o := o.(type) {
		case VM:
			for _, port := range o.Ports {
				add(port.Subnet, port.Addresses...)
			}
		case VirtualIP:
			add(o.Subnet, o.Address)
		case FloatingIP:
			add("", o.Address)
		case LoadBalancer:
			add("", o.Addresses[1:]...)
		case VPC:
			for _, uplink := range o.Uplinks {
				add("", uplink.Address.Addr())
			}
		}
	}
	return all, p.Reach()
}
