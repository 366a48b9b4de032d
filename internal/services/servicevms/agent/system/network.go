//go:build linux

package system

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const tenantLink = "tenant0"

// connectTenant moves the tenant's NIC into the namespace, and brings it up behind the firewall. It keeps its address
// for the life of the VM.
func connectTenant(ctx context.Context, d protocol.Document, role agent.Role) (nic net.Interface, err error) {
	if err := ensureNamespace(ctx); err != nil {
		return nic, err
	}
	if outside, err := findNIC(d.Network.MAC); err == nil {
		if err := run(ctx, "", "ip", "link", "set", "dev", outside.Name, "netns", agent.Namespace, "name", tenantLink); err != nil {
			return nic, err
		}
	}
	err = inNamespace(func() error {
		if nic, err = findNIC(d.Network.MAC); err != nil {
			return err
		}
		if err := run(ctx, firewall(d, role), "nft", "--file", "-"); err != nil {
			return err
		}
		return run(ctx, addressing(d.Network), "ip", "-batch", "-")
	})
	return nic, err
}

func findNIC(mac string) (net.Interface, error) {
	nics, err := net.Interfaces()
	if err != nil {
		return net.Interface{}, err
	}
	for _, nic := range nics {
		if strings.EqualFold(nic.HardwareAddr.String(), mac) {
			return nic, nil
		}
	}
	return net.Interface{}, agent.Fault{Reason: "nic_missing", Message: "the member has no NIC on the subnet"}
}

// addressing returns commands for ip. The route names its source, so that it never is a virtual IP.
func addressing(n protocol.Network) string {
	var b strings.Builder
	own := netip.MustParsePrefix(n.Address)
	fmt.Fprintln(&b, "link set dev lo up")
	fmt.Fprintln(&b, "link set dev", tenantLink, "mtu", cmp.Or(n.MTU, 1500), "up")
	fmt.Fprintln(&b, "address replace", own, "dev", tenantLink)
	if n.Gateway != "" {
		fmt.Fprintln(&b, "route replace default via", n.Gateway, "dev", tenantLink, "src", own.Addr(), "onlink")
	}
	return b.String()
}

// ruleset replaces only its own table, because a role may have another. It creates the table first, so that the flush cannot fail.
const ruleset = `add table inet tenant
flush table inet tenant
table inet tenant {
	chain input {
		type filter hook input priority filter; policy drop;
		iif lo accept
		%s
		icmp type destination-unreachable icmp code frag-needed accept
	}
	chain output {
		type filter hook output priority filter; policy drop;
		oif lo accept
		%s
		icmp type destination-unreachable icmp code frag-needed accept
		meta l4proto tcp reject with tcp reset
	}
}
`

// outgoingRules add to the ruleset. Only a SYN starts a connection, so that a client's old one never counts as the member's.
const outgoingRules = `insert rule inet tenant input ct mark 1 accept
insert rule inet tenant output ct mark 1 accept
insert rule inet tenant output tcp flags & (syn | ack) == syn ct mark set 1
insert rule inet tenant output udp dport 53 ct mark set 1
insert rule inet tenant output oif lo tcp dport %s meta skuid != 0 reject with tcp reset
`

// untrackedRules keep a flood of clients from filling the table that the member's own connections need.
const untrackedRules = `add chain inet tenant arriving { type filter hook prerouting priority raw; }
add chain inet tenant leaving { type filter hook output priority raw; }
`

// firewall returns one transaction for nft. It checks each packet of a client, so removing a CIDR also cuts off its sessions.
func firewall(d protocol.Document, role agent.Role) string {
	transport, onlyReplies := "tcp", "tcp flags & (syn | ack) != syn"
	if _, isDatagram := role.(agent.Datagram); isDatagram {
		transport, onlyReplies = "udp", ""
	}
	var in, out []string
	ports := portSet(d.Network.Ports)
	for _, p := range d.Peers {
		in = append(in, fmt.Sprintf("ip saddr %s accept", p.Address))
		out = append(out, fmt.Sprintf("ip daddr %s accept", p.Address))
	}
	for _, cidr := range d.Network.AllowedCIDRs {
		clients := netip.MustParsePrefix(cidr).Masked()
		if clients.Addr().Is4() && ports != "" {
			in = append(in, fmt.Sprintf("ip saddr %s %s dport %s accept", clients, transport, ports))
			out = append(out, fmt.Sprintf("ip daddr %s %s sport %s %s accept", clients, transport, ports, onlyReplies))
		}
	}
	rules := fmt.Sprintf(ruleset, strings.Join(in, "\n"), strings.Join(out, "\n"))
	if _, isOutgoing := role.(agent.Outgoing); isOutgoing {
		_, port, _ := net.SplitHostPort(agent.ObjectStoreAddress)
		rules += fmt.Sprintf(outgoingRules, port) + untrackedRules
		if ports != "" {
			rules += fmt.Sprintf("add rule inet tenant arriving %s dport %s notrack\n", transport, ports)
			rules += fmt.Sprintf("add rule inet tenant leaving %s sport %s notrack\n", transport, ports)
		}
	}
	return rules
}

// portSet lets one rule match any number of ports. It is empty without any, because nft has no empty set.
func portSet(ports []int) string {
	if len(ports) == 0 {
		return ""
	}
	var numbers []string
	for _, port := range ports {
		numbers = append(numbers, strconv.Itoa(port))
	}
	return "{ " + strings.Join(numbers, ", ") + " }"
}
