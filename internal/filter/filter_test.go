package filter_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/filter"
)

var fields = []filter.Field{{Name: "name", Kind: filter.Text}, {Name: "state", Kind: filter.Word, Words: []string{"running", "stopped"}},
	{Name: "zone", Kind: filter.Name}, {Name: "vcpus", Kind: filter.Number}, {Name: "created_at", Kind: filter.Time}, {Name: "labels", Kind: filter.Map}}

func TestAnExpressionIsATreeOfTests(t *testing.T) {
	is := func(field, text string) filter.Test {
		kind := map[string]filter.Kind{"name": filter.Text, "state": filter.Word, "zone": filter.Name}[field]
		return filter.Test{Field: field, Kind: kind, Op: filter.Is, Text: text}
	}
	web := filter.Test{Field: "labels", Kind: filter.Map, Key: "app/tier.x", Op: filter.Is, Text: "web"}
	day := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	for text, want := range map[string]filter.Expr{
		"":                                       nil,
		" \t ":                                   nil,
		`name = "web 1"`:                         is("name", "web 1"),
		`name="a\"b\\c"`:                         is("name", `a"b\c`),
		`name = ""`:                              is("name", ""),
		"name:web-":                              filter.Test{Field: "name", Kind: filter.Text, Op: filter.Has, Text: "web-"},
		"state = running":                        is("state", "running"),
		"state != running":                       filter.Not{Expr: is("state", "running")},
		"NOT state = running":                    filter.Not{Expr: is("state", "running")},
		"NOT(state = running)":                   filter.Not{Expr: is("state", "running")},
		"vcpus >= -4":                            filter.Test{Field: "vcpus", Kind: filter.Number, Op: filter.AtLeast, Number: -4},
		"labels:tier":                            filter.Test{Field: "labels", Kind: filter.Map, Op: filter.Has, Key: "tier"},
		"labels.app/tier.x = web":                web,
		"created_at < 2026-12-01":                filter.Test{Field: "created_at", Kind: filter.Time, Op: filter.Less, Number: day.UnixMicro()},
		"created_at > 2026-12-01T01:00:00+01:00": filter.Test{Field: "created_at", Kind: filter.Time, Op: filter.More, Number: day.UnixMicro()},
		"name = a AND zone = b AND name = ORAL":  filter.And{is("name", "a"), is("zone", "b"), is("name", "ORAL")},
		"name = a OR (zone = b AND NOT name=c)":  filter.Or{is("name", "a"), filter.And{is("zone", "b"), filter.Not{Expr: is("name", "c")}}},
		"((name = a))":                           is("name", "a"),
	} {
		got, err := filter.Parse(text, fields)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %#v, %v\nwant %#v", text, got, err, want)
		}
	}
}

func TestAnErrorSaysWhereAndWhat(t *testing.T) {
	for text, want := range map[string]string{
		"nmae = a":                             "1: unknown field; did you mean name?",
		"name = é AND quota = a":               "14: unknown field; valid fields are name, state",
		"state = runing":                       "9: unknown value for state; did you mean running?",
		"state = x":                            "9: the value must be one of running, stopped",
		"name = a AND":                         "13: a comparison is missing",
		"name = a name = b":                    "10: AND or OR is missing",
		"name = a AND name = b OR name = c":    "23: AND and OR side by side need parentheses",
		"name":                                 "5: name supports the operators = != :",
		"name < a":                             "6: name supports the operators = != :",
		"created_at = 2026-12-01":              "12: created_at supports the operators < <= > >=",
		"created_at > soon":                    "14: expected a date or time",
		"vcpus = 4GiB":                         "9: expected an integer",
		"labels = web":                         "8: write labels.KEY = VALUE, or labels:KEY",
		"labels.tier:web":                      "12: write labels.KEY = VALUE",
		"labels. = web":                        "1: the field has no such key: labels",
		"name.first = a":                       "1: the field has no such key: name",
		"name = ":                              "8: a value is missing",
		"name = AND name = a":                  "8: a value is missing",
		"name:\"\"":                            "6: the value is empty",
		"name = \"a":                           "8: the quote is not closed",
		"name = \"a\"b":                        "11: a space is missing after the quote",
		"name = a\"b":                          "8: a value with a quote",
		"name = \"a\x00\"":                     "8: the value has a control character",
		"(name = a":                            "10: a closing parenthesis is missing",
		"name = a)":                            "9: AND or OR is missing",
		strings.Repeat("(", 11) + "name = a":   "11: parentheses and NOT are nested deeper than 10",
		strings.Repeat("NOT ", 11) + "name=a":  "41: parentheses and NOT are nested deeper than 10",
		strings.Repeat("name=a OR ", 41) + "a": "401: the filter has more than 40 comparisons",
	} {
		_, err := filter.Parse(text, fields)
		if err == nil || !strings.HasPrefix(err.Error(), "at character "+want) {
			t.Errorf("%q: %v\nwant %s", text, err, want)
		}
	}
}

// FuzzParse: whatever is typed is an expression within bounds, or an error with a place in it.
func FuzzParse(f *testing.F) {
	for _, s := range []string{`state = "running" AND labels.tier = "web"`, "NOT (name:a OR vcpus >= 4)", `created_at < 2026-12-01 OR labels:x`, "zone != local", "(((", `name = "\"`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		e, err := filter.Parse(text, fields)
		if wrong, is := errors.AsType[*filter.Error](err); err != nil && (!is || e != nil || wrong.At < 1 || wrong.At > len(text)+1) {
			t.Errorf("%q: %v", text, err)
		}
		tests := 0
		filter.Any(e, func(filter.Test) bool { tests++; return false })
		if tests > 40 || err == nil && tests == 0 && strings.TrimSpace(text) != "" {
			t.Errorf("%q has %d tests", text, tests)
		}
	})
}
