package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var kindListing = listing[v1.Kind]{
	noun: "kinds", name: func(k v1.Kind) string { return k.Name },
	columns: []column[v1.Kind]{
		{head: "NAME", keep: true, cell: func(_ *app, k v1.Kind) string { return k.Name }},
		{head: "TYPE", keep: true, cell: func(_ *app, k v1.Kind) string { return k.Type }},
		{head: "VERBS", cell: func(_ *app, k v1.Kind) string {
			var verbs []string
			for _, v := range k.Verbs {
				verbs = append(verbs, v.Name)
			}
			return strings.Join(verbs, ",")
		}},
		{head: "SUMMARY", cell: func(_ *app, k v1.Kind) string { return k.Summary }},
		{head: "QUOTA", isWide: true, cell: func(_ *app, k v1.Kind) string { return joinWords(k.Quota) }},
	},
}

// listing shows the fields that the descriptor marks as columns. -o wide adds the others, except the contents of files.
func (k kindCLI) listing() listing[v1.Resource] {
	type col = column[v1.Resource]
	columns := []col{
		{head: "NAME", keep: true, cell: func(_ *app, r v1.Resource) string { return r.Name }},
		{head: "STATE", state: true, keep: true, isWide: !k.HasJobs(), cell: resourceState},
	}
	names := referenceNames{}
	for _, f := range k.Fields {
		if f.Column || !f.File {
			columns = append(columns, col{head: upper(strings.ReplaceAll(f.Name, "_", " ")), isWide: !f.Column, keep: f.Ref != "",
				right: f.Type == v1.FieldInteger, cell: func(a *app, r v1.Resource) string { return names.cell(a, r, f) }})
		}
	}
	columns = append(columns,
		col{head: "AGE", keep: true, cell: func(a *app, r v1.Resource) string { return a.when(r.CreatedAt) }},
		col{head: "ID", isWide: true, keep: true, cell: func(_ *app, r v1.Resource) string { return r.ID }},
		col{head: "OWNER", isWide: true, cell: func(_ *app, r v1.Resource) string { return r.Owner }},
		col{head: "LABELS", isWide: true, cell: func(_ *app, r v1.Resource) string { return labelText(r.Labels) }})
	if k.HasJobs() {
		columns = append(columns, col{head: "LAST JOB", isWide: true, cell: func(_ *app, r v1.Resource) string { return lastJobText(r.LastJob) }})
	}
	return listing[v1.Resource]{noun: k.PluralNoun(), name: resourceRef, columns: columns}
}

// resourceRef returns the name, or the ID if the name may already belong to another resource.
func resourceRef(r v1.Resource) string {
	if r.State == hcp.ResourceDeleting || r.State == hcp.ResourceDeleted {
		return r.ID
	}
	return r.Name
}

// referenceNames has the names of the resources that a table refers to, by kind and ID.
type referenceNames map[string]map[string]string

// cell shows a reference by name in a table. It keeps the ID if the target was deleted or cannot be read.
func (n referenceNames) cell(a *app, r v1.Resource, f v1.KindField) string {
	if f.Type == v1.FieldBoolean {
		return yesNo(r.Fields[f.Name] == true)
	}
	items := fieldItems(r.Fields[f.Name])
	for i := 0; i < len(items) && f.Ref != "" && a.isForPeople(); i++ {
		if n[f.Ref] == nil {
			n[f.Ref] = a.namesOfKind(r.LRN, f.Ref)
		}
		items[i] = cmp.Or(n[f.Ref][items[i]], items[i])
	}
	return strings.Join(items, ",")
}

// namesOfKind maps IDs to names with one request, in the project of an LRN.
func (a *app) namesOfKind(lrn, kind string) map[string]string {
	names := map[string]string{}
	p, err := a.projectFor(lrn)
	if err != nil {
		return names
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	page, _ := p.SearchResources(ctx, client.SearchResources{Kinds: []string{kind}, PageSize: 1000})
	for _, r := range page.Items {
		if r.State != string(hcp.StateBinned) { // Its name may belong to another VM.
			names[r.ID] = r.Name
		}
	}
	return names
}

// fieldItems returns a decoded JSON value as the values of its flag.
func fieldItems(value any) (items []string) {
	switch v := value.(type) {
	case nil:
	case []any:
		for _, item := range v {
			items = append(items, fmt.Sprint(item))
		}
	case map[string]any:
		for key, item := range v {
			items = append(items, fmt.Sprint(key, "=", item))
		}
		slices.Sort(items)
	case float64:
		items = []string{fmt.Sprintf("%.0f", v)}
	default:
		items = []string{fmt.Sprint(v)}
	}
	return items
}

// targetLabel names the line of a detail view that has the ID of a job's target.
func targetLabel(id hcp.VMID) string {
	switch prefix, _, _ := strings.Cut(string(id), "_"); hcp.IDKind(prefix) {
	case "", hcp.KindVM:
		return "VM"
	case hcp.KindBulk:
		return "Bulk"
	}
	return "Resource"
}
