// Package server is the part of the network service that runs in hcpd.
package server

import (
	"context"
	"encoding/json"
	"net/netip"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/firewalls"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn"
	"github.com/lotuscloud/hcp/persistence"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(d service.Deps) (service.Instance, error) {
	setup := &netsetup.Service{Registry: d.Providers, Syncer: d.Syncer}
	settle := func(ctx context.Context) (more bool, err error) {
		if isObserving, err := d.IsObserving(ctx); err != nil || isObserving {
			return false, err
		}
		return false, setup.SettleReleases(ctx)
	}
	walls := &firewalls.Service{
		Syncer:        d.Syncer,
		Clock:         d.Clock,
		DriftInterval: d.Config.DriftInterval,
		Send:          sender(d),
		Log:           d.Log,
		IDs:           d.IDs,
		PublishEvents: d.PublishEvents,
		CountRepair:   func() { d.Observer.DriftRepaired(string(network.Service)) },
	}
	repair := func(ctx context.Context) (more bool, err error) {
		if isObserving, err := d.IsObserving(ctx); err != nil || isObserving {
			return false, err
		}
		return false, walls.Repair(ctx)
	}
	model := networking.Synced()
	model.Enforce = walls.Enforce
	return service.Instance{
		Drivers: map[string]backend.Driver{
			"ovn":         ovn.Driver(),
			"sim-network": network.SimulatedDriver(new(simulated.World)),
		},
		Synced:        model,
		ApplyFirewall: walls.Apply,
		Workers: []service.StartWorker{
			service.OnLeader(d.Config.ProbeInterval, "failed to release the VLANs of former mappings", settle),
			service.OnLeader(d.Config.ProbeInterval, "failed to repair the firewalls of VMs", repair),
		},
		Shared:     setup,
		DevRecords: func(ctx context.Context) ([]persistence.Record, error) { return devPool(ctx, d, setup) },
	}, nil
}

// sender sends commands as HCP itself.
func sender(d service.Deps) func(context.Context, hcp.Command) (hcp.Answer, error) {
	return func(ctx context.Context, cmd hcp.Command) (hcp.Answer, error) {
		cmd.ID, cmd.Call = hcp.CommandID(d.IDs.New(hcp.KindCommand)), hcp.Call{Actor: journal.System, Action: string(cmd.Verb)}
		return d.Admission().Commander.Do(ctx, cmd)
	}
}

// devPool returns an IP pool of documentation addresses (RFC 5737) if the provider is simulated and has no pool.
func devPool(ctx context.Context, d service.Deps, setup *netsetup.Service) ([]persistence.Record, error) {
	provider, _, err := backend.Find(ctx, d.Store, network.Service)
	if err != nil || !provider.IsSimulated() {
		return nil, err
	}
	if pools, err := setup.Pools(ctx); err != nil || len(pools) > 0 {
		return nil, err
	}
	pool := network.Pool{
		ID:        hcp.NetworkID(d.IDs.New(hcp.KindIPPool)),
		Name:      "public",
		CIDR:      netip.MustParsePrefix("203.0.113.0/24"),
		Gateway:   netip.MustParseAddr("203.0.113.1"),
		Range:     "203.0.113.10-203.0.113.250",
		CreatedAt: d.Clock.Now(),
	}
	body, err := json.Marshal(pool)
	return []persistence.Record{{Kind: persistence.RecordIPPool, ID: string(pool.ID), Name: pool.Name, Body: body}}, err
}
