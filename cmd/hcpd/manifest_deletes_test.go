package main

import (
	"strings"
	"testing"
)

const pruneShop = "apply -f - --prune -l app=shop --yes"

// shopDocument returns a document with the label that pruneShop selects.
func shopDocument(kind, name, spec string) string {
	return "--- {apiVersion: hcp/v1, kind: " + kind + ", metadata: {name: " + name + ", labels: {app: shop}}, spec: {" + spec + "}}\n"
}

// CV7: --prune deleted a VM although its replacement had failed.
func TestPruneKeepsTheVMWhoseReplacementHasFailed(t *testing.T) {
	n := newVPCTenant(t)
	const spec = "image: tiny, flavor: tiny"
	n.run(true, shopDocument("VM", "db", spec), "apply -f -")
	n.ok("sim fail clone no_capacity --sim " + n.SimURL)
	n.run(false, shopDocument("VM", "db2", spec), pruneShop, "VM db was not deleted, because VM db2 failed")
	n.ok("vm get db --jq .state", "^running")
}

// CV7: delete -f with the export of a volume destroyed the volume of that name in another installation or project.
func TestAnExportDoesNotDeleteItsCopies(t *testing.T) {
	n := newVPCTenant(t)
	n.ok("volume create data --size-gib 1")
	exported := n.ok("export independent-volume/data")
	other, moved := n.as(n.OtherToken, n.OtherProject), strings.Replace(exported, "project: demo", "project: other", 1)
	other.run(true, moved, "apply -f -", "created")
	other.run(false, moved, "delete -f - --yes", "exported from another project", "remove metadata.origin")
	other.ok("volume list", "data")
	n.run(true, exported, "delete -f - --yes", "deleted")
}

// PF10: the dry run of a prune passed, and the real one deleted a subscription and then failed on its queue.
func TestAPruneChecksItsDeletesFirst(t *testing.T) {
	n := newVPCTenant(t)
	kept := shopDocument("Topic", "orders", "") + shopDocument("Queue", "spare", "") +
		shopDocument("TopicSubscription", "spare", "topic: orders, queue: spare")
	n.run(true, kept+shopDocument("Queue", "jobs", "")+shopDocument("TopicSubscription", "jobs", "topic: orders, queue: jobs"), "apply -f -")
	n.ok("queue send jobs hello")
	for _, command := range []string{pruneShop + " --dry-run", pruneShop} {
		n.run(false, kept+shopDocument("Topic", "new", ""), command, "jobs still has messages", "nothing was done")
	}
	n.ok("topic-subscription get jobs")
	n.refused("topic get new")
}

// PF10: a plan deleted the rules of a security group, and then failed on the group, which another VM was using.
func TestADeleteIsRefusedForAUserThatStays(t *testing.T) {
	n := newVPCTenant(t)
	network := shopDocument("VPC", "net", "cidr: 10.0.0.0/16") + shopDocument("Subnet", "front", "vpc: net, cidr: 10.0.1.0/24, zone: local")
	group := shopDocument("SecurityGroup", "web", "vpc: net") +
		shopDocument("SecurityGroupRule", "http", "security_group: web, protocol: tcp, ports: 80, cidr: 0.0.0.0/0")
	vm := shopDocument("VM", "web", "image: tiny, flavor: tiny, networks: [front], security_groups: [web]")
	n.run(true, network+group+vm, "apply -f -")
	n.run(false, group, "delete -f - --yes", "SecurityGroup web is in use by vm web, which this plan keeps")

	n.ok("ops project update demo --bin-hours 1")
	n.run(false, group+vm, "delete -f - --yes", "recycle bin", "hcpctl vm delete vm_[0-9a-f]+ --now")
	n.ok("security-group-rule get http")
	n.ok("vm get web --jq .state", "^running")
}

// PF16: a prune printed "Warning: : the secret is destroyed after 30 days".
func TestTheWarningOfAPruneNamesItsResource(t *testing.T) {
	n := newVPCTenant(t)
	kept := shopDocument("Secret", "kept", "")
	n.run(true, kept+shopDocument("Secret", "old", "value: hunter2"), "apply -f -")
	for _, command := range []string{pruneShop + " --dry-run", pruneShop} {
		n.run(true, kept, command, "Warning: Secret old: the secret is destroyed")
	}
}

// PF10: a dry run accepted a reference to nothing, if the document also referred to something that the plan creates.
func TestADryRunFindsAMissingReferenceBesideANewOne(t *testing.T) {
	n := newVPCTenant(t)
	network := shopDocument("VPC", "net", "cidr: 10.0.0.0/16") + shopDocument("SecurityGroup", "web", "vpc: net")
	subnet := shopDocument("Subnet", "front", "vpc: net, cidr: 10.0.1.0/24, zone: local")
	for _, documents := range []string{
		shopDocument("Topic", "orders", "") + shopDocument("TopicSubscription", "jobs", "topic: orders, queue: typo"),
		network + subnet + shopDocument("VM", "a", "image: tiny, flavor: tiny, networks: [front], security_groups: [typo]"),
		network + shopDocument("VM", "a", "image: tiny, flavor: tiny, networks: [typo], security_groups: [web]"),
	} {
		n.run(false, documents, "apply -f - --dry-run", "1 impossible")
	}
}
