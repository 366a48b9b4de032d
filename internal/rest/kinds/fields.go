package kinds

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func fieldParam() rest.Param {
	return rest.Param{Name: "field", Type: "string", Multi: true, Doc: "A text, number or boolean field as name=value. All must match"}
}

// fieldTest is one value of the parameter field.
type fieldTest struct {
	field v1.KindField
	want  string
}

func (k Collection) fieldTests(c *rest.Call) (tests []fieldTest, _ error) {
	isScalar := map[v1.FieldType]bool{v1.FieldString: true, v1.FieldInteger: true, v1.FieldBoolean: true}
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
		tests = append(tests, fieldTest{fields[i], want})
	}
	return tests, nil
}

func (t fieldTest) matches(view map[string]json.RawMessage) bool {
	raw := view[t.field.Name]
	switch t.field.Type {
	case v1.FieldBoolean:
		return fmt.Sprint(string(raw) == "true") == t.want
	case v1.FieldInteger:
		return string(raw) == t.want || raw == nil && t.want == "0"
	}
	var text string
	_ = json.Unmarshal(raw, &text) // A view leaves out an empty field.
	return text == t.want
}

// listMatching fills a page with the resources that pass the tests, which the store cannot apply to a row's body.
func listMatching(s *rest.Server, ctx context.Context, f persistence.ResourceFilter, tests []fieldTest) ([]resource.Resource, error) {
	if len(tests) == 0 {
		return persistence.ResourcesOf(s.Store).ListResources(ctx, f)
	}
	var page []resource.Resource
	limit := f.Page.Limit
	for f.Page.Limit = persistence.MaxLimit; ; {
		rows, err := persistence.ResourcesOf(s.Store).ListResources(ctx, f)
		for _, r := range rows {
			var view map[string]json.RawMessage
			_ = json.Unmarshal(r.View(), &view) // A view is an object.
			if !slices.ContainsFunc(tests, func(t fieldTest) bool { return !t.matches(view) }) {
				page = append(page, r)
			}
		}
		if err != nil || len(page) >= limit || len(rows) < f.Page.Limit {
			return page[:min(len(page), limit)], err
		}
		last := rows[len(rows)-1]
		f.Page.After = new(rest.PositionOf(f.Order, last.CreatedAt, last.ID, last.Name))
	}
}
