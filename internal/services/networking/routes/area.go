// Package routes serves networks, IP pools, VLAN mappings, and the providers of services with their orphans and withheld rules.
package routes

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
)

type handlers struct {
	*rest.Server
	Setup  *netsetup.Service
	Syncer *netsync.Syncer
}

// Area returns what the service adds to the API.
func Area(server *rest.Server) rest.Area {
	s := &handlers{Server: server, Setup: kind.Instance[*netsetup.Service](server.Services),
		Syncer: kind.Instance[*netsync.Syncer](server.Services)}
	waits := func(r *rest.Route) { r.WaitsForProvider = true }
	return rest.Area{
		Routes: slices.Concat(s.networkRoutes(), s.providerRoutes(), s.ipPoolRoutes(), s.vlanRoutes(), withheldRoutes(),
			s.effectiveRuleRoutes(), s.traceRoutes()),
		Before: map[string]string{"networks.list": "bulk.create", "ops.providers.list": "ops.hosts.drain"},
		Amend: map[string]func(*rest.Route){
			"ops.networks.create":       waits,
			"ops.providers.add":         waits,
			"ops.providers.update":      waits,
			"ops.providers.credentials": waits,
			"ops.providers.check":       waits,
			"ops.vlans.set":             waits,
			"ops.vlans.delete":          waits,
		},
		Explain:    map[string]rest.Explainer{networking.KindLoadBalancer: s.explainLoadBalancer},
		Conditions: map[string]rest.ConditionFinder{networking.KindFloatingIP: rest.Each(networking.DiagnoseFloatingIP)},
		FloatingIPs: func(ctx context.Context, project hcp.ProjectID) (map[hcp.VMID][]string, error) {
			return networking.FloatingIPsByVM(ctx, netsync.Reader{Store: s.Store}, project)
		},
		FirewallConditions: s.firewallConditions,
		PortConditions: func(ctx context.Context) (map[string]hcp.Condition, error) {
			return netsync.Diagnose(ctx, s.Store, networking.KindSubnet) // The provider of subnets also has the ports.
		},
		Orphans:      []rest.OrphanSource{{List: s.listOrphans}},
		RestoreSteps: s.restoreSteps(),
		Checks: []rest.Check{
			{Rank: rest.RankProvider, Find: firewallTrouble},
			{Rank: rest.RankProvider, Find: providerTrouble},
			{Rank: rest.RankProvider, Find: withheldTrouble},
			{Rank: rest.RankProvider, Find: s.orphanTrouble},
		},
	}
}
