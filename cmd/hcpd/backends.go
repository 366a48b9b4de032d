package main

import (
	"github.com/lotuscloud/hcp/internal/backend"
	"github.com/lotuscloud/hcp/internal/backend/ovn"
	"github.com/lotuscloud/hcp/internal/backend/powerdns"
	"github.com/lotuscloud/hcp/internal/backend/simulated"
	"github.com/lotuscloud/hcp/internal/netsync"
)

// openBackends sets up the network and DNS providers. It does not connect to them.
func (p *plane) openBackends() (closeAll func()) {
	p.backends = &backend.Registry{Store: p.store, Sealer: p.sealer, Clock: p.clock, Drivers: map[string]backend.Driver{
		"ovn":         ovn.Driver(),
		"powerdns":    powerdns.Driver(),
		"sim-dns":     new(simulated.World).Driver(backend.DNS),
		"sim-network": new(simulated.World).Driver(backend.Network),
	}}
	p.syncer = &netsync.Syncer{Store: p.store, Providers: p.backends}
	return func() { _ = p.backends.Close() }
}
