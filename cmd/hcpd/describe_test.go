package main

import (
	"strings"
	"testing"
)

// AU12: describe showed IDs under headings such as Vpc, and neither the rules nor the members of a security group.
// A list showed a VM in the recycle bin by its ID, and the dry run of its delete did not say what refers to it.
func TestDescribeShowsNamesAndParts(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc prod cidr=10.0.0.0/16", "subnet front vpc=prod zone=local cidr=10.0.1.0/24 dns_servers=192.0.2.53",
		"security-group web vpc=prod", "security-group db vpc=prod",
		"security-group-rule https security_group=web protocol=tcp ports=443 cidr=0.0.0.0/0",
		"security-group-rule to-db security_group=db protocol=tcp ports=5432 remote_group=web")
	n.ok("vm create a --image tiny --flavor tiny --network front --security-group web")
	n.do("create", `load-balancer lb subnet=front listeners=tcp/80 vms=a health_interval_s=5 selector={"api_id":"x"}`, "floating-ip ssh vm=a")
	n.ok("vpc update prod -l dns_id=1")

	n.ok("vpc describe prod", `(?m)^LRN: +lrn:`, `(?m)^Project: +demo$`, `(?m)^CIDR: +10.0.0.0/16$`, `(?m)^Labels: +dns_id=1$`,
		`\nSubnets:\nNAME .*\nfront .*10.0.1.0/24`, `\nSecurity groups:\nNAME .*\ndb .*\nweb .*\n$`)
	n.ok("subnet describe front", `(?m)^VPC: +prod$`, `(?m)^DNS servers: +192.0.2.53$`)
	n.ok("security-group describe web", `\nSecurity group rules:\nNAME .*\nhttps .*tcp +443 .*\n\n`,
		`\nUsed by:\nKIND +NAME +STATE\nsecurity-group-rule +to-db +active\nvm +a +running\n$`)
	n.ok("load-balancer describe lb", `(?m)^Subnet: +front$`, `(?m)^VMs: +a$`, `(?m)^Health interval: +5s$`, `(?m)^IP address: `,
		`(?m)^Selector: +api_id=x$`)
	n.ok("ops image describe tiny", `(?m)^Artefacts: +local-sim=tiny-bios$`)
	if out := n.ok("security-group describe web db -o json", `"vpc": "vpc_`); strings.Contains(out, "https") {
		t.Errorf("the JSON has the rules of the group:\n%s", out)
	}

	n.ok("vm delete a --dry-run", "floating IP ssh refers to VM a", "load balancer lb refers to VM a")
	n.ok("ops project update demo --bin-hours 2")
	n.ok("vm delete a --yes")
	n.ok("floating-ip describe ssh", `(?m)^VM: +a \(in recycle bin\)$`)
	n.ok("floating-ip list", `ssh +active +a \(in recycle bin\)`)
}
