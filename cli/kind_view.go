package cli

import (
	"fmt"
	"slices"
	"strings"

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
		{head: "STATE", state: true, keep: true, isWide: !k.HasJobs(), cell: func(_ *app, r v1.Resource) string { return string(r.State) }},
	}
	for _, f := range k.Fields {
		if f.Column || !f.File {
			columns = append(columns, col{head: upper(strings.ReplaceAll(f.Name, "_", " ")), isWide: !f.Column, keep: f.Ref != "",
				right: f.Type == v1.FieldInteger, cell: func(_ *app, r v1.Resource) string { return fieldCell(f, r.Fields[f.Name]) }})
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

func fieldCell(f v1.KindField, value any) string {
	if f.Type == v1.FieldBoolean {
		return yesNo(value == true)
	}
	return strings.Join(fieldItems(value), ",")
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
