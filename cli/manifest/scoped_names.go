package manifest

import (
	"context"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// The identity of a resource whose kind has v1.KindField.ScopesName is its qualified name, PARENT/NAME.

// Scope returns the field within whose target the name is unique, and the kind of that target.
func (r Resource) Scope() (field string, parent v1.Kind, isScoped bool) {
	f, isScoped := r.Kind.NameScope()
	parent, _ = r.target(f)
	return f.Name, parent, isScoped
}

// identity returns the name, after that of the parent if the kind has scoped names.
func (d Document) identity() string {
	if spec, isRegistered := d.Spec.(*Resource); isRegistered {
		if field, _, isScoped := spec.Scope(); isScoped {
			parent, _ := spec.Fields[field].(string)
			return idIn(parent) + "/" + d.Meta.Name
		}
	}
	return d.Meta.Name
}

// unqualify removes the parent from a qualified metadata.name.
func (d *Document) unqualify(spec *Resource) error {
	field, _, isScoped := spec.Scope()
	parent, name, isQualified := strings.Cut(d.Meta.Name, "/")
	if !isScoped || !isQualified {
		return nil
	}
	if want, _ := spec.Fields[field].(string); parent != idIn(want) {
		return hcp.Errorf(hcp.CodeInvalidRequest, "bad_document", "metadata.name begins with %s, but spec.%s is %s; make them equal",
			parent, field, want)
	}
	d.Meta.Name, spec.isQualified = name, true
	return nil
}

// identity is Document.identity for a stored resource. It has the parent's ID if that has not been read.
func (in *inventory) identity(k v1.Kind, r v1.Resource) string {
	f, isScoped := k.NameScope()
	if !isScoped {
		return r.Name
	}
	parent, _ := r.Fields[f.Name].(string)
	return in.name(reference{v1.Kind{Name: f.Ref}, parent}) + "/" + r.Name
}

// listScoped lists the kinds with scoped names that a spec is of or refers to, each after the kind of its parents.
// Only a whole list shows which names are ambiguous.
func (in *inventory) listScoped(ctx context.Context, spec *Resource) error {
	for _, k := range spec.registry {
		_, parent, isScoped := Resource{Kind: k, registry: spec.registry}.Scope()
		isReferred := slices.ContainsFunc(spec.Kind.Fields, func(f v1.KindField) bool { return f.Ref == k.Name })
		if !isScoped || k.Name != spec.Kind.Name && !isReferred {
			continue
		}
		for _, k := range []v1.Kind{parent, k} {
			if c := in.of(k); c.isListed || c.err != nil {
				continue
			}
			if err := in.list(ctx, k); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadWithoutParent lets the server resolve the identity of a document if the caller may not read the names of parents.
func (in *inventory) loadWithoutParent(ctx context.Context, d Document) error {
	spec := d.Spec.(*Resource)
	if _, parent, isScoped := spec.Scope(); !isScoped || in.of(parent).err == nil || in.of(spec.Kind).err != nil {
		return nil
	}
	found, err := in.get(ctx, reference{spec.Kind, d.identity()})
	if err == nil {
		in.of(spec.Kind).byRef[d.identity()] = &found
	} else if passing(ctx, err) {
		return err
	}
	return nil
}

// indexScoped lets the qualified names of the listed resources find them, and a bare name only if it is unambiguous.
func (in *inventory) indexScoped(k v1.Kind) {
	f, isScoped := k.NameScope()
	if !isScoped {
		return
	}
	c := in.of(k)
	for _, r := range c.listed {
		parent, _ := r.Fields[f.Name].(string)
		c.byRef[in.identity(k, r)], c.byRef[parent+"/"+r.Name] = &r, &r
		if other := c.byRef[r.Name]; other != nil && other.ID != r.ID {
			c.byRef[r.Name] = nil
		}
	}
}

// namesakes returns the qualified names of the resources that have the name of a document whose own resource does not
// exist, and that no document declares. Without a qualified name, the document may mean one of them.
func (w *World) namesakes(c *resourceChange) (names []string) {
	field, _, isScoped := c.spec.Scope()
	if !isScoped || c.now != nil || c.spec.isQualified || c.inventory == nil {
		return nil
	}
	for _, r := range c.inventory.of(c.spec.Kind).listed {
		if r.Name != c.Name || r.State == hcp.ResourceDeleting {
			continue
		}
		parent, _ := r.Fields[field].(string)
		identity := c.inventory.identity(c.spec.Kind, r)
		if w.declared[thing(c.Kind, c.Project, identity)] == nil && w.declared[thing(c.Kind, c.Project, parent+"/"+r.Name)] == nil {
			names = append(names, identity)
		}
	}
	return names
}

// refuseMove refuses a document that may have been moved to another parent. A create would leave the old resource in force.
func (c *resourceChange) refuseMove(old string) Change {
	field, _, _ := c.spec.Scope()
	oldParent, _, _ := strings.Cut(old, "/")
	c.fixed(field, oldParent, c.spec.Fields[field].(string))
	return c.refuse(hcp.AsError(c.Refused).WithHint("to move it, first run hcpctl " + c.spec.Kind.Name + " delete " + old +
		"; to add another one with this name, set metadata.name to " + c.Document.identity()))
}
