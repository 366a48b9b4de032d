package v1

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Resource is a resource of any registered kind. In JSON it is one flat object.
type Resource struct {
	hcp.ResourceView
	// Fields has the fields of the kind by their JSON names. An integer is a json.Number.
	Fields map[string]any
}

// UnmarshalJSON separates the shared fields from those of the kind.
func (r *Resource) UnmarshalJSON(data []byte) error {
	*r = Resource{}
	if err := json.Unmarshal(data, &r.ResourceView); err != nil {
		return err
	}
	isHealthOfKind := r.OverallHealth != "" || !slices.Contains(hcp.Healths(), r.Health) // See Kind.HealthField.
	if isHealthOfKind {
		r.Health = ""
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	err := decoder.Decode(&r.Fields)
	for f := range reflect.TypeFor[hcp.ResourceView]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name != "health" || !isHealthOfKind {
			delete(r.Fields, name)
		}
	}
	return err
}

// MarshalJSON writes the shared fields, followed by those of the kind.
func (r Resource) MarshalJSON() ([]byte, error) {
	shared, err := json.Marshal(r.ResourceView)
	if err != nil || len(r.Fields) == 0 {
		return shared, err
	}
	own, err := json.Marshal(r.Fields)
	if err != nil {
		return nil, err
	}
	shared[len(shared)-1] = ','
	return append(shared, own[1:]...), nil
}
