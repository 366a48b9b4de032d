package routes

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
)

func orphanRoutes() []rest.Route {
	return []rest.Route{rest.OpsRoute("ops.system.orphans", "GET", "/system/orphans", auth.ProviderRead, "system orphans",
		"List the network and DNS objects and the storage keys that the database has no record of",
		nil, v1.Page[v1.ProviderOrphan]{}, listOrphans)}
}

func listOrphans(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	found, err := netsync.ListOrphans(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(found, func(o netsync.Orphan) v1.ProviderOrphan { return v1.ProviderOrphan(o) })
}

func orphanTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	found, err := netsync.ListOrphans(ctx, s.Store)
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
