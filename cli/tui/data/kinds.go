package data

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/money"
)

// Kinds is the registered kinds, each of which has a view. Nil means v1.Kinds().
type Kinds []v1.Kind

// releaseKinds must not be modified. Decoding them takes longer than handling a key.
var releaseKinds = sync.OnceValue(v1.Kinds)

func (ks Kinds) orDefault() Kinds {
	if ks == nil {
		ks = releaseKinds()
	}
	return slices.DeleteFunc(slices.Clone(ks), func(k v1.Kind) bool { return k.OpsScope })
}

// Views returns the built-in views, followed by those of the kinds.
func (ks Kinds) Views() []View {
	views := builtInViews()
	for _, k := range ks.orDefault() {
		views = append(views, (&Kind{k}).View())
	}
	return views
}

// Find returns the view of that name, or nil.
func (ks Kinds) Find(name string) *View {
	if v := find(builtInViews(), name); v != nil {
		return v
	}
	for _, k := range ks.orDefault() {
		if k.Plural == name || k.Name == name {
			return new((&Kind{k}).View())
		}
	}
	return nil
}

// ofID returns the kind of a resource, or false for a VM.
func (ks Kinds) ofID(id string) (v1.Kind, bool) {
	for _, k := range ks.orDefault() {
		if hcp.IsID(hcp.IDKindOf(k.Name), id) {
			return k, true
		}
	}
	return v1.Kind{}, false
}

// Kind is the registered kind that a view lists.
type Kind struct{ v1.Kind }

// View derives the kind's table from its descriptor. In rows and queries, the key "vm" holds the ID of the
// resource, so that the views of jobs, events and explanations serve all kinds.
func (k *Kind) View() View {
	v := View{Name: k.Plural, Also: []string{k.Name}, About: k.Summary, Kind: k, Only: Tenants, HasSearch: true, HasNames: true,
		Columns: []Column{{Head: "NAME", Order: [2]string{"name", "name desc"}}, {Head: "STATE", State: true}},
		Filters: []string{"name", "state", "label"}, States: words(hcp.ResourceStates()), Follows: []string{"resource.", "job."}, load: k.load}
	if len(k.Phases) > 0 {
		v.Columns = append(v.Columns, Column{Head: "PHASE"}, Column{Head: "CONDITIONS", Spare: len(k.Fields) + 1})
	}
	for i, f := range k.shownFields() {
		v.Columns = append(v.Columns, Column{Head: strings.ToUpper(strings.ReplaceAll(f.Name, "_", " ")),
			Right: f.Type == v1.FieldInteger, Wide: !f.Column, Spare: i + 1})
	}
	v.Columns = append(v.Columns, Column{Head: "AGE", Right: true, Order: byAge})
	for _, head := range []string{"LAST JOB", "OWNER", "PARENT", "DESCRIPTION", "LABELS", "ID"} {
		v.Columns = append(v.Columns, Column{Head: head, Wide: true, Spare: len(v.Columns)})
	}
	if k.HasJobs() {
		v.Into = []Step{{View: "jobs", By: "vm"}}
	}
	return v
}

// shownFields leaves out secrets, and the content of files, which only the YAML has space for.
func (k *Kind) shownFields() []v1.KindField {
	return slices.DeleteFunc(slices.Clone(k.Fields), func(f v1.KindField) bool { return f.Secret || f.File && !f.Column })
}

func (k *Kind) load(ctx context.Context, s *Source, q Query, token string) (Page, error) {
	l := client.ListResources{OrderBy: q[Order], PageSize: PageSize, PageToken: token}
	var terms []string
	for _, key := range []string{"name", "state"} {
		if q[key] != "" {
			terms = append(terms, key+` = "`+q[key]+`"`) // ParseQuery refuses quotes.
		}
	}
	if names := byName(q[Names]); names != "" {
		terms = append(terms, names)
	}
	l.Filter = or(q[Expression], strings.Join(terms, " AND "))
	if key, value, has := strings.Cut(q["label"], "="); has {
		l.Labels = map[string]string{key: value}
	}
	p, err := s.project.Resources(k.Kind).List(ctx, l)
	if err != nil && hcp.AsError(err).Reason == "no_route" {
		err = hcp.Errorf(hcp.CodeFeatureNotSupported, "upgrade_incomplete", "the server does not support %s", k.Plural).
			WithHint("ask the operator to upgrade HCP")
	}
	names := map[string]string{}
	if len(p.Items) > 0 {
		names = k.referredNames(ctx, s)
	}
	return pageOf(p, err, func(r v1.Resource) Row { return k.row(r, names) })
}

// referredNames maps IDs to names, with one request for each kind that the fields refer to. The table shows the ID
// of a resource that this misses.
func (k *Kind) referredNames(ctx context.Context, s *Source) map[string]string {
	names := map[string]string{}
	if slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Ref == "vm" }) {
		p, _ := s.project.ListVMs(ctx, client.ListVMs{PageSize: 1000})
		for _, vm := range p.Items {
			if vm.Lifecycle != hcp.LifecycleBinned { // Its name may belong to another VM.
				names[string(vm.ID)] = vm.Name
			}
		}
	}
	for _, target := range s.Kinds.orDefault() {
		if slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Ref == target.Name }) {
			p, _ := s.project.Resources(target).List(ctx, client.ListResources{PageSize: 1000})
			for _, r := range p.Items {
				names[r.ID] = r.Name
			}
		}
	}
	return names
}

func (k *Kind) row(r v1.Resource, names map[string]string) Row {
	row := Row{ID: r.ID, Name: r.Name, State: string(r.State), Refs: map[string]string{"vm": r.ID}, Cells: texts(r.Name, string(r.State))}
	if len(k.Phases) > 0 {
		var reasons []string
		for _, c := range r.Conditions {
			reasons = append(reasons, c.Reason)
		}
		row.Cells = append(row.Cells, texts(r.Phase, strings.Join(reasons, ","))...)
	}
	for _, f := range k.shownFields() {
		var known map[string]string
		if f.Ref != "" {
			known = names
		}
		text := valueText(r.Fields[f.Name], known)
		if f.Money {
			text = money.Round(text)
		}
		row.Cells = append(row.Cells, Cell{Text: text})
	}
	last := ""
	if j := r.LastJob; j != nil {
		last, row.Refs["job"] = j.Kind.Word()+" "+string(j.State), string(j.ID)
	}
	row.Cells = append(row.Cells, since(r.CreatedAt))
	row.Cells = append(row.Cells, texts(last, r.Owner, r.Parent, r.Description, pairsText(r.Labels), r.ID)...)
	return row
}

func valueText(value any, names map[string]string) string {
	switch value := value.(type) {
	case nil:
		return ""
	case string:
		return or(names[value], value)
	case []any:
		parts := make([]string, len(value))
		for i, item := range value {
			parts[i] = valueText(item, names)
			if _, isObject := item.(map[string]any); isObject {
				parts[i] = "{" + parts[i] + "}"
			}
		}
		return strings.Join(parts, ",")
	case map[string]any:
		return pairsText(value)
	}
	return fmt.Sprint(value)
}

func pairsText[V any](m map[string]V) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		pairs = append(pairs, key+"="+valueText(m[key], nil))
	}
	return strings.Join(pairs, ",")
}

// NeedsArgs reports whether a verb has a required argument.
func NeedsArgs(v v1.KindVerb) bool {
	return slices.ContainsFunc(v.Args(), func(f v1.KindField) bool { return f.Required })
}

// doOnResource sends a verb of a registered kind.
func (s *Source) doOnResource(ctx context.Context, verb Verb, id string) (job string, err error) {
	k, _ := s.Kinds.ofID(id)
	i := slices.IndexFunc(k.Verbs, func(v v1.KindVerb) bool { return k.Action(v.Name) == string(verb) })
	var result client.Result[v1.Resource]
	switch {
	case i < 0:
		err = hcp.Errorf(hcp.CodeInternal, "unexpected", "the dashboard does not support the action %s", string(verb))
	case k.Verbs[i].Name == "delete":
		result, err = s.project.Resources(k).Delete(ctx, id)
	default:
		result, err = s.project.Resources(k).Do(ctx, id, k.Verbs[i].Name)
	}
	if result.Job != nil {
		job = string(result.Job.ID)
	}
	return job, err
}

// listAllJobs includes the jobs of registered kinds, unless the server is too old for the parameter.
func listAllJobs[T any](ctx context.Context, list func(context.Context, client.ListJobs) (v1.Page[T], error), l client.ListJobs) (v1.Page[T], error) {
	all := l
	all.TargetKind = "all"
	p, err := list(ctx, all)
	if err != nil && hcp.AsError(err).Reason == "unknown_parameter" {
		return list(ctx, l)
	}
	return p, err
}

// subjectID returns the ID of the resource that an event is about.
func subjectID(e v1.Event) string {
	return or(string(e.VM), e.Subject[strings.LastIndexAny(e.Subject, ":/")+1:])
}

// jobWord is "create" for a job of a VM, and "ssh_key.create" for that of another kind.
func jobWord(k hcp.JobKind) string { return strings.TrimPrefix(string(k), "vm.") }
