package manifest

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/lotuscloud/hcp/internal/text/scalar"
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// fault is what is wrong at one place of a document.
type fault struct {
	path []string // keys and indexes
	text string
	// isUnquoted: the text is a value that would be right in quotes.
	isUnquoted bool
}

// check lists all that is wrong with a value as encoding/json has it, numbers as json.Number.
func (s *Schema) check(path []string, v any) []fault {
	wrong := func(format string, args ...any) []fault {
		return []fault{{path: path, text: fmt.Sprintf(format, args...)}}
	}
	if len(s.OneOf) > 0 { // of values: a limit
		if !slices.ContainsFunc(s.OneOf, func(one *Schema) bool { return len(one.check(path, v)) == 0 }) {
			return wrong(`expected a non-negative integer or "unlimited", got %s`, show(v))
		}
		return nil
	}
	if v == nil {
		return wrong("missing value; set one or omit the field")
	}
	switch s.Type {
	case "object":
		if m, ok := v.(map[string]any); ok {
			return s.checkFields(path, m)
		}
		return wrong("expected a map, got %s", show(v))
	case "array":
		list, ok := v.([]any)
		if !ok {
			return wrong("expected a list, got %s", show(v))
		}
		if s.MaxItems > 0 && len(list) > s.MaxItems {
			return wrong("the list has %d items; the maximum is %d", len(list), s.MaxItems)
		}
		var faults []fault
		for i, item := range list {
			faults = append(faults, s.Items.check(below(path, strconv.Itoa(i)), item)...)
		}
		return faults
	case "boolean":
		if _, ok := v.(bool); !ok {
			return wrong("expected true or false, got %s", show(v))
		}
	case "integer", "number":
		return s.checkNumber(path, v)
	default:
		return s.checkText(path, v)
	}
	return nil
}

func (s *Schema) checkFields(path []string, m map[string]any) (faults []fault) {
	for _, name := range s.Required {
		if _, there := m[name]; !there {
			faults = append(faults, fault{path: path, text: name + " is required"})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m)) {
		at := below(path, name)
		if field, known := s.Properties[name]; known {
			faults = append(faults, field.check(at, m[name])...)
			continue
		}
		if others, open := s.Others.(*Schema); open {
			faults = append(faults, others.check(at, m[name])...)
			continue
		}
		names := slices.Sorted(maps.Keys(s.Properties))
		text := "unknown field"
		if near := spelling.Suggest(name, names); near != "" {
			text += "; did you mean " + near + "?"
		} else if len(names) > 0 {
			text += "; valid fields are " + strings.Join(names, ", ")
		}
		faults = append(faults, fault{path: at, text: text})
	}
	return faults
}

func (s *Schema) checkNumber(path []string, v any) []fault {
	text, ok := v.(json.Number)
	if !ok {
		why := ""
		if written, isText := v.(string); isText {
			if _, err := scalar.Quantity(path[len(path)-1], written); err != nil {
				why = "; " + err.Error()
			}
		}
		return []fault{{path: path, text: show(v) + " is not a number" + why}}
	}
	n, err := text.Int64()
	switch {
	case err != nil && s.Type == "integer":
		return []fault{{path: path, text: show(v) + " is not an integer"}}
	case s.Minimum != nil && n < *s.Minimum:
		return []fault{{path: path, text: fmt.Sprintf("%d is below the minimum of %d", n, *s.Minimum)}}
	case s.Maximum != nil && n > *s.Maximum:
		return []fault{{path: path, text: fmt.Sprintf("%d is above the maximum of %d", n, *s.Maximum)}}
	}
	return nil
}

func (s *Schema) checkText(path []string, v any) []fault {
	wrong := func(format string, args ...any) []fault {
		return []fault{{path: path, text: fmt.Sprintf(format, args...)}}
	}
	text, ok := v.(string)
	switch {
	case !ok:
		switch v.(type) {
		case []any, map[string]any:
			return wrong("expected a string, got %s", show(v))
		}
		return []fault{{path: path, text: show(v), isUnquoted: true}}
	case s.Const != "" && text != s.Const:
		return wrong("expected %s, got %s", s.Const, show(v))
	case len(s.Enum) > 0 && !slices.Contains(s.Enum, text):
		return wrong("%s is not one of %s", show(v), strings.Join(s.Enum, ", "))
	case utf8.RuneCountInString(text) < s.MinLength:
		return wrong("must not be empty")
	case s.MaxLength > 0 && utf8.RuneCountInString(text) > s.MaxLength:
		return wrong("must be at most %d characters", s.MaxLength)
	}
	return nil
}

func below(path []string, name string) []string { return append(slices.Clone(path), name) }

// show is a value in a message, never long: it may be a secret that stands in the wrong place.
func show(v any) string {
	switch v := v.(type) {
	case string:
		if r := []rune(v); len(r) > 30 {
			v = string(r[:30]) + "…"
		}
		return strconv.Quote(v)
	case []any:
		return "a list"
	case map[string]any:
		return "a map"
	case nil:
		return "null"
	}
	return fmt.Sprint(v)
}
