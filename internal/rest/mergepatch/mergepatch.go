// Package mergepatch implements JSON Merge Patch (RFC 7396) on decoded JSON values.
// It knows nothing about HTTP or HCP's resources. Start with Apply.
package mergepatch

import "maps"

// Apply returns target with patch applied. It modifies neither argument.
func Apply(target, patch any) any {
	changes, isObject := patch.(map[string]any)
	if !isObject {
		return patch
	}
	result := map[string]any{}
	if members, isObject := target.(map[string]any); isObject {
		maps.Copy(result, members)
	}
	for name, value := range changes {
		if value == nil {
			delete(result, name)
		} else {
			result[name] = Apply(result[name], value)
		}
	}
	return result
}

// IsEmpty reports whether patch consists of nothing but objects, so that it neither sets nor removes a value.
func IsEmpty(patch any) bool {
	changes, isObject := patch.(map[string]any)
	for _, value := range changes {
		if !IsEmpty(value) {
			return false
		}
	}
	return isObject
}
