package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// APIDocument is as much of the API's description as explain and wait need. It is
// built into hcpctl: nobody is asked.
type APIDocument struct {
	Paths      map[string]map[string]*APIOperation
	Components struct{ Schemas map[string]*APISchema }
}

// APIOperation is one method of one path.
type APIOperation struct {
	ID         string `json:"operationId"`
	Summary    string
	Action     string `json:"x-action"`
	Command    string `json:"x-hcpctl"`
	NoDryRun   string `json:"x-no-dry-run"`
	Parameters []struct {
		Name, In, Description string
		Required              bool
		Schema                *APISchema
	}
	RequestBody struct{ Content APIContent }
	Responses   map[string]struct{ Content APIContent }

	Method, Path string `json:"-"`
}

type APIContent map[string]struct{ Schema *APISchema }

type APISchema struct {
	Ref         string `json:"$ref"`
	Type        any    // a word, or a list of them
	Format      string
	Description string
	Enum        []string
	Properties  map[string]*APISchema
	Items       *APISchema
	Required    []string
	OneOf       []*APISchema
	AnyOf       []*APISchema // The job routes respond with a VM, which comes first, or with another resource.
	// AdditionalProperties is false, or the schema of the values of a map.
	AdditionalProperties json.RawMessage
}

// ReadAPIDocument parses the built-in description once. Callers must not modify the result.
var ReadAPIDocument = sync.OnceValues(func() (*APIDocument, error) {
	var d APIDocument
	if err := json.Unmarshal([]byte(v1.Document), &d); err != nil {
		return nil, fmt.Errorf("parse the built-in API description: %w", err)
	}
	for path, methods := range d.Paths {
		for method, op := range methods {
			op.Method, op.Path = strings.ToUpper(method), path
		}
	}
	return &d, nil
})

// Operations are the routes behind a command, those of tenants first.
func (d *APIDocument) Operations(command string) (found []*APIOperation) {
	for _, path := range slices.Sorted(maps.Keys(d.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(d.Paths[path])) {
			if op := d.Paths[path][method]; op.Command == command {
				found = append(found, op)
			}
		}
	}
	slices.SortStableFunc(found, func(x, y *APIOperation) int { return int(x.rank()) - int(y.rank()) })
	return found
}

// rank puts what most people mean first: their own project, one thing at a time.
func (op *APIOperation) rank() (n int) {
	if !strings.HasPrefix(op.Path, "/v1/projects/") {
		n += 2
	}
	if strings.Contains(op.Path, "/bulk/") {
		n++
	}
	return n
}

// Resolve follows references; the description beside one goes before its own.
func (d *APIDocument) Resolve(s *APISchema) *APISchema {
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
func (d *APIDocument) answer(op *APIOperation) *APISchema {
	for _, status := range slices.Backward(slices.Sorted(maps.Keys(op.Responses))) { // 202 before 200: that is a dry run
		if c, ok := op.Responses[status].Content["application/json"]; ok && strings.HasPrefix(status, "2") {
			return d.Resolve(c.Schema)
		}
	}
	return nil
}

// Thing is the schema of a noun: what get answers, or else what list has of it.
func (d *APIDocument) Thing(noun string) *APISchema {
	for _, op := range d.Operations(noun + " get") {
		if s := d.answer(op); s != nil {
			return s
		}
	}
	for _, op := range d.Operations(noun + " list") {
		if page := d.answer(op); page != nil && page.Properties["items"] != nil {
			return d.Resolve(page.Properties["items"].Items)
		}
	}
	return nil
}

// Kind says what a value is: text, number, list of text, one of several words.
func (d *APIDocument) Kind(s *APISchema) string {
	if len(s.OneOf) > 0 {
		kinds := make([]string, len(s.OneOf))
		for i, one := range s.OneOf {
			kinds[i] = d.Kind(d.Resolve(one))
		}
		return strings.Join(kinds, " or ")
	}
	word, _ := s.Type.(string)
	if words, ok := s.Type.([]any); ok && len(words) > 0 {
		word = fmt.Sprint(words[0])
	}
	switch {
	case word == "array" && s.Items != nil:
		return "list of " + d.Kind(d.Resolve(s.Items))
	case s.Format == "date-time":
		return "time"
	case word == "string" || word == "":
		return "text"
	case word == "object" && s.MapValue() != nil:
		return "map of " + d.Kind(d.Resolve(s.MapValue()))
	}
	return word
}

// MapValue is the schema of the values where the keys are the caller's own.
func (s *APISchema) MapValue() *APISchema {
	var value APISchema
	if len(s.Properties) > 0 || json.Unmarshal(s.AdditionalProperties, &value) != nil {
		return nil
	}
	return &value
}

// Inner is where the fields of a value stand: those of its items, if it is a list.
func (d *APIDocument) Inner(s *APISchema) *APISchema {
	for s = d.Resolve(s); s != nil && s.Items != nil; {
		s = d.Resolve(s.Items)
	}
	return s
}
