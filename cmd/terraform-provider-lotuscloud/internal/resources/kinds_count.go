package resources

import (
	"maps"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// Terraform reserves the name count. The descriptor and the state have the attribute, and only the API has the field.
const countField, countAttribute = "count", "desired_count"

func withCountAttribute(k v1.Kind) v1.Kind {
	k.Fields, k.Example = slices.Clone(k.Fields), renamed(k.Example, countField, countAttribute)
	for i, f := range k.Fields {
		if f.Name == countField {
			k.Fields[i].Name = countAttribute
		}
		if at := slices.Index(f.Follows, countField); at >= 0 {
			k.Fields[i].Follows = slices.Replace(slices.Clone(f.Follows), at, at+1, countAttribute)
		}
	}
	return k
}

func renamed(values map[string]any, from, to string) map[string]any {
	if value, has := values[from]; has {
		values = maps.Clone(values)
		values[to] = value
		delete(values, from)
	}
	return values
}
