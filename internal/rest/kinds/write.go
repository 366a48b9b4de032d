package kinds

import (
	"cmp"
	"encoding/json"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
)

// Create is the handler that creates a resource of the kind.
func (k Collection) Create(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	body, err := c.GivenFields(nil)
	if err == nil {
		err = requireInProject(c, k.AlsoNeeds(nil, body))
	}
	if err != nil {
		return rest.Answer{}, err
	}
	return k.submit(s, c, resource.Request{Verb: resource.Create, Body: body})
}

func (k Collection) update(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := k.Find(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	current := map[string]any{}
	for _, f := range k.Fields {
		if f.Type == v1.FieldMap || f.Type == v1.FieldObject { // The view omits an empty one, but a patch can add to it.
			current[f.Name] = nil
		}
	}
	if err := json.Unmarshal(r.View(), &current); err != nil {
		return rest.Answer{}, err
	}
	body, err := c.GivenFields(current)
	if err == nil {
		err = cmp.Or(refuseNewReferences(c, k.Fields, body, r.Spec), requireInProject(c, k.AlsoNeeds(r.Spec, body)))
	}
	if err != nil {
		return rest.Answer{}, err
	}
	generation, err := c.IfMatch(r.Generation)
	if err != nil {
		return rest.Answer{}, err
	}
	a, err := k.submit(s, c, resource.Request{Verb: resource.Update, Target: r.ID, Body: body, IfGeneration: generation})
	var updated hcp.ResourceView
	if a.Status == http.StatusOK && !a.Replayed && json.Unmarshal(a.Raw, &updated) == nil {
		a.ETag = resourceETag(updated.Generation, a.Raw)
	}
	return a, err
}

// run returns the handler of a verb on an existing resource.
func (k Collection) run(verb string) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		r, err := k.Find(s, c)
		var args json.RawMessage
		if err == nil && c.Route.Body != nil {
			args, err = c.GivenFields(nil)
		}
		if described, _ := k.Verb(verb); err == nil && args != nil {
			err = refuseNewReferences(c, described.Args(), args, nil)
		}
		if err := cmp.Or(err, requireInProject(c, k.VerbAlsoNeeds(verb))); err != nil {
			return rest.Answer{}, err
		}
		var generation int64
		if c.HTTP.Get("If-Match") != "" && c.HTTP.Get("If-Match") != "*" {
			if generation, err = c.IfMatch(r.Generation); err != nil {
				return rest.Answer{}, err
			}
		}
		return k.submit(s, c, resource.Request{Verb: verb, Target: r.ID, Body: args, IfGeneration: generation})
	}
}

// submit passes the verb, target, body and precondition of r to admission. An accepted request has its audit row in
// its own commit.
func (k Collection) submit(s *rest.Server, c *rest.Call, r resource.Request) (rest.Answer, error) {
	attempt := c.Attempt()
	attempt.Kind, attempt.Verb, attempt.Target, attempt.Body, attempt.IfGeneration = k.Name, r.Verb, r.Target, r.Body, r.IfGeneration
	attempt.Force = c.Word("force") == "true" // Only the routes that declare it have it.
	a, err := s.Admission.Admit(c.Ctx, attempt)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	out := c.Accepted(a)
	if !a.Replayed {
		out.Warnings = attempt.Warnings
	}
	c.Audited = !a.Replayed
	return out, nil
}
