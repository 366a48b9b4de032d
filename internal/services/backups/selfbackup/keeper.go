// Package selfbackup makes HCP back itself up: the leader writes a verified backup into a local directory, and copies it
// to the default backup target, to which every node also copies its journal of revocations. Start reading at
// Keeper.BackUp, and at Open for the way back.
package selfbackup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
)

// Deps are what a Keeper is made of.
type Deps struct {
	Config       config.Config
	Installation string
	Store        persistence.Store
	Sealer       persistence.Sealer
	Vault        *backuptarget.Vault
	Clock        clock.Clock
	Log          *slog.Logger
	// JournalDir has the files of the journal of revocations, which only grow.
	JournalDir string
	// Recovery is the node's recovery log. It may be nil.
	Recovery *recovery.Log

	// Write creates a backup that only lists the image files, and restores it into the scratch directory as a test.
	Write func(ctx context.Context, file, scratch string, withAnnexes bool) error
	// OpenImage reads an image file wherever it is. NOT_FOUND if the image has been deleted.
	OpenImage func(context.Context, hcp.ImageID) (io.ReadCloser, error)
	// FreeSpace measures the file system of a directory.
	FreeSpace func(dir string) (Space, error)
}

// Keeper is one node's part in the backups.
type Keeper struct {
	Deps
	dir       string // of this installation
	policy    policy
	startedAt time.Duration

	backupRetry retry
	// unrecorded is the last backup while the store refuses to record it.
	unrecorded *result
	// requests is that of the state at the last look. A new one ends the pause after a failure.
	requests int
	// surveying keeps an older list of the directory from replacing a newer one.
	surveying sync.Mutex

	copyRetry   retry
	inspectedAt time.Duration // when this process last found the copy complete
	inspected   string        // the target and the name of that copy

	journal, recoveryLog mirror
}

// Dir is where a node keeps the backups.
func Dir(cfg config.Config) string {
	return cmp.Or(backups.OwnDir().Of(cfg), filepath.Join(cfg.Data, "backups"))
}

// New starts nothing.
func New(d Deps) *Keeper {
	p := policy{
		interval:   backups.OwnInterval().Of(d.Config),
		keep:       backups.OwnKeep().Of(d.Config),
		isDisabled: backups.OwnDisabled().Of(d.Config),
	}
	k := &Keeper{Deps: d, dir: filepath.Join(Dir(d.Config), d.Installation), policy: p, startedAt: d.Clock.Mono()}
	k.journal = mirror{folder: journalFolder, dir: d.JournalDir}
	if d.Recovery != nil {
		k.recoveryLog = mirror{folder: recoveryFolder, dir: d.Recovery.Dir, owns: d.Recovery.Owns}
	}
	return k
}

const (
	lookEvery = 3 * time.Second
	// sampleDelay spares the short runs of hcpd --dev a backup of their samples.
	sampleDelay = time.Hour
)

// Start runs each duty in a worker of its own, so that neither a hung target nor a long backup delays the others.
func (k *Keeper) Start(isLeader func() bool) (stop func()) {
	every := min(lookEvery, k.policy.interval)
	start := func(failure string, isLeader func() bool, work func(context.Context) error) func() {
		step := func(ctx context.Context) (bool, error) { return false, work(ctx) }
		return worker.Worker{Step: step, Failure: failure, Every: every, IsDelayed: true, IsLeader: isLeader}.Start(k.Clock, k.Log)
	}
	stops := []func(){
		start("failed to back up HCP", isLeader, k.BackUp),
		start("failed to copy the backup of HCP", isLeader, k.Copy),
		start("failed to list the backups of HCP", nil, k.Survey),
		start("failed to copy the journal of revocations", nil, k.MirrorJournal),
		start("failed to record the export of the master key", nil, k.RecordExport),
		start("failed to copy the recovery log", nil, k.MirrorRecoveryLog),
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
	}
}

// situation is one read of what the decisions depend on.
type situation struct {
	state
	now time.Time
	// target is the default one. It is nil if that is simulated or closed.
	target *backuptarget.Target
	// keyID names the store's newest master key, which this node need not have.
	keyID string

	isObserving bool
	// isSample says that this node runs with --dev.
	isSample bool
}

func (k *Keeper) look(ctx context.Context) (s situation, _ error) {
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, k.Store, persistence.RecordFreeze, "")
	if err != nil {
		return s, err
	}
	targets, err := backuptarget.List(ctx, k.Store)
	if err != nil {
		return s, err
	}
	if len(targets) > 0 && !targets[0].IsSimulated() && !targets[0].IsClosed() {
		s.target = &targets[0]
	}
	s.isSample = k.Config.Dev
	s.now, s.isObserving = k.Clock.Now(), hcp.Freezes(freezes).Observing() != nil
	dataKeys, err := k.Store.FindRingKey(ctx, secrets.DataKeys)
	if err != nil {
		return s, err
	}
	if s.keyID, err = secrets.MasterKeyID(dataKeys); err != nil {
		return s, err
	}
	s.state, _, err = readState(ctx, k.Store)
	return s, err
}

// mayWork is false in observe mode, because a restored store must not displace newer backups.
func (k *Keeper) mayWork(s situation) bool {
	isEarly := s.isSample && s.Requests == 0 && k.Clock.Mono()-k.startedAt < min(sampleDelay, k.policy.interval)
	return !k.policy.isDisabled && !s.isObserving && !isEarly
}

// BackUp creates a local backup if one is due, and applies the retention.
func (k *Keeper) BackUp(ctx context.Context) error {
	s, err := k.look(ctx)
	if s.isObserving { // The store was restored, so a backup that it lacks must be held.
		k.unrecorded = nil
	}
	if err != nil || !k.mayWork(s) {
		return err
	}
	if s.Requests != k.requests {
		k.requests, k.backupRetry = s.Requests, retry{}
	}
	if !k.backupRetry.isDue(k.Clock.Mono()) {
		return nil
	}
	if k.unrecorded != nil {
		s.Local, k.unrecorded = *k.unrecorded, nil
	}
	err = k.keepLocal(ctx, &s)
	k.backupRetry.note(k.Clock.Mono(), err)
	s.Local = s.Local.ended(err)
	recordErr := k.recordLocals(ctx, func(stored *state) { stored.Local = s.Local })
	if recordErr != nil {
		k.unrecorded = &s.Local
	}
	return errors.Join(err, recordErr)
}

// Copy brings the default target up to date with this node's last backup.
func (k *Keeper) Copy(ctx context.Context) error {
	s, err := k.look(ctx)
	if err != nil || !k.mayWork(s) || s.target == nil || s.Local.Place != k.Config.Node || !k.copyRetry.isDue(k.Clock.Mono()) {
		return err
	}
	err = k.keepCopy(ctx, &s)
	err = errors.Join(err, k.update(ctx, func(stored *state) { stored.Copy = s.Copy.ended(err) }))
	k.copyRetry.note(k.Clock.Mono(), err)
	return err
}

// retry doubles the pause after each failure, from five seconds to 21 minutes.
type retry struct {
	failures int
	at       time.Duration
}

func (r *retry) isDue(now time.Duration) bool { return now >= r.at }

func (r *retry) note(now time.Duration, err error) {
	if err == nil {
		*r = retry{}
		return
	}
	r.at = now + 5*time.Second<<min(r.failures, 8)
	r.failures++
}
