package manifest

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
)

// flavorKeys returns the keys of the flavors that the items of a list name, as prices do. The server refuses a flavor
// that does not exist, so a dry run cannot judge the document while the plan has yet to create one of them.
func (r Resource) flavorKeys() (keys []string) {
	for _, f := range r.declared() {
		if f.Type != v1.FieldObjects {
			continue
		}
		items, _ := r.Fields[f.Name].([]any)
		for _, item := range items {
			object, _ := item.(map[string]any)
			if name, _ := object["flavor"].(string); name != "" {
				keys = append(keys, thing("Flavor", "", name))
			}
		}
	}
	return keys
}
