package manifest

import (
	"reflect"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Schema is as much of JSON Schema as the kinds need. Documents are checked with it, and
// editors and `explain` read it.
type Schema struct {
	Dialect     string             `json:"$schema,omitempty"`
	Title       string             `json:"title,omitempty"`
	Description string             `json:"description,omitempty"`
	Type        string             `json:"type,omitempty"`
	Const       string             `json:"const,omitempty"`
	Enum        []string           `json:"enum,omitempty"`
	OneOf       []*Schema          `json:"oneOf,omitempty"`
	Properties  map[string]*Schema `json:"properties,omitempty"`
	Required    []string           `json:"required,omitempty"`
	// Others is what further properties are like: false, or a *Schema.
	Others    any     `json:"additionalProperties,omitempty"`
	Items     *Schema `json:"items,omitempty"`
	Minimum   *int64  `json:"minimum,omitempty"`
	Maximum   *int64  `json:"maximum,omitempty"`
	MinLength int     `json:"minLength,omitempty"`
	MaxLength int     `json:"maxLength,omitempty"`
	MaxItems  int     `json:"maxItems,omitempty"`

	// isLenient marks a field of a registered kind, which takes a number for a string, a single value for a list, and
	// any case of an enum value.
	isLenient bool
	// isCommaList marks a string that also takes a list of its items.
	isCommaList bool
}

// FileSchema is the schema of one document of any kind, for editors.
func (r Registry) FileSchema() *Schema {
	all := &Schema{Dialect: "https://json-schema.org/draft/2020-12/schema", Title: "An hcpctl apply manifest"}
	for _, name := range r.Kinds() {
		s, _ := r.SchemaOf(name)
		all.OneOf = append(all.OneOf, s)
	}
	return all
}

// SchemaOf is the schema of a whole document of that kind.
func (r Registry) SchemaOf(name string) (s *Schema, ok bool) {
	k, ok := kindNamed(r.kinds(), name)
	if !ok {
		return nil, false
	}
	meta := schemaOf(reflect.TypeFor[Metadata]())
	if !k.labels {
		delete(meta.Properties, "labels")
	}
	if k.ofOps {
		delete(meta.Properties, "project")
	}
	if !k.isCopy {
		delete(meta.Properties, "id")
	}
	spec := r.specSchema(k.spec())
	s = &Schema{Title: k.name, Description: k.doc, Type: "object", Others: false, Required: []string{"apiVersion", "kind", "metadata"},
		Properties: map[string]*Schema{"apiVersion": {Type: "string", Const: Version}, "kind": {Type: "string", Const: k.name}, "metadata": meta, "spec": spec}}
	if len(spec.Required) > 0 {
		s.Required = append(s.Required, "spec")
	}
	return s, true
}

func (r Registry) specSchema(spec any) *Schema {
	if resource, ok := spec.(*Resource); ok {
		return resource.schema()
	}
	s := schemaOf(reflect.TypeOf(spec).Elem())
	if _, ok := spec.(*Quota); ok {
		limits := s.Properties["limits"]
		limits.Properties, limits.Others = map[string]*Schema{}, false
		for _, name := range r.quotaResources() {
			limits.Properties[string(name)] = schemaOf(reflect.TypeFor[hcp.Limit]())
		}
	}
	return s
}

// SchemaAt is the schema of one field, by its path below the kind: "spec.volumes.size_gib".
// Lists are walked through.
func (r Registry) SchemaAt(kindName, path string) (s *Schema, ok bool) {
	s, ok = r.SchemaOf(kindName)
	for part := range strings.SplitSeq(path, ".") {
		if !ok || part == "" {
			return s, ok
		}
		if s.Items != nil {
			s = s.Items
		}
		s, ok = s.Properties[part]
	}
	return s, ok
}

// schemaOf reads a type, and the tags of its fields, which are those of the API.
func schemaOf(t reflect.Type) *Schema {
	if t == reflect.TypeFor[hcp.Limit]() {
		return &Schema{OneOf: []*Schema{{Type: "integer", Minimum: new(int64)}, {Type: "string", Const: "unlimited"}}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return schemaOf(t.Elem())
	case reflect.Slice:
		return &Schema{Type: "array", Items: schemaOf(t.Elem())}
	case reflect.Map:
		return &Schema{Type: "object", Others: schemaOf(t.Elem())}
	case reflect.Bool:
		return &Schema{Type: "boolean"}
	case reflect.Int, reflect.Int64:
		return &Schema{Type: "integer"}
	case reflect.Float64:
		return &Schema{Type: "number"}
	case reflect.Struct:
		s := &Schema{Type: "object", Others: false, Properties: map[string]*Schema{}}
		s.addFields(t)
		return s
	}
	return &Schema{Type: "string"}
}

func (s *Schema) addFields(t reflect.Type) {
	for f := range t.Fields() {
		if f.Anonymous {
			s.addFields(f.Type)
			continue
		}
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		p := schemaOf(f.Type)
		p.Description = f.Tag.Get("doc")
		if words := f.Tag.Get("enum"); words != "" {
			p.Enum = strings.Split(words, ",")
		}
		p.Minimum, p.Maximum = bound(f, "minimum"), bound(f, "maximum")
		p.MinLength, p.MaxLength, p.MaxItems = number(f, "minLength"), number(f, "maxLength"), number(f, "maxItems")
		s.Properties[name] = p
		if !strings.Contains(options, "omit") {
			s.Required = append(s.Required, name)
		}
	}
}

func bound(f reflect.StructField, tag string) *int64 {
	if f.Tag.Get(tag) == "" {
		return nil
	}
	n := int64(number(f, tag))
	return &n
}

func number(f reflect.StructField, tag string) int {
	n, _ := strconv.Atoi(f.Tag.Get(tag)) // a tag that is no number is 0: there is no bound
	return n
}
