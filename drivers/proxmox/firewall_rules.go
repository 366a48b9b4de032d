package proxmox

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// firewallComment marks rules and IP sets.
const firewallComment = "managed by HCP"

// firewallOptions leaves dhcp off, because it would exempt the DHCP ports from the address filters and the rules. No
// DHCP server answers on the VLAN of a subnet.
func firewallOptions() map[string]string {
	return map[string]string{
		"enable": "1", "policy_in": "DROP", "policy_out": "DROP",
		"macfilter": "1", "ipfilter": "1", "ndp": "1", "radv": "0", "dhcp": "0",
	}
}

// firewallRule has the parameters of a rule. It has every key that affects a packet, even if its value is empty.
type firewallRule map[string]string

// isRule is false for a rule with errors, which Proxmox skips.
func (r firewallRule) isRule(have config) bool {
	return isManaged(have) && len(have.changesTo(r)) == 0 && have["errors"] == ""
}

// translateFirewall returns the rules and the IP sets for the NICs that the VM has.
func translateFirewall(c config, f hcp.Firewall) (rules []firewallRule, sets map[string][]string) {
	sets = map[string][]string{}
	for _, nic := range f.NICs {
		slot, isPresent := c.findNIC(nic.MAC)
		if !isPresent {
			continue
		}
		sets["ipfilter-"+nicSlot(slot)] = addressTexts(append(linkLocal(nic.MAC), nic.Addresses...))
		for _, r := range nic.Rules {
			if r.Group != "" {
				sets[r.Group] = addressTexts(f.Groups[r.Group])
			}
			rule := translateRule(nicSlot(slot), r)
			if !slices.ContainsFunc(rules, func(other firewallRule) bool { return maps.Equal(rule, other) }) {
				rules = append(rules, rule)
			}
		}
	}
	return rules, sets
}

func translateRule(iface string, r hcp.FirewallRule) firewallRule {
	rule := firewallRule{
		"enable": "1", "action": "ACCEPT", "type": "in", "iface": iface, "icmp-type": r.ICMPType,
		"source": "", "dest": "", "proto": "", "dport": "", "sport": "", "macro": "",
	}
	peer := "source"
	if r.Egress {
		rule["type"], peer = "out", "dest"
	}
	if r.Group != "" {
		rule[peer] = "+guest/" + r.Group
	} else if r.CIDR.IsValid() {
		rule[peer] = r.CIDR.String()
	}
	if r.Protocol != 0 { // Proxmox recognizes ICMP only by its name.
		names := map[uint8]string{1: "icmp", 6: "tcp", 17: "udp", 58: "ipv6-icmp", 132: "sctp"}
		rule["proto"] = cmp.Or(names[r.Protocol], strconv.Itoa(int(r.Protocol)))
	}
	if r.FirstPort != r.LastPort {
		rule["dport"] = fmt.Sprintf("%d:%d", r.FirstPort, r.LastPort)
	} else if r.FirstPort != 0 {
		rule["dport"] = strconv.Itoa(int(r.FirstPort))
	}
	return rule
}

func addressTexts(ips []netip.Addr) (texts []string) {
	for _, ip := range ips {
		texts = append(texts, ip.String())
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// linkLocal returns the EUI-64 address of a NIC, which neighbor discovery needs.
func linkLocal(mac string) []netip.Addr {
	b, err := net.ParseMAC(mac)
	if err != nil {
		return nil
	}
	return []netip.Addr{netip.AddrFrom16([16]byte{0xfe, 0x80, 8: b[0] ^ 2, b[1], b[2], 0xff, 0xfe, b[3], b[4], b[5]})}
}

// secured disconnects a new NIC of a VM with a firewall. SetFirewall connects it once the node filters it.
func secured(spec drivers.Spec, nic string) string {
	if !spec.HasFirewall {
		return nic
	}
	return withNICProperty(withNICProperty(nic, "firewall", "1"), "link_down", "1")
}

func (c config) filters(slot int) bool {
	return word(parseProperties(string(c[nicSlot(slot)])).get("firewall")).isSet()
}

// withNICProperty removes the property if value is empty.
func withNICProperty(nic, key, value string) string {
	parts := slices.DeleteFunc(strings.Split(nic, ","), func(part string) bool { return strings.HasPrefix(part, key+"=") })
	if value != "" {
		parts = append(parts, key+"="+value)
	}
	return strings.Join(parts, ",")
}
