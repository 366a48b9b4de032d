package rest

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Paged cuts the extra row off and says where the next page begins.
func Paged[R, V any](c *Call, filter string, rows []R, limit int, at func(R) persistence.Position, view func(R) V) (Answer, error) {
	page := v1.Page[V]{Items: make([]V, 0, len(rows))}
	if len(rows) == limit {
		rows = rows[:limit-1]
		page.NextPageToken = c.Server.Pages.Seal(at(rows[len(rows)-1]), c.PageScope(filter))
	}
	for _, r := range rows {
		page.Items = append(page.Items, view(r))
	}
	if c.Route.Conditional {
		return c.unlessKnown(page)
	}
	return OK(page)
}

// unlessKnown answers 304 to who has these very bytes already.
func (c *Call) unlessKnown(body any) (Answer, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return Answer{}, err
	}
	sum := sha256.Sum256(b)
	return c.Conditional(Answer{Raw: b}, sum[:]), nil
}

// Conditional responds with a body and an ETag made of its digest, or with 304 if the client has that ETag.
func (c *Call) Conditional(a Answer, sum []byte) Answer {
	tag := `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
	if none := c.HTTP.Get("If-None-Match"); none != "" && Matches(none, tag) {
		return Answer{Status: 304, ETag: tag}
	}
	a.Status, a.ETag = 200, tag
	return a
}

// All is a list that is one page.
func All[R, V any](rows []R, view func(R) V) (Answer, error) {
	page := v1.Page[V]{Items: make([]V, 0, len(rows))}
	for _, r := range rows {
		page.Items = append(page.Items, view(r))
	}
	return OK(page)
}

// EmptyIfNil makes a nil list appear as [] in JSON.
func EmptyIfNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// PositionIn is the place of a VM in a list of that order.
func PositionIn(order persistence.Order) func(hcp.Known) persistence.Position {
	return func(k hcp.Known) persistence.Position {
		return PositionOf(order, k.VM.CreatedAt, string(k.VM.ID), k.VM.Name)
	}
}
