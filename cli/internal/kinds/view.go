package kinds

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/text/money"
)

var kindListing = command.Listing[v1.Kind]{
	Noun: "kinds", Name: func(k v1.Kind) string { return k.Name },
	Columns: []command.Column[v1.Kind]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, k v1.Kind) string { return k.Name }},
		{Head: "TYPE", Keep: true, Cell: func(_ *command.App, k v1.Kind) string { return k.Type }},
		{Head: "VERBS", Cell: func(_ *command.App, k v1.Kind) string {
			var verbs []string
			for _, v := range k.Verbs {
				verbs = append(verbs, v.Name)
			}
			return strings.Join(verbs, ",")
		}},
		{Head: "SUMMARY", Cell: func(_ *command.App, k v1.Kind) string { return k.Summary }},
		{Head: "QUOTA", IsWide: true, Cell: func(_ *command.App, k v1.Kind) string { return display.JoinWords(k.Quota) }},
	},
}

// listing shows the fields that the descriptor marks as columns. -o wide adds the others, except the contents of files,
// nested fields and the secrets that users set.
func listing(k command.Kind) command.Listing[v1.Resource] {
	type col = command.Column[v1.Resource]
	columns := []col{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, r v1.Resource) string { return r.Name }},
		{Head: "STATE", State: true, Keep: true, IsWide: !k.HasJobs(), Cell: resourceState},
	}
	if len(k.Phases) > 0 {
		columns = append(columns, col{Head: "PHASE", Keep: true, Cell: func(_ *command.App, r v1.Resource) string { return r.Phase }})
	}
	names := referenceNames{}
	for _, f := range k.Fields {
		if f.Column || !f.File && f.Fields == nil && (!f.Secret || f.Once && f.ReadOnly) {
			columns = append(columns, col{Head: display.Upper(strings.ReplaceAll(f.Name, "_", " ")), IsWide: !f.Column, Keep: f.Ref != "",
				Right: f.Type == v1.FieldInteger, Cell: func(a *command.App, r v1.Resource) string { return names.cell(a, r, f) }})
		}
	}
	columns = append(columns,
		col{Head: "AGE", Keep: true, Cell: func(a *command.App, r v1.Resource) string { return a.When(r.CreatedAt) }},
		col{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, r v1.Resource) string { return r.ID }},
		col{Head: "OWNER", IsWide: true, Cell: func(_ *command.App, r v1.Resource) string { return r.Owner }},
		col{Head: "LABELS", IsWide: true, Cell: func(_ *command.App, r v1.Resource) string { return display.LabelText(r.Labels) }})
	if k.HasJobs() {
		columns = append(columns, col{Head: "LAST JOB", IsWide: true, Cell: func(_ *command.App, r v1.Resource) string {
			return command.LastJobText(r.LastJob)
		}})
	}
	head := display.Upper(strings.ReplaceAll(k.HealthField(), "_", " "))
	columns = append(columns, command.HealthColumn(head, v1.Resource.Assessment))
	return command.Listing[v1.Resource]{Noun: k.PluralNoun(), Name: command.ResourceRef, Columns: columns}
}

// objectListing shows the objects of a nested field or a read.
func objectListing(name string, fields []v1.KindField) command.Listing[map[string]any] {
	l := command.Listing[map[string]any]{Noun: name, Name: func(map[string]any) string { return name }}
	for _, f := range fields {
		l.Columns = append(l.Columns, command.Column[map[string]any]{
			Head: strings.ToUpper(cmp.Or(f.Label, f.Name)), Keep: true, Right: f.Type == v1.FieldInteger,
			Cell: func(_ *command.App, object map[string]any) string {
				if f.Type == v1.FieldBoolean {
					return display.YesNo(object[f.Name] == true)
				}
				return strings.Join(command.FieldItems(object[f.Name]), ",")
			},
		})
	}
	return l
}

var conditionListing = command.Listing[hcp.Condition]{
	Noun: "conditions", Name: func(c hcp.Condition) string { return c.Type },
	Columns: []command.Column[hcp.Condition]{
		{Head: "TYPE", Keep: true, Cell: func(_ *command.App, c hcp.Condition) string { return c.Type }},
		{Head: "REASON", Keep: true, Cell: func(_ *command.App, c hcp.Condition) string { return c.Reason }},
		{Head: "AGE", Keep: true, Cell: func(a *command.App, c hcp.Condition) string { return a.When(c.Since) }},
		{Head: "MESSAGE", Keep: true, Cell: func(_ *command.App, c hcp.Condition) string { return c.Message }},
	},
}

// referenceNames has the names of the resources that a table refers to, by project and kind, and then by ID.
type referenceNames map[string]map[string]string

// cell returns a field's value for a table.
func (n referenceNames) cell(a *command.App, r v1.Resource, f v1.KindField) string {
	if f.Type == v1.FieldBoolean {
		return display.YesNo(r.Fields[f.Name] == true)
	}
	return strings.Join(n.items(a, r, f), ",")
}

// items returns a field's values, with references by name. It keeps the ID if the target was deleted or cannot be read.
func (n referenceNames) items(a *command.App, r v1.Resource, f v1.KindField) []string {
	items := command.FieldItems(r.Fields[f.Name])
	if f.Money && len(items) == 1 && a.IsForPeople() {
		return []string{money.Round(items[0])}
	}
	for i := 0; i < len(items) && f.Ref != "" && a.IsForPeople(); i++ {
		key := string(r.Project) + "/" + f.Ref
		if n[key] == nil {
			n[key] = namesOfKind(a, r.LRN, f.Ref)
		}
		items[i] = cmp.Or(n[key][items[i]], items[i])
	}
	return items
}

// namesOfKind maps IDs to names with one request, in the project of an LRN.
func namesOfKind(a *command.App, lrn, kind string) map[string]string {
	names := map[string]string{}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if k, _ := a.Kind(kind); k.OpsScope {
		if isOps, _ := a.IsOps(); isOps || k.TenantsRead { // A refusal would leave an audit row.
			all, _ := k.List(ctx, client.ListResources{}, 1000)
			for _, r := range all {
				names[r.ID] = r.Name
			}
		}
		return names
	}
	p, err := a.ProjectFor(lrn)
	if err != nil {
		return names
	}
	page, _ := p.SearchResources(ctx, client.SearchResources{Kinds: []string{kind}, PageSize: 1000})
	for _, r := range page.Items {
		names[r.ID] = r.Name
		if r.State == string(hcp.StateBinned) { // Its name may belong to another VM.
			names[r.ID] += " (in recycle bin)"
		}
	}
	return names
}

// resourceState is a resource's state in a table, which would otherwise show settings that are not in force.
func resourceState(_ *command.App, r v1.Resource) string {
	if slices.ContainsFunc(r.Conditions, func(c hcp.Condition) bool { return c.Type == "missing" }) {
		return string(r.State) + " (missing)"
	}
	if len(r.Withheld) > 0 {
		return string(r.State) + " (permissions withheld)"
	}
	return string(r.State)
}
