package routes

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

// portConditions leaves out that the provider cannot be checked, because the hosts keep forwarding without it.
func (s *handlers) portConditions(ctx context.Context) (map[string]hcp.Condition, error) {
	differing, err := netsync.Diagnose(ctx, s.Store, networking.KindSubnet)
	ofVMs := map[string]hcp.Condition{}
	for id, c := range differing {
		if hcp.IsID(hcp.KindVM, id) {
			c.Message = "the network provider does not have its ports as HCP shows them; HCP repairs that unless the project is frozen"
			ofVMs[id] = c
		}
	}
	return ofVMs, err
}
