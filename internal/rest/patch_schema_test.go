package rest

import (
	"net/http"
	"testing"
)

func TestAMergePatchMayOmitTheRequiredFieldsOfAnObject(t *testing.T) {
	type window struct {
		Day  string `json:"day"`
		Hour int    `json:"hour,omitempty"`
	}
	type update struct {
		Optional *window `json:"optional,omitempty" reset:"null"`
		Required *window `json:"required,omitempty"`
	}
	s := newSchemas([]Route{{ID: "update", Method: http.MethodPatch, Body: update{}, resets: resetValues(update{})}})
	for _, name := range []string{"optional", "required"} {
		if err := s.Check(mergeSchemaKey("update"), map[string]any{name: map[string]any{"hour": 3.0}}); err != nil {
			t.Errorf("a patch of the %s object is refused: %v", name, err)
		}
	}
}
