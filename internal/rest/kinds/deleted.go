package kinds

import (
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func (k Collection) listDeleted(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	page, err := c.Page("")
	if err != nil {
		return rest.Answer{}, err
	}
	all, err := kind.ListDeleted(c.Ctx, s.Store, c.Project.ID, k.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	if last := page.After; last != nil {
		all = slices.DeleteFunc(all, func(d kind.Deleted) bool {
			return d.At.After(last.CreatedAt) || d.At.Equal(last.CreatedAt) && d.Resource.ID >= last.ID
		})
	}
	position := func(d kind.Deleted) persistence.Position {
		return persistence.Position{CreatedAt: d.At, ID: d.Resource.ID}
	}
	return rest.Paged(c, "", all[:min(len(all), page.Limit)], page.Limit, position, kind.Deleted.View)
}

func (k Collection) undelete(s *rest.Server, c *rest.Call) (_ rest.Answer, err error) {
	var body json.RawMessage
	if c.Body != nil {
		if body, err = c.GivenFields(nil); err != nil {
			return rest.Answer{}, err
		}
	}
	return k.submit(s, c, resource.Request{Verb: resource.Undelete, Target: c.Params[k.param()], Body: body})
}
