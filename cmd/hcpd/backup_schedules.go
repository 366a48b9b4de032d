package main

import (
	"context"

	"github.com/lotuscloud/hcp/internal/engine/background"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	vmbackups "github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// openVault needs the providers.
func (p *plane) openVault() {
	p.backends.HasData = func(ctx context.Context, target string) (bool, error) {
		return vmbackups.HasBackups(ctx, p.store, target)
	}
	p.vault = backuptarget.NewVault(p.backends, p.cfg.Moves.MaxConcurrent)
	p.vault.OnDamage = func(ctx context.Context, r catalog.Repository) {
		faultlog.Warn(p.log, p.vmBackups().VerifyDoubtful(ctx, r), "failed to verify the backups of a damaged repository")
	}
}

func (p *plane) vmBackups() vmbackups.Service {
	return vmbackups.Service{Store: p.store, Submitter: p.admission, Vault: p.vault, Clock: p.clock, NewID: p.ids.New}
}

// startBackupSchedules has the leader run the backup schedules as often as clusters are probed.
func (p *plane) startBackupSchedules(_ context.Context, node outbox.Node) (stop func(), err error) {
	every, step := p.cfg.ProbeInterval, p.vmBackups().RunSchedules
	return node.Follow(worker.Worker{Failure: "failed to run the backup schedules", Gather: every, Every: every, Step: step}), nil
}

// startBackupKeeper has the leader compare the backup targets with the store.
func (p *plane) startBackupKeeper(_ context.Context, node outbox.Node) (stop func(), err error) {
	keeper := &vmbackups.Keeper{Service: p.vmBackups(), IsObserving: func(ctx context.Context) (bool, error) {
		freezes, err := p.admission.Catalog.StandingFreezes(ctx)
		return freezes.Observing() != nil, err
	}}
	every := min(p.cfg.ProbeInterval, background.Lease/2)
	return node.Follow(worker.Worker{Failure: "failed to scan the backup targets", Gather: every, Every: every, Step: keeper.Step}), nil
}
