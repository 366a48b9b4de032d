package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services"
	backups "github.com/lotuscloud/hcp/internal/services/backups/routes"
	buckets "github.com/lotuscloud/hcp/internal/services/buckets/routes"
	metering "github.com/lotuscloud/hcp/internal/services/metering/routes"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	networking "github.com/lotuscloud/hcp/internal/services/networking/routes"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify"
	subscriptions "github.com/lotuscloud/hcp/internal/services/subscriptions/routes"
	volumes "github.com/lotuscloud/hcp/internal/services/volumes/routes"
)

// serviceAreas lists the services that have routes of their own. Their items of one rank in `system status` have this order.
func serviceAreas(s *rest.Server, deps Deps) []rest.Area {
	return []rest.Area{
		networking.Area(s, deps.Setup),
		buckets.Area(s),
		subscriptions.Area(s, deps.Notifier),
		backups.Area(s),
		volumes.Area(),
		metering.Area(),
	}
}

// withDefaultServices fills in Kinds, Notifier and Setup.
func (d Deps) withDefaultServices() Deps {
	if d.Kinds == nil {
		d.Kinds = services.All()
	}
	if d.Notifier == nil {
		d.Notifier = notify.New(notify.Deps{Store: d.Store, Key: auth.WebhookKey(d.Store, d.Sealer), Clock: d.Clock, IDs: d.IDs, Log: d.Log})
	}
	if d.Setup == nil {
		registry := &backend.Registry{Store: d.Store, Sealer: d.Sealer, Clock: d.Clock}
		d.Setup = &netsetup.Service{Registry: registry, Syncer: &netsync.Syncer{Store: d.Store, Providers: registry}}
	}
	return d
}
