package catalog

import (
	"context"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Ref reads a reference to a resource of an LRN type. An LRN becomes its ID, and a name or ID stays. An LRN of another
// type, project, service or region is not found, unless the cloud has that region. project is empty for an operator.
func Ref(ctx context.Context, store persistence.Store, project hcp.ProjectID, value, typ string) (string, error) {
	value = norm.NFC.String(value)
	if !hcp.LooksLikeLRN(value) {
		return value, nil
	}
	l, err := hcp.ParseLRN(value)
	if err != nil {
		return "", err
	}
	if l.Kind() == typ && (project == "" || l.Project == "" || l.Project == project) {
		if err := checkRegion(ctx, store, project, l); err != nil {
			return "", err
		}
		if isElsewhere, err := IsElsewhere(ctx, store, project, l); err != nil || !isElsewhere {
			return l.ID, err
		}
	}
	if typ == "vm" {
		typ = "VM"
	}
	return "", hcp.NotFound(typ)
}

// InField adds to an error about a reference the field that holds the reference.
func InField(err error, pointer string) error {
	e := hcp.AsError(err)
	if e == nil || e.Code != hcp.CodeNotFound && e.Code != hcp.CodeInvalidRequest {
		return err
	}
	named := *e
	named.Fields = []hcp.FieldError{{Pointer: pointer, Reason: e.Reason, Detail: e.Message}}
	return &named
}

// Resolve finds the record that a field of a body refers to. The error names the field.
func (t *Table[T]) Resolve(ctx context.Context, project hcp.ProjectID, value, typ, pointer string) (T, error) {
	var r Row[T]
	ref, err := Ref(ctx, t.store, project, value, typ)
	if err == nil {
		r, err = t.Find(ctx, ref)
	}
	return r.Value, InField(err, pointer)
}

// NameInProject is the stored name of a record whose name is unique only in its project.
func NameInProject(project hcp.ProjectID, name string) string { return string(project) + "/" + name }

// Group finds a placement group of a project, given its name, ID or LRN.
func (c *Catalog) Group(ctx context.Context, project hcp.ProjectID, value string) (Row[hcp.PlacementGroup], error) {
	ref, err := Ref(ctx, c.Groups.store, project, value, "placement-group")
	if err != nil {
		return Row[hcp.PlacementGroup]{}, err
	}
	if !hcp.IsID(hcp.KindPlacementGroup, ref) {
		ref = NameInProject(project, ref)
	}
	r, err := c.Groups.Find(ctx, ref)
	if err == nil && r.Value.Project != project {
		err = hcp.NotFound("placement group")
	}
	return r, err
}

// NetworksOf returns the networks that a project can see and use. project is empty for an operator.
func (c *Catalog) NetworksOf(ctx context.Context, project hcp.ProjectID) ([]Row[hcp.Network], error) {
	rows, err := c.Networks.List(ctx)
	return slices.DeleteFunc(slices.Clone(rows), func(r Row[hcp.Network]) bool { return r.Value.IsHiddenFrom(project) }), err
}
