package main

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/databases"
)

// variant is the example of a kind. If field is set, it is the example changed so that it has that reference.
type variant struct {
	kind.Kind
	field v1.KindField
}

func targetKindOf(f v1.KindField) string { return cmp.Or(f.Ref, f.Names) }

func holdsData(k kind.Kind) bool {
	return len(k.CopyOf) > 0 || k.HasJobs() && k.Discards(k.JobKind(resource.Delete), 0, false, resource.Resource{})
}

// project has one variant of a kind, and what that refers to.
type project struct {
	*lab
	name, path string
	id         hcp.ProjectID
	made       []*item
	targets    map[string]*item // by the field that refers to them
	settledAt  int              // the count of requests then
}

// item is a resource, a VM or a zone.
type item struct {
	kind           kind.Kind
	id, name, path string
	created        reply
	isDeleted      bool
	companions     []*item
	// own is what its create has added to the providers, and touched also has what that has changed.
	own, touched contents
}

func (l *lab) newProject() *project {
	l.projects++
	name := fmt.Sprintf("lab%02d", l.projects)
	id := l.ok("POST", "/v1/ops/projects", kind.Body{"name": name, "org": "dev"}).resource["id"].(string)
	return &project{lab: l, name: name, path: "/v1/projects/" + name, id: hcp.ProjectID(id), targets: map[string]*item{}}
}

func (p *project) kindNamed(name string) kind.Kind {
	switch name {
	case kind.VM:
		return kind.Kind{Kind: v1.Kind{Name: name, Plural: "vms", Example: kind.Body{"image": "tiny", "flavor": "tiny"}}}
	case "zone":
		return kind.Kind{Kind: v1.Kind{Name: name, Plural: "zones", OpsScope: true, TenantsRead: true, Example: kind.Body{"region": "local"}}}
	}
	k, isRegistered := p.kinds.Named(name)
	p.require(isRegistered, "there is no kind %s", name)
	return k
}

func (p *project) collection(k kind.Kind) string {
	if k.OpsScope {
		return "/v1/ops/" + k.Plural
	}
	return p.path + "/" + k.Plural
}

// unique keeps the scenarios apart, which share the names of an operator-scope kind.
func (p *project) unique(k kind.Kind, name string) string {
	if k.OpsScope {
		return fmt.Sprintf("%s-%x", name, p.name)
	}
	return name
}

// example returns the body of a create, after creating what it refers to. A URL becomes that of the lab, so that no
// request leaves it, and a domain becomes the project's own.
func (p *project) example(k kind.Kind, name string) kind.Body {
	body := kind.Body{"name": name}
	for field, value := range k.Example {
		body[field] = value
		if text, isText := value.(string); isText && strings.Contains(text, "://") {
			body[field] = p.hookURL
		} else if isText {
			body[field] = strings.ReplaceAll(text, ".example.", "."+p.name+".example.")
		} else if field == "domains" {
			body[field] = []any{"shop." + p.name + ".example.com"}
		}
	}
	if k.Name == kind.VM {
		body["networks"] = []string{p.target("subnet", "web").id}
	} else if k.Name == "vpc" && strings.HasPrefix(name, "extra") { // A peer must not overlap.
		body["cidr"] = "10.1.0.0/16"
	} else if k.Name == "price-list" { // Each period precedes all others, which may have lost their end.
		year := 9000 - 100*p.projects - len(p.made)
		body["valid_from"], body["valid_until"] = fmt.Sprint(year, "-01-01"), fmt.Sprint(year, "-02-01")
	}
	for _, f := range k.Fields {
		if list, isList := body[f.Name].([]any); isList && targetKindOf(f) != "" {
			p.refer(body, f, list[0].(string))
		} else if name, isSet := body[f.Name].(string); isSet && targetKindOf(f) != "" && !f.IsAddress(name) {
			p.refer(body, f, name)
		}
	}
	return body
}

// refer sets a reference in a body.
func (p *project) refer(body kind.Body, f v1.KindField, name string) {
	target := p.target(targetKindOf(f), p.unique(p.kindNamed(targetKindOf(f)), name))
	p.targets[f.Name], body[f.Name] = target, target.name
	if f.Type == v1.FieldStrings {
		body[f.Name] = []string{target.name}
	}
}

// target returns a resource, and creates it if necessary. If its example cannot exist twice, it returns the first.
func (p *project) target(kindName, name string) *item {
	k := p.kindNamed(kindName)
	if k.Name == "zone" {
		id := p.ok("GET", p.collection(k)+"/local", nil).resource["id"].(string)
		return &item{kind: k, id: id, name: "local", path: p.collection(k) + "/" + id}
	}
	others := slices.DeleteFunc(slices.Clone(p.made), func(r *item) bool { return r.kind.Name != kindName || r.isDeleted })
	if i := slices.IndexFunc(others, func(r *item) bool { return r.name == name }); i >= 0 {
		return others[i]
	}
	r := p.tryCreate(k, p.example(k, name), p.do)
	if r.id == "" {
		p.require(len(others) > 0, "the example of %s is refused: %s", kindName, r.created.text)
		return others[0]
	}
	return r
}

// tryCreate returns an item without an ID if the request is refused.
func (p *project) tryCreate(k kind.Kind, body kind.Body, send func(method, path string, body kind.Body) reply) *item {
	before := p.settled()
	r := &item{kind: k, name: body["name"].(string), created: send("POST", p.collection(k), body)}
	p.require(r.created.failure == "", "the create of %s has failed: %s", k.Name, r.created.text)
	if r.created.refusal == "" {
		r.id = r.created.resource["id"].(string)
		r.path = p.collection(k) + "/" + r.id
		p.made = append(p.made, r)
		after := p.settled()
		r.own, r.touched = after.without(before), after.differing(before)
		p.addCompanions(r)
	}
	return r
}

// addCompanions lists the resources that HCP has created along with r and that outlive it, such as a database's archive.
func (p *project) addCompanions(r *item) {
	for _, stored := range p.stored(p.id) {
		if k := p.kindNamed(stored.Kind); stored.Labels[k.ReservedLabel] == r.id {
			isPart := func(key string) bool {
				return slices.ContainsFunc(stored.Parts, func(p resource.Part) bool { return p.ID == key })
			}
			companion := &item{kind: k, id: stored.ID, name: stored.Name, path: p.collection(k) + "/" + stored.ID, own: r.own.filter(isPart)}
			r.companions = append(r.companions, companion)
			p.made, r.own = append(p.made, companion), r.own.without(companion.own)
		}
	}
}

// bodyOf returns the body of a variant. A reference that the example lacks may take the place of its optional fields.
func (p *project) bodyOf(v variant) kind.Body {
	if v.field.Edge == hcp.EdgeBacksUp { // It takes the place of the example's VM, whose address a share could get in a copy.
		body := kind.Body{"name": p.unique(v.Kind, "subject")}
		p.refer(body, v.field, "extra")
		return body
	}
	body := p.example(v.Kind, p.unique(v.Kind, "subject"))
	if v.field.Name == "" || body[v.field.Name] != nil && !v.field.IsAddress(body[v.field.Name]) {
		return body
	}
	p.refer(body, v.field, "extra")
	if v.field.Name == "registry_secret" {
		body["registry_username"] = "robot"
	}
	for _, omitted := range append([]string{""}, slices.Sorted(maps.Keys(v.Example))...) {
		candidate := maps.Clone(body)
		delete(candidate, omitted)
		if p.send("POST", p.collection(v.Kind)+"?dry_run=true", candidate).refusal == "" {
			return candidate
		}
	}
	for _, f := range v.Fields {
		if !f.Required && f.Name != v.field.Name {
			delete(body, f.Name)
		}
	}
	return body // If this is refused too, its create reports the error.
}

// create creates the resource under test.
func (p *project) create(v variant) *item {
	r := p.tryCreate(v.Kind, p.bodyOf(v), p.rehearse)
	p.require(r.id != "", "the example is refused: %s", r.created.text)
	isInGuest := v.Name == databases.KindLogical
	p.expect(!holdsData(v.Kind) || isInGuest || len(r.own) > 0, "it holds data, but the lab's providers have none of it")
	return r
}

// declared describes what the project's resources are meant to be.
func (p *project) declared() (text string) {
	for _, r := range slices.Concat(p.stored(p.id), p.stored("")) {
		if r.Project != "" || slices.ContainsFunc(p.made, func(own *item) bool { return own.id == r.ID }) {
			text += fmt.Sprintln(r.ID, r.Name, r.Generation, r.State == hcp.ResourceDeleting, string(r.Spec))
		}
	}
	return text
}

// rehearse is do after a dry run, which must change nothing and predict the response. A refusal must change nothing
// either, and no request may remove the data of a resource that it does not name.
func (p *project) rehearse(method, path string, body kind.Body) reply {
	request, before, declared := fmt.Sprint(method, " ", path, " ", body), p.settled(), p.declared()
	address, query, _ := strings.Cut(path, "?")
	dry := p.send(method, address+"?"+strings.TrimPrefix(query+"&dry_run=true", "&"), body)
	p.expectUnchanged(before, "the dry run of "+request)
	p.expect(p.declared() == declared, "the dry run of %s has changed the store", request)

	r := p.do(method, path, body)
	p.expect(dry.refusal == r.refusal, "the dry run of %s says %s, but the real call says %s", request, dry.text, r.text)
	if r.refusal != "" {
		p.expectUnchanged(before, "the refused "+request)
		p.expect(p.declared() == declared, "the refused %s has changed the store", request)
	} else if k, isResource := p.kinds.OfID(fmt.Sprint(r.resource["id"])); isResource {
		for _, f := range append(slices.Clip(k.Fields), v1.KindField{Name: "name"}) {
			predicted, got := dry.resource[f.Name], r.resource[f.Name]
			isPredicted := f.ReadOnly || f.Secret || reflect.DeepEqual(predicted, got) // A status may derive from a new ID.
			p.expect(isPredicted, "the dry run of %s has %s %v, not %v", request, f.Name, predicted, got)
		}
	}

	after := p.settled()
	for _, other := range p.made {
		lost := other.own.without(after)
		if strings.HasPrefix(address, other.path) {
			other.own, other.isDeleted = other.own.without(lost), other.isDeleted || method == "DELETE" && r.succeeded()
		} else if holdsData(other.kind) {
			p.expect(len(lost) == 0, "%s has removed the data of %s: %v", request, other.id, lost)
		}
	}
	return r
}

func (p *project) update(r *item, body kind.Body) {
	got := p.rehearse("PATCH", r.path, body)
	p.require(got.succeeded(), "the update %v of %s: %s", body, r.id, got.text)
}

func (p *project) rename(r *item, name string) {
	if r.kind.Name == "zone" {
		zone := p.ok("GET", r.path, nil).resource
		p.ok("PUT", r.path, kind.Body{"name": name, "region": zone["region"], "members": zone["members"]})
	} else {
		p.update(r, kind.Body{"name": name})
	}
	r.name = name
}

func (p *project) tryDelete(r *item) reply {
	if r.kind.Name == kind.VM {
		return p.rehearse("DELETE", r.path+"?now=true", nil)
	}
	return p.rehearse("DELETE", r.path, nil)
}

func (p *project) delete(r *item) {
	got := p.tryDelete(r)
	p.require(got.succeeded(), "the delete of %s: %s", r.id, got.text)
}
