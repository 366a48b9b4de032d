package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

// checkExport applies an export to its own project, and to an empty one.
func checkExport(p *project, v variant) {
	empty := p.contents()
	r := p.create(v)
	exported, before, declared := p.export(v.Kind), p.settled(), p.declared()
	p.require(strings.Contains(exported, "name: "+r.name+"\n"), "the export lacks it:\n%s", exported)
	p.hcpctlOK(p.managerOf(v.Kind), exported, "apply -f -")
	p.expectUnchanged(before, "applying its export")
	p.expect(p.declared() == declared, "applying its export has changed the store from\n%sto\n%s", declared, p.declared())
	if v.OpsScope {
		return
	}

	twin := p.newProject()
	moved := strings.ReplaceAll(exported, p.name, twin.name)
	completed := moved
	if _, isOfContainers := containers.Kinds().Named(v.Name); isOfContainers {
		completed = p.withContents(moved)
	}
	planned := twin.changes(v.Kind, completed, "apply --dry-run")
	p.expectUnchanged(before, "the dry run of an apply")
	applied := twin.changes(v.Kind, completed, "apply")
	p.expect(slices.Equal(planned, applied), "the dry run of an apply has %v, and the real one %v", planned, applied)

	original := before.without(empty)
	if len(v.CopyOf) > 0 { // A new one would not have the data.
		isSkipped := func(c plannedChange) bool { return c.Kind == v.Type && c.Skipped != "" }
		p.expect(slices.ContainsFunc(applied, isSkipped), "the apply does not report it as skipped: %v", applied)
		original = original.without(r.own)
	} else {
		p.expect(sortedLines(twin.export(v.Kind)) == sortedLines(moved), "the copy is\n%s\nand the original\n%s", twin.export(v.Kind), moved)
	}
	after := twin.settled()
	copied := after.without(before)
	p.expect(slices.Equal(sortsOf(original), sortsOf(copied)), "the providers have %+v of the copy, and %+v of the original", copied, original)
	p.expect(len(before.differing(after)) == 0, "the copy has changed %+v", before.differing(after))
	checkPinned(p, r)
}

// withContents adds what an export lacks, and a container service or a function cannot be created without.
func (p *project) withContents(manifest string) string {
	for kindName, field := range map[string]string{containers.KindSource: "archive_base64", keyvault.KindSecret: "value"} {
		k, isRegistered := p.kinds.Named(kindName)
		if !isRegistered {
			continue
		}
		spec := regexp.MustCompile(`(?s)(kind: ` + k.Type + `\n.*?\nspec:)( \{\})?`)
		manifest = spec.ReplaceAllString(manifest, fmt.Sprint("$1\n  ", field, ": ", k.Example[field]))
	}
	return manifest
}

// checkPinned deletes a resource, and expects a pinned export to bring back the values that HCP had assigned.
func checkPinned(p *project, r *item) {
	for _, f := range r.kind.Fields {
		if f.AssignedIn == "" {
			continue
		}
		assigned := fmt.Sprint(p.ok("GET", r.path, nil).resource[f.AssignedIn])
		pinned := p.hcpctlOK(p.name, "", "export --pin-addresses").stdout
		p.expect(strings.Contains(pinned, assigned), "the pinned export lacks %s:\n%s", assigned, pinned)
		p.delete(r)
		p.hcpctlOK(p.name, pinned, "apply -f -")
		again := p.ok("GET", p.collection(r.kind)+"?name="+r.name, nil).resource["items"].([]any)[0].(map[string]any)
		p.expect(again[f.AssignedIn] == assigned, "%s was %s, and is %v after the apply", f.AssignedIn, assigned, again[f.AssignedIn])
		r.path = fmt.Sprint(p.collection(r.kind), "/", again["id"])
	}
}

// managerOf returns the project in which hcpctl manages a kind, which is none for an operator-scope kind.
func (p *project) managerOf(k kind.Kind) string {
	if k.OpsScope {
		return ""
	}
	return p.name
}

// export returns the documents of the project, or those of an operator-scope kind.
func (p *project) export(k kind.Kind) string {
	if k.OpsScope {
		return p.hcpctlOK("", "", "export "+k.Name).stdout
	}
	return p.hcpctlOK(p.name, "", "export").stdout
}

func (p *project) expectExportApplies(k kind.Kind, when string) {
	exported := p.export(k)
	diff := p.hcpctl(p.managerOf(k), exported, "diff -f - --detailed-exitcode")
	p.expect(diff.succeeded, "%s, there is a difference from the export:\n%s%s", when, diff.all, exported)
}

type plannedChange struct{ Kind, Name, Verb, Skipped string }

// changes runs apply or diff.
func (p *project) changes(k kind.Kind, manifest, command string) []plannedChange {
	var changes struct{ Items []plannedChange }
	out := p.hcpctl(p.managerOf(k), manifest, command+" -f - -o json")
	p.expect(out.succeeded || command == "diff", "%s: %s%s", command, out.all, manifest)
	p.require(json.Unmarshal([]byte(out.stdout), &changes) == nil && len(changes.Items) > 0, "%s lists nothing: %s", command, out.all)
	return changes.Items
}

// sortedLines leaves out the order of the documents, which are created in parallel, and their origins.
func sortedLines(text string) string {
	text = regexp.MustCompile(`(?m)^  origin:\n(    .*\n)+`).ReplaceAllString(text, "")
	return strings.Join(slices.Sorted(strings.Lines(text)), "")
}

// sortsOf returns the keys without the unique parts of their IDs.
func sortsOf(c contents) (sorts []string) {
	for key := range c {
		sort, _, _ := strings.Cut(key, "_")
		sorts = append(sorts, sort)
	}
	slices.Sort(sorts)
	return sorts
}
