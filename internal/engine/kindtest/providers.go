package kindtest

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// An Option prepares a World before its node starts.
type Option func(*World)

// WithProviders sets up what kinds with kind.Synced steps need: the zone "local", the IP pool "public" with the
// addresses 203.0.113.10 to 203.0.113.250, a simulated provider of each service, and a Syncer. Prove then also compares
// the providers with the store.
func WithProviders(w *World) {
	zone := hcp.Zone{ID: hcp.ZoneID(w.ids.New(hcp.KindZone)), Name: "local"}
	w.put(persistence.Record{Kind: persistence.RecordZone, ID: string(zone.ID), Name: zone.Name}, zone)
	w.AddPool("public", "203.0.113.0/24", "203.0.113.10-203.0.113.250")
	w.Storage = new(objectstore.Simulator)
	WithProvider(networking.Synced(), network.SimulatedDriver)(w)
	WithProvider(dnszones.Synced(), dns.SimulatedDriver)(w)
	w.addProvider(buckets.Synced(), &w.Storage.World, w.Storage.Driver())
	contents := buckets.Contents{Providers: w.syncer.Providers}
	w.guards, w.services = map[string]admission.Guard{buckets.KindBucket: contents.Guard}, append(w.services, contents)
}

// WithProvider adds the simulated provider of one service.
func WithProvider(model netsync.Model, driver func(*simulated.World) backend.Driver) Option {
	return func(w *World) {
		provider := new(simulated.World)
		w.addProvider(model, provider, driver(provider))
	}
}

func (w *World) addProvider(model netsync.Model, provider *simulated.World, driver backend.Driver) {
	if w.providers == nil {
		w.providers = map[backend.Service]*simulated.World{}
		registry := &backend.Registry{Store: w.Store, Clock: clock.Real(), Drivers: map[string]backend.Driver{}}
		w.syncer = &netsync.Syncer{Store: w.Store, Providers: registry}
	}
	name := "sim-" + string(model.Service)
	w.providers[model.Service], w.syncer.Providers.Drivers[name] = provider, driver
	w.syncer.Models = append(w.syncer.Models, model)
	p := backend.Provider{ID: w.ids.New(hcp.KindProvider), Name: name, Service: model.Service, Driver: name}
	w.put(persistence.Record{Kind: persistence.RecordProvider, ID: p.ID, Name: name, Parent: string(p.Service)}, p)
}

// WithSyncer is for a test that has providers of its own.
func WithSyncer(s *netsync.Syncer) Option { return func(w *World) { w.syncer = s } }

// WithShared gives the steps what their service has as service.Instance.Shared.
func WithShared(value any) Option { return func(w *World) { w.services = append(w.services, value) } }

// AddPool adds an IP pool whose gateway is the first address of cidr.
func (w *World) AddPool(name, cidr string, addresses hcp.AddressRange) {
	pool := network.Pool{ID: hcp.NetworkID(w.ids.New(hcp.KindIPPool)), Name: name, CIDR: netip.MustParsePrefix(cidr), Range: addresses}
	pool.Gateway = network.Gateway(pool.CIDR)
	w.put(persistence.Record{Kind: persistence.RecordIPPool, ID: string(pool.ID), Name: name}, pool)
}

// Objects returns what the simulated provider of a service has, by ID.
func (w *World) Objects(s backend.Service) map[string]backend.Object {
	return w.providers[s].Objects(installationID)
}

// followDeletedVMs does the work of the event follower, which does not run here. It removes the ports of each deleted VM,
// and updates what refers to it.
func (w *World) followDeletedVMs(all []resource.Resource) (err error) {
	vms := w.VMs()
	isDeleted := func(id string) bool {
		return hcp.IsID(hcp.KindVM, id) && !slices.ContainsFunc(vms, func(vm hcp.VM) bool { return string(vm.ID) == id })
	}
	for _, provider := range w.providers {
		for id := range provider.Objects(installationID) {
			if isDeleted(id) {
				err = cmp.Or(err, w.syncer.Sync(w.t.Context(), id))
			}
		}
	}
	for _, r := range all {
		if slices.ContainsFunc(r.Edges, func(e resource.Edge) bool { return isDeleted(e.Target) }) {
			err = cmp.Or(err, w.syncer.Sync(w.t.Context(), r.ID))
		}
	}
	return err
}

// checkProviders fails if a provider has an object without a resource, or if a sync still has something to change.
func (w *World) checkProviders(all []resource.Resource) error {
	objects := func() map[string]backend.Object {
		both := map[string]backend.Object{}
		for service := range w.providers {
			maps.Copy(both, w.Objects(service))
		}
		return both
	}
	if err := w.followDeletedVMs(all); err != nil {
		return err
	}
	before, orphans := objects(), objects()
	var ids []string
	for _, r := range all {
		ids = append(ids, r.ID)
	}
	for _, vm := range w.VMs() {
		ids = append(ids, string(vm.ID))
	}
	for _, id := range ids {
		delete(orphans, id)
		if err := w.syncer.Sync(w.t.Context(), id); err != nil {
			return err
		}
	}
	if len(orphans) > 0 {
		return fmt.Errorf("the providers have objects without a resource: %+v", orphans)
	}
	if want := objects(); !reflect.DeepEqual(before, want) {
		return fmt.Errorf("the providers have %+v, want %+v", before, want)
	}
	return nil
}

// WithCreateGuard makes a guard check the creates of a kind. open gets the world's store.
func WithCreateGuard(kind string, open func(persistence.Store) admission.Guard) func(*World) {
	return func(w *World) { w.createGuards = map[string]admission.Guard{kind: open(w.Store)} }
}
