package main

import (
	"context"
	"encoding/json"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

type memoSpec struct {
	Text string `json:"text" doc:"What it says"`
}

// startWithMemos returns a node with a kind whose Admit and Prepare warn about the text "odd".
func startWithMemos(t *testing.T) vpcTenant {
	type memo = kind.Object[memoSpec, struct{}]
	warn := func(o *memo, check string) error {
		if o.Spec.Text == "odd" {
			o.Warn("%s finds %s 100%% café", check, o.Name)
		}
		return nil
	}
	return startVPCTenant(t, append(services.All(), kind.Define(kind.Definition[memoSpec, struct{}]{
		Name:    "memo",
		Summary: "A memo is a text",
		Example: memoSpec{Text: "even"},
		Admit:   func(o *memo) error { return warn(o, "Admit") },
		Prepare: func(_ context.Context, o *memo, _ kind.Env) error { return warn(o, "Prepare") },
	})))
}

func TestAKindWarnsAboutAnAcceptedRequest(t *testing.T) {
	n := startWithMemos(t)
	const both = "Warning: Admit finds a 100% café\nWarning: Prepare finds a 100% café\n"
	n.ok("memo create a --text odd --dry-run", both)
	n.ok("memo create a --text odd", both)
	n.omits(n.ok("memo update a --text even"), "Warning")
	n.ok("memo update a --text odd", both)

	const manifest = "apiVersion: hcp/v1\nkind: Memo\nmetadata: {name: b}\nspec: {text: odd}\n"
	for _, command := range []string{"diff -f -", "apply -f - --dry-run", "apply -f -"} {
		n.run(true, manifest, command, `Warning: \S.*: Admit finds b`)
	}
	n.omits(n.run(true, manifest, "apply -f -"), "Warning")
}

func TestTerraformShowsWarnings(t *testing.T) {
	n := startWithMemos(t)
	d := newTofuDir(t, n.kinds)
	d.write("main.tf", `
resource "lotuscloud_memo" "a" {
  name = "a"
  text = "odd"
}
`)
	d.run(n.kindsNode, true, "plan -out plan", "Review the configuration of memo a", "Admit finds a 100% café")
	d.run(n.kindsNode, true, "apply plan", "Admit finds a 100% café")
}

const warningPlaybook = `
- hosts: localhost
  gather_facts: false
  tasks:
    - lotuscloud.hcp.resource: {kind: memo, name: checked, fields: {text: odd}}
      check_mode: true
    - lotuscloud.hcp.resource: {kind: memo, name: real, fields: {text: odd}}
`

func TestAnsibleShowsWarnings(t *testing.T) {
	n := startWithMemos(t)
	n.match("the playbook", n.play(warningPlaybook), []string{"Admit finds checked 100% café", "Prepare finds real 100% café"})
}

// startWithAStalledHost returns a node on which no host confirms the jobs of VPCs.
func startWithAStalledHost(t *testing.T) vpcTenant {
	all := services.All()
	i := slices.IndexFunc(all, func(k kind.Kind) bool { return k.Name == networking.KindVPC })
	all[i] = all[i].WithSteps(func(_ hcp.JobKind, s kind.JobStep) kind.JobStep {
		do := s.Do
		s.Do = func(ctx context.Context, r resource.Resource, job *kind.Job) (json.RawMessage, error) {
			defer func() { job.Note = hcp.NoteUnconfirmed }()
			return do(ctx, r, job)
		}
		return s
	})
	return startVPCTenant(t, all)
}

// NW1: the delete of a rule is the change that matters most.
func TestTerraformWarnsOfAHostThatIsBehind(t *testing.T) {
	n := startWithAStalledHost(t)
	d := newTofuDir(t, n.kinds)
	d.write("main.tf", `
resource "lotuscloud_vpc" "a" {
  name = "a"
  cidr = "10.0.0.0/16"
}
`)
	d.run(n.kindsNode, true, "apply -auto-approve", "a: the change is saved")
	d.run(n.kindsNode, true, "destroy -auto-approve", "a: the change is saved")
}

func TestAnsibleWarnsOfAHostThatIsBehind(t *testing.T) {
	n := startWithAStalledHost(t)
	for _, arguments := range []string{"fields: {cidr: 10.0.0.0/16}", "state: absent"} {
		playbook := "- {hosts: localhost, gather_facts: false, tasks: [lotuscloud.hcp.resource: {kind: vpc, name: a, " + arguments + "}]}"
		n.match(arguments, n.play(playbook), []string{"the change is saved"})
	}
}

func TestManifestsWarnOfAHostThatIsBehind(t *testing.T) {
	n := startWithAStalledHost(t)
	const manifest = "apiVersion: hcp/v1\nkind: VPC\nmetadata: {name: a}\nspec: {cidr: 10.0.0.0/16}\n"
	for _, command := range []string{"apply -f -", "delete -f - --yes"} {
		n.run(true, manifest, command, "Warning: .*the change is saved")
	}
}
