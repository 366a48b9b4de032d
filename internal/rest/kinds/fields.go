package kinds

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// The store cannot test the fields in a row's body, so a list applies such tests to the rows that it has read.

func fieldParam() rest.Param {
	return rest.Param{Name: "field", Type: "string", Multi: true, Doc: "A text, number or boolean field as name=value. All must match"}
}

// filterFields returns the kind's own fields that a filter can test. A test of a list passes if one of its items does.
func (k Collection) filterFields() (fields []filter.Field) {
	for _, f := range k.Fields {
		switch {
		case f.Secret || f.Fields != nil:
		case f.Type == v1.FieldBoolean:
			fields = append(fields, filter.Field{Name: f.Name, Kind: filter.Word, Words: []string{"true", "false"}})
		case f.Type == v1.FieldInteger, f.Type == v1.FieldNumber:
			fields = append(fields, filter.Field{Name: f.Name, Kind: filter.Number})
		case f.Type == v1.FieldMap:
			fields = append(fields, filter.Field{Name: f.Name, Kind: filter.Map})
		case f.Enum != nil:
			fields = append(fields, filter.Field{Name: f.Name, Kind: filter.Word, Words: f.Enum})
		default:
			fields = append(fields, filter.Field{Name: f.Name, Kind: filter.Text})
		}
	}
	if k.Phases != nil {
		fields = append(fields, filter.Field{Name: "phase", Kind: filter.Word, Words: k.Phases})
	}
	return append(fields, rest.HealthFields(k.HealthField())...)
}

// fieldTests returns the tests of the parameter field.
func (k Collection) fieldTests(c *rest.Call) (all filter.Expr, _ error) {
	isScalar := map[v1.FieldType]bool{v1.FieldString: true, v1.FieldInteger: true, v1.FieldNumber: true, v1.FieldBoolean: true}
	fields := slices.DeleteFunc(slices.Clone(k.Fields), func(f v1.KindField) bool { return !isScalar[f.Type] })
	var names []string
	for _, f := range fields {
		names = append(names, f.Name)
	}
	for _, given := range c.Query["field"] {
		name, want, hasValue := strings.Cut(given, "=")
		i := slices.Index(names, name)
		switch {
		case !hasValue || i < 0:
			return nil, rest.BadQuery("field", "malformed", "a field filter must be name=value, with one of the names "+strings.Join(names, ", "))
		case fields[i].Type == v1.FieldBoolean && want != "true" && want != "false":
			return nil, rest.BadQuery("field", "malformed", name+" must be true or false")
		}
		all = filter.Both(all, filter.Test{Field: name, Kind: filter.Text, Op: filter.Is, Text: want})
	}
	return all, nil
}

func (k Collection) field(name string) v1.KindField {
	if i := slices.IndexFunc(k.Fields, func(f v1.KindField) bool { return f.Name == name }); i >= 0 {
		return k.Fields[i]
	}
	return v1.KindField{}
}

// withIDs replaces the names in the tests of references. An ID stays, because a VM that is referred to may be gone.
func (k Collection) withIDs(s *rest.Server, c *rest.Call, e filter.Expr) (filter.Expr, error) {
	return filter.Rewrite(e, func(t filter.Test) (_ filter.Test, err error) {
		switch ref := k.field(t.Field).Ref; {
		case ref == "" || t.Text == "" || hcp.IsID(hcp.IDKindOf(ref), t.Text):
		case t.Op != filter.Is:
			err = rest.BadQuery("filter", "malformed", t.Field+" is a reference, so compare it with = or !=")
		case ref == kind.VM:
			t.Text, err = c.IDOf(ref, t.Text, "?filter")
		default:
			var found persistence.ResourceState
			found, err = s.Admission.Find(c.Ctx, c.Project.ID, ref, t.Text)
			t.Text, err = found.Resource.ID, catalog.InField(err, "?filter")
		}
		return t, err
	})
}

// split returns the terms of an expression that the store can test, and the others.
func (k Collection) split(e filter.Expr) (stored, own filter.Expr) {
	return filter.Split(e, func(t filter.Test) bool {
		return t.Field == "phase" || rest.TestsHealth(t) || k.field(t.Field).Name != ""
	})
}

// matches applies an expression to a resource.
func (k Collection) matches(e filter.Expr, r rest.Examined) bool {
	var view map[string]json.RawMessage
	_ = json.Unmarshal(r.View(), &view) // A view is an object.
	return filter.Matches(e, func(t filter.Test) bool {
		raw, texts := view[t.Field], []string{""}
		switch typ := k.field(t.Field).Type; {
		case t.Kind == filter.Time:
			return t.PassesNumber(r.CreatedAt.UnixMicro())
		case t.Kind == filter.Map:
			var entries map[string]string
			_ = json.Unmarshal(raw, &entries) // A view leaves out an empty field.
			value, has := entries[t.Key]
			return has && (t.Op == filter.Has && t.Text == "" || t.PassesText(value))
		case typ == v1.FieldBoolean:
			texts[0] = fmt.Sprint(string(raw) == "true")
		case typ == v1.FieldInteger:
			n, _ := strconv.ParseInt(string(raw), 10, 64)
			if t.Kind == filter.Number {
				return t.PassesNumber(n)
			}
			texts[0] = fmt.Sprint(n)
		case typ == v1.FieldNumber:
			n, _ := strconv.ParseFloat(string(raw), 64)
			if t.Kind == filter.Number {
				return filter.Test{Op: t.Op}.PassesNumber(int64(cmp.Compare(n, float64(t.Number))))
			}
			texts[0] = strconv.FormatFloat(n, 'f', -1, 64)
		case typ == v1.FieldStrings:
			_ = json.Unmarshal(raw, &texts)
		default:
			_ = json.Unmarshal(raw, &texts[0])
		}
		return slices.ContainsFunc(texts, t.PassesText)
	})
}

// listMatching fills a page with the resources that also match own, which may be nil.
func (k Collection) listMatching(s *rest.Server, c *rest.Call, f persistence.ResourceFilter, own filter.Expr) ([]rest.Examined, error) {
	var page []rest.Examined
	limit, examiner := f.Page.Limit, s.NewExaminer()
	if own != nil {
		f.Page.Limit = persistence.MaxLimit
	}
	needsHealth := own != nil && filter.Any(own, rest.TestsHealth)
	for {
		rows, err := persistence.ResourcesOf(s.Store).ListResources(c.Ctx, f)
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			r = k.shown(c, r)
			if own != nil && !needsHealth && !k.matches(own, rest.Examined{Resource: r, Shared: r.MetaView()}) {
				continue
			}
			examined, err := examiner.Examine(c.Ctx, r)
			if err != nil {
				return nil, err
			}
			if !needsHealth || k.matches(own, examined) {
				page = append(page, examined)
			}
			if len(page) == limit {
				return page, nil
			}
		}
		if len(rows) < f.Page.Limit {
			return page, nil
		}
		last := rows[len(rows)-1]
		f.Page.After = new(rest.PositionOf(f.Order, last.CreatedAt, last.ID, last.Name))
	}
}
