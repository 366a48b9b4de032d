// Package routes serves networks, IP pools, VLAN mappings, withheld rules and the providers of services.
package routes

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
)

type handlers struct {
	*rest.Server
	Setup *netsetup.Service
}

// Area returns what the service adds to the API.
func Area(server *rest.Server) rest.Area {
	s := &handlers{Server: server, Setup: rest.Instance[*netsetup.Service](server.Services)}
	return rest.Area{
		Routes: slices.Concat(s.networkRoutes(), s.providerRoutes(), s.ipPoolRoutes(), s.vlanRoutes(), withheldRoutes()),
		Checks: []rest.Check{{Rank: rest.RankProvider, Find: providerTrouble}, {Rank: rest.RankProvider, Find: withheldTrouble}},
	}
}
