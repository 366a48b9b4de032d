package iac_test

import (
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// vpcExample is a workspace in which the shipped example has been applied.
type vpcExample struct {
	*workspace
	w   *harness.World
	hcl string
}

func applyVPCExample(t *testing.T) *vpcExample {
	t.Parallel()
	hcl, err := os.ReadFile("../../deploy/examples/terraform/vpc/main.tf")
	if err != nil {
		t.Fatal(err)
	}
	e := &vpcExample{w: harness.Start(t, harness.Options{}), hcl: string(hcl)}
	e.workspace = newWorkspace(t, asTenant(e.w))
	e.writeFile("providers.tf", "") // The example declares the provider itself.
	e.write(e.hcl)
	e.run("fmt", "-check", "-diff")
	if out := e.run("apply", "-auto-approve"); !strings.Contains(out, `address = "203.0.113.11"`) {
		t.Errorf("the output lacks the floating IP:\n%s", out)
	}
	e.wantPlan(nil)
	return e
}

// change applies replacements in the configuration, and then requires an empty plan.
func (e *vpcExample) change(want actions, pairs ...string) {
	e.t.Helper()
	e.hcl = strings.NewReplacer(pairs...).Replace(e.hcl)
	e.write(e.hcl)
	if got := e.apply(); !maps.Equal(got, want) {
		e.t.Fatalf("applied %v, want %v", got, want)
	}
	e.wantPlan(nil)
}

func (e *vpcExample) destroy() {
	e.t.Helper()
	e.apply("-destroy")
	if left := e.w.P.Get("/resources"); !strings.Contains(string(left.Body), `"items":[]`) {
		e.t.Errorf("resources exist after destroy: %s", left)
	}
}

func TestTerraformVPCExample(t *testing.T) { applyVPCExample(t).destroy() }

func TestTerraformChangesAVPC(t *testing.T) {
	e := applyVPCExample(t)
	const web, canary, balancer, ssh = "lotuscloud_vm.web", "lotuscloud_vm.canary", "lotuscloud_load_balancer.site", "lotuscloud_floating_ip.ssh"
	const spare, spareBalancer = "lotuscloud_subnet.spare", "lotuscloud_load_balancer.spare"
	e.hcl += `
resource "lotuscloud_subnet" "spare" {
  name = "spare"
  vpc  = lotuscloud_vpc.site.name
  cidr = "10.0.8.0/24"
  zone = var.zone
}
resource "lotuscloud_load_balancer" "spare" {
  name      = "spare"
  subnet    = lotuscloud_subnet.spare.id
  listeners = ["udp/53"]
}
resource "lotuscloud_floating_ip" "ssh" {
  name = "ssh"
  vm   = lotuscloud_vm.canary.name
}`
	e.change(actions{web: "update", spare: "create", spareBalancer: "create", ssh: "create"},
		"[lotuscloud_security_group.web.id]", "[lotuscloud_security_group.admin.name]")
	if s := e.state(); strings.Join(e.w.P.VM(t, s.id(web)).SecurityGroups, " ") != s.id("lotuscloud_security_group.admin") {
		t.Errorf("the VM has the groups %v", e.w.P.VM(t, s.id(web)).SecurityGroups)
	}

	// The plan's dry run overlaps the subnet that it replaces. Other spellings of references change nothing.
	e.change(actions{spare: "replace", spareBalancer: "replace"}, "10.0.8.0/24", "10.0.8.0/23", "admin.name]", "admin.lrn]", "canary.name", "canary.id")

	// A NIC that is added on a subnet gets an address, and the other keeps its own.
	before := e.w.P.VM(t, "site-web-1").NICs[0]
	e.change(actions{web: "update"}, "nics            = [{ network = lotuscloud_subnet.back.id }]",
		"nics = [{ network = lotuscloud_subnet.back.name }, { network = lotuscloud_subnet.front.id }]")
	if nics := e.w.P.VM(t, "site-web-1").NICs; len(nics) != 2 || nics[0] != before || !strings.HasPrefix(nics[1].Address, "10.0.1.") {
		t.Errorf("the NICs are %+v, and the first was %+v", nics, before)
	}

	// What refers to a VM does not prevent its replacement, and follows it.
	e.change(actions{canary: "replace", balancer: "update", ssh: "update"},
		"security_groups  = [lotuscloud_security_group.web.id, lotuscloud_security_group.admin.id]", "port_security = false")

	// A reference by name notices that its VM was deleted, although the name stays the same.
	e.change(actions{}, "vm   = lotuscloud_vm.canary.id", "vm = lotuscloud_vm.canary.name")
	e.w.P.Succeeds(t, harness.Accepted(t, e.w.P.Delete("/vms/site-web-2?now=true")).JobID, time.Minute)
	e.change(actions{canary: "create", balancer: "update", ssh: "update"})
	e.destroy()
}

func TestAnsibleManagesAVPC(t *testing.T) {
	t.Parallel()
	_, c := startAnsible(t)
	create := func(args string) moduleTask { return moduleTask{module: "resource", args: args, actions: "create"} }
	remove := func(args string) moduleTask {
		return moduleTask{module: "resource", args: args + ", state: absent", actions: "delete"}
	}
	const rule = "kind: security-group-rule, name: ssh, fields: {security_group: web, protocol: TCP, ports: 22, remote_group: admin}"
	const vm = "name: web, image: tiny, flavor: tiny, networks: [web], security_groups: [web]"
	const address = "kind: floating-ip, name: ssh, fields: {vm: web}"
	newVM := moduleTask{module: "vm", args: vm, actions: "create"}
	tasks := []moduleTask{
		newVM.inCheckMode(),
		create(address).inCheckMode(),
		create("kind: vpc, name: site, fields: {cidr: 10.0.0.0/16}"),
		create("kind: subnet, name: web, fields: {vpc: site, cidr: 10.0.1.0/24, zone: local}"),
		failing("resource", "kind: subnet, name: other, fields: {vpc: site, cidr: 10.0.1.0/25, zone: local}", "cidr_overlaps"),
		create("kind: security-group, name: web, fields: {vpc: site}"),
		create(rule).inCheckMode(),
		create("kind: security-group, name: admin, fields: {vpc: site}"),
		create(rule),
		{module: "resource", args: rule},
		newVM,
		create(address),
		{module: "resource", args: address},
		{module: "vm", args: `name: web, networks: [web], security_groups: [web], port_security: true`},
		failing("vm", "name: web, port_security: false", "port_security"),
		failing("resource", "kind: subnet, name: web, state: absent", "in use by 1 VM"),
	}
	tasks = append(tasks, converging("vm", "name: web, security_groups: [admin, web]", "set_security_groups", "")...)
	c.play(append(tasks,
		moduleTask{module: "vm", args: "name: web, state: absent, delete_permanently: true", actions: "delete"},
		newVM,
		moduleTask{module: "resource", args: address, actions: "update"},
		remove("kind: floating-ip, name: ssh"))...)
}
