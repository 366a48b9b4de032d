package api

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/persistence"
)

// paged cuts the extra row off and says where the next page begins.
func paged[R, V any](c *call, filter string, rows []R, limit int, at func(R) persistence.Position, view func(R) V) (answer, error) {
	page := v1.Page[V]{Items: make([]V, 0, len(rows))}
	if len(rows) == limit {
		rows = rows[:limit-1]
		page.NextPageToken = c.s.pages.Seal(at(rows[len(rows)-1]), c.pageScope(filter))
	}
	for _, r := range rows {
		page.Items = append(page.Items, view(r))
	}
	if c.route.Conditional {
		return c.unlessKnown(page)
	}
	return ok(page)
}

// unlessKnown answers 304 to who has these very bytes already.
func (c *call) unlessKnown(body any) (answer, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return answer{}, err
	}
	sum := sha256.Sum256(b)
	return c.conditional(answer{raw: b}, sum[:]), nil
}

// conditional responds with a body and an ETag made of its digest, or with 304 if the client has that ETag.
func (c *call) conditional(a answer, sum []byte) answer {
	tag := `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
	if none := c.http.Get("If-None-Match"); none != "" && matches(none, tag) {
		return answer{status: 304, etag: tag}
	}
	a.status, a.etag = 200, tag
	return a
}

// all is a list that is one page.
func all[R, V any](rows []R, view func(R) V) (answer, error) {
	page := v1.Page[V]{Items: make([]V, 0, len(rows))}
	for _, r := range rows {
		page.Items = append(page.Items, view(r))
	}
	return ok(page)
}
