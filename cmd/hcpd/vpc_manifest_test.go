package main

import (
	"os"
	"strings"
	"testing"
)

func TestTheVPCExampleAppliesFromAManifest(t *testing.T) {
	n := newVPCTenant(t)
	file, err := os.ReadFile("../../deploy/examples/vpc.yaml")
	n.must(err)
	stack := string(file)
	edited := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(stack) }

	// The server also validates documents whose references do not exist yet.
	n.run(false, edited(`"80"`, `"80-70"`), "apply -f -", "site-http", "ascending range")
	n.run(true, stack, "apply -f - --dry-run", `(?s)VPC site.*Subnet site-back.*SecurityGroupRule site-ssh.*VM site-web-2.*LoadBalancer site.*DNSRecord`)
	n.ok("search -o name", `^$`)
	n.run(true, stack, "apply -f -")
	n.run(true, stack, "diff -f - --detailed-exitcode", "No changes")
	n.ok("graph vpc/site --direction in --depth 10", "vm/site-web-1", "vm/site-web-2", "dns-record/site-www")

	// An export has the current names, although a NIC keeps the name that its subnet had.
	n.ok("subnet update site-back --name site-rear")
	exported := n.ok("export", `vms:\s+- site-web-2`, `security_groups:\s+- site-admin\s+- site-web`, `networks:\s+- site-rear`)
	n.run(true, exported, "diff -f - --detailed-exitcode")
	n.as(n.OtherToken, n.OtherProject).run(true, strings.NewReplacer("project: demo", "project: other", ".org", ".net").Replace(exported), "apply -f -")
	n.ok("subnet update site-rear --name site-back")

	// A VM that is created again becomes a member again.
	n.ok("vm delete site-web-2 --yes --now")
	n.run(true, n.ok("export"), "diff -f - --detailed-exitcode")
	n.run(true, stack, "apply -f -", `VM +site-web-2 .*created`, `LoadBalancer +site .*updated`)
	n.run(false, edited("security_groups: [site-web]}", "port_security: false}"), "apply -f -", "port_security of VM site-web-1 cannot be changed")

	// The VM leaves a group before that is pruned, and a VM that a document refers to is not pruned.
	var kept []string
	for doc := range strings.SplitSeq(edited("[site-web, site-admin]", "[site-web]", "load_balancer: site}", "vm: site-web-1}"), "---\n") {
		if !strings.Contains(doc, "site-admin") && !strings.Contains(doc, "name: site-web-1") {
			kept = append(kept, doc)
		}
	}
	smaller := strings.Join(kept, "---\n")
	n.run(true, smaller, "apply -f - --prune -l app=site --yes", "security_groups.*site-admin, site-web.*site-web", `(?s)site-ssh .*deleted.*site-admin .*deleted`)
	n.run(true, smaller, "diff -f - --prune -l app=site --detailed-exitcode")
	n.ok("floating-ip list", "site-web-1")

	n.run(true, stack, "delete -f - --yes")
	n.ok("search -o name", `^$`)
}
