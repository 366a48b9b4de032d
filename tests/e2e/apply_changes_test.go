package e2e

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

const applyAll = "hcpctl apply -f all.yaml 2>&1"

// siteWriter returns a shell, and a function that writes all.yaml with a VPC, a subnet, a group and further documents.
func siteWriter(t *testing.T) (shell, func(documents ...string)) {
	t.Parallel()
	s := newShell(t, system(t, harness.Options{}))
	return s, func(documents ...string) {
		s.write("all.yaml", []byte(labelledDocument("VPC", "site", "cidr: 10.0.0.0/16")+
			labelledDocument("Subnet", "web", "vpc: site, cidr: 10.0.1.0/24, zone: local")+
			labelledDocument("SecurityGroup", "web", "vpc: site")+strings.Join(documents, "")))
	}
}

// NW13: replacing a rule's cidr with remote_group was refused. AU10: prune did not name the last rule, which it leaves.
func TestApplyNarrowsAndRemovesARule(t *testing.T) {
	s, write := siteWriter(t)
	rule := func(spec string) string {
		return labelledDocument("SecurityGroupRule", "ssh", "security_group: web, "+spec)
	}
	write(rule("protocol: tcp, ports: 22, cidr: 0.0.0.0/0"))
	s.prints(applyAll, "4 to create")
	write(rule("protocol: tcp, ports: 22, cidr: 0.0.0.0/0, remote_group: web"))
	s.refuses("hcpctl apply -f all.yaml", "was not changed")

	write(rule("protocol: icmp, remote_group: admin"), labelledDocument("SecurityGroup", "admin", "vpc: site"))
	s.prints("hcpctl diff -f all.yaml", `cidr: 0.0.0.0/0 -> ""`)
	s.prints(applyAll, "1 to create, 1 to update")
	s.prints(applyAll, "No changes: 5")

	write()
	s.warns("hcpctl diff -f all.yaml --prune -l app=x", "SecurityGroupRule ssh in demo matches the selector")
}

// AU9: swapping two floating IPs, and renaming a DNS record with --prune, were refused as conflicts.
func TestApplyResolvesConflictsWithinAPlan(t *testing.T) {
	s, write := siteWriter(t)
	site := func(first, second, record string) {
		write(labelledDocument("VM", "a", "image: tiny, flavor: tiny, networks: [web]"),
			labelledDocument("VM", "b", "image: tiny, flavor: tiny, networks: [web]"),
			labelledDocument("FloatingIP", "first", "vm: "+first),
			labelledDocument("FloatingIP", "second", "vm: "+second),
			labelledDocument("DNSZone", "shop", "domain: shop.example.com"),
			labelledDocument("DNSRecord", record, "zone: shop, host: www, type: A, values: [192.0.2.7]"))
	}
	site("a", "b", "www")
	s.prints(applyAll, "9 to create")
	site("b", "b", "www")
	s.refuses("hcpctl apply -f all.yaml", "already has the floating IP second")
	site("b", "a", "home")
	s.prints(applyAll+" --prune -l app=x --yes", "1 to create, 2 to update, 1 to delete")
	s.prints(applyAll+" --prune -l app=x", "No changes: 9")
}

// AU13: ordinary spellings were refused. AU14: a dry run passed values that the apply then refused.
func TestApplyReadsOrdinarySpellingsAndChecksThemFirst(t *testing.T) {
	s, write := siteWriter(t)
	site := func(schedule, record string) {
		write(labelledDocument("VM", "a", "image: tiny, flavor: tiny"),
			labelledDocument("SecurityGroupRule", "http", "security_group: web, protocol: TCP, ports: 80, cidr: 192.0.2.7"),
			labelledDocument("LoadBalancer", "web", "subnet: web, listeners: [80/tcp, '53:5353/UDP'], selector: {version: 1.10}"),
			labelledDocument("BackupSchedule", "nightly", "vm: a, "+schedule),
			labelledDocument("DNSZone", "shop", "domain: shop.example.com"),
			labelledDocument("DNSRecord", "note", "zone: shop, type: txt, "+record))
	}
	const schedule, record = `cron: "@daily", time_zone: europe/isle_of_man`, "host: www, values: hello"
	for refusal, c := range map[string][2]string{
		"cron must have five fields": {"cron: nonsense", record},
		"time_zone must be":          {"time_zone: europe/nowhere", record},
		"must not repeat its domain": {schedule, "host: www.Shop.example.com, values: hello"},
		"must be below":              {schedule, "host: www.example.org., values: hello"},
	} {
		site(c[0], c[1])
		s.refuses("hcpctl apply -f all.yaml --dry-run", refusal)
	}
	site(schedule, record)
	s.prints(applyAll, "9 to create")
	s.prints(applyAll, "No changes: 9")
	for _, stored := range []string{"192.0.2.7/32", "tcp/80", "udp/53:5353", `"1.10"`, "0 0 * * *", "Europe/Isle_of_Man"} {
		s.prints("hcpctl export", stored)
	}
	for _, cidr := range []string{"192.0.2.7/24", "0.0.0.0"} {
		s.refuses("hcpctl security-group-rule update http --cidr "+cidr, "cidr")
	}
	site(schedule, `host: www, values: ['"v=spf1 -all"']`)
	s.warns("hcpctl diff -f all.yaml", "the quotes in spec.values are part of the value")
}
