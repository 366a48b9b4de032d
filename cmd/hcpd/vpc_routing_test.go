package main

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
)

func TestInvalidRoutesAndNamesAreRefused(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc a cidr=10.0.0.0/16", "subnet a vpc=a zone=local cidr=10.0.1.0/24", "virtual-ip v subnet=a address=10.0.1.50",
		"route office vpc=a destination=192.168.0.0/16 next_hop=10.0.1.50", "route all vpc=a destination=0.0.0.0/0 next_hop=10.0.1.50",
		"private-zone z vpc=a domain=Prod.Internal.", "private-record db zone=z host=db addresses=10.0.1.9", "floating-ip f virtual_ip=v")
	n.ok("vm create plain --image tiny --flavor tiny")
	const route, record = "route x vpc=a ", "private-record x zone=z "
	for line, want := range map[string]string{
		route + "destination=10.0.2.0/24 next_hop=10.0.1.5":    "cidr_overlaps /destination: .*within VPC a",
		route + "destination=192.168.0.0/16 next_hop=10.0.1.5": "route_exists /destination",
		route + "destination=128.0.0.0/1 next_hop=10.0.1.5":    "route_exists /destination",
		route + "destination=172.16.0.1/12 next_hop=10.0.1.5":  "invalid_cidr /destination: .*host bits",
		route + "destination=169.254.0.0/24 next_hop=10.0.1.5": "invalid_cidr /destination: .*link-local",
		route + "destination=fd00::/8 next_hop=fd00::1":        "invalid_cidr /destination: .*IP version",
		route + "destination=172.16.0.0/12 next_hop=10.1.0.5":  "outside_vpc /next_hop",
		route + "destination=172.16.0.0/12 next_hop=nobody":    "not_found /next_hop",
		route + "destination=172.16.0.0/12 next_hop=plain":     "not_in_vpc /next_hop",
		"virtual-ip x subnet=a address=10.0.1.50":              "address_in_use /address",
		"virtual-ip x subnet=a vms=plain":                      "not_on_subnet /vms",
		"floating-ip x virtual_ip=v":                           "already_attached /virtual_ip",
		"floating-ip x virtual_ip=v vm=plain":                  "not_both",
		"private-zone x vpc=a domain=internal":                 "domain_exists /domain",
		"private-zone x vpc=a domain=eu.prod.internal":         "domain_exists /domain",
		`private-zone x vpc=a domain=a",b`:                     "invalid_domain /domain",
		record + "host=DB addresses=10.0.1.8":                  "record_exists /host",
		record + "host=*.apps addresses=10.0.1.8":              "invalid_host /host",
		record + "host=www.prod.internal addresses=10.0.1.8":   "invalid_host /host: .*must not repeat",
		record + "host=www addresses=db":                       "invalid_address /addresses",
	} {
		n.fails("create", line, want)
	}
	n.fails("delete", "virtual-ip v", "in_use")
	n.ok("route describe office", "no VM of the VPC is the next hop")
}

func TestAPeeringNeedsBothOwners(t *testing.T) {
	n := newVPCTenant(t)
	other := n.as(n.OtherToken, n.OtherProject)
	ours := n.do("create", "vpc same cidr=10.0.0.0/24", "vpc third cidr=10.1.5.0/24", "vpc ours cidr=10.0.0.0/16")
	theirs := other.do("create", "vpc secret cidr=10.1.0.0/16")
	n.do("create", "subnet a vpc=ours zone=local cidr=10.0.1.0/24")
	n.ok("vm create client --image tiny --flavor tiny --network a")
	const trace = "network trace --from client --to 10.1.1.5 --port tcp/443"

	n.fails("create", "vpc-peering x vpc=ours peer_vpc=same", "cidr_overlaps /peer_vpc")
	n.fails("create", "vpc-peering x vpc=ours peer_vpc=ours", "same_vpc")
	n.fails("create", "vpc-peering x vpc=ours peer_vpc="+theirs.ID, "not_found /peer_vpc")
	n.fails("create", "vpc-peering x vpc=ours foreign_vpc="+theirs.ID, "required /foreign_cidrs")
	n.fails("create", "vpc-peering x vpc=ours foreign_cidrs=10.0.0.0/8 foreign_vpc="+theirs.ID, "cidr_overlaps /foreign_cidrs")
	// Until the other owner agrees, wrong ranges and a VPC that does not exist look like a correct request.
	for _, id := range []string{theirs.ID, "vpc_0193a5b2c4d87e0f9a1b2c3d4e5f6071"} {
		_, err := n.send("create", "vpc-peering x vpc=ours foreign_cidrs=10.7.0.0/16 foreign_vpc="+id, client.DryRun())
		n.must(err)
	}

	n.do("create", "vpc-peering out vpc=ours foreign_cidrs=10.1.0.0/16 foreign_vpc="+theirs.ID)
	n.ok("vpc-peering describe out", "pending", "has to create a peering with "+ours.ID)
	n.ok(trace, "blocked: peering out is not connected")
	n.fails("create", "vpc-peering x vpc=ours peer_vpc=third", "cidr_overlaps /peer_vpc: .*overlaps the peering")
	n.fails("create", "route x vpc=ours destination=10.1.0.0/16 next_hop=client", "route_exists")

	other.fails("create", "vpc-peering in vpc=secret foreign_cidrs=10.9.0.0/16 foreign_vpc="+ours.ID, `ranges_differ .*\[10.0.0.0/16\]`)
	other.do("create", "vpc-peering in vpc=secret foreign_cidrs=10.0.0.0/16 foreign_vpc="+ours.ID)
	other.ok("vpc-peering list", "connected")
	if got := n.ok(trace, "unknown: the packet passes peering out into another project"); strings.Contains(got, "secret") {
		t.Errorf("the trace names the other project's VPC:\n%s", got)
	}

	other.do("delete", "vpc-peering in", "vpc secret")
	n.ok(trace, "blocked: peering out is not connected")
	n.do("delete", "vpc-peering out")
}
