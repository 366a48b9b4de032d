package routes

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

// effectiveRuleRoutes need the permission to read rules, because the response has their fields.
func (s *handlers) effectiveRuleRoutes() []rest.Route {
	rules, isRegistered := s.Kinds.Named(networking.KindRule)
	if !isRegistered {
		return nil
	}
	return []rest.Route{{
		ID:      "vms.effective_rules",
		Method:  "GET",
		Path:    rest.VMPath + "/effective-rules",
		Action:  auth.Action(rules.Action("read")),
		Scope:   hcp.ScopeTenant,
		CLI:     "vm security-groups rules",
		Summary: "List the security group rules that apply to each NIC of a VM",
		Answer:  v1.EffectiveRules{},
		Handle:  rest.Bound(s.getEffectiveRules),
	}}
}

func (s *handlers) getEffectiveRules(c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	c.SuspendRead() // It may wait for the provider.
	rules, err := networking.EffectiveRules(c.Ctx, netsync.Reader{Store: s.Store}, s.Setup, k.VM)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(rules)
}
