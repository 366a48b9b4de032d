// Package server is the part of the DNS service that runs in hcpd.
package server

import (
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(service.Deps) (service.Instance, error) {
	return service.Instance{
		Drivers: map[string]backend.Driver{
			"powerdns": powerdns.Driver(),
			"sim-dns":  dns.SimulatedDriver(new(simulated.World)),
		},
		Synced: dnszones.Synced(),
	}, nil
}
