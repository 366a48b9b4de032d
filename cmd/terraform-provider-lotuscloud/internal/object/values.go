package object

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// Values are attributes as JSON values: nil, string, bool, json.Number, []any or map[string]any. In a plan, a value or
// an element can be Unknown. A ReadFunc may return anything that encodes as such a value.
type Values map[string]any

// Unknown is a value that is known only after the apply.
type Unknown struct{}

// MarshalJSON leaves an unknown value out of a request.
func (Unknown) MarshalJSON() ([]byte, error) { return []byte("null"), nil }

// From returns the fields of an API response.
func From(response any, err error) (Values, error) {
	fields, _ := plain(response).(map[string]any)
	return fields, err
}

// Into sets the fields of an API request that are named like attributes.
func (v Values) Into(request any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, request)
}

// With returns a copy with one value replaced.
func (v Values) With(name string, value any) Values {
	changed := maps.Clone(v)
	changed[name] = value
	return changed
}

// String returns "" for a null or unknown value.
func (v Values) String(name string) string { s, _ := v[name].(string); return s }

// Bool returns false for a null or unknown value.
func (v Values) Bool(name string) bool { b, _ := v[name].(bool); return b }

// Int returns 0 for a null or unknown value.
func (v Values) Int(name string) int {
	n, _ := v[name].(json.Number)
	i, _ := n.Int64()
	return int(i)
}

// IsKnown reports whether a value and all of its elements are known.
func IsKnown(value any) bool {
	return value != any(Unknown{}) && !slices.ContainsFunc(elements(value), func(e any) bool { return !IsKnown(e) })
}

func elements(value any) []any {
	if m, ok := value.(map[string]any); ok {
		return slices.Collect(maps.Values(m))
	}
	list, _ := value.([]any)
	return list
}

func isZero(value any) bool {
	switch value.(type) {
	case []any, map[string]any:
		return len(elements(value)) == 0
	}
	return value == nil || value == "" || value == false || value == json.Number("0")
}

// isBlank is isZero that also accepts an object whose attributes are all blank.
func isBlank(value any) bool {
	if _, isObject := value.(map[string]any); isObject {
		return !slices.ContainsFunc(elements(value), func(e any) bool { return !isBlank(e) })
	}
	return isZero(value)
}

// plain converts a Go value to a JSON value.
func plain(value any) (converted any) {
	data, _ := json.Marshal(value) // The API's types always encode.
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	_ = decoder.Decode(&converted)
	return converted
}

// equal compares two values of the attribute. Null equals the zero value, and an unknown value equals nothing.
func (f Field) equal(a, b any) bool {
	return IsKnown(a) && IsKnown(b) && f.fingerprint(a) == f.fingerprint(b)
}

func (f Field) fingerprint(value any) string {
	list, isList := value.([]any)
	switch {
	case f.Kind == Object && value != nil:
		list = []any{value}
	case isZero(value):
		return ""
	case !isList:
		data, _ := json.Marshal(value)
		return string(data)
	}
	items := make([]string, len(list))
	for i, item := range list {
		if object, ok := item.(map[string]any); ok {
			for _, nested := range f.Fields {
				items[i] += nested.fingerprint(object[nested.Name]) + ","
			}
		} else {
			items[i] = fmt.Sprint(item)
		}
	}
	if f.Kind == Set || f.Kind == ObjectSet {
		slices.Sort(items)
		items = slices.Compact(items)
	}
	return fmt.Sprintf("%q", items)
}

// decode converts a state, a plan or a configuration. It returns nil for a null object.
func decode(raw tftypes.Value) Values {
	values, _ := fromTerraform(raw).(map[string]any)
	return values
}

// fromTerraform ignores the errors of As, which fails only if the target does not match the type.
func fromTerraform(v tftypes.Value) any {
	switch t := v.Type(); {
	case !v.IsKnown():
		return Unknown{}
	case v.IsNull():
		return nil
	case t.Is(tftypes.String):
		var s string
		_ = v.As(&s)
		return s
	case t.Is(tftypes.Bool):
		var b bool
		_ = v.As(&b)
		return b
	case t.Is(tftypes.Number):
		var n big.Float
		_ = v.As(&n)
		return json.Number(n.Text('f', -1))
	case t.Is(tftypes.List{}), t.Is(tftypes.Set{}):
		var items []tftypes.Value
		_ = v.As(&items)
		list := make([]any, len(items))
		for i, item := range items {
			list[i] = fromTerraform(item)
		}
		return list
	}
	var entries map[string]tftypes.Value
	_ = v.As(&entries)
	object := make(map[string]any, len(entries))
	for key, entry := range entries {
		object[key] = fromTerraform(entry)
	}
	return object
}

// encode converts values to the type of a schema, and drops those that the schema lacks.
func encode(t tftypes.Type, v Values) tftypes.Value { return toTerraform(t, map[string]any(v)) }

func toTerraform(t tftypes.Type, value any) tftypes.Value {
	switch v := value.(type) {
	case Unknown:
		value = tftypes.UnknownValue
	case json.Number:
		value, _, _ = big.ParseFloat(string(v), 10, 512, big.ToNearestEven)
	case []any:
		element, _ := t.ApplyTerraform5AttributePathStep(tftypes.ElementKeyInt(0))
		if set, isSet := t.(tftypes.Set); isSet {
			element = set.ElementType
		}
		items := make([]tftypes.Value, len(v))
		for i, item := range v {
			items[i] = toTerraform(element.(tftypes.Type), item)
		}
		value = items
	case map[string]any:
		entries := map[string]tftypes.Value{}
		if object, isObject := t.(tftypes.Object); isObject {
			for name, attribute := range object.AttributeTypes {
				entries[name] = toTerraform(attribute, v[name])
			}
		} else {
			for key, entry := range v {
				entries[key] = toTerraform(t.(tftypes.Map).ElementType, entry)
			}
		}
		value = entries
	}
	return tftypes.NewValue(t, value)
}
