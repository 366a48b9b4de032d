package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// DescribeItems tells every field of things, in the API's order and words.
func DescribeItems(a *App, items []any) error {
	for i, it := range items {
		b, err := EncodeJSON(it, "")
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
		if i > 0 {
			if err := a.Write([]byte("\n")); err != nil {
				return err
			}
		}
		if err := a.Describe(a.IO.Out, fieldLines("", fields)); err != nil {
			return err
		}
	}
	return nil
}

// fieldLines makes lines of fields: what is nested gets its path, each of a list a line.
func fieldLines(path string, fields []member) (lines [][2]string) {
	for _, f := range fields {
		name := strings.TrimSpace(path + " " + strings.ReplaceAll(f.Key, "_", " "))
		if path == "" {
			name = strings.ToUpper(name[:1]) + name[1:]
		}
		switch v := f.Value.(type) {
		case []member:
			lines = append(lines, fieldLines(name, v)...)
		case []any:
			for _, one := range v {
				lines = append(lines, [2]string{name, oneLine(one)})
			}
		default:
			lines = append(lines, [2]string{name, oneLine(v)})
		}
	}
	return lines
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
