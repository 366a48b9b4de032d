package manifest

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/text/scalar"
	"github.com/lotuscloud/hcp/internal/text/yamlfile"
)

// locate returns the value at a path and its line, or nil and the line of the nearest enclosing value.
func locate(node *yamlfile.Node, path []string) (value *yamlfile.Node, line int) {
	line = node.Line
	for _, name := range path {
		if f, ok := node.Field(name); ok {
			node, line = f.Value, f.Line
		} else if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(node.Items) {
			node, line = node.Items[i], node.Items[i].Line
		} else {
			return nil, line
		}
	}
	return node, line
}

var zeroPadded = regexp.MustCompile(`^[-+]?0[\d_]+$`)

// valueOf converts the node of a field to what encoding/json would decode, with numbers as json.Number. The field's
// schema, which may be nil, decides what a spelling means: 4GiB is a number for memory_mib, yes is true for a
// boolean, and 010 is ten for a number but three digits for a string.
func valueOf(node *yamlfile.Node, name string, s *Schema) any {
	if s == nil {
		s = &Schema{}
	}
	if s.isLenient && s.Type == "array" && node.Text != "" && node.Kind != yamlfile.Null {
		return []any{valueOf(node, name, s.Items)}
	}
	if list := commaList(node); s.isCommaList && list != "" {
		return list
	}
	switch node.Kind {
	case yamlfile.Null:
		return nil
	case yamlfile.Bool:
		b, _ := scalar.Bool(node.Text) // The kind guarantees it.
		return b
	case yamlfile.Number:
		if s.Type == "string" && (s.isLenient || zeroPadded.MatchString(node.Text)) {
			return node.Text
		}
		return node.Decimal()
	case yamlfile.List:
		list := make([]any, len(node.Items))
		for i, item := range node.Items {
			list[i] = valueOf(item, name, s.Items)
		}
		return list
	case yamlfile.Map:
		fields := make(map[string]any, len(node.Fields))
		for _, f := range node.Fields {
			field, isKnown := s.Properties[f.Key]
			if !isKnown {
				field, _ = s.Others.(*Schema)
			}
			fields[f.Key] = valueOf(f.Value, f.Key, field)
		}
		return fields
	}
	if s.Type == "boolean" {
		if b, err := scalar.Bool(node.Text); err == nil {
			return b
		}
	}
	if s.Type == "integer" || len(s.OneOf) > 0 {
		if n, err := scalar.Quantity(name, node.Text); err == nil {
			return json.Number(strconv.FormatInt(n, 10))
		}
	}
	if i := slices.IndexFunc(s.Enum, func(word string) bool { return strings.EqualFold(word, node.Text) }); s.isLenient && i >= 0 {
		return s.Enum[i]
	}
	return node.Text
}

// commaList joins a list of scalars. It returns "" for anything else, so that an empty list cannot clear a field.
func commaList(node *yamlfile.Node) string {
	items := make([]string, len(node.Items))
	for i, item := range node.Items {
		if item.Text == "" || item.Kind == yamlfile.Null {
			return ""
		}
		items[i] = item.Text
	}
	return strings.Join(items, ",")
}
