package libvirt

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// leasesOf reads the leases of networks; one without leases has none, which is no error.
func leasesOf(ctx context.Context, h *host, networks []string) ([]golibvirt.NetworkDhcpLease, error) {
	var all []golibvirt.NetworkDhcpLease
	for _, name := range slices.Compact(slices.Sorted(slices.Values(networks))) {
		leases, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.NetworkDhcpLease, error) {
			net, err := lv.NetworkLookupByName(name)
			if err != nil {
				return nil, err
			}
			l, _, err := lv.NetworkGetDhcpLeases(net, nil, 1, 0)
			return l, err
		})
		if err != nil && libvirtCode(err) == 0 {
			return nil, err
		}
		all = append(all, leases...)
	}
	return all, nil
}

// leased are the machine's addresses of this boot. A lease outlives the boot that
// took it, so those that were there when the boot began do not count; a lease
// that was renewed since does.
func leased(f facts, leases []golibvirt.NetworkDhcpLease) []hcp.Address {
	var out []hcp.Address
	for _, l := range leases {
		if isOf(l, f) && l.Expirytime > f.leaseUntil {
			out = appendAddress(out, l.Ipaddr, "lease")
		}
	}
	return out
}

func isOf(l golibvirt.NetworkDhcpLease, f facts) bool {
	return len(l.Mac) == 1 && slices.Contains(f.macs, strings.ToLower(l.Mac[0]))
}

// noteBoot writes the boot element before a start.
func (d *Driver) noteBoot(ctx context.Context, p *place) error {
	f, err := d.factsOf(ctx, p.host, p.dom, fresh)
	if err != nil {
		return err
	}
	leases, err := leasesOf(ctx, p.host, f.networks)
	if err != nil {
		return err
	}
	p.host.agents.drop(p.dom.UUID)
	var until int64
	for _, l := range leases {
		if isOf(l, f) {
			until = max(until, l.Expirytime)
		}
	}
	if f.leaseUntil == until {
		return nil
	}
	p.host.facts.drop(p.dom.UUID)
	element := fmt.Sprintf(`<boot lease-until="%d"/>`, until)
	return run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		return lv.DomainSetMetadata(p.dom, metaElement, golibvirt.OptString{element}, golibvirt.OptString{"hcpboot"},
			golibvirt.OptString{bootNS}, golibvirt.DomainAffectConfig)
	})
}

// appendAddress adds what others can reach: no loopback, no link-local.
func appendAddress(list []hcp.Address, ip, source string) []hcp.Address {
	a, err := netip.ParseAddr(ip)
	if err != nil || a.IsLoopback() || a.IsLinkLocalUnicast() || a.IsUnspecified() || a.IsMulticast() {
		return list
	}
	for _, have := range list {
		if have.IP == a.String() {
			return list
		}
	}
	return append(list, hcp.Address{IP: a.String(), Source: source})
}
