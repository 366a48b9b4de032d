package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// DescribeItems prints every field of the items, in the API's order.
func DescribeItems(a *App, items []any) error { return describeEach(a, Listing[any]{}, items) }

func describeEach(a *App, l Listing[any], items []any) error {
	describe := l.Describe
	if describe == nil {
		describe = DescribeFields
	}
	for i, item := range items {
		if i > 0 {
			if err := a.Write([]byte("\n")); err != nil {
				return err
			}
		}
		if err := describe(a, item); err != nil {
			return err
		}
	}
	return nil
}

// DescribeFields prints a line for each field of the item's JSON.
func DescribeFields(a *App, item any) error { return DescribeLabelled(a, item, nil) }

// DescribeLabelled is DescribeFields with the labels of a descriptor's fields as headings.
func DescribeLabelled(a *App, item any, described []v1.KindField) error {
	b, err := EncodeJSON(item, "")
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	value, err := decodeOrdered(d)
	if err != nil {
		return err
	}
	fields, _ := value.([]member)
	return a.Describe(a.IO.Out, a.fieldLines("", fields, described))
}

// fieldLines gives a nested field the heading of its path, and each item of a list its own line.
func (a *App) fieldLines(prefix string, fields []member, described []v1.KindField) (lines [][2]string) {
	for _, f := range fields {
		path := prefix + f.Key
		var field v1.KindField
		if i := slices.IndexFunc(described, func(d v1.KindField) bool { return d.Name == f.Key }); i >= 0 {
			field = described[i]
		}
		add := func(text string) { lines = append(lines, [2]string{heading(prefix, path, field), text}) }
		switch v := f.Value.(type) {
		case []member:
			if field.Type != v1.FieldMap && !isMap(f.Key, v) {
				lines = append(lines, a.fieldLines(path+"_", v, field.Fields)...)
				continue
			}
			for _, entry := range v {
				if f.Key != "labels" {
					entry.Key = a.NameOf(entry.Key)
				}
				add(entry.Key + "=" + oneLine(entry.Value))
			}
		case []any:
			for _, one := range v {
				add(oneLine(one))
			}
		case json.Number:
			unit := ""
			if name, isSeconds := strings.CutSuffix(path, "_s"); isSeconds {
				path, unit = name, "s"
			}
			add(v.String() + unit)
		case string:
			if slices.Contains([]string{"project", "org", "cluster"}, f.Key) {
				v = a.NameOf(v)
			}
			add(v)
		default:
			add(oneLine(v))
		}
	}
	return lines
}

// heading derives a heading from a field's path, unless the field has a label of its own.
func heading(prefix, path string, f v1.KindField) string {
	switch {
	case f.Label == "" || f.Label == spelling.Label(f.Name):
		return spelling.Label(path)
	case prefix == "":
		return f.Label
	}
	return spelling.Label(strings.TrimSuffix(prefix, "_")) + " " + f.Label
}

// isMap reports whether the keys of an object are data and not the names of fields: labels, or IDs.
func isMap(field string, object []member) bool {
	return field == "labels" || slices.ContainsFunc(object, func(m member) bool {
		_, _, isID := hcp.ParseID(m.Key)
		return isID
	})
}

func oneLine(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case []member:
		var parts []string
		for _, f := range v {
			if text := oneLine(f.Value); text != "" {
				parts = append(parts, strings.ReplaceAll(f.Key, "_", " ")+" "+text)
			}
		}
		return strings.Join(parts, ", ")
	case []any:
		parts := make([]string, len(v))
		for i, one := range v {
			parts[i] = oneLine(one)
		}
		return strings.Join(parts, " ")
	}
	return fmt.Sprint(v)
}

// member is a field of a JSON object.
type member struct {
	Key   string
	Value any
}

// decodeOrdered decodes the next value, with objects as []member so that their fields keep their order.
func decodeOrdered(d *json.Decoder) (any, error) {
	token, err := d.Token()
	open, isNested := token.(json.Delim)
	if !isNested {
		return token, err
	}
	var items []any
	for d.More() {
		item, err := decodeOrdered(d)
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	if _, err := d.Token(); err != nil || open == '[' {
		return items, err
	}
	var members []member
	for i := 0; i < len(items); i += 2 {
		members = append(members, member{fmt.Sprint(items[i]), items[i+1]})
	}
	return members, nil
}
