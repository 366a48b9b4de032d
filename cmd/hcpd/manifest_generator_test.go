package main

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// round is one command of TestManifestsDoWhatTheirDryRunAccepts, and the circumstances that it meets.
type round struct {
	verb, manifest string
	failingKind    string // the plural of the kind whose changes fail, if any
	hasMessage     bool   // the queue jobs is not empty
	hasBin         bool   // the project has a recycle bin
}

func manifestCommands() map[string]string {
	return map[string]string{"apply": "apply", "prune": "apply --prune -l app=shop", "delete": "delete"}
}

func manifestPlurals() map[string]string {
	return map[string]string{
		"VPC": "vpcs", "Subnet": "subnets", "SecurityGroup": "security-groups", "SecurityGroupRule": "security-group-rules",
		"Topic": "topics", "Queue": "queues", "TopicSubscription": "topic-subscriptions",
		"PlacementGroup": "placement-groups", "VM": "vms",
	}
}

// template is a document. In its spec, @NAME refers to an earlier template, and GROUP to one of the security groups.
type template struct{ kind, name, spec string }

func manifestTemplates() []template {
	return []template{
		{"VPC", "net", "cidr: 10.0.0.0/16"},
		{"Subnet", "front", "vpc: @net, cidr: 10.0.1.0/24, zone: local"},
		{"SecurityGroup", "red", "vpc: @net"},
		{"SecurityGroup", "blue", "vpc: @net"},
		{"SecurityGroupRule", "ssh", "security_group: @red, protocol: tcp, ports: 22, remote_group: @GROUP"},
		{"Topic", "orders", "fifo: false"},
		{"Queue", "jobs", "fifo: false"},
		{"Queue", "spare", "fifo: false"},
		{"TopicSubscription", "to-jobs", "topic: @orders, queue: @jobs"},
		{"TopicSubscription", "to-spare", "topic: @orders, queue: @spare"},
		{"PlacementGroup", "together", "rule: affinity"},
		{"VM", "web", "image: tiny, flavor: tiny, power: stopped, networks: [@front], security_groups: [@GROUP]"},
		{"VM", "db", "image: tiny, flavor: tiny, power: stopped, placement_group: @together"},
	}
}

func manifestRound() *rapid.Generator[round] {
	return rapid.Custom(func(t *rapid.T) round {
		// Rapid prefers small numbers, so a chance is made of even bits.
		oneIn := func(bits int, label string) bool {
			return !slices.Contains(rapid.SliceOfN(rapid.Bool(), bits, bits).Draw(t, label), false)
		}
		r := round{verb: "prune", hasMessage: oneIn(2, "message"), hasBin: oneIn(2, "bin")}
		if oneIn(1, "no prune") {
			r.verb = rapid.SampledFrom([]string{"apply", "delete"}).Draw(t, "verb")
		}
		if oneIn(1, "failure") {
			r.failingKind = rapid.Permutation(slices.Sorted(maps.Values(manifestPlurals()))).Draw(t, "failing kind")[0]
		}
		// The documents of an apply mostly have what they refer to, or nearly every round would be refused.
		isComplete := r.verb != "delete" && !oneIn(3, "incomplete")
		var omitted []string
		for _, one := range manifestTemplates() {
			spec := strings.ReplaceAll(one.spec, "GROUP", rapid.SampledFrom([]string{"red", "blue"}).Draw(t, "group"))
			lacksTarget := slices.ContainsFunc(omitted, func(name string) bool { return strings.Contains(spec, "@"+name) })
			if oneIn(2, "omitted") || isComplete && lacksTarget {
				omitted = append(omitted, one.name)
				continue
			}
			metadata := "name: " + one.name
			if one.kind != "PlacementGroup" {
				app := "shop"
				if oneIn(3, "unselected") {
					app = "blog"
				}
				metadata += ", labels: {app: " + app + "}"
			}
			r.manifest += fmt.Sprintf("--- {apiVersion: hcp/v1, kind: %s, metadata: {%s}, spec: {%s}}\n",
				one.kind, metadata, strings.ReplaceAll(spec, "@", ""))
		}
		return r
	})
}

// disturb makes the changes that other users make between two rounds.
func (n vpcTenant) disturb(r round) {
	for vm, err := range n.project.AllVMs(n.t.Context(), client.ListVMs{Lifecycle: hcp.LifecycleBinned}) {
		n.must(err)
		n.ok("vm delete " + string(vm.ID) + " --now --yes")
	}
	hours := "0"
	if r.hasBin {
		hours = "1"
	}
	n.ok("ops project update " + n.Project + " --bin-hours " + hours)
	queues, _ := n.request(http.StatusOK, "GET", "/v1/projects/"+n.Project+"/queues?name=jobs", "")
	if !strings.Contains(queues, `"jobs"`) {
		return
	}
	if r.hasMessage {
		n.ok("queue send jobs hello")
	} else {
		n.ok("queue purge jobs --yes")
	}
}
