package rest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/wire"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest/mergepatch"
)

// A merge patch (RFC 7396) is translated here into the plain JSON update with the same effect, so
// handlers implement only that update. A new PATCH route needs a GET route on the same path, a reset
// tag on each field that accepts null, and DecodeUpdate if its body contains an object.

const (
	mergePatchType = "application/merge-patch+json"
	acceptPatch    = mergePatchType + ", application/json"
)

// patchRetryPause separates the attempts of an update that lost a race.
const patchRetryPause = 5 * time.Millisecond

// linkPatchRoutes pairs each PATCH route with the GET route of the same resource.
func linkPatchRoutes(routes []Route) {
	for i := range routes {
		patch := &routes[i]
		if patch.Method != http.MethodPatch {
			continue
		}
		patch.patchable, patch.resets = true, resetValues(patch.Body)
		for j := range routes {
			if get := &routes[j]; get.Method == http.MethodGet && get.Path == patch.Path {
				get.patchable, patch.read = true, get.Handle
			}
		}
	}
}

// dispatch runs the route's handler. An update that lost a race is applied again to the new state.
func (s *Server) dispatch(c *Call) (Answer, error) {
	if c.IsMergePatch && mergepatch.IsEmpty(c.Body) && !c.Route.Async { // An asynchronous update always responds with a job.
		return s.respondUnchanged(c)
	}
	for {
		a, err := c.Route.Handle(s, c)
		if err == nil || !c.lostRace(err) || !s.Pause(c.Ctx, patchRetryPause) {
			return a, err
		}
	}
}

// lostRace reports whether another writer changed the resource after the handler read it. Retrying is
// safe with If-Match, because the handler evaluates the header again.
func (c *Call) lostRace(err error) bool {
	switch hcp.AsError(err).Reason {
	case "cluster_changed":
		return true
	case "generation_moved", ErrChanged.Reason:
		isShared := c.SharesRecord || c.SetupLock != nil
		return isShared || c.IsMergePatch || c.Route.Method == http.MethodPatch && c.HTTP.Get("If-Match") == "*"
	}
	return false
}

// respondUnchanged handles an empty merge patch. It stores the audit record and the idempotency key,
// but writes no new version of the resource and publishes no event.
func (s *Server) respondUnchanged(c *Call) (Answer, error) {
	current, err := c.Route.read(s, c)
	if err != nil {
		return Answer{}, err
	}
	if c.Route.Conditional {
		if _, err := c.IfMatch(current.Generation); err != nil {
			return Answer{}, err
		}
	}
	a, err := s.Commit(c, Change{Status: http.StatusOK, Body: current.Body})
	if !a.Replayed {
		a.ETag = current.ETag
	}
	return a, err
}

// checkMergePatch validates the patch itself. DecodeUpdate validates the result of applying it.
func (c *Call) checkMergePatch() error {
	patch, _ := c.Body.(map[string]any)
	fields := objectSchema(c.Server.schemas, c.Server.schemas.Bodies[c.Route.ID]).Properties
	for _, name := range slices.Sorted(maps.Keys(patch)) {
		if _, canReset := c.Route.resets[name]; patch[name] == nil && fields[name] != nil && !canReset {
			return BadField("/"+name, "not_nullable",
				name+" is required and has no default, so it cannot be null; send a value or omit the field")
		}
	}
	return c.Server.schemas.Check(mergeSchemaKey(c.Route.ID), c.Body)
}

// DecodeUpdate fills v from the request body. current has the body's type and holds the resource's
// object-valued fields, which a merge patch is merged into.
func (c *Call) DecodeUpdate(v, current any) error {
	if !c.IsMergePatch {
		return wire.Decode(c.raw, v)
	}
	var target map[string]any
	if err := convertJSON(current, &target); err != nil {
		return err
	}
	patch, _ := c.Body.(map[string]any)
	update := map[string]any{}
	for name, value := range patch {
		_, isObject := value.(map[string]any)
		_, hasCurrent := target[name]
		switch {
		case value == nil:
			update[name] = c.Route.resets[name]
		case isObject && !hasCurrent:
			return fmt.Errorf("route %s does not pass the current value of %s to decodeUpdate", c.Route.ID, name)
		case !mergepatch.IsEmpty(value):
			update[name] = mergepatch.Apply(target[name], value)
		}
	}
	if err := c.Server.schemas.Check(c.Route.ID, update); err != nil {
		return err
	}
	return convertJSON(update, v)
}

func convertJSON(from, to any) error {
	raw, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, to)
}

// GivenFields returns the fields that the request sets, as resource.Request.Body has them. Null resets a field
// in a merge patch, which is applied to current. In plain JSON it means that the field is not given.
func (c *Call) GivenFields(current map[string]any) (json.RawMessage, error) {
	var fields map[string]json.RawMessage
	if err := c.DecodeUpdate(&fields, current); err != nil {
		return nil, err
	}
	if !c.IsMergePatch {
		maps.DeleteFunc(fields, func(_ string, value json.RawMessage) bool { return string(value) == "null" })
	}
	return json.Marshal(fields)
}
