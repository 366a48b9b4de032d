package resources

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// listing declares two data sources: one for a single object, and one for all.
// A token works either on the operator's routes or on a project's, so they use the routes that fit the token.
type listing struct {
	name, noun string
	note       string // It is added to the documentation of both.
	fields     []object.Field
	inZones    bool // The attribute zone narrows the search.

	get  object.ReadFunc
	list func(ctx context.Context, s *session.Session) ([]object.Values, error)
	// These are nil if only operators can read the objects.
	tenantGet  func(ctx context.Context, p *client.Project, key object.Values) (object.Values, error)
	tenantList func(ctx context.Context, p *client.Project) ([]object.Values, error)
}

func (l listing) queries() []object.Query {
	t := object.Type{Name: l.name, Noun: l.noun, Fields: l.fields, Read: l.readOne}
	all := object.Query{Name: l.name + "s", Noun: l.noun + "s", Doc: "Lists " + l.noun + "s.", Read: l.readAll, Fields: []object.Field{
		{Name: l.name + "s", Kind: object.Objects, Use: object.Computed, Fields: object.Outputs(t.Attributes()...), Doc: "The " + l.noun + "s."}}}
	if l.inZones {
		t.Parents = []string{"zone"}
		all.Fields = append(all.Fields, object.Field{Name: "zone", Doc: "List only those in this zone, given by name, ID or LRN."})
	}
	queries := []object.Query{t.Query(), all}
	for i := range queries {
		q := &queries[i]
		if l.tenantGet == nil {
			q.Doc += " It requires an operator token." + l.note
			continue
		}
		q.Doc += " It works with a tenant token and with an operator token." + l.note
		q.Fields = append(q.Fields, object.Field{Name: "project",
			Doc: "With a tenant token, the name, ID or LRN of the project. Defaults to the provider's project."})
	}
	return queries
}

// project returns nil if the operator's routes apply.
func (l listing) project(ctx context.Context, s *session.Session, config object.Values) (*client.Project, error) {
	if l.tenantGet == nil {
		return nil, nil
	}
	caller, err := s.WhoAmI(ctx)
	switch project := cmp.Or(config.String("project"), s.DefaultProject); {
	case err != nil:
		return nil, err
	case caller.Scope == hcp.ScopeOps && config["project"] != nil:
		return nil, errors.New("an operator token cannot read what one project sees; remove project, or use a tenant token")
	case caller.Scope == hcp.ScopeOps:
		return nil, nil
	case project == "":
		return nil, errors.New("no project is selected; set project here or in the provider block, or set HCP_PROJECT")
	default:
		return s.Project(project), nil
	}
}

func (l listing) readOne(ctx context.Context, s *session.Session, key object.Values) (read object.Values, err error) {
	switch p, projectErr := l.project(ctx, s, key); {
	case projectErr != nil:
		return nil, projectErr
	case p == nil:
		read, err = l.get(ctx, s, key)
	default:
		read, err = l.tenantGet(ctx, p, key)
	}
	delete(read, "project") // That of a captured image is not the argument.
	return read, err
}

func (l listing) readAll(ctx context.Context, s *session.Session, config object.Values) (object.Values, error) {
	p, err := l.project(ctx, s, config)
	if err != nil {
		return nil, err
	}
	var items []object.Values
	if p == nil {
		items, err = l.list(ctx, s)
	} else {
		items, err = l.tenantList(ctx, p)
	}
	if err == nil && config["zone"] != nil {
		items, err = inZone(ctx, s.Ops(), p, config.String("zone"), items)
	}
	for _, item := range items { // The API omits zero values, and a null would break a condition in a for expression.
		for _, f := range l.fields {
			if zero, ok := map[object.Kind]any{object.Int: 0, object.Bool: false}[f.Kind]; ok && item[f.Name] == nil {
				item[f.Name] = zero
			}
		}
	}
	return object.Values{l.name + "s": items}, err
}

// inZone reads the zone through the project, or as an operator if that is nil.
func inZone(ctx context.Context, ops *client.Ops, p *client.Project, ref string, items []object.Values) (_ []object.Values, err error) {
	var zone object.Values
	if p == nil {
		zone, err = object.From(ops.GetZone(ctx, ref))
	} else {
		zone, err = object.From(p.GetZone(ctx, ref))
	}
	return slices.DeleteFunc(items, func(item object.Values) bool { return item["zone"] != zone["name"] }), err
}

// valuesOf converts an API response, and adds or replaces attributes.
func valuesOf(response any, more object.Values) object.Values {
	v, _ := object.From(response, nil)
	maps.Copy(v, more)
	return v
}

func plainValues[T any](response T) object.Values { return valuesOf(response, nil) }

func pageValues[T any](page v1.Page[T], convert func(T) object.Values) []object.Values {
	items := make([]object.Values, len(page.Items))
	for i, item := range page.Items {
		items[i] = convert(item)
	}
	return items
}

func capabilityFields() []object.Field {
	return []object.Field{
		{Name: "capabilities", Kind: object.Set, Doc: "The supported capabilities, such as `snapshot` and `uefi`."},
		{Name: "missing_capabilities", Kind: object.Map, Doc: "The reason for each capability that is not supported."},
	}
}

func capabilityValues(all hcp.Capabilities) object.Values {
	supported, missing := []hcp.Capability{}, map[hcp.Capability]string{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if all.Has(name) {
			supported = append(supported, name)
		} else {
			missing[name] = all[name].Reason
		}
	}
	return object.Values{"capabilities": supported, "missing_capabilities": missing}
}
