package routes

import (
	"math"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

func (s handlers) secretRoutes() []rest.Route {
	value := rest.ReadRoute("secrets.value", "/secrets/{secret}/value", keyvault.ActionReadValue, "secret value",
		"Read the value of a secret", v1.SecretValue{}, rest.Bound(s.value))
	value.Query = []rest.Param{{Name: "version", Type: "integer", Doc: "The number of the version. Defaults to the latest"}}
	value.LimitedTo = keyvault.KindSecret
	return []rest.Route{audited(value)}
}

func (s handlers) value(c *rest.Call) (rest.Answer, error) {
	version, err := c.CountParam("version", 0, math.MaxInt32)
	if err != nil {
		return rest.Answer{}, err
	}
	secret, err := keyvault.FindSecret(c.Ctx, s.Store, c.Project.ID, c.Params["secret"])
	if err != nil {
		return rest.Answer{}, err
	}
	c.Target = secret.LRN()
	return rest.OKOr(keyvault.ReadValue(c.Ctx, s.Store, s.Sealer, secret, version))
}
