// Package server is the part of the shares service that runs in hcpd.
package server

import (
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/internal/services/shares/cephfs"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(d service.Deps) (service.Instance, error) {
	shared := shares.Service{Providers: d.Providers}
	return service.Instance{
		Drivers: map[string]backend.Driver{"cephfs": cephfs.Driver(), "sim-file-storage": filestore.NewSimulator().Driver()},
		Synced:  shares.Synced(),
		Guards:  map[string]admission.Guard{shares.KindShare: shared.Guard},
		Shared:  shared,
	}, nil
}
