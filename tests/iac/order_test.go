package iac_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// AU9: ordinary changes gave plans that could not succeed, some of them after they had deleted a group's rules.
func TestTerraformPlansThatCanSucceed(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	replaceSubnet(t, w, "", "site", "10.0.1.0/24")
	ws := newWorkspace(t, asTenant(w))
	const nics = `nics = [{ network = "web" }]`
	const group = `
resource "lotuscloud_vpc" "other" {
  name = "other"
  cidr = "10.1.0.0/16"
}
resource "lotuscloud_security_group" "web" {
  name = "web"
  vpc  = "site"
}
`
	const balancer = `
resource "lotuscloud_load_balancer" "empty" {
  name      = "empty"
  subnet    = "web"
  listeners = ["80/tcp"]
  vms       = []
  selector  = {}
}
`
	write := func(group, groups string, targets ...string) {
		config := group + balancer + vmBlock("a", nics, "security_groups = ["+groups+"]") + vmBlock("b", nics)
		for i, vm := range targets {
			config += fmt.Sprintf("resource \"lotuscloud_floating_ip\" \"ip%d\" {\n name = \"ip%[1]d\"\n vm = lotuscloud_vm.%s.id\n}\n", i, vm)
		}
		ws.write(config)
	}
	const groupID = "lotuscloud_security_group.web.id"
	write(group, groupID, "a", "b")
	ws.apply()

	write(group, groupID, "b", "a")
	ws.wantApply(actions{"lotuscloud_floating_ip.ip0": "update", "lotuscloud_floating_ip.ip1": "update"})
	ws.wantPlan(nil)

	write(strings.Replace(group, `vpc  = "site"`, `vpc = "other"`, 1), groupID, "b", "a")
	ws.fails("plan", "this plan replaces the security group web")
	write("", "", "b", "a")
	if out := strings.Join(strings.Fields(ws.run("plan")), " "); !strings.Contains(out, "The security group is in use by the VMs a.") {
		t.Errorf("the plan has no warning:\n%s", out)
	}
}

func TestTerraformRemovesAGroupFromForEach(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	replaceSubnet(t, w, "", "site", "10.0.1.0/24")
	ws := newWorkspace(t, asTenant(w))
	write := func(names, more string) {
		ws.write(more + `
resource "lotuscloud_security_group" "all" {
  for_each = toset([` + names + `])
  name     = each.key
  vpc      = "site"
  lifecycle { create_before_destroy = true }
}
resource "lotuscloud_security_group_rule" "ping" {
  for_each       = lotuscloud_security_group.all
  name           = each.key
  security_group = each.value.id
  protocol       = "icmp"
  cidr           = "0.0.0.0/0"
}
` + vmBlock("a", `nics = [{ network = "web" }]`, "security_groups = values(lotuscloud_security_group.all)[*].id"))
	}
	write(`"web", "admin"`, "")
	ws.apply()
	const strict = `provider "lotuscloud" { in_use_check = "fail" }`
	write(`"web"`, strict)
	ws.fails("plan", "this plan destroys the security group admin")

	write(`"web"`, "")
	ws.wantApply(actions{`lotuscloud_security_group.all["admin"]`: "delete", `lotuscloud_security_group_rule.ping["admin"]`: "delete",
		"lotuscloud_vm.a": "update"})
	write(`"web"`, strict) // The VM is destroyed too.
	ws.run("destroy", "-auto-approve")
}
