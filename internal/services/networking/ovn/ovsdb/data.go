package ovsdb

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Row holds columns by name. A value is a string, int, bool or UUID, or a Set or Map of those. A server sends a set
// with one element as that element.
type Row map[string]any

// UUID identifies a row.
type UUID string

// Set is the value of an optional or repeated column.
type Set []any

// Map is the value of a column with string keys.
type Map map[string]any

// MarshalJSON implements json.Marshaler.
func (u UUID) MarshalJSON() ([]byte, error) { return json.Marshal([]string{"uuid", string(u)}) }

// MarshalJSON implements json.Marshaler.
func (s Set) MarshalJSON() ([]byte, error) { return json.Marshal([]any{"set", append([]any{}, s...)}) }

// MarshalJSON implements json.Marshaler.
func (m Map) MarshalJSON() ([]byte, error) {
	pairs := make([][2]any, 0, len(m))
	for k, v := range m {
		pairs = append(pairs, [2]any{k, v})
	}
	return json.Marshal([]any{"map", pairs})
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *Row) UnmarshalJSON(data []byte) (err error) {
	if err = json.Unmarshal(data, (*map[string]any)(r)); err != nil {
		return err
	}
	for column, v := range *r {
		if (*r)[column], err = decodeValue(v); err != nil {
			return fmt.Errorf("column %s: %w", column, err)
		}
	}
	return nil
}

func decodeValue(v any) (_ any, err error) {
	tag, body := tagged(v)
	items, _ := body.([]any)
	switch tag {
	case "set":
		for i := 0; i < len(items) && err == nil; i++ {
			items[i], err = decodeAtom(items[i])
		}
		return Set(items), err
	case "map":
		m := make(Map, len(items))
		for i := 0; i < len(items) && err == nil; i++ {
			key, value := tagged(items[i])
			m[key], err = decodeAtom(value)
		}
		return m, err
	}
	return decodeAtom(v)
}

func decodeAtom(v any) (any, error) {
	switch v := v.(type) {
	case string, bool:
		return v, nil
	case float64: // OVN's schemas have no real numbers.
		return int(v), nil
	}
	tag, body := tagged(v)
	if id, isString := body.(string); isString && tag == "uuid" {
		return UUID(id), nil
	}
	return nil, fmt.Errorf("unsupported value %.80v", v)
}

// tagged splits an array of a string and one more value.
func tagged(v any) (tag string, body any) {
	if pair, _ := v.([]any); len(pair) == 2 {
		tag, _ = pair[0].(string)
		return tag, pair[1]
	}
	return "", nil
}

// Get returns a column's value, which is zero if the column is absent or has another type.
func Get[T any](r Row, column string) T {
	v, _ := r[column].(T)
	return v
}

// UUID returns the column _uuid.
func (r Row) UUID() UUID { return Get[UUID](r, "_uuid") }

// UUIDs returns the references in a column.
func (r Row) UUIDs(column string) (ids []UUID) {
	for _, v := range asSet(r[column]) {
		if id, isUUID := v.(UUID); isUUID {
			ids = append(ids, id)
		}
	}
	return ids
}

func asSet(v any) Set {
	if s, isSet := v.(Set); isSet {
		return s
	}
	return Set{v}
}

// Equal reports whether a server would store two values alike.
func Equal(a, b any) bool {
	m, isMap := a.(Map)
	if n, isOtherMap := b.(Map); isMap || isOtherMap {
		return isMap && isOtherMap && maps.Equal(m, n)
	}
	s, t := asSet(a), asSet(b)
	return len(s) == len(t) && !slices.ContainsFunc(s, func(v any) bool { return !slices.Contains(t, v) })
}
