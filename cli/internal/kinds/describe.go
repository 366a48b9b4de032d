package kinds

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

var referrerListing = command.Listing[v1.ResourceSummary]{
	Noun: "resources", Name: func(r v1.ResourceSummary) string { return r.ID },
	Columns: []command.Column[v1.ResourceSummary]{
		{Head: "KIND", Keep: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.Kind }},
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.Name }},
		{Head: "STATE", State: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.State }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, r v1.ResourceSummary) string { return r.ID }},
	},
}

// describer prints the resources of one describe command.
type describer struct {
	ctx   context.Context
	kind  command.Kind
	names referenceNames
}

// describe prints the fields of a resource, a table for each kind that belongs to it, and what else refers to it.
func (d describer) describe(a *command.App, r v1.Resource) error {
	if err := d.describeFields(a, r); err != nil || d.kind.OpsScope { // Only projects have a graph.
		return err
	}
	referrers, err := a.Referrers(d.ctx, r.LRN)
	if err != nil {
		a.Warn("cannot list the resources that refer to " + r.Name + ": " + a.About("", "", "").Failed(err).Message)
		return nil
	}
	for _, descriptor := range a.Kinds {
		k := command.Kind{Kind: descriptor, App: a}
		if !slices.ContainsFunc(referrers, func(s v1.ResourceSummary) bool { return s.Kind == k.Name }) {
			continue // There are none, or a request for them would be denied.
		}
		parts, err := d.partsOf(r, k)
		if err != nil {
			return a.About(k.Name, "", "list").Failed(err)
		}
		if err := printSection(a, k.PluralNoun(), listing(k), parts); err != nil {
			return err
		}
		referrers = slices.DeleteFunc(referrers, func(s v1.ResourceSummary) bool {
			return slices.ContainsFunc(parts, func(part v1.Resource) bool { return part.ID == s.ID })
		})
	}
	slices.SortFunc(referrers, func(x, y v1.ResourceSummary) int {
		return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Name, y.Name))
	})
	return printSection(a, "used by", referrerListing, referrers)
}

// describeFields prints a line for each field, and a table for the conditions and for each list of objects.
func (d describer) describeFields(a *command.App, r v1.Resource) error {
	shown := r
	shown.Fields, shown.Conditions = maps.Clone(r.Fields), nil
	for _, f := range d.kind.Fields {
		if f.Type == v1.FieldObjects {
			delete(shown.Fields, f.Name)
		} else if r.Fields[f.Name] != nil && (f.Ref != "" || f.Type == v1.FieldMap || f.Money) {
			shown.Fields[f.Name] = d.names.items(a, r, f)
		}
	}
	if err := command.DescribeLabelled(a, shown, d.kind.Fields); err != nil {
		return err
	}
	for _, f := range d.kind.Fields {
		var objects []map[string]any
		items, _ := r.Fields[f.Name].([]any)
		for _, item := range items {
			if object, isObject := item.(map[string]any); isObject {
				objects = append(objects, object)
			}
		}
		if err := printSection(a, cmp.Or(f.Label, f.Name), objectListing(f.Name, f.Fields), objects); err != nil {
			return err
		}
	}
	return printSection(a, "conditions", conditionListing, r.Conditions)
}

// partsOf returns the resources of kind k that belong to r.
func (d describer) partsOf(r v1.Resource, k command.Kind) ([]v1.Resource, error) {
	i := slices.IndexFunc(k.Fields, func(f v1.KindField) bool { return f.Ref == d.kind.Name && f.Edge == hcp.EdgeBelongsTo })
	if i < 0 {
		return nil, nil
	}
	resources, err := k.Resources(r.LRN)
	if err != nil {
		return nil, err
	}
	l := client.ListResources{Fields: map[string]string{k.Fields[i].Name: r.ID}, OrderBy: "name", PageSize: command.PageSize(0)}
	return command.Collect(resources.All(d.ctx, l), 0)
}

// printSection prints a table with a title, unless it is empty.
func printSection[T any](a *command.App, title string, l command.Listing[T], items []T) error {
	if len(items) == 0 {
		return nil
	}
	if err := a.Write([]byte("\n" + strings.ToUpper(title[:1]) + title[1:] + ":\n")); err != nil {
		return err
	}
	return command.PrintTable(a, l, items)
}
