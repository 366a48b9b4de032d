package main

import (
	"strings"
	"testing"
)

func (n kindsNode) networkProvider() string {
	return strings.TrimSpace(n.ok(`ops provider list --jq .items[]|select(.service=="network").name`))
}

// NW2: a VPC whose range contains the operator's resolver was accepted without a word, in either order.
func TestAHiddenResolverGetsAWarning(t *testing.T) {
	n := newVPCTenant(t)
	setOption := "ops provider update " + n.networkProvider() + " --option "
	early := n.do("create", "vpc early cidr=10.0.0.0/16")
	n.omits(n.ok(setOption+"dns_servers=172.31.0.53"), "Warning")
	n.ok(setOption+"dns_servers=10.0.0.53", `DNS server 10.0.0.53 cannot be reached .*\(`+early.ID+`\)`)
	n.ok("vpc create late --cidr 10.0.0.0/16", "contains the operator's DNS server 10.0.0.53")
	n.omits(n.ok("vpc create apart --cidr 10.1.0.0/16"), "Warning")
	n.ok("subnet create a --vpc early --zone local --cidr 10.0.1.0/24", "offers the operator's DNS server 10.0.0.53")
	n.omits(n.ok("subnet update a --dns-servers 192.0.2.53"), "Warning")
}

// NW2: a subnet took its own gateway as its DNS server without a word.
func TestAResolverThatCannotAnswerGetsAWarning(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc a cidr=10.0.0.0/16", "subnet first vpc=a zone=local cidr=10.0.1.0/24", "vpc closed cidr=10.0.0.0/16 isolated=true")
	n.ok("ops provider update " + n.networkProvider() + " --option denied_destinations=192.168.0.0/16")
	const create = "subnet create b --dry-run --zone local --cidr 10.0.2.0/24 --dns-servers "
	for address, want := range map[string]string{
		"10.0.2.1":     "gateway",
		"10.0.1.1":     "gateway",
		"10.0.2.254":   "reserved",
		"10.0.9.53":    "none of its subnets",
		"127.0.0.1":    "loopback",
		"192.168.0.53": "operator denies",
	} {
		n.ok(create+address+" --vpc a", "Warning: the DNS server "+address+" .*"+want)
	}
	n.omits(n.ok(create+"10.0.1.53 --dns-servers 10.0.2.53 --dns-servers 192.0.2.53 --vpc a"), "Warning")
	n.ok(create+"192.0.2.53 --vpc closed", "not connected to the public network")
}

// NW12: the options are validated, and the operator learns that they also cover floating IPs.
func TestDeniedDestinationsAreChecked(t *testing.T) {
	n := newVPCTenant(t)
	setOption := "ops provider update " + n.networkProvider() + " --option "
	n.refused(setOption+"denied_destinations=10.0.0.1/8", "host bits", "10.0.0.0/8")
	n.refused(setOption+"denied_destinations=lan", "must be CIDRs")
	n.ok(setOption+"allowed_destinations=203.0.113.0/25", "limits nothing")
	n.ok(setOption+"denied_destinations=203.0.113.0/24", "IP pool public, such as 203.0.113.128")
	n.omits(n.ok(setOption+"denied_destinations=10.0.0.0/8,203.0.113.251,fc00::/7"), "Warning")
	n.ok("ops ip-pool create inside"+strings.ReplaceAll(extraPool, "198.51.100", "10.9.9"), "covers addresses of IP pool inside")
}
