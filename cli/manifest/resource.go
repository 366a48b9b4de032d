package manifest

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/text/scalar"
	"github.com/lotuscloud/hcp/internal/text/sshkey"
)

// Resource is the spec of a document of a registered kind.
type Resource struct {
	Kind v1.Kind
	// Fields has the fields that the document sets, each a string, int64, float64, bool, []string or map[string]string. An object
	// is a map[string]any, and a list of objects an []any.
	Fields map[string]any

	registry Registry
	// isQualified is true if metadata.name had the form PARENT/NAME.
	isQualified bool
}

func (r Resource) kind() kind {
	return kind{name: r.Kind.Type, doc: r.Kind.Summary, plan: planResource, remove: removeResource, labels: true, ofOps: r.Kind.OpsScope,
		isCopy: len(r.Kind.CopyOf) > 0, spec: func() any { return &Resource{Kind: r.Kind, registry: r.registry} }}
}

// settable returns the fields that a spec may have.
func (r Resource) settable() []v1.KindField {
	fields := slices.DeleteFunc(slices.Clone(r.Kind.Fields), func(f v1.KindField) bool { return f.ReadOnly })
	return append(fields, v1.KindField{Name: "description", Type: v1.FieldString})
}

// declared returns the fields that the spec has.
func (r Resource) declared() []v1.KindField {
	return slices.DeleteFunc(r.settable(), func(f v1.KindField) bool { return r.Fields[f.Name] == nil })
}

// target returns the kind that a field refers to.
func (r Resource) target(f v1.KindField) (k v1.Kind, isReference bool) {
	if i := r.registry.index(f.Ref); i >= 0 {
		return r.registry[i], true
	}
	return vmKind(), f.Ref == vmKind().Name
}

// reference is a name, ID or LRN of a resource in the same project.
type reference struct {
	kind v1.Kind
	ref  string
}

// key is that of the target's document, if a document of the project has the reference.
func (r reference) key(project string) string {
	if r.kind.OpsScope {
		project = ""
	}
	return thing(r.kind.Type, project, r.ref)
}

// references lists those in the fields of a document or of a stored resource.
func (r Resource) references(fields map[string]any) (all []reference) {
	for _, f := range r.Kind.Fields {
		if target, ok := r.target(f); ok && !f.IsAddress(typed(f, fields[f.Name])) {
			mapReferences(typed(f, fields[f.Name]), func(ref string) string {
				all = append(all, reference{target, ref})
				return ref
			})
		}
	}
	return all
}

// mapReferences returns a copy of the value of a reference field, with each reference replaced.
func mapReferences(value any, replace func(ref string) string) any {
	switch value := value.(type) {
	case string:
		if value != "" {
			return replace(value)
		}
	case []string:
		replaced := make([]string, len(value))
		for i, ref := range value {
			replaced[i] = replace(ref)
		}
		return replaced
	}
	return value
}

// MarshalJSON writes the fields.
func (r Resource) MarshalJSON() ([]byte, error) { return json.Marshal(r.Fields) }

// UnmarshalJSON reads a spec that matches the kind's schema.
func (r *Resource) UnmarshalJSON(data []byte) error {
	var given map[string]json.RawMessage
	if err := json.Unmarshal(data, &given); err != nil {
		return err
	}
	r.Fields = map[string]any{}
	for _, f := range r.settable() {
		if raw, ok := given[f.Name]; ok {
			r.Fields[f.Name] = typed(f, raw)
			if f.Ref != "" || f.Names != "" {
				r.Fields[f.Name] = mapReferences(r.Fields[f.Name], norm.NFC.String)
			}
		}
	}
	return nil
}

// typed converts a JSON value to the Go type of its field. A missing value is the same as an empty one.
func typed(f v1.KindField, value any) any {
	switch f.Type {
	case v1.FieldInteger:
		return convert(value, int64(0))
	case v1.FieldNumber:
		return convert(value, float64(0))
	case v1.FieldBoolean:
		return convert(value, false)
	case v1.FieldStrings:
		return convert(value, []string{})
	case v1.FieldMap:
		return convert(value, map[string]string{})
	case v1.FieldObject:
		return withoutNulls(convert(value, map[string]any{}))
	case v1.FieldObjects:
		return withoutNulls(convert(value, []any{}))
	}
	return convert(value, "")
}

// withoutNulls removes the empty lists and maps that a response has as null, which a document cannot have.
func withoutNulls(value any) any {
	switch value := value.(type) {
	case map[string]any:
		maps.DeleteFunc(value, func(_ string, entry any) bool { return withoutNulls(entry) == nil })
	case []any:
		for _, item := range value {
			withoutNulls(item)
		}
	}
	return value
}

func convert[T any](value any, empty T) T {
	if raw, err := json.Marshal(value); err == nil && value != nil {
		_ = json.Unmarshal(raw, &empty) // The schema or the server has checked the type.
	}
	return empty
}

// storedValue returns a field of a resource as a spec would have it.
func storedValue(r v1.Resource, f v1.KindField) any {
	if f.Name == "description" {
		return r.Description
	}
	return typed(f, r.Fields[f.Name])
}

// valueText describes a value in a plan. The content of a file is too long for that.
func valueText(f v1.KindField, value any) string {
	var parts []string
	switch value := value.(type) {
	case map[string]any, []any:
		text, _ := json.Marshal(value) // It was decoded from JSON.
		return string(text)
	case string:
		if f.Secret && value != "" {
			return "(sensitive value)"
		}
		if f.File && value != "" {
			sum := sha256.Sum256([]byte(value))
			return fmt.Sprintf("%d bytes (sha256 %x)", len(value), sum[:4])
		}
		return value
	case []string:
		parts = value
	case map[string]string:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			parts = append(parts, key+"="+value[key])
		}
	default:
		return fmt.Sprint(value)
	}
	return strings.Join(parts, ", ")
}

// privateKeys finds fields that were filled from the wrong file. Everyone who can read the resource would see them.
func (r Resource) privateKeys() (faults []fault) {
	for _, f := range r.declared() {
		if text, _ := r.Fields[f.Name].(string); f.File && !f.Secret {
			if _, err := sshkey.Parse([]byte(text)); errors.Is(err, sshkey.ErrPrivate) {
				faults = append(faults, fault{path: []string{"spec", f.Name}, text: err.Error()})
			}
		}
	}
	return faults
}

// quoteWarning names a field whose text is entirely in quotes, as a TXT value that was copied from a zone file is.
func (r Resource) quoteWarning() string {
	isQuoted := func(text string) bool {
		return scalar.HasTypographicQuotes(text) || len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"'
	}
	for _, f := range r.declared() {
		text, _ := r.Fields[f.Name].(string)
		if list, _ := r.Fields[f.Name].([]string); isQuoted(text) || slices.ContainsFunc(list, isQuoted) {
			return "the quotes in spec." + f.Name + " are part of the value; remove them unless you mean that"
		}
	}
	return ""
}

func (r Resource) schema() *Schema { return r.schemaOf(r.settable()) }

func (r Resource) schemaOf(fields []v1.KindField) *Schema {
	spec := &Schema{Type: "object", Others: false, Properties: map[string]*Schema{}}
	for _, f := range fields {
		s := &Schema{Type: string(f.Type), Enum: f.Enum, isLenient: true, isCommaList: f.CommaList}
		if f.Ref != "" && (f.Required || f.Type == v1.FieldStrings) {
			s.MinLength = 1
		}
		switch f.Type {
		case v1.FieldStrings:
			s.Type = "string"
			s = &Schema{Type: "array", Items: s, isLenient: true}
		case v1.FieldMap:
			s = &Schema{Type: "object", Others: &Schema{Type: "string", isLenient: true}}
		case v1.FieldObject:
			s = r.schemaOf(f.Fields)
		case v1.FieldObjects:
			s = &Schema{Type: "array", Items: r.schemaOf(f.Fields)}
		}
		s.Description = f.Doc
		if target, ok := r.target(f); ok {
			s.Description += ". Refers to " + target.Indefinite() + " by name, ID or LRN"
		}
		if f.Immutable {
			s.Description += ". Cannot be changed later"
		}
		if f.Secret { // Even a required one may be omitted once the resource exists, as in an export.
			s.MinLength = 1
		} else if f.Required {
			spec.Required = append(spec.Required, f.Name)
		}
		spec.Properties[f.Name] = s
	}
	return spec
}
