// Package server is the part of the object storage service that runs in hcpd.
package server

import (
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/buckets/rgw"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(d service.Deps) (service.Instance, error) {
	d.Providers.Seed = auth.StorageKeySeed(d.Store, d.Sealer)
	contents := buckets.Contents{Providers: d.Providers}
	return service.Instance{
		Drivers: map[string]backend.Driver{
			"rgw":                rgw.Driver(),
			"sim-object-storage": new(objectstore.Simulator).Driver(),
		},
		Synced: buckets.Synced(),
		Guards: map[string]admission.Guard{buckets.KindBucket: contents.Guard},
		Shared: contents,
	}, nil
}
