package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/internal/mergepatch"
	"github.com/lotuscloud/hcp/api/wire"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// A merge patch (RFC 7396) is translated here into the plain JSON update with the same effect, so
// handlers implement only that update. A new PATCH route needs a GET route on the same path, a reset
// tag on each field that accepts null, and decodeUpdate if its body contains an object.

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
				get.patchable, patch.read = true, get.handle
			}
		}
	}
}

// dispatch runs the route's handler. An update that lost a race is applied again to the new state.
func (s *Server) dispatch(c *call) (answer, error) {
	if c.isMergePatch && mergepatch.IsEmpty(c.body) && !c.route.Async { // An asynchronous update always responds with a job.
		return s.respondUnchanged(c)
	}
	for {
		a, err := c.route.handle(s, c)
		if err == nil || !c.lostRace(err) || !s.pause(c.ctx, patchRetryPause) {
			return a, err
		}
	}
}

// lostRace reports whether another writer changed the resource after the handler read it. Retrying is
// safe with If-Match, because the handler evaluates the header again.
func (c *call) lostRace(err error) bool {
	switch hcp.AsError(err).Reason {
	case "cluster_changed":
		return true
	case "generation_moved", errChanged.Reason:
		return c.setupLock != nil || c.isMergePatch || c.route.Method == http.MethodPatch && c.http.Get("If-Match") == "*"
	}
	return false
}

// respondUnchanged handles an empty merge patch. It stores the audit record and the idempotency key,
// but writes no new version of the resource and publishes no event.
func (s *Server) respondUnchanged(c *call) (answer, error) {
	current, err := c.route.read(s, c)
	if err != nil {
		return answer{}, err
	}
	if c.route.Conditional {
		if _, err := c.ifMatch(current.generation); err != nil {
			return answer{}, err
		}
	}
	a, err := s.commit(c, change{status: http.StatusOK, body: current.body})
	if !a.replayed {
		a.etag = current.etag
	}
	return a, err
}

// checkMergePatch validates the patch itself. decodeUpdate validates the result of applying it.
func (c *call) checkMergePatch() error {
	patch, _ := c.body.(map[string]any)
	fields := objectSchema(c.s.schemas, c.s.schemas.Bodies[c.route.ID]).Properties
	for _, name := range slices.Sorted(maps.Keys(patch)) {
		if _, canReset := c.route.resets[name]; patch[name] == nil && fields[name] != nil && !canReset {
			return badField("/"+name, "not_nullable",
				name+" is required and has no default, so it cannot be null; send a value or omit the field")
		}
	}
	return c.s.schemas.Check(mergeSchemaKey(c.route.ID), c.body)
}

// decodeUpdate fills v from the request body. current has the body's type and holds the resource's
// object-valued fields, which a merge patch is merged into.
func (c *call) decodeUpdate(v, current any) error {
	if !c.isMergePatch {
		return wire.Decode(c.raw, v)
	}
	var target map[string]any
	if err := convertJSON(current, &target); err != nil {
		return err
	}
	patch, _ := c.body.(map[string]any)
	update := map[string]any{}
	for name, value := range patch {
		_, isObject := value.(map[string]any)
		_, hasCurrent := target[name]
		switch {
		case value == nil:
			update[name] = c.route.resets[name]
		case isObject && !hasCurrent:
			return fmt.Errorf("route %s does not pass the current value of %s to decodeUpdate", c.route.ID, name)
		case !mergepatch.IsEmpty(value):
			update[name] = mergepatch.Apply(target[name], value)
		}
	}
	if err := c.s.schemas.Check(c.route.ID, update); err != nil {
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
