package sqlstore

import (
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// narrow takes out of e what every row must be and a field of the list's filter says as
// well: lists walk their indexes by those fields. What is left is asked of each row.
func narrow(e filter.Expr, take func(filter.Test) bool) filter.Expr {
	list, isAnd := e.(filter.And)
	if !isAnd && e != nil {
		list = filter.And{e}
	}
	rest := slices.DeleteFunc(slices.Clone(list), func(e filter.Expr) bool {
		t, is := e.(filter.Test)
		return is && t.Op == filter.Is && t.Text != "" && take(t)
	})
	if len(rest) == 0 {
		return nil
	}
	return rest
}

// into sets a field that says nothing yet, or the same.
func into(field *string, value string) bool {
	if *field != "" && *field != value {
		return false
	}
	*field = value
	return true
}

func narrowVMs(f persistence.VMFilter) persistence.VMFilter {
	f.WithDeleted = f.WithDeleted || filter.Any(f.Where, func(t filter.Test) bool {
		return t.Kind == filter.Word && t.Text == string(hcp.LifecycleDeleted)
	})
	f.Labels = maps.Clone(f.Labels)
	f.Where = narrow(f.Where, func(t filter.Test) bool {
		switch t.Field {
		case "name":
			return into(&f.Name, t.Text)
		case "state":
			return into((*string)(&f.State), t.Text)
		case "lifecycle":
			return into((*string)(&f.Lifecycle), t.Text)
		case "zone":
			return into((*string)(&f.Zone), t.Text)
		case "cluster":
			return into((*string)(&f.Cluster), t.Text)
		case "project":
			return into((*string)(&f.Project), t.Text)
		case "org":
			return into((*string)(&f.Org), t.Text)
		case "labels":
			if old, has := f.Labels[t.Key]; has {
				return old == t.Text
			}
			if f.Labels == nil {
				f.Labels = map[string]string{}
			}
			f.Labels[t.Key] = t.Text
			return true
		}
		return false
	})
	return f
}

func narrowJobs(f persistence.JobFilter) persistence.JobFilter {
	f.Where = narrow(f.Where, func(t filter.Test) bool {
		switch t.Field {
		case "kind":
			return into((*string)(&f.Kind), t.Text)
		case "state":
			return into((*string)(&f.State), t.Text)
		case "vm":
			return into((*string)(&f.VM), t.Text)
		case "cluster":
			return into((*string)(&f.Cluster), t.Text)
		case "project":
			return into((*string)(&f.Project), t.Text)
		}
		return false
	})
	return f
}

// condition is SQL with a ? for each of args.
type condition struct {
	sql  string
	args []any
}

// compile writes e as one condition; test writes one comparison. No condition is ever
// null, so that NOT is the other rows.
func compile(e filter.Expr, test func(filter.Test) condition) condition {
	join := func(list []filter.Expr, word string) condition {
		var parts []string
		var all condition
		for _, e := range list {
			c := compile(e, test)
			parts = append(parts, c.sql)
			all.args = append(all.args, c.args...)
		}
		all.sql = "(" + strings.Join(parts, word) + ")"
		return all
	}
	switch e := e.(type) {
	case filter.And:
		return join(e, " and ")
	case filter.Or:
		return join(e, " or ")
	case filter.Not:
		c := compile(e.Expr, test)
		return condition{"not " + c.sql, c.args}
	case filter.Test:
		c := test(e)
		return condition{"(" + c.sql + ")", c.args}
	}
	return condition{sql: "1 = 1"}
}

// expr adds what is left of an expression.
func (w *where) expr(e filter.Expr, test func(filter.Test) condition) {
	if e != nil {
		c := compile(e, test)
		w.and(c.sql, c.args...)
	}
}

// vmTest is one comparison of a VM in v, o and r.
func vmTest(l lost) func(filter.Test) condition {
	return func(t filter.Test) condition {
		switch {
		case t.Field == "state":
			return stateIs(hcp.State(t.Text), l)
		case t.Field == "host":
			return hostIs(t.Text)
		case t.Field == "move":
			return condition{hasText("v.body", `'"counterpart":{'`), nil}
		case t.Field == "labels" && t.Op == anyLabel:
			return anyLabelTest(t)
		case t.Field == "labels" && t.Op == filter.Has:
			return condition{"exists (select 1 from vm_labels x where x.vm = v.id and x.label = ?)", []any{t.Key}}
		case t.Field == "labels":
			return condition{"exists (select 1 from vm_labels x where x.vm = v.id and x.label = ? and x.value = ?)", []any{t.Key, t.Text}}
		}
		return columnTest("v.", t)
	}
}

// hostIs matches the host on which a VM was last observed, or else the host of its provider reference. Neither has a
// column, so it searches the JSON bodies for the key and its value, which no JSON string can contain unescaped.
func hostIs(host string) condition {
	quoted, _ := render(host) // A string can always be encoded.
	const observed = "coalesce(o.body, '')"
	return condition{hasText(observed, `'"host":' || ?`) + " or not " + hasText(observed, `'"host":'`) + " and " +
		hasText("v.body", `'"ref":{"id":"' || v.ref_id || '","host":' || ?`), []any{quoted, quoted}}
}

// hasText is a case-sensitive substring test that both engines support. Its arguments are SQL expressions.
// In the body of a VM, it finds only what searchedInVMs covers.
func hasText(text, part string) string {
	return "(replace(" + text + ", " + part + ", '') <> " + text + ")"
}

// columnTest compares the column that is named as the field. A time that is 0 is none,
// and before or after nothing.
func columnTest(table string, t filter.Test) condition {
	column := table + t.Field // one of VMFields or JobFields
	switch {
	case t.Op == filter.Has:
		return condition{"replace(" + column + ", ?, '') <> " + column, []any{t.Text}}
	case t.Kind == filter.Time:
		return condition{column + " > 0 and " + column + " " + string(t.Op) + " ?", []any{t.Number}}
	case t.Kind == filter.Number:
		return condition{column + " " + string(t.Op) + " ?", []any{t.Number}}
	}
	return condition{column + " = ?", []any{t.Text}}
}
