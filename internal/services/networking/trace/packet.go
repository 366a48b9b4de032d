package trace

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// ParsePacket takes PROTOCOL/PORT, icmp/TYPE, the name of another protocol, or NUMBER/any. icmp alone is an echo request.
func ParsePacket(text string, to netip.Addr) (p network.Packet, _ error) {
	invalid := hcp.InvalidField("?port", "invalid_ports", "port must have a form such as tcp/443, udp/53, icmp, icmp/3, esp or 89/any")
	name, detail, hasDetail := strings.Cut(strings.ToLower(strings.TrimSpace(text)), "/")
	if name == "icmp" {
		name = map[bool]string{true: "icmpv4", false: "icmpv6"}[!to.Is6()]
	}
	protocol, isKnown := network.ProtocolNumber(name)
	if !isKnown || !hasDetail && strings.Trim(name, "0123456789") == "" { // A bare 22 or 80 is meant as a port.
		return p, invalid
	}
	if to.Is6() && network.IsExtensionHeader(name) {
		return p, hcp.InvalidField("?port", "invalid_ports", name+" is an extension header in IPv6; trace the protocol that follows it")
	}
	p.Protocol = protocol
	number, err := strconv.ParseUint(detail, 10, 16)
	switch {
	case hasPorts(p) && err == nil && number > 0:
		p.Port = uint16(number)
	case isICMP(p) && !hasDetail:
		p.ICMPType = echoRequest(p)
	case isICMP(p) && err == nil && number < 256:
		p.ICMPType = uint8(number)
	case hasPorts(p) || isICMP(p) || hasDetail && detail != "any":
		return p, invalid
	}
	return p, nil
}

func protocolOf(p network.Packet) string {
	protocol, _ := network.ParseProtocol(strconv.Itoa(int(p.Protocol)))
	return protocol
}

func hasPorts(p network.Packet) bool { return network.Rule{Protocol: protocolOf(p)}.HasPorts() }

func isICMP(p network.Packet) bool {
	return p.Protocol == network.ProtocolICMPv4 || p.Protocol == network.ProtocolICMPv6
}

func echoRequest(p network.Packet) uint8 {
	if p.Protocol == network.ProtocolICMPv6 {
		return 128
	}
	return 8
}

func describe(p network.Packet) string {
	switch {
	case hasPorts(p):
		return fmt.Sprintf("%s/%d", protocolOf(p), p.Port)
	case isICMP(p):
		return fmt.Sprintf("%s type %d", protocolOf(p), p.ICMPType)
	}
	return "protocol " + protocolOf(p)
}
