package main

import (
	"strings"
	"testing"
)

const extraPool = " --cidr 198.51.100.0/24 --gateway 198.51.100.1 --range 198.51.100.10-198.51.100.20"

// NW11: every new VPC took its address from the new pool extra, because pools were tried by name.
func TestANewPoolIsNotTheDefault(t *testing.T) {
	n := newVPCTenant(t)
	const defaults = "ip-pool list --jq [.items[]|select(.default).name]|tostring"
	n.omits(n.ok("ops ip-pool create extra"+extraPool), "Warning")
	n.has(n.do("create", "vpc a cidr=10.0.0.0/16"), "nat_addresses=[203.0.113.10]")
	n.has(n.do("create", "floating-ip a"), "ip_address=203.0.113.11")
	n.ok(defaults, `\["public"\]`)

	n.ok("ops ip-pool update extra --default")
	n.ok("ops ip-pool create six --default --cidr 2001:db8::/64 --gateway 2001:db8::1 --range 2001:db8::10-2001:db8::20")
	n.has(n.do("create", "vpc b cidr=10.0.0.0/16 ipv6_cidr=fd00::/48"), "nat_addresses=[198.51.100.10,2001:db8::10]")
	n.has(n.do("create", "floating-ip b"), "ip_address=198.51.100.11")
	n.ok("ops "+defaults, `\["extra","six"\]`)

	n.ok("ops ip-pool update extra --range 198.51.100.10-198.51.100.11")
	n.has(n.do("create", "floating-ip overflow"), "ip_address=203.0.113.12")
	n.ok("ops ip-pool update public --default")
	n.ok("ops "+defaults, `\["public","six"\]`)
}

func TestThePoolsOfAnEarlierReleaseKeepTheirOrder(t *testing.T) {
	n := newVPCTenant(t).withPools("old 192.0.2.0/24 192.0.2.10-192.0.2.10")
	n.ok("ops ip-pool create extra" + extraPool)
	n.has(n.do("create", "floating-ip a"), "ip_address=192.0.2.10")
	n.has(n.do("create", "floating-ip b"), "ip_address=203.0.113.10")
}

func TestALimitedPoolIsHiddenFromOtherProjects(t *testing.T) {
	n := newVPCTenant(t)
	other := n.as(n.OtherToken, n.OtherProject)
	n.ok("ops ip-pool create extra --default --projects demo" + extraPool)
	id := n.idOf("ip-pool extra")
	n.has(n.do("create", "vpc a cidr=10.0.0.0/16"), "nat_addresses=[198.51.100.10]")
	n.omits(n.ok("ip-pool get extra -o json"), "projects")

	other.ok("ip-pool list -o name", "^public\n$")
	for _, ref := range []string{"extra", id, "unknown"} {
		other.refused("ip-pool get "+ref, "NOT_FOUND")
		other.fails("create", "floating-ip x pool="+ref, "NOT_FOUND not_found /pool")
	}
	other.fails("create", "floating-ip x address=198.51.100.10", "invalid_address /address: .*not in the range")
	other.has(other.do("create", "vpc a cidr=198.51.100.0/24"), "nat_addresses=[203.0.113.10]")
	n.ok("ops ip-pool update public --range 203.0.113.10-203.0.113.10 --default")
	other.fails("create", "floating-ip x", "addresses_exhausted")

	n.refused("ops ip-pool update extra --projects nobody", "no project nobody")
	n.refused("ops ip-pool update extra --projects demo --all-projects", "either projects or all_projects")
	n.refused("ops ip-pool update public --projects demo", "default_taken")
	n.refused("ops ip-pool update extra --all-projects", "default_taken")
	n.ok("ops ip-pool update extra --projects "+n.OtherProject, `other projects keep .*\(198.51.100.10\)`)
	n.refused("ip-pool get extra", "NOT_FOUND")
	n.ok("vpc update a --description kept", "198.51.100.10")
	n.ok("ops ip-pool update extra --all-projects --default=false")
	n.ok("ip-pool get extra")
}

// NW11: a pool within fc00::/7 or within a VPC was accepted without a word.
func TestAPoolInTheRangesOfVPCsGetsAWarning(t *testing.T) {
	n := newVPCTenant(t)
	vpc := n.do("create", "vpc closed cidr=10.0.0.0/16 isolated=true", "vpc a cidr=10.0.0.0/16")
	n.ok("vpc create six --cidr fd00:1::/48", "cannot reach the public network")
	n.ok("ops ip-pool create inside --dry-run"+strings.ReplaceAll(extraPool, "198.51.100", "10.0.200"), `overlaps VPCs \(`+vpc.ID+`\)`)
	n.ok("ops ip-pool create six --cidr fd00:99::/64 --gateway fd00:99::1 --range fd00:99::10-fd00:99::20", "within fc00::/7")
}
