package manifest

import (
	"context"
	"iter"
	"path"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// inventory caches the resources of registered kinds in one project.
type inventory struct {
	project *client.Project
	kinds   map[string]*collection // by v1.Kind.Name
	// candidates are by v1.KindField.Names. A kind that the caller may not list has no entry.
	candidates map[string]namedref.Candidates
}

// collection is what has been read of one kind.
type collection struct {
	byRef    map[string]*v1.Resource // by name and by ID; nil if the server has none
	listed   []v1.Resource           // oldest first
	isListed bool
	err      error // why the kind cannot be read
}

func newInventory(p *client.Project) *inventory {
	return &inventory{project: p, kinds: map[string]*collection{}, candidates: map[string]namedref.Candidates{}}
}

func (in *inventory) of(k v1.Kind) *collection {
	if in.kinds[k.Name] == nil {
		in.kinds[k.Name] = &collection{byRef: map[string]*v1.Resource{}}
	}
	return in.kinds[k.Name]
}

func (c *collection) add(r v1.Resource) { c.byRef[r.ID], c.byRef[r.Name] = &r, &r }

// fail records that the caller cannot read the kind. It returns any other error.
func (c *collection) fail(err error) error {
	if isUnsupported(err) || hcp.IsCode(err, hcp.CodeForbidden) {
		c.err = err
		return nil
	}
	return err
}

// isUnsupported reports whether the server is too old for a kind.
func isUnsupported(err error) bool {
	return err != nil && slices.Contains([]string{"no_route", "upgrade_incomplete"}, hcp.AsError(err).Reason)
}

// list reads all resources of a kind.
func (in *inventory) list(ctx context.Context, k v1.Kind) error {
	c := in.of(k)
	for r, err := range in.all(ctx, k) {
		if err != nil {
			return c.fail(err)
		}
		c.add(r)
		c.listed = append(c.listed, r)
	}
	c.isListed = true
	in.indexScoped(k)
	return nil
}

// all returns the resources of a kind. Of a VM it has only the ID and the name.
func (in *inventory) all(ctx context.Context, k v1.Kind) iter.Seq2[v1.Resource, error] {
	if k.Name != vmKind().Name {
		return in.project.Resources(k).All(ctx, client.ListResources{OrderBy: "created_at", PageSize: 1000})
	}
	return func(yield func(v1.Resource, error) bool) {
		for vm, err := range in.project.AllVMs(ctx, client.ListVMs{PageSize: 1000}) {
			if (err != nil || holdsName(vm)) && !yield(asResource(vm), err) {
				return
			}
		}
	}
}

// get does not find a VM that is in the recycle bin, because its name may belong to another.
func (in *inventory) get(ctx context.Context, r reference) (v1.Resource, error) {
	if r.kind.Name != vmKind().Name {
		found, _, err := in.project.Resources(r.kind).Get(ctx, r.ref)
		return found, err
	}
	vm, err := in.project.GetVM(ctx, r.ref)
	if err == nil && !holdsName(vm) {
		err = hcp.NotFound("VM")
	}
	return asResource(vm), err
}

func asResource(vm hcp.VMView) (r v1.Resource) {
	r.ID, r.Name = string(vm.ID), vm.Name
	return r
}

// stored returns a field of a resource as a spec would have it, without the VMs that have been deleted, and with the
// present name of a volume or zone. An omitted field has the value that HCP assigned, such as an IP address.
func (in *inventory) stored(r v1.Resource, f v1.KindField) any {
	value := storedValue(r, f)
	if f.AssignedIn != "" && value == "" {
		return typed(f, r.Fields[f.AssignedIn])
	}
	if id := in.resolvedID(r, f); id != "" && value != "" {
		return in.candidates[f.Names].Spell(id)
	}
	// A field that can be an address cannot be empty, so it keeps the ID of a deleted VM.
	if f.Ref != vmKind().Name || f.OrAddress || in.of(vmKind()).err != nil {
		return value
	}
	isDeleted := func(id string) bool { return in.find(reference{vmKind(), id}) == nil }
	if ids, isList := value.([]string); isList {
		return slices.DeleteFunc(ids, isDeleted)
	} else if isDeleted(value.(string)) {
		return ""
	}
	return value
}

// load reads the first few resources of a kind one by one, and then lists them all.
func (in *inventory) load(ctx context.Context, refs []reference) error {
	for _, r := range refs {
		c := in.of(r.kind)
		if _, isKnown := c.byRef[idIn(r.ref)]; isKnown || c.isListed || c.err != nil {
			continue
		}
		if len(c.byRef) >= 2*fewNames {
			if err := in.list(ctx, r.kind); err != nil {
				return err
			}
			continue
		}
		found, err := in.get(ctx, r)
		switch {
		case err == nil:
			c.add(found)
		case !isUnsupported(err) && (hcp.IsCode(err, hcp.CodeNotFound) || hcp.IsCode(err, hcp.CodeInvalidRequest)):
			c.byRef[r.ref] = nil
		case c.fail(err) != nil:
			return err
		}
	}
	return nil
}

// find returns a resource that has been read, or nil.
func (in *inventory) find(r reference) *v1.Resource {
	if in == nil { // The same plan creates the project.
		return nil
	}
	return in.of(r.kind).byRef[idIn(r.ref)]
}

// named is find for the identity of a document, which never stands for an ID.
func (in *inventory) named(k v1.Kind, identity string) *v1.Resource {
	if r := in.find(reference{k, identity}); r != nil && r.Name == path.Base(identity) {
		return r
	}
	return nil
}

// name returns the identity of a resource, or the reference itself if the resource is unknown.
func (in *inventory) name(r reference) string {
	if found := in.find(r); found != nil {
		return in.identity(r.kind, *found)
	}
	return r.ref
}

// withNames returns the value of a field with names in place of IDs and LRNs.
func (in *inventory) withNames(spec *Resource, f v1.KindField, value any) any {
	target, ok := spec.target(f)
	if !ok {
		return value
	}
	return mapReferences(value, func(ref string) string { return in.name(reference{target, ref}) })
}

// readResources reads the resources of the documents, and those that they refer to now or afterwards.
func (w *World) readResources(ctx context.Context, docs []Document) error {
	for _, d := range docs {
		p := w.projects[d.Meta.Project]
		if p == nil || p.err != nil {
			continue
		}
		in := p.resources
		if vm, ok := d.Spec.(*VM); ok {
			if err := in.loadOfVM(ctx, p.vms[d.Meta.Name], vm); err != nil {
				return err
			}
		}
		spec, ok := d.Spec.(*Resource)
		if !ok {
			continue
		}
		if err := in.listScoped(ctx, spec); err != nil {
			return err
		}
		if err := in.loadWithoutParent(ctx, d); err != nil {
			return err
		}
		if err := in.load(ctx, append(spec.references(spec.Fields), reference{spec.Kind, d.identity()})); err != nil {
			return err
		}
		if err := w.readCandidates(ctx, d, docs); err != nil {
			return err
		}
		now := in.named(spec.Kind, d.identity())
		if now == nil || skipReason(d, now) != "" {
			continue
		}
		if err := in.load(ctx, spec.references(now.Fields)); err != nil {
			return err
		}
		in.clearReplaced(ctx, spec, *now)
		if err := w.readPreview(ctx, in, d, *now); err != nil {
			return err
		}
	}
	return nil
}

// clearReplaced adds an empty value to a spec for each omitted field whose stored value excludes a declared one, as a
// rule's cidr excludes its remote_group. The server names such a field in the detail "clear" of a refused dry run.
// The plan reports any other error.
func (in *inventory) clearReplaced(ctx context.Context, spec *Resource, now v1.Resource) {
	for range spec.Kind.Fields {
		body := map[string]any{}
		for _, f := range in.differing(spec, now) {
			body[f.Name] = spec.Fields[f.Name]
		}
		omitted := slices.DeleteFunc(spec.settable(), func(f v1.KindField) bool {
			return spec.Fields[f.Name] != nil || now.Fields[f.Name] == nil || f.Default != nil || f.Immutable
		})
		if len(body) == 0 || len(omitted) == 0 {
			return
		}
		_, err := in.project.Resources(spec.Kind).Update(ctx, now.ID, body, client.IfAny(), client.DryRun())
		i := slices.IndexFunc(omitted, func(f v1.KindField) bool { return err != nil && hcp.AsError(err).Details["clear"] == f.Name })
		if i < 0 {
			return
		}
		spec.Fields[omitted[i].Name] = typed(omitted[i], nil)
	}
}

// preview is the response to a dry run of an update. Only the server knows how it normalizes a value.
type preview struct {
	resource v1.Resource
	err      error
}

// compares reports whether a field is a reference that can be compared without the server. Only the server knows the
// names of the operators' resources that the caller cannot read.
func (in *inventory) compares(spec *Resource, f v1.KindField) bool {
	target, _ := spec.target(f)
	return f.Names != "" || f.Ref != "" && !f.IsAddress(spec.Fields[f.Name]) && (!target.OpsScope || in.of(target).err == nil)
}

// readPreview sends the dry run if a value is spelled differently from the stored one.
func (w *World) readPreview(ctx context.Context, in *inventory, d Document, now v1.Resource) error {
	spec, body, isNeeded := d.Spec.(*Resource), map[string]any{}, false
	for _, f := range in.differing(spec, now) {
		if !in.isPending(spec, f) {
			body[f.Name], isNeeded = spec.Fields[f.Name], isNeeded || !in.compares(spec, f)
		}
	}
	if !isNeeded {
		return nil
	}
	body = namedref.Disambiguate(ctx, in.project, spec.Kind, body)
	result, err := in.project.Resources(spec.Kind).Update(ctx, now.ID, body, client.IfAny(), client.DryRun())
	w.previews[d.key()] = preview{result.Resource, err}
	if ctx.Err() != nil || hcp.IsCode(err, hcp.CodeRateLimited) {
		return err
	}
	return nil
}
