package yamlfile

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/text/scalar"
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// Unmarshal reads a file with one document into a struct of strings, booleans, slices and structs, by their yaml
// tags. It refuses unknown keys. A string gets the scalar as it was written. The error is an *Error.
func Unmarshal(raw []byte, into any) error {
	node, err := One(raw)
	if err != nil {
		return err
	}
	return assign(node, reflect.ValueOf(into).Elem(), "the file")
}

func assign(n *Node, v reflect.Value, name string) error {
	isScalar := n.Kind != List && n.Kind != Map
	switch {
	case n.Kind == Null:
	case v.Kind() == reflect.String && isScalar:
		v.SetString(n.Text)
	case v.Kind() == reflect.Bool && isScalar:
		b, err := scalar.Bool(n.Text)
		if err != nil {
			return errorf(Invalid, n.Line, "%s: %v", name, err)
		}
		v.SetBool(b)
	case v.Kind() == reflect.Slice && n.Kind == List:
		v.Set(reflect.MakeSlice(v.Type(), len(n.Items), len(n.Items)))
		for i, item := range n.Items {
			if err := assign(item, v.Index(i), name); err != nil {
				return err
			}
		}
	case v.Kind() == reflect.Struct && n.Kind == Map:
		return assignFields(n, v)
	default:
		want := map[reflect.Kind]Kind{reflect.String: String, reflect.Bool: Bool, reflect.Slice: List, reflect.Struct: Map}[v.Kind()]
		return errorf(Invalid, n.Line, "%s: expected %s, got %s", name, want, n.Kind)
	}
	return nil
}

func assignFields(n *Node, v reflect.Value) error {
	keys := make([]string, v.NumField())
	for i := range keys {
		keys[i], _, _ = strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ",")
	}
	for _, f := range n.Fields {
		if i := slices.Index(keys, f.Key); i >= 0 {
			if err := assign(f.Value, v.Field(i), f.Key); err != nil {
				return err
			}
		} else if near := spelling.Suggest(f.Key, keys); near != "" {
			return errorf(Invalid, f.Line, "unknown key %.60q; did you mean %s?", f.Key, near)
		} else {
			return errorf(Invalid, f.Line, "unknown key %.60q; the keys are %s", f.Key, strings.Join(keys, ", "))
		}
	}
	return nil
}
