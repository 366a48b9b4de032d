package routes

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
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

// comparedWithin is how long the first comparison after a restore may take before the status reports it.
const comparedWithin = 10 * time.Minute

func (s *handlers) orphanTrouble(_ *rest.Server, ctx context.Context) (list []v1.Attention, _ error) {
	found, uncompared, err := s.Syncer.ListOrphans(ctx)
	if len(found) > 0 {
		list = append(list, v1.Attention{
			Severity: v1.HealthWarning, Reason: "objects_orphaned", Subject: found[0].Provider, Count: len(found),
			Message: fmt.Sprintf("the providers have %s that the database has no record of, such as %s",
				rest.Several(len(found), "object", "objects"), found[0].ID),
			Hint: "list them with hcpctl system orphans; once nothing uses them, set provider.remove_orphans",
		})
	}
	if len(uncompared) == 0 {
		return list, err
	}
	resumed, err := netsync.Reader{Store: s.Store}.LastResume(ctx)
	if err != nil || resumed.IsZero() || s.Clock.Now().Sub(resumed) < comparedWithin {
		return list, err
	}
	return append(list, v1.Attention{
		Severity: v1.HealthWarning, Reason: "provider_not_compared", Subject: uncompared[0], Count: len(uncompared),
		Message: "the restored database has not been compared with " + strings.Join(uncompared, ", "),
		Hint:    "end observe mode or the freeze, or look for \"failed to sync\" in the leader's log",
	}), nil
}
