package networking

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// maxCombinations limits what one stored rule expands into.
const maxCombinations = 50

const (
	reasonPorts     = "invalid_ports"
	reasonICMPTypes = "invalid_icmp_types"
	reasonOneOf     = "one_of"
)

// icmpNames has the type of a message in ICMPv4 and in ICMPv6.
var icmpNames = map[string]struct{ v4, v6 uint8 }{
	"echo-request":            {8, 128},
	"echo-reply":              {0, 129},
	"destination-unreachable": {3, 1},
	"time-exceeded":           {11, 3},
	"parameter-problem":       {12, 4},
}

func invalidRule(field, reason, message, hint string) error {
	return hcp.AsError(hcp.InvalidField("/"+field, reason, message)).WithHint(hint)
}

// Rules returns a rule as a provider takes it: one for each combination of a port range or an ICMP type with a peer.
func (s RuleSpec) Rules() (rules []network.Rule, err error) {
	protocol, isValid := network.ParseProtocol(s.Protocol)
	if !isValid {
		return nil, invalidRule("protocol", "not_allowed",
			"protocol must be tcp, udp, sctp, icmp, icmpv4, icmpv6, gre, esp, ah, vrrp, a number from 1 to 255, or any",
			"use any for all protocols, and one rule each for several")
	}
	traffic, err := s.withPorts(network.Rule{Egress: s.isEgress(), Protocol: protocol, Group: s.RemoteGroup})
	if err != nil {
		return nil, err
	}
	peers, err := s.peers()
	if err != nil {
		return nil, err
	}
	if s.ICMPTypes != "" {
		if traffic, err = s.withICMPTypes(traffic[0], peers); err != nil {
			return nil, err
		}
	}
	for _, peer := range peers {
		isMatched := false
		for _, r := range traffic {
			r.CIDR = peer
			if !r.HasVersion(true) && !r.HasVersion(false) {
				continue
			}
			isMatched = true
			if !slices.Contains(rules, r) {
				rules = append(rules, r)
			}
			if len(rules) > maxCombinations {
				message := fmt.Sprintf("a rule can have at most %d combinations of a port range or ICMP type with a CIDR", maxCombinations)
				return nil, invalidRule("cidr", "too_many", message, "use ranges or wider CIDRs, or split the rule")
			}
		}
		if !isMatched {
			return nil, invalidRule("cidr", "invalid_cidr", fmt.Sprintf("%s is not of the IP version of the protocol %s", peer, protocol),
				"use the protocol icmp for both versions")
		}
	}
	return rules, nil
}

// withPorts returns a copy of r for each port range. An omitted field does not stand for all ports.
func (s RuleSpec) withPorts(r network.Rule) (rules []network.Rule, err error) {
	if !r.HasPorts() {
		if s.Ports != "" {
			return nil, invalidRule("ports", reasonPorts, "only a rule for tcp, udp or sctp has ports", "omit ports, or clear it in an update")
		}
		return []network.Rule{r}, nil
	}
	for item := range strings.SplitSeq(s.Ports, ",") {
		first, last, isRange := strings.Cut(item, "-")
		if !isRange {
			last = first
		}
		r.FirstPort, r.LastPort = parsePort(first), parsePort(last)
		if r.FirstPort == 0 || r.LastPort < r.FirstPort {
			return nil, invalidRule("ports", reasonPorts,
				"ports must be a port from 1 to 65535, an ascending range such as 8000-8080, or several of these separated by commas",
				"use 1-65535 for all ports")
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// parsePort returns 0 for an invalid port.
func parsePort(text string) uint16 {
	port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil {
		return 0
	}
	return uint16(port)
}

// peers returns the CIDRs, or one invalid CIDR for a remote group.
func (s RuleSpec) peers() ([]netip.Prefix, error) {
	const message = "a rule needs either cidr or remote_group"
	switch {
	case s.CIDR == "" && s.RemoteGroup == "":
		return nil, invalidRule("cidr", reasonOneOf, message, "use 0.0.0.0/0 for all IPv4 addresses")
	case s.CIDR == "":
		return []netip.Prefix{{}}, nil
	case s.RemoteGroup != "":
		return nil, invalidRule("cidr", reasonOneOf, message, "to switch, clear the old field in the same request")
	}
	return parseRuleCIDRs(s.CIDR)
}

func parseRuleCIDRs(list string) (cidrs []netip.Prefix, err error) {
	if list == "" {
		return nil, nil
	}
	for item := range strings.SplitSeq(list, ",") {
		cidr, err := parseCIDR("cidr", network.HostCIDR(strings.TrimSpace(item)))
		if err != nil {
			return nil, err
		}
		cidrs = append(cidrs, cidr)
	}
	return cidrs, nil
}

func isICMP(protocol string) bool {
	return protocol == "icmp" || protocol == "icmpv4" || protocol == "icmpv6"
}

// withICMPTypes returns a copy of r for each type, in each ICMP version that the type is meant for.
func (s RuleSpec) withICMPTypes(r network.Rule, peers []netip.Prefix) (rules []network.Rule, err error) {
	if !isICMP(r.Protocol) {
		return nil, invalidRule("icmp_types", reasonICMPTypes, "only a rule for icmp, icmpv4 or icmpv6 has icmp_types",
			"omit icmp_types, or clear it in an update")
	}
	add := func(protocol string, m network.ICMP) {
		if r.Protocol == "icmp" || r.Protocol == protocol {
			rules = append(rules, network.Rule{Egress: r.Egress, Protocol: protocol, ICMP: m, Group: r.Group})
		}
	}
	for item := range strings.SplitSeq(s.ICMPTypes, ",") {
		item = strings.ToLower(strings.TrimSpace(item))
		if types, isName := icmpNames[item]; isName {
			add("icmpv4", network.ICMP{HasType: true, Type: types.v4})
			add("icmpv6", network.ICMP{HasType: true, Type: types.v6})
			continue
		}
		m, err := parseICMP(item)
		if err != nil {
			return nil, err
		}
		protocol, err := versionOfNumbers(r.Protocol, peers)
		if err != nil {
			return nil, err
		}
		add(protocol, m)
	}
	return rules, nil
}

func parseICMP(text string) (network.ICMP, error) {
	typeText, codeText, hasCode := strings.Cut(text, "/")
	number, err := strconv.ParseUint(typeText, 10, 8)
	var code uint64
	if err == nil && hasCode {
		code, err = strconv.ParseUint(codeText, 10, 8)
	}
	if err != nil {
		return network.ICMP{}, invalidRule("icmp_types", reasonICMPTypes,
			"icmp_types must be names, or TYPE or TYPE/CODE with numbers from 0 to 255, separated by commas",
			"the names are echo-request, echo-reply, destination-unreachable, time-exceeded and parameter-problem")
	}
	return network.ICMP{HasType: true, Type: uint8(number), HasCode: hasCode, Code: uint8(code)}, nil
}

// versionOfNumbers returns the protocol that a numeric type belongs to. The two versions number their messages differently.
func versionOfNumbers(protocol string, peers []netip.Prefix) (string, error) {
	has4 := slices.ContainsFunc(peers, func(cidr netip.Prefix) bool { return cidr.Addr().Is4() })
	has6 := slices.ContainsFunc(peers, func(cidr netip.Prefix) bool { return cidr.Addr().Is6() })
	switch {
	case protocol != "icmp":
		return protocol, nil
	case has4 && has6:
		return "", invalidRule("icmp_types", reasonICMPTypes, "an ICMP type has different numbers in IPv4 and IPv6, and cidr has both",
			"use a name such as echo-request, or one rule for each IP version")
	case has6:
		return "icmpv6", nil
	}
	return "icmpv4", nil
}
