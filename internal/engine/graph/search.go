package graph

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// Search selects resources of several kinds. Zero fields other than Page do not filter.
type Search struct {
	Kinds  []string
	Name   string
	Labels map[string]string
	Where  filter.Expr // over SearchFields
	Page   persistence.Page
}

// Match is one result of a search, with the cursor of the page that follows it.
type Match struct {
	v1.ResourceSummary
	Cursor persistence.Position
}

// SearchFields is what the filter of a search may test.
func SearchFields() []filter.Field {
	states := slices.Concat(words(hcp.States()), words(hcp.VolumeStates()), words(hcp.ResourceStates()))
	slices.Sort(states)
	fields := persistence.ResourceFields()
	for i, f := range fields {
		if f.Name == "state" {
			fields[i].Words = slices.DeleteFunc(slices.Compact(states), func(s string) bool { return s == string(hcp.StateDeleted) })
		}
	}
	return fields
}

func words[T ~string](values []T) (all []string) {
	for _, value := range values {
		all = append(all, string(value))
	}
	return all
}

// Search returns one page of the resources that the caller may see, one kind after the other.
func (v *View) Search(ctx context.Context, s Search) (found []Match, err error) {
	if err := checkKinds("?kind", v.searchKinds(), s.Kinds...); err != nil {
		return nil, err
	}
	var lists []list
	for _, kindName := range v.searchKinds() {
		l := v.listOf(ctx, kindName, s.condition())
		if !selects(s.Kinds, kindName) || !v.Caller.mayRead(kindName, v.Kinds) {
			l.read = nil
		}
		lists = append(lists, l)
	}
	err = scan(lists, s.Page.After, max(s.Page.Limit, 50), func(n *node, cursor persistence.Position) bool {
		found = append(found, Match{n.ResourceSummary, cursor})
		return len(found) < s.Page.Limit
	})
	return found, err
}

// condition returns the whole selection as one flat conjunction, which lets the store choose an index.
func (s Search) condition() filter.Expr {
	all, isAnd := s.Where.(filter.And)
	if all = slices.Clone(all); !isAnd && s.Where != nil {
		all = filter.And{s.Where}
	}
	if s.Name != "" {
		all = append(all, nameIs(s.Name))
	}
	for _, key := range slices.Sorted(maps.Keys(s.Labels)) {
		all = append(all, filter.Test{Field: "labels", Kind: filter.Map, Key: key, Op: filter.Is, Text: s.Labels[key]})
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

func nameIs(name string) filter.Expr {
	return filter.Test{Field: "name", Kind: filter.Text, Op: filter.Is, Text: name}
}

// matches evaluates a filter as the store does, for the kinds that the store cannot filter.
func matches(e filter.Expr, n *node) bool {
	switch e := e.(type) {
	case filter.And:
		return !slices.ContainsFunc(e, func(e filter.Expr) bool { return !matches(e, n) })
	case filter.Or:
		return slices.ContainsFunc(e, func(e filter.Expr) bool { return matches(e, n) })
	case filter.Not:
		return !matches(e.Expr, n)
	case filter.Test:
		text, isText := map[string]string{"id": n.ID, "name": n.Name, "state": n.State, "owner": n.Owner}[e.Field]
		if e.Kind == filter.Map {
			text, isText = n.Labels[e.Key]
		}
		switch {
		case e.Kind == filter.Time:
			order := cmp.Compare(n.CreatedAt.UnixMicro(), e.Number)
			return !n.CreatedAt.IsZero() && strings.Contains(string(e.Op), [...]string{"<", "=", ">"}[order+1])
		case e.Op == filter.Has:
			return isText && strings.Contains(text, e.Text)
		}
		return isText && text == e.Text
	}
	return true
}
