package rest

import (
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// This file has the handlers that show one item of a list. Each responds with the view that its list uses.

// ItemRoute is a tenant's route that shows one item.
func ItemRoute(rid, path string, action auth.Action, cli, summary string, view any, h Handler) Route {
	return Route{
		ID:      rid,
		Method:  "GET",
		Path:    path,
		Action:  action,
		Scope:   hcp.ScopeTenant,
		CLI:     cli,
		Summary: summary,
		Answer:  view,
		Handle:  h,
	}
}

// RecordNamed reads a record by ID or name.
func RecordNamed[T any](c *Call, kind persistence.RecordKind, ref, noun string) (v T, err error) {
	rec, err := c.Server.Store.GetRecord(c.Ctx, kind, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return v, hcp.NotFound(noun)
	}
	if err != nil {
		return v, err
	}
	return Decoded[T](rec)
}

// OKOr responds with the body unless reading it failed.
func OKOr(body any, err error) (Answer, error) {
	if err != nil {
		return Answer{}, err
	}
	return OK(body)
}

// First responds with the first item that matches.
func First[V any](items []V, noun string, matches func(V) bool) (Answer, error) {
	i := slices.IndexFunc(items, matches)
	if i < 0 {
		return Answer{}, hcp.NotFound(noun)
	}
	return OK(items[i])
}
