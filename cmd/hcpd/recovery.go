package main

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	service "github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/selfbackup"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

func (p *plane) recoveryDir() string { return filepath.Join(p.cfg.Data, recovery.Directory) }

// flushWithin bounds the last write of the recovery log when the node stops.
const flushWithin = 5 * time.Second

// importRecoveryLog stores what a restored store has lost. It must run before anything adds events to the store, because
// their positions tell how far the backup reaches.
func (p *plane) importRecoveryLog(ctx context.Context) error {
	key, err := auth.NotesKey(ctx, p.store, p.sealer)
	if err != nil {
		return err
	}
	p.recovery, err = recovery.New(recovery.Config{
		Store:       p.store,
		Sealer:      p.sealer,
		Attachments: attachments(),
		Revocations: p.revocationSources(),
		Dir:         p.recoveryDir(),
		Key:         key,
		Node:        p.cfg.Node,
		Clock:       p.clock,
		Log:         p.log,
		CheckRoom:   p.checkRoom,
	})
	if err != nil {
		return err
	}
	// A log that cannot be read must not keep a restored server from starting. The worker tries again, and reports it.
	faultlog.Warn(p.log, p.startPatiently(ctx, p.recovery.Import), "failed to import the recovery log")
	return nil
}

// startRecoveryLog follows the store until stop, which writes what is pending.
func (p *plane) startRecoveryLog(ctx context.Context) (stop func()) {
	if service.OwnDisabled().Of(p.cfg) {
		return func() {}
	}
	const failure = "failed to write the recovery log"
	writer := worker.Worker{Step: p.recovery.Step, Failure: failure, Every: recovery.Every, Timeout: 10 * time.Minute}
	stopWorker := writer.Start(p.clock, p.log)
	return func() {
		stopWorker()
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushWithin)
		defer cancel()
		faultlog.Warn(p.log, p.recovery.Flush(last), failure)
	}
}

func attachments() []recovery.Attachment {
	all := []recovery.Attachment{
		{Kind: persistence.RecordVolumeLocation},
		{Kind: persistence.RecordSubnetVLAN},
		{Kind: persistence.RecordSubscriptionSecret},
	}
	return append(all, servicevms.Attachment())
}

// checkRoom leaves the rest of the data directory's disk to the store, as the backups do.
func (p *plane) checkRoom() error {
	space, err := selfbackup.FreeSpace(p.cfg.Data)
	if err == nil && space.IsLow() {
		return errors.New("the disk of the data directory is nearly full")
	}
	return err
}

// restoreRecoveryLog adds the target's recovery log to this node's, and says what it has done. No failure stops the restore,
// because the control plane matters more.
func (b *backups) restoreRecoveryLog(from selfbackup.Copy) (note string) {
	fetched, err := from.FetchRecoveryLog(b.ctx, b.recoveryDir())
	switch err = errors.Join(err, b.handOver(b.recoveryDir())); {
	case err != nil:
		return "Warning: the target's recovery log was not fetched completely, so HCP may not know all that is newer than the\n" +
			"backup: " + err.Error() + "\n"
	case fetched == 0:
		return "The target has no recovery log.\n"
	}
	return "The recovery log was fetched.\n"
}
