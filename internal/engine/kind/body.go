package kind

import (
	"cmp"
	"encoding"
	"reflect"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// DescribeBody describes the body of a hand-written route. It leaves out the fields whose type no descriptor has.
func DescribeBody(t reflect.Type) (fields []v1.KindField) {
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		value := f.Type
		if value.Kind() == reflect.Pointer {
			value = value.Elem()
		}
		limits, _ := limitsOf(f.Tag) // The route's schema has parsed them.
		field := v1.KindField{Name: name, Type: fieldType(value), Doc: f.Tag.Get("doc"), Label: cmp.Or(f.Tag.Get("label"), spelling.Label(name)),
			Ref: f.Tag.Get("ref"), Enum: listOf(f.Tag.Get("enum")), Required: options == "", Limits: limits}
		switch {
		case f.Anonymous && name == "":
			fields = append(fields, DescribeBody(value)...)
			continue
		case value.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
			field.Type = v1.FieldString
		case field.Type == v1.FieldObject:
			field.Fields = DescribeBody(value)
		case field.Type == v1.FieldObjects:
			field.Fields = DescribeBody(value.Elem())
		}
		if field.Type != "" && name != "" && name != "-" {
			fields = append(fields, field)
		}
	}
	return fields
}
