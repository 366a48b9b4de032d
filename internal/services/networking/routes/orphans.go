package routes

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
)

func (s *handlers) orphanRoutes() []rest.Route {
	return []rest.Route{rest.OpsRoute("ops.system.orphans", "GET", "/system/orphans", auth.ProviderRead, "system orphans",
		"List the network and DNS objects and the storage keys that the database has no record of",
		nil, v1.ProviderOrphans{}, s.listOrphans)}
}

func (s *handlers) listOrphans(_ *rest.Server, c *rest.Call) (rest.Answer, error) {
	found, uncompared, err := s.Syncer.ListOrphans(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	list := v1.ProviderOrphans{Items: []v1.ProviderOrphan{}, Uncompared: rest.EmptyIfNil(uncompared)}
	for _, o := range found {
		list.Items = append(list.Items, v1.ProviderOrphan(o))
	}
	return rest.OK(list)
}

func (s *handlers) orphanTrouble(_ *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	found, _, err := s.Syncer.ListOrphans(ctx)
	if len(found) == 0 {
		return nil, err
	}
	first := found[0]
	return []v1.Attention{{
		Severity: v1.HealthWarning, Reason: "objects_orphaned", Subject: first.Provider, Count: len(found),
		Message: fmt.Sprintf("the providers have %s that the database has no record of, such as %s",
			rest.Several(len(found), "object", "objects"), first.ID),
		Hint: "list them with hcpctl system orphans; once nothing uses them, set provider.remove_orphans",
	}}, nil
}
