package libvirt

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// nicIn is the spec's n-th NIC. It always has a MAC address.
func nicIn(s drivers.Spec, n int) hcp.NIC {
	if n < len(s.NICs) && s.NICs[n].MAC != "" {
		return s.NICs[n]
	}
	return hcp.NIC{MAC: macOf(s.VM, n)}
}

// dhcp is what a network's DHCP server for IPv4 does: none where server is empty.
type dhcp struct {
	server string
	hosts  []libvirtxml.NetworkDHCPHost // the fixed addresses that it gives out
}

func dhcpOf(ctx context.Context, h *host, name string) (golibvirt.Network, dhcp, error) {
	net, err := call(ctx, h, func(lv *golibvirt.Libvirt) (golibvirt.Network, error) { return lv.NetworkLookupByName(name) })
	if err != nil {
		return net, dhcp{}, err
	}
	raw, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) { return lv.NetworkGetXMLDesc(net, 0) })
	if err != nil {
		return net, dhcp{}, err
	}
	var x libvirtxml.Network
	if err := x.Unmarshal(raw); err != nil {
		return net, dhcp{}, err
	}
	for _, ip := range x.IPs {
		if ip.DHCP != nil && ip.Family != "ipv6" {
			return net, dhcp{server: ip.Address, hosts: ip.DHCP.Hosts}, nil
		}
	}
	return net, dhcp{}, nil
}

// reserveAddresses makes DHCP give the machine its fixed addresses, whatever its guest
// makes of the seed. A network without DHCP leaves that to the seed alone.
func (d *Driver) reserveAddresses(ctx context.Context, h *host, spec drivers.Spec) error {
	for i, nic := range spec.NICs {
		ip, err := netip.ParsePrefix(nic.Address)
		if err != nil || !ip.Addr().Is4() || nic.On == hcp.OnOVN {
			continue
		}
		attached, err := d.attachments(ctx, h, spec.Networks[i:i+1])
		if err != nil {
			return fail(err, opSetup)
		}
		if attached[0].network == "" { // libvirt runs no DHCP server on a host bridge.
			continue
		}
		net, served, err := dhcpOf(ctx, h, attached[0].network)
		if err != nil {
			return fail(err, opSetup)
		}
		mac, address := nicIn(spec, i).MAC, ip.Addr().String()
		at := slices.IndexFunc(served.hosts, func(x libvirtxml.NetworkDHCPHost) bool { return x.IP == address })
		switch {
		case served.server == "" || at >= 0 && strings.EqualFold(served.hosts[at].MAC, mac):
			continue
		case at >= 0:
			return hcp.Errorf(hcp.CodeConflict, "address_taken", "the hypervisor has assigned the IP address to another VM").WithHint("choose another IP address")
		}
		if err := changeReservation(ctx, h, net, golibvirt.NetworkUpdateCommandAddLast, mac, address); err != nil {
			return fail(err, opSetup)
		}
	}
	return nil
}

func changeReservation(ctx context.Context, h *host, net golibvirt.Network, how golibvirt.NetworkUpdateCommand, mac, ip string) error {
	xml := fmt.Sprintf("<host mac='%s' ip='%s'/>", mac, ip)
	return run(ctx, h, func(lv *golibvirt.Libvirt) error {
		return lv.NetworkUpdateCompat(net, how, golibvirt.NetworkSectionIPDhcpHost, -1, xml, golibvirt.NetworkUpdateAffectLive|golibvirt.NetworkUpdateAffectConfig)
	})
}

// freeAddresses takes back what reserveAddresses did, and the leases, before the
// definition goes, which alone tells the cards. What was reserved for an adopted machine
// is its owner's.
func (d *Driver) freeAddresses(ctx context.Context, p *place, adopted bool) error {
	f, err := d.factsOf(ctx, p.host, p.dom, fresh)
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	return d.freeAddressesOf(ctx, p.host, f, adopted)
}

// freeAddressesOf ends the reservations and leases of the MAC addresses of f on its networks.
func (d *Driver) freeAddressesOf(ctx context.Context, h *host, f facts, adopted bool) error {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(f.networks))) {
		net, served, err := dhcpOf(ctx, h, name)
		if libvirtCode(err) != 0 {
			continue // the network is gone, and all of it
		}
		if err != nil {
			return fail(err, opDelete)
		}
		for _, x := range served.hosts {
			if adopted || !slices.Contains(f.macs, strings.ToLower(x.MAC)) {
				continue
			}
			if err := changeReservation(ctx, h, net, golibvirt.NetworkUpdateCommandDelete, x.MAC, x.IP); err != nil {
				return fail(err, opDelete)
			}
		}
		if served.server == "" {
			continue
		}
		if err := d.endLeases(ctx, h, name, served.server, f); err != nil {
			return fail(err, opDelete)
		}
	}
	return nil
}
