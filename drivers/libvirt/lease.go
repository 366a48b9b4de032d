package libvirt

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
)

const (
	forgetWithin = 3 * time.Second // the DHCP server tells libvirt by a script of its own
	forgetPause  = 100 * time.Millisecond
)

// errNoWire: the machine's bridge is not one of this machine.
var errNoWire = errors.New("hcpd does not run on the host of the DHCP server")

// endLeases gives the machine's leases on a network back. libvirt has no call for it, so
// hcpd says it in the name of the guest, who is off and can not: that needs the host's own
// bridge. A lease that stays runs out by itself, and is no reason to keep a machine.
func (d *Driver) endLeases(ctx context.Context, h *host, network, server string, f facts) error {
	var last error
	for tries := forgetWithin / forgetPause; ; tries-- {
		leases, err := leasesOf(ctx, h, []string{network})
		if err != nil {
			return err
		}
		left := 0
		for _, l := range leases {
			if !isOf(l, f) || l.Type != leaseIPv4 {
				continue
			}
			left++
			if tries == forgetWithin/forgetPause {
				last = errors.Join(last, release(ctx, h.ep, server, l))
			}
		}
		if left == 0 {
			return nil
		}
		if last != nil || tries == 0 {
			d.log.WarnContext(ctx, "failed to release the DHCP lease of a deleted VM; it remains until it expires", "host", h.name, "network", network, "error", last)
			return nil
		}
		if err := pause(ctx, forgetPause); err != nil {
			return err
		}
	}
}

const leaseIPv4 = 0 // VIR_IP_ADDR_TYPE_IPV4

func pause(ctx context.Context, d time.Duration) error {
	over := make(chan struct{})
	defer clock.Real().AfterFunc(d, func() { close(over) })()
	select {
	case <-over:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// release sends what a guest sends that gives its lease back.
func release(ctx context.Context, ep endpoint, server string, l golibvirt.NetworkDhcpLease) error {
	to, err := netip.ParseAddr(server)
	if err != nil {
		return err
	}
	packet, err := releasePacket(l.Mac[0], l.Ipaddr, to)
	if err != nil {
		return err
	}
	if !ep.here {
		return errNoWire
	}
	if err := drivers.MaySend(ctx); err != nil {
		return err
	}
	return sendFrom(ctx, ep, l.Iface, to, packet)
}

// releasePacket is a DHCPRELEASE (RFC 2131, 4.4.6).
func releasePacket(mac, ip string, server netip.Addr) ([]byte, error) {
	hw, err := net.ParseMAC(mac)
	if err != nil {
		return nil, err
	}
	addr, err := netip.ParseAddr(ip)
	if err != nil || !addr.Is4() || !server.Is4() || len(hw) != 6 {
		return nil, fmt.Errorf("not an IPv4 Ethernet lease: %s %s %s", mac, ip, server)
	}
	p := make([]byte, 240, 300)
	p[0], p[1], p[2] = 1, 1, 6 // a request, Ethernet, six bytes
	copy(p[4:], hw[2:])        // the exchange's number: nobody answers
	copy(p[12:], addr.AsSlice())
	copy(p[28:], hw)
	binary.BigEndian.PutUint32(p[236:], 0x63825363)
	p = append(p, 53, 1, 7, 54, 4) // the kind, and whose lease it is
	p = append(p, server.AsSlice()...)
	return append(p, 255)[:cap(p)], nil
}
