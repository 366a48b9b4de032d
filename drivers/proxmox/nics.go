package proxmox

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// macFor is the steady address of a VM's n-th network card, locally administered.
func macFor(vm hcp.VMID, n int) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", vm, n))
	return fmt.Sprintf("02:%02X:%02X:%02X:%02X:%02X", sum[0], sum[1], sum[2], sum[3], sum[4])
}

// macIn is the address of the spec's n-th card.
func macIn(s drivers.Spec, n int) string {
	if n < len(s.NICs) && s.NICs[n].MAC != "" {
		return strings.ToUpper(s.NICs[n].MAC)
	}
	return macFor(s.VM, n)
}

// mtuIn is the MTU of the spec's n-th NIC, or 0.
func mtuIn(s drivers.Spec, n int) int {
	if n < len(s.NICs) {
		return s.NICs[n].MTU
	}
	return 0
}

// nicModel returns the model and the MAC address. Proxmox stores them as the pair MODEL=MAC.
func nicModel(p properties) (model, mac string) {
	for _, part := range p {
		if part.key != "macaddr" && strings.Count(part.value, ":") == 5 {
			return part.key, part.value
		}
	}
	return "virtio", ""
}

// defaultNIC stands in for the template's NIC if there is none.
func defaultNIC(isEmulated bool) word {
	if isEmulated {
		return "e1000e=00:00:00:00:00:00"
	}
	return ""
}

// nic returns a NIC on the network with the model, firewall flag, MTU and limits of the
// template's NIC. The template's VLAN tag, trunks and link state belong to its own network.
// An MTU other than 0 replaces the template's. Proxmox passes it to the guest, for virtio NICs only.
func nic(template, mac, network string, mtu int) string {
	from := parseProperties(template)
	model, _ := nicModel(from)
	bridge, tag, _ := strings.Cut(network, ":")
	s := fmt.Sprintf("%s=%s,bridge=%s", model, mac, bridge)
	for _, key := range []string{"firewall", "mtu", "queues", "rate"} {
		value := from.get(key)
		switch {
		case key != "mtu":
		case mtu > 0 && model == "virtio":
			value = strconv.Itoa(mtu)
		// A VM does not start if its MTU exceeds the bridge's, which can be below 1500. 1 means the bridge's MTU.
		case value != "1" && from.get("bridge") != bridge:
			continue
		}
		if value != "" {
			s += "," + key + "=" + value
		}
	}
	if tag != "" {
		s += ",tag=" + tag
	}
	return s
}

// isNIC reports whether a card is on the network with that address; what else an
// operator set on it stays.
func isNIC(have, mac, network string) bool {
	p := parseProperties(have)
	_, address := nicModel(p)
	bridge, tag, _ := strings.Cut(network, ":")
	return strings.EqualFold(address, mac) && p.get("bridge") == bridge && p.get("tag") == tag
}
