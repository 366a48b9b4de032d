package cli

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// apiDocument is as much of the API's description as explain and wait need. It is
// built into hcpctl: nobody is asked.
type apiDocument struct {
	Paths      map[string]map[string]*apiOperation
	Components struct{ Schemas map[string]*apiSchema }
}

// apiOperation is one method of one path.
type apiOperation struct {
	ID         string `json:"operationId"`
	Summary    string
	Action     string `json:"x-action"`
	Command    string `json:"x-hcpctl"`
	NoDryRun   string `json:"x-no-dry-run"`
	Parameters []struct {
		Name, In, Description string
		Required              bool
		Schema                *apiSchema
	}
	RequestBody struct{ Content apiContent }
	Responses   map[string]struct{ Content apiContent }

	method, path string
}

type apiContent map[string]struct{ Schema *apiSchema }

type apiSchema struct {
	Ref         string `json:"$ref"`
	Type        any    // a word, or a list of them
	Format      string
	Description string
	Enum        []string
	Properties  map[string]*apiSchema
	Items       *apiSchema
	Required    []string
	OneOf       []*apiSchema
	AnyOf       []*apiSchema // The job routes respond with a VM, which comes first, or with another resource.
	// AdditionalProperties is false, or the schema of the values of a map.
	AdditionalProperties json.RawMessage
}

// readAPIDocument parses the built-in description once. Callers must not modify the result.
var readAPIDocument = sync.OnceValues(func() (*apiDocument, error) {
	var d apiDocument
	if err := json.Unmarshal([]byte(v1.Document), &d); err != nil {
		return nil, fmt.Errorf("parse the built-in API description: %w", err)
	}
	for path, methods := range d.Paths {
		for method, op := range methods {
			op.method, op.path = strings.ToUpper(method), path
		}
	}
	return &d, nil
})

// operations are the routes behind a command, those of tenants first.
func (d *apiDocument) operations(command string) (found []*apiOperation) {
	for _, path := range slices.Sorted(maps.Keys(d.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(d.Paths[path])) {
			if op := d.Paths[path][method]; op.Command == command {
				found = append(found, op)
			}
		}
	}
	slices.SortStableFunc(found, func(x, y *apiOperation) int { return int(x.rank()) - int(y.rank()) })
	return found
}

// rank puts what most people mean first: their own project, one thing at a time.
func (op *apiOperation) rank() (n int) {
	if !strings.HasPrefix(op.path, "/v1/projects/") {
		n += 2
	}
	if strings.Contains(op.path, "/bulk/") {
		n++
	}
	return n
}

// resolve follows references; the description beside one goes before its own.
func (d *apiDocument) resolve(s *apiSchema) *apiSchema {
	if s != nil && len(s.AnyOf) > 0 {
		s = s.AnyOf[0]
	}
	if s == nil || s.Ref == "" {
		return s
	}
	at := d.Components.Schemas[s.Ref[strings.LastIndexByte(s.Ref, '/')+1:]]
	if at == nil || s.Description == "" {
		return at
	}
	described := *at
	described.Description = s.Description
	return &described
}

// answer is what the operation answers when it went well.
func (d *apiDocument) answer(op *apiOperation) *apiSchema {
	for _, status := range slices.Backward(slices.Sorted(maps.Keys(op.Responses))) { // 202 before 200: that is a dry run
		if c, ok := op.Responses[status].Content["application/json"]; ok && strings.HasPrefix(status, "2") {
			return d.resolve(c.Schema)
		}
	}
	return nil
}

// thing is the schema of a noun: what get answers, or else what list has of it.
func (d *apiDocument) thing(noun string) *apiSchema {
	for _, op := range d.operations(noun + " get") {
		if s := d.answer(op); s != nil {
			return s
		}
	}
	for _, op := range d.operations(noun + " list") {
		if page := d.answer(op); page != nil && page.Properties["items"] != nil {
			return d.resolve(page.Properties["items"].Items)
		}
	}
	return nil
}

// kind says what a value is: text, number, list of text, one of several words.
func (d *apiDocument) kind(s *apiSchema) string {
	if len(s.OneOf) > 0 {
		kinds := make([]string, len(s.OneOf))
		for i, one := range s.OneOf {
			kinds[i] = d.kind(d.resolve(one))
		}
		return strings.Join(kinds, " or ")
	}
	word, _ := s.Type.(string)
	if words, ok := s.Type.([]any); ok && len(words) > 0 {
		word = fmt.Sprint(words[0])
	}
	switch {
	case word == "array" && s.Items != nil:
		return "list of " + d.kind(d.resolve(s.Items))
	case s.Format == "date-time":
		return "time"
	case word == "string" || word == "":
		return "text"
	case word == "object" && s.mapValue() != nil:
		return "map of " + d.kind(d.resolve(s.mapValue()))
	}
	return word
}

// mapValue is the schema of the values where the keys are the caller's own.
func (s *apiSchema) mapValue() *apiSchema {
	var value apiSchema
	if len(s.Properties) > 0 || json.Unmarshal(s.AdditionalProperties, &value) != nil {
		return nil
	}
	return &value
}

// inner is where the fields of a value stand: those of its items, if it is a list.
func (d *apiDocument) inner(s *apiSchema) *apiSchema {
	for s = d.resolve(s); s != nil && s.Items != nil; {
		s = d.resolve(s.Items)
	}
	return s
}
