package kinds

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
)

func (k Collection) compare(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := k.Find(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	var in v1.CompareSecrets
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	return rest.OKOr(k.Compare(c.Ctx, kind.Env{Store: s.Store, Sealer: s.Sealer}, r, in.Secrets))
}
