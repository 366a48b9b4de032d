// Package server is the part of the backup service that runs in hcpd.
package server

import (
	"context"
	"path/filepath"

	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/background"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(d service.Deps) (service.Instance, error) {
	vault := backuptarget.NewVault(d.Providers, d.Config.Moves.MaxConcurrent)
	withAdmission := func() backups.Service {
		return backups.Service{Store: d.Store, Submitter: d.Admission(), Vault: vault, Clock: d.Clock, NewID: d.IDs.New}
	}
	vault.OnDamage = func(ctx context.Context, r catalog.Repository) {
		faultlog.Warn(d.Log, withAdmission().VerifyDoubtful(ctx, r), "failed to verify the backups of a damaged repository")
	}
	d.Providers.HasData = func(ctx context.Context, target string) (bool, error) {
		return backups.HasBackups(ctx, d.Store, target)
	}

	every := d.Config.ProbeInterval
	runSchedules := func(node outbox.Node) (stop func()) {
		return service.OnLeader(every, "failed to run the backup schedules", withAdmission().RunSchedules)(node)
	}
	scanTargets := func(node outbox.Node) (stop func()) {
		keeper := &backups.Keeper{Service: withAdmission(), IsObserving: d.IsObserving}
		return service.OnLeader(min(every, background.Lease/2), "failed to scan the backup targets", keeper.Step)(node)
	}
	return service.Instance{
		Drivers: map[string]backend.Driver{
			"backup-folder": backuptarget.FolderDriver(),
			"backup-s3":     backuptarget.S3Driver(),
			"sim-backup":    backuptarget.SimulatedDriver(filepath.Join(d.Config.Data, "sim-backups")),
		},
		Guards:  map[string]admission.Guard{backups.KindBackup: backups.Service{Store: d.Store, Vault: vault, Clock: d.Clock}.Guard},
		Workers: []service.StartWorker{runSchedules, scanTargets},
		Measure: func(ctx context.Context) ([]metric.Sample, error) { return withAdmission().Measure(ctx) },
		Shared:  vault,
	}, nil
}
