package rest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// scopeFields are the body fields that select what a change applies to, on any route.
// Omitting one means "all" or a default, so an empty one must not be treated as omitted.
// The SDK omits them when they are not set.
var scopeFields = []string{
	"actions", "cluster", "clusters", "disks", "ids", "org", "orgs", "owner", "pool", "project", "projects", "to_host",
}

// pickFields are the fields of v1.PickVMs that select VMs.
var pickFields = []string{"failed_of", "filter", "labels", "vms"}

// refuseEmpty rejects a change that has an empty query parameter, selector or scope. It reads
// the parsed JSON because a decoded struct cannot tell an empty field from an omitted one.
func (c *Call) refuseEmpty() error {
	if !c.Route.Mutates() {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Query)) {
		if slices.ContainsFunc(c.Query[name], func(v string) bool { return isEmpty(v) }) {
			return emptyValue("?" + name)
		}
	}
	body, _ := c.Body.(map[string]any)
	fields := scopeFields
	// Next to a list of VMs or a bulk id, an empty selector cannot add a VM.
	if strings.HasPrefix(c.Route.ID, "bulk.") && !has(body, "vms") && !has(body, "failed_of") && (has(body, "labels") || has(body, "filter")) {
		fields = slices.Concat(fields, pickFields)
	}
	return c.refuseEmptyFields("", body, fields)
}

// refuseEmptyFields checks the named fields of an object and of the objects in its lists.
// It does not descend into other objects, whose keys may be user data such as labels.
func (c *Call) refuseEmptyFields(pointer string, object map[string]any, fields []string) error {
	for _, name := range slices.Sorted(maps.Keys(object)) {
		at, isChecked := pointer+"/"+name, slices.Contains(fields, name)
		if isChecked && isEmpty(object[name]) && !c.allowsEmpty(name, object) {
			return emptyValue(at)
		}
		list, _ := object[name].([]any)
		for i, item := range list {
			if inner, isObject := item.(map[string]any); isObject {
				if err := c.refuseEmptyFields(fmt.Sprintf("%s/%d", at, i), inner, fields); err != nil {
					return err
				}
			} else if isChecked && isEmpty(item) {
				return emptyValue(fmt.Sprintf("%s/%d", at, i))
			}
		}
	}
	return nil
}

// allowsEmpty reports whether the empty field is documented or cannot widen the change.
func (c *Call) allowsEmpty(field string, object map[string]any) bool {
	switch c.Route.ID + " " + field {
	case "ops.images.update orgs": // The documented way to share an image with all organisations.
		return true
	case "ops.policies.update actions": // The actions stay as they are.
		return true
	case "ops.networks.create clusters": // Required, and validated with the network.
		return true
	case "ops.images.create clusters": // Without a file there is nothing to distribute.
		return !has(object, "url") && (object["size_bytes"] == nil || object["size_bytes"] == 0.0)
	}
	if field == "filter" { // A filter of blanks is rejected as malformed when it is parsed.
		return object[field] != ""
	}
	return field == "org" && has(object, "project") // The narrower scope is named.
}

// has reports whether the field is present and not empty.
func has(object map[string]any, field string) bool {
	return object[field] != nil && !isEmpty(object[field])
}

// isEmpty reports whether a JSON value is a blank string, an empty list or an empty object.
// Null is not empty: clients send it for "not set".
func isEmpty(value any) bool {
	switch v := value.(type) {
	case string:
		return strings.TrimSpace(v) == ""
	case []any:
		return len(v) == 0
	case map[string]any:
		return len(v) == 0
	}
	return false
}

func emptyValue(pointer string) error {
	return BadField(pointer, "empty_value", pointer[1:]+" is empty, so nothing was changed; set a value or omit the field")
}
