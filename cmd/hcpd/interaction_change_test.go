package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// checkReference renames, deletes and replaces what a field refers to. The resource must never pass to a namesake.
func checkReference(p *project, v variant) {
	r := p.create(v)
	target := p.targets[v.field.Name]
	name, exported := target.name, p.export(v.Kind)
	refersTo := func(other *item) bool {
		return strings.Contains(fmt.Sprint(p.ok("GET", r.path, nil).resource[cmp.Or(v.field.IDField, v.field.Name)]), other.id)
	}
	// An update resolves the references again.
	expectUnmoved := func(when string, before contents) {
		p.update(r, kind.Body{"description": when})
		changed := before.differing(p.settled()).filter(func(key string) bool { return r.touched[key] != nil })
		p.expect(len(changed) == 0, "%s, the providers no longer have %+v", when, changed)
		p.expectExportApplies(v.Kind, when)
	}

	before := p.settled()
	p.rename(target, name+"-old")
	namesake := p.tryCreate(target.kind, p.example(target.kind, name), p.do) // Some examples cannot exist twice.
	expectUnmoved("after a rename", before)
	p.expect(refersTo(target), "after a rename, it no longer refers to its %s", target.kind.Name)
	if namesake.id != "" {
		// The export now names the namesake. A copy stays all the same, and a target that tenants cannot read is exported by ID.
		mustStay := slices.Contains(v.CopyOf, v.field.Name) || target.kind.IsHidden() && !v.OpsScope
		changes := p.changes(v.Kind, exported, "diff")
		isKept := slices.Contains(changes, plannedChange{Kind: v.Type, Name: r.name, Verb: "unchanged"})
		p.expect(isKept == mustStay, "after a rename, the earlier export has the changes %v", changes)
		for _, companion := range namesake.companions {
			p.delete(companion)
		}
		p.delete(namesake)
	}
	p.rename(target, name)

	deletion := p.tryDelete(target)
	outlives := v.field.Ref == kind.VM || v.field.Edge == hcp.EdgeBacksUp
	if v.field.Ref != "" && !outlives || deletion.refusal != "" {
		p.expect(deletion.resource["code"] == "CONFLICT", "the delete of its %s: %s", target.kind.Name, deletion.text)
		p.expect(!outlives, "it prevents the delete of its %s: %s", target.kind.Name, deletion.text)
		return
	}
	p.require(deletion.succeeded(), "the delete of its %s: %s", target.kind.Name, deletion.text)
	orphaned := p.settled()
	p.expectNoWider(before, orphaned, "the delete of its "+target.kind.Name)
	referring := fmt.Sprintf("%+v", orphaned.filter(func(key string) bool { return r.touched[key] != nil }))
	for _, address := range regexp.MustCompile(`\d+(\.\d+){3}`).FindAllString(fmt.Sprint(target.own[target.id]), -1) {
		isKept := regexp.MustCompile(regexp.QuoteMeta(address) + `\b`).MatchString(referring)
		p.expect(!isKept, "the providers still have the address %s, which another %s can get: %s", address, target.kind.Name, referring)
	}
	successor := p.target(target.kind.Name, name)
	expectUnmoved("after a replacement", orphaned)
	p.expect(!refersTo(successor), "it has passed to the successor of its %s", target.kind.Name)
	p.delete(r)
}

// checkEmptyValues empties each field in a create or an update. That is refused, or it grants nothing and reaches no bystander.
func checkEmptyValues(p *project, v variant) {
	body := p.bodyOf(v)
	var bystanders []*item
	for _, f := range v.Fields {
		if target := p.targets[f.Name]; targetKindOf(f) != "" && body[f.Name] != nil && !f.Required {
			bystanders = append(bystanders, p.tryCreate(target.kind, p.example(target.kind, "bystander-"+target.name), p.do))
		}
	}
	expectUnreached := func(cause string, changed contents) {
		for _, b := range bystanders {
			isReached := b.id != "" && strings.Contains(fmt.Sprintf("%+v", changed), uniquePart(b.id))
			p.expect(!isReached, "%s reaches the unrelated %s: %+v", cause, b.id, changed)
		}
	}

	for _, f := range v.Fields {
		if targetKindOf(f) == "" || body[f.Name] == nil {
			continue
		}
		emptied := maps.Clone(body)
		emptied[f.Name] = emptyValues()[f.Type]
		if r := p.tryCreate(v.Kind, emptied, p.rehearse); r.id != "" {
			p.expect(!f.Required, "a create with an empty %s is accepted", f.Name)
			expectUnreached("a create with an empty "+f.Name, r.touched)
			p.delete(r)
		}
	}
	r := p.create(v)
	for _, f := range v.Fields {
		if empty, canBeEmpty := emptyValues()[f.Type]; canBeEmpty && !f.ReadOnly && body[f.Name] != nil {
			before := p.settled()
			p.rehearse("PATCH", r.path, kind.Body{f.Name: empty})
			after := p.settled()
			p.expectNoWider(before, after, "an update with an empty "+f.Name)
			expectUnreached("an update with an empty "+f.Name, after.differing(before))
		}
	}
}

type verbRequest struct {
	method, path string
	body         kind.Body
}

// ownRequests returns the examples of a kind's own verbs. The descriptor has none for a custom kind.
func ownRequests(r *item) (all []verbRequest) {
	for _, verb := range r.kind.Verbs {
		if r.kind.Custom || slices.Contains([]string{resource.Create, resource.Update, resource.Delete}, verb.Name) {
			continue
		}
		request := verbRequest{method: "POST", path: r.path + "/" + verb.Name}
		if verb.Body != nil {
			request.body = verb.Body.Example
		}
		all = append(all, request)
	}
	return all
}

// checkFreeze expects a frozen project to refuse every change, and each of them to work afterwards.
func checkFreeze(p *project, v variant) {
	r := p.create(v)
	requests := append(ownRequests(r),
		verbRequest{"PATCH", r.path, kind.Body{"name": r.name + "-renamed"}},
		verbRequest{"DELETE", r.path, nil},
		verbRequest{"POST", p.collection(v.Kind), p.bodyOf(v)},
	)
	scope := kind.Body{"scope": "project", "target": p.name, "reason": "test"}
	if v.OpsScope {
		scope = kind.Body{"scope": "all", "reason": "test"}
	}
	expectFrozen := func(request verbRequest) {
		freeze := p.ok("POST", "/v1/ops/freezes", scope)
		defer p.ok("DELETE", fmt.Sprint("/v1/ops/freezes/", freeze.resource["id"]), nil)
		got := p.rehearse(request.method, request.path, request.body)
		p.expect(got.refusal == "frozen", "%v in a frozen project: %s", request, got.text)
		p.ok("GET", p.collection(v.Kind), nil)
	}
	for _, request := range requests {
		expectFrozen(request)
		got := p.rehearse(request.method, request.path, request.body)
		p.expect(got.succeeded(), "%v after the freeze: %s", request, got.text)
	}
}

// checkDeletes deletes all that it can around a resource, including its parts and its project.
func checkDeletes(p *project, v variant) {
	empty := p.contents()
	r := p.create(v)
	for _, part := range slices.Concat(p.stored(p.id), p.stored(p.id.System())) {
		if part.Parent == r.id {
			got := p.rehearse("DELETE", p.collection(p.kindNamed(part.Kind))+"/"+part.ID, nil)
			p.expect(got.refusal != "", "its part %s can be deleted", part.ID)
		}
	}
	for _, f := range v.Fields {
		if f.Protects {
			p.update(r, kind.Body{f.Name: true})
			p.require(p.tryDelete(r).refusal == "deletion_protected", "%s does not prevent a delete", f.Name)
			p.require(p.rehearse("DELETE", r.path+"?force=true", nil).refusal != "", "%s does not prevent a forced delete", f.Name)
			p.update(r, kind.Body{f.Name: false})
		}
	}
	for _, other := range slices.Backward(p.made) {
		if other != r {
			p.tryDelete(other)
		}
	}

	projectPath := "/v1/ops/projects/" + string(p.id)
	if v.OpsScope {
		p.ok("DELETE", projectPath, nil)
		p.delete(r) // It has outlived the project.
		p.expectUnchanged(empty, "the deleted resource")
		return
	}
	if p.rehearse("DELETE", projectPath, nil).succeeded() {
		p.expect(!v.HasJobs(), "its project can be deleted, although no job has deleted the resource")
	} else {
		for _, left := range slices.Backward(p.made) {
			if !left.isDeleted {
				p.delete(left)
			}
		}
		if v.KeepsDeleted {
			p.expect(p.rehearse("DELETE", projectPath, nil).refusal == "has_deleted", "its project can be deleted while it can be undeleted")
			projectPath += "?force=true"
		}
		p.ok("DELETE", projectPath, nil)
	}
	p.expectUnchanged(empty, "the deleted project")
	p.ok("POST", "/v1/ops/projects", kind.Body{"name": p.name, "org": "dev"})
	p.expect(!strings.Contains(p.ok("GET", p.collection(v.Kind), nil).text, r.id), "a new project of the same name lists it")
	p.expect(p.send("GET", r.path, nil).refusal != "", "a new project of the same name can read it")
}
