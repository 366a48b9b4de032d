package api

import (
	"encoding/json"
	"maps"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

func (k collection) create(s *Server, c *call) (answer, error) {
	body, err := c.givenFields(nil)
	if err != nil {
		return answer{}, err
	}
	return k.submit(s, c, resource.Request{Verb: resource.Create, Body: body})
}

func (k collection) update(s *Server, c *call) (answer, error) {
	r, err := k.find(s, c)
	if err != nil {
		return answer{}, err
	}
	current := map[string]any{}
	for _, f := range k.Fields {
		if f.Type == v1.FieldMap { // The view omits an empty map, but a patch can add to it.
			current[f.Name] = nil
		}
	}
	if err := json.Unmarshal(r.View(), &current); err != nil {
		return answer{}, err
	}
	body, err := c.givenFields(current)
	if err != nil {
		return answer{}, err
	}
	generation, err := c.ifMatch(r.Generation)
	if err != nil {
		return answer{}, err
	}
	a, err := k.submit(s, c, resource.Request{Verb: resource.Update, Target: r.ID, Body: body, IfGeneration: generation})
	var updated hcp.ResourceView
	if a.status == http.StatusOK && !a.replayed && json.Unmarshal(a.raw, &updated) == nil {
		a.etag = resourceETag(updated.Generation, a.raw)
	}
	return a, err
}

// run returns the handler of a verb that has no body.
func (k collection) run(verb string) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		r, err := k.find(s, c)
		if err != nil {
			return answer{}, err
		}
		var generation int64
		if c.http.Get("If-Match") != "" && c.http.Get("If-Match") != "*" {
			if generation, err = c.ifMatch(r.Generation); err != nil {
				return answer{}, err
			}
		}
		return k.submit(s, c, resource.Request{Verb: verb, Target: r.ID, IfGeneration: generation})
	}
}

// givenFields returns the fields that the request sets, as resource.Request.Body has them. Null resets a field
// in a merge patch, which is applied to current. In plain JSON it means that the field is not given.
func (c *call) givenFields(current map[string]any) (json.RawMessage, error) {
	var fields map[string]json.RawMessage
	if err := c.decodeUpdate(&fields, current); err != nil {
		return nil, err
	}
	if !c.isMergePatch {
		maps.DeleteFunc(fields, func(_ string, value json.RawMessage) bool { return string(value) == "null" })
	}
	return json.Marshal(fields)
}

// submit passes the verb, target, body and precondition of r to admission. An accepted request has its audit row in
// its own commit.
func (k collection) submit(s *Server, c *call, r resource.Request) (answer, error) {
	attempt := c.attempt()
	attempt.Kind, attempt.Verb, attempt.Target, attempt.Body, attempt.IfGeneration = k.Name, r.Verb, r.Target, r.Body, r.IfGeneration
	attempt.Force = c.word("force") == "true" // Only the routes that declare it have it.
	a, err := s.Admission.Admit(c.ctx, attempt)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	out := c.accepted(a)
	c.audited = !a.Replayed
	return out, nil
}
