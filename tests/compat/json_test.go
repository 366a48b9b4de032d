package compat

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func decode(t *testing.T, data []byte) (value any) {
	t.Helper()
	must(t, json.Unmarshal(data, &value))
	return value
}

// field returns the value at a dotted path such as "items.0.id", or nil.
func field(value any, path string) any {
	for key := range strings.SplitSeq(path, ".") {
		object, _ := value.(map[string]any)
		list, _ := value.([]any)
		if i, err := strconv.Atoi(key); err == nil && i < len(list) {
			value = list[i]
		} else {
			value = object[key]
		}
	}
	return value
}

func text(value any, path string) string { return fmt.Sprint(field(value, path)) }

func items(page any) []any {
	list, _ := field(page, "items").([]any)
	return list
}
