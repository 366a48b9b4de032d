// Package server is the part of the shares service that runs in hcpd.
package server

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/internal/services/shares/cephfs"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

// sweepEvery is long, because a sweep makes a call for each share and hardly ever finds anything.
const sweepEvery = time.Hour

func open(d service.Deps) (service.Instance, error) {
	shared := shares.Service{Providers: d.Providers}
	sweep := func(ctx context.Context) (more bool, _ error) {
		if isObserving, err := d.IsObserving(ctx); err != nil || isObserving {
			return false, err
		}
		return false, shared.RemoveLeftSnapshots(ctx)
	}
	return service.Instance{
		Drivers: map[string]backend.Driver{"cephfs": cephfs.Driver(), "sim-file-storage": filestore.NewSimulator().Driver()},
		Synced:  shares.Synced(),
		Guards:  map[string]admission.Guard{shares.KindShare: shared.Guard},
		Workers: []service.StartWorker{service.OnLeader(sweepEvery, "failed to remove the temporary snapshots of shares", sweep)},
		Shared:  shared,
	}, nil
}
