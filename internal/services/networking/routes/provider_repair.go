package routes

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *handlers) repairRoute() rest.Route {
	route := rest.OpsRoute("ops.providers.repair", "POST", "/providers/{provider}/repair", auth.ProviderWrite, "provider repair",
		"Compare a provider with the database now, and repair what differs", nil, v1.Provider{}, rest.Bound(s.repairProvider))
	route.Status, route.WaitsForProvider = http.StatusOK, true
	return route
}

// repairProvider stores the request in the provider's record, which the leader reads every second.
func (s *handlers) repairProvider(c *rest.Call) (rest.Answer, error) {
	r, err := theProvider(c)
	if err != nil {
		return rest.Answer{}, err
	}
	p := r.Value
	if p.Service.Type().AllowsMany {
		return rest.Answer{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "not_repairable",
			"provider %s has no objects that HCP could create again", p.Name).
			WithHint("check a backup target with hcpctl backup-target check")
	}
	if p.Health, err = s.Setup.Check(c.Ctx, p, r.Version); err != nil {
		return rest.Answer{}, err
	} else if p.Health.State == backend.Failing {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "provider_failing", "provider %s cannot be repaired while it is failing: %s",
			p.Name, p.Health.Cause).WithHint(p.Health.Hint)
	}
	p.RequestRepair(c.Now())
	record, err := p.Record(r.Version)
	if err != nil {
		return rest.Answer{}, err
	}
	ch := rest.Change{Records: []persistence.RecordChange{record}, Subject: p.LRN(), Status: http.StatusOK, Body: netsetup.ProviderView(p)}
	if p.Health.Differs(r.Value.Health) {
		ch.Also = []hcp.Event{p.HealthEvent()}
	}
	return s.Commit(c, ch)
}
