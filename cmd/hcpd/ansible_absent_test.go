package main

import (
	"strings"
	"testing"
)

// CV7: state: absent deleted whatever had the name, although the task had another zone or other labels.
func TestAnsibleDeletesOnlyWhatATaskDescribes(t *testing.T) {
	n := newVPCTenant(t)
	n.run(true, shopDocument("VPC", "net", "cidr: 10.0.0.0/16")+
		shopDocument("Subnet", "front", "vpc: net, cidr: 10.0.1.0/24, zone: local")+
		shopDocument("DNSZone", "shop", "domain: shop.example.com")+
		shopDocument("IndependentVolume", "data", "size_gib: 2")+
		shopDocument("VM", "web", "image: tiny, flavor: tiny, networks: [front], volumes: [{name: log, size_gib: 2}]")+
		shopDocument("FloatingIP", "www", "vm: web")+
		"--- {apiVersion: hcp/v1, kind: PlacementGroup, metadata: {name: spread}, spec: {rule: anti_affinity}}", "apply -f -")
	n.ok("vm snapshot create web before")

	playbook := "- hosts: localhost\n  gather_facts: false\n  tasks:\n"
	add := func(task, failedWhen string) {
		module, arguments, _ := strings.Cut(task, " ")
		playbook += "    - lotuscloud.hcp." + module + ": {state: absent, " + arguments + "}\n" +
			"      register: result\n      failed_when: " + failedWhen + "\n"
	}
	for _, task := range []string{
		"vm name: web, zone: elsewhere",
		"vm name: web, labels: {app: blog}",
		"vm name: web, networks: [back]",
		"snapshot vm: web, name: before, memory: true",
		"volume vm: web, name: log, size_gib: 1",
		"independent_volume name: data, zone: elsewhere",
		"placement_group name: spread, rule: affinity",
		"resource kind: floating-ip, name: www, fields: {vm: db}",
		"resource kind: dns-zone, name: shop, labels: {env: test}",
		"resource kind: dns-zone, name: shop, fields: {domain: blog.example.com}",
	} {
		add(task, "result is changed or result.error.reason != 'selector_mismatch'")
	}
	for _, task := range []string{
		"snapshot vm: web, name: before, memory: false",
		"volume vm: web, name: log, size_gib: 2",
		"vm name: web, zone: local, image: tiny, flavor: small, networks: [front], labels: {app: shop}",
		"independent_volume name: data, zone: local, size_gib: 2, labels: {app: shop}",
		"placement_group name: spread, rule: anti_affinity",
		"resource kind: floating-ip, name: www, fields: {vm: web}",
		"resource kind: dns-zone, name: shop, fields: {domain: Shop.Example.com}",
		"resource kind: subnet, name: front, fields: {vpc: net, zone: local, cidr: 10.0.1.0/24}",
	} {
		add(task, "result is not changed or 'error' in result")
	}
	n.play(playbook)
}
