package hcp

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// KindNetwork is the prefix of a network's id.
const KindNetwork IDKind = "net"

// NetworkID names a network.
type NetworkID string

// Network is what operators publish in a zone and tenants attach VMs to by its name.
type Network struct {
	ID   NetworkID `json:"id"`
	Name string    `json:"name"` // unique in the zone
	Zone ZoneID    `json:"zone"`
	// CIDR is where fixed addresses may be from; empty: there are none.
	CIDR    string   `json:"cidr,omitempty"`
	Gateway string   `json:"gateway,omitempty"`
	DNS     []string `json:"dns,omitempty"`
	// On is what the network is on each cluster: a bridge, a port group, a switch, a
	// libvirt network. Operators only.
	On        map[ClusterID]string `json:"on"`
	CreatedAt time.Time            `json:"created_at"`
	// AllocationRange is where automatic addresses come from. Without it, there are none.
	AllocationRange AddressRange `json:"allocation_range,omitempty"`
	// ServicesOnly reserves the network for the VMs of managed services.
	ServicesOnly bool `json:"services_only,omitempty"`
}

// IsHiddenFrom reports whether a project can neither see nor use the network. An operator has no project.
func (n Network) IsHiddenFrom(project ProjectID) bool {
	return n.ServicesOnly && project != "" && !project.IsSystem()
}

// NIC is one network card of a VM.
type NIC struct {
	Network NetworkID `json:"network"`
	On      string    `json:"on"`  // the network on the VM's cluster. Operators only
	MAC     string    `json:"mac"` // for life
	// Address is fixed, with the length of its prefix: 10.0.0.5/24. Empty: the network gives one.
	Address string   `json:"address,omitempty"`
	Gateway string   `json:"gateway,omitempty"`
	DNS     []string `json:"dns,omitempty"`
	State   NICState `json:"state,omitempty"` // empty: attached
	// Address6 is the IPv6 address of a NIC on a dual-stack subnet, with the length of its prefix. Its gateway is the
	// first address of that prefix.
	Address6 string `json:"address6,omitempty"`
	MTU      int    `json:"mtu,omitempty"` // 0: the network's default
	VPC      string `json:"vpc,omitempty"` // of a NIC on a subnet
}

// AddressUse is a fixed address that is taken, and the VM that has it.
type AddressUse struct {
	IP      string    `json:"ip"`
	VM      VMID      `json:"vm"`
	Name    string    `json:"name"`
	Project ProjectID `json:"project"`
	// Left says that the VM is no more, but may have left its machine: the address is
	// nobody else's until an operator frees it.
	Left bool `json:"left"`
}

// AddressTaken refuses an address that another VM has.
func AddressTaken() *Error {
	return Errorf(CodeConflict, "address_taken", "the IP address is already in use by another VM on this network").WithHint("choose another IP address, or use auto if the network has an allocation range")
}

// IP is the fixed address alone.
func (n NIC) IP() string {
	p, err := netip.ParsePrefix(n.Address)
	if err != nil {
		return ""
	}
	return p.Addr().String()
}

// Is6 reports whether the card's fixed address is one of IPv6.
func (n NIC) Is6() bool { return strings.Contains(n.Address, ":") }

// IsWayOut reports whether the default route of its IP version leads by the gateway of the
// i-th card: no card before it has one, of its own or by DHCP.
func IsWayOut(cards []NIC, i int) bool {
	return cards[i].Gateway != "" && !slices.ContainsFunc(cards[:i], func(n NIC) bool {
		return n.Is6() == cards[i].Is6() && (n.Address == "" || n.Gateway != "")
	})
}

// Card is the VM's n-th network card on the network, nil where the cluster does not have
// it. fixed is an address of the network, or empty.
func (w Network) Card(vm VMID, n int, cluster ClusterID, fixed string) (*NIC, error) {
	card := NIC{Network: w.ID, On: w.On[cluster], MAC: macOf(vm, n), Gateway: w.Gateway, DNS: w.DNS}
	if fixed != "" {
		bad := func(why string) error {
			return Errorf(CodeInvalidRequest, "invalid_address", "the IP address for network %s is not valid: %s", w.Name, why).WithHint("check the network's CIDR and default gateway")
		}
		ip, err := netip.ParseAddr(fixed)
		within, none := netip.ParsePrefix(w.CIDR)
		gateway, _ := netip.ParseAddr(w.Gateway)
		switch {
		case err != nil:
			return nil, bad("it cannot be parsed as an IP address")
		case none != nil:
			return nil, bad("the network has no CIDR, so it does not support static IP addresses")
		case !within.Contains(ip) || isNetworkAddress(ip, within) || isBroadcast(ip, within) || ip == gateway:
			return nil, bad("it is outside the network's CIDR, or is the network, broadcast or gateway address")
		}
		card.Address = netip.PrefixFrom(ip, within.Bits()).String()
	}
	if card.On == "" {
		return nil, nil
	}
	return &card, nil
}

// isNetworkAddress is false on a point-to-point link, where both addresses are usable (RFC 3021, RFC 6164).
func isNetworkAddress(ip netip.Addr, within netip.Prefix) bool {
	return ip == within.Masked().Addr() && within.Bits() < ip.BitLen()-1
}

// isBroadcast reports whether the address is that of all machines of the range.
func isBroadcast(ip netip.Addr, within netip.Prefix) bool {
	return ip.Is4() && within.Bits() < 31 && !within.Contains(ip.Next())
}

// Overlaps reports whether both networks are one on a cluster, and give out the same
// addresses there.
func (w Network) Overlaps(other Network) bool {
	mine, none := netip.ParsePrefix(w.CIDR)
	theirs, noneThere := netip.ParsePrefix(other.CIDR)
	if none != nil || noneThere != nil || !mine.Overlaps(theirs) {
		return false
	}
	for cluster, on := range w.On {
		if other.On[cluster] == on {
			return true
		}
	}
	return false
}

// macOf is the address of a VM's n-th card, locally administered.
func macOf(vm VMID, n int) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "nic/%s/%d", vm, n))
	return fmt.Sprintf("02:%02x:%02x:%02x:%02x:%02x", sum[0], sum[1], sum[2], sum[3], sum[4])
}

// Check says what is wrong with the addresses of a network.
func (w Network) Check() error {
	bad := func(pointer, why string) error {
		return &Error{Code: CodeInvalidRequest, Reason: "invalid_network", Message: "the network is not valid: " + why,
			Fields: []FieldError{{Pointer: pointer, Reason: "invalid_network", Detail: why}}}
	}
	within, err := netip.ParsePrefix(w.CIDR)
	if w.CIDR != "" && (err != nil || within != within.Masked()) {
		return bad("/cidr", "cidr must be a network prefix such as 10.0.0.0/24")
	}
	switch ip, err := netip.ParseAddr(w.Gateway); {
	case w.Gateway == "":
	case err != nil || ip.Zone() != "":
		return bad("/gateway", "gateway must be an IP address")
	case within.Addr().Is6() && ip.Is6() && ip.IsLinkLocalUnicast(): // as routers of IPv6 are known
	case within.IsValid() && !within.Contains(ip):
		return bad("/gateway", "gateway must be within cidr")
	}
	for _, server := range w.DNS {
		if ip, err := netip.ParseAddr(server); err != nil || ip.Zone() != "" {
			return bad("/dns", "dns must be a list of IP addresses")
		}
	}
	if why := w.rangeFault(); why != "" {
		return bad("/allocation_range", why)
	}
	for _, name := range slices.Collect(maps.Values(w.On)) {
		if name == "" || CheckName(name) != nil {
			return bad("/clusters", "the provider network name for a cluster is not valid")
		}
	}
	return nil
}
