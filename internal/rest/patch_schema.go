package rest

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lotuscloud/hcp/api/wire"
)

// resetValues reads the reset tags of an update type. A tag holds the value that null stands for in a
// merge patch, as JSON or as a bare string. A field without the tag cannot be null.
func resetValues(update any) map[string]any {
	resets := map[string]any{}
	for field := range reflect.TypeOf(update).Fields() {
		text, tagged := field.Tag.Lookup("reset")
		if !tagged {
			continue
		}
		var value any
		if json.Unmarshal([]byte(text), &value) != nil {
			value = text
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		resets[name] = value
	}
	return resets
}

func mergeSchemaKey(routeID string) string { return routeID + " " + mergePatchType }

// mergeSchema derives the schema of a route's merge patch from that of its plain JSON body.
func mergeSchema(s *wire.Schemas, r Route) *huma.Schema {
	plain := objectSchema(s, s.Bodies[r.ID])
	patch := nullable(s, plain)
	patch.Nullable = false
	patch.Description = "A JSON merge patch (RFC 7396). Objects are merged, arrays are replaced, " +
		"and null removes a value or resets it to its default."
	for name, field := range plain.Properties {
		if _, canReset := r.resets[name]; !canReset {
			required := *field
			if _, isMap := field.AdditionalProperties.(*huma.Schema); isMap || field.Ref != "" { // Its members are still merged.
				required = *patch.Properties[name]
			}
			required.Nullable = false
			patch.Properties[name] = &required
		}
	}
	return patch
}

// nullable returns a copy of schema that allows null for the value and, recursively, for its members.
func nullable(s *wire.Schemas, schema *huma.Schema) *huma.Schema {
	out := *objectSchema(s, schema)
	out.Nullable, out.Required = true, nil
	if schema.Description != "" {
		out.Description = schema.Description
	}
	if out.Enum != nil {
		out.Enum = append(slices.Clone(out.Enum), nil)
	}
	if values, isMap := out.AdditionalProperties.(*huma.Schema); isMap {
		out.AdditionalProperties = nullable(s, values)
	}
	if members := out.Properties; members != nil {
		out.Properties = map[string]*huma.Schema{}
		for name, member := range members {
			out.Properties[name] = nullable(s, member)
		}
	}
	out.PrecomputeMessages() // huma validates with its own copy of Required.
	return &out
}

// objectSchema resolves a reference to a named schema.
func objectSchema(s *wire.Schemas, schema *huma.Schema) *huma.Schema {
	if schema.Ref != "" {
		return s.Registry.SchemaFromRef(schema.Ref)
	}
	return schema
}
