//go:build linux

package system

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/internal/clock"
)

const (
	// lifetimeSeconds is when the kernel drops an address that the agent has not renewed. It outlasts a restart of the
	// agent, and ends before an engine elects another leader.
	lifetimeSeconds = 12
	// The holder never stops announcing, because it cannot know when a partition heals, or what others said during it.
	announceEvery = time.Second
)

// virtualIPs uses sockets instead of programs, because it works twice a second.
type virtualIPs struct {
	clock clock.Clock
	log   *slog.Logger

	mu              sync.Mutex
	nic             net.Interface
	addresses       map[string]string
	netlink, packet int                          // sockets in the namespace
	announcedAt     map[netip.Addr]time.Duration // of those that are held
}

// offer sets the addresses that Hold chooses from. One that is no longer offered expires.
func (v *virtualIPs) offer(nic net.Interface, addresses map[string]string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.nic, v.addresses = nic, addresses
	if v.announcedAt != nil {
		return nil
	}
	return inNamespace(func() (err error) {
		const datagrams = unix.SOCK_DGRAM | unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK
		if v.netlink, err = unix.Socket(unix.AF_NETLINK, datagrams, unix.NETLINK_ROUTE); err != nil {
			return fmt.Errorf("opening a netlink socket: %w", err)
		}
		if v.packet, err = unix.Socket(unix.AF_PACKET, datagrams, 0); err != nil {
			_ = unix.Close(v.netlink)
			return fmt.Errorf("opening a packet socket: %w", err)
		}
		v.announcedAt = map[netip.Addr]time.Duration{}
		return nil
	})
}

// Hold implements agent.System.
func (v *virtualIPs) Hold(names []string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	var failed []error
	for name, address := range v.addresses {
		change := v.drop
		if slices.Contains(names, name) {
			change = v.renew
		}
		if err := change(netip.MustParseAddr(address)); err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", address, err))
		}
	}
	return errors.Join(failed...)
}

func (v *virtualIPs) renew(ip netip.Addr) error {
	if err := v.request(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, ip); err != nil {
		return err
	}
	now := v.clock.Mono()
	if last, isHeld := v.announcedAt[ip]; !isHeld {
		v.log.Info("took a virtual IP", "address", ip)
	} else if now-last < announceEvery {
		return nil
	}
	v.announcedAt[ip] = now
	v.announce(ip)
	return nil
}

func (v *virtualIPs) drop(ip netip.Addr) error {
	if err := v.request(unix.RTM_DELADDR, 0, ip); err == nil {
		v.log.Info("dropped a virtual IP", "address", ip)
	} else if !errors.Is(err, unix.EADDRNOTAVAIL) {
		return err
	}
	delete(v.announcedAt, ip)
	return nil
}

// announce broadcasts a gratuitous ARP request. One that cannot be sent is like one that is lost.
func (v *virtualIPs) announce(ip netip.Addr) {
	header := []byte{0, 1, 8, 0, 6, 4, 0, 1} // Ethernet, IPv4, the lengths of their addresses, request
	everyone := &unix.SockaddrLinklayer{
		Protocol: binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ARP)),
		Ifindex:  v.nic.Index,
		Halen:    6,
		Addr:     [8]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff},
	}
	_ = unix.Sendto(v.packet, slices.Concat(header, []byte(v.nic.HardwareAddr), ip.AsSlice(), make([]byte, 6), ip.AsSlice()), 0, everyone)
}

// addressRequest is a message of rtnetlink(7).
type addressRequest struct {
	header       unix.NlMsghdr
	link         unix.IfAddrmsg
	addressAttr  unix.RtAttr
	address      [4]byte
	lifetimeAttr unix.RtAttr
	lifetime     unix.IfaCacheinfo
}

func (v *virtualIPs) request(operation, flags uint16, ip netip.Addr) error {
	r := addressRequest{
		header:       unix.NlMsghdr{Type: operation, Flags: unix.NLM_F_REQUEST | unix.NLM_F_ACK | flags},
		link:         unix.IfAddrmsg{Family: unix.AF_INET, Prefixlen: 32, Index: uint32(v.nic.Index)},
		addressAttr:  unix.RtAttr{Type: unix.IFA_LOCAL, Len: unix.SizeofRtAttr + net.IPv4len},
		address:      ip.As4(),
		lifetimeAttr: unix.RtAttr{Type: unix.IFA_CACHEINFO, Len: unix.SizeofRtAttr + unix.SizeofIfaCacheinfo},
		lifetime:     unix.IfaCacheinfo{Prefered: lifetimeSeconds, Valid: lifetimeSeconds},
	}
	r.header.Len = uint32(binary.Size(r))
	message, err := binary.Append(nil, binary.NativeEndian, r)
	if err != nil {
		return err
	}
	if _, err := unix.Write(v.netlink, message); err != nil {
		return err
	}
	// The kernel has answered when the write returns.
	var answer [unix.SizeofNlMsghdr + unix.SizeofNlMsgerr]byte
	if _, err := unix.Read(v.netlink, answer[:]); err != nil {
		return err
	}
	if code := int32(binary.NativeEndian.Uint32(answer[unix.SizeofNlMsghdr:])); code != 0 {
		return unix.Errno(-code)
	}
	return nil
}
