package revocation

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Config is what a Journal needs.
type Config struct {
	// Store must not send its commits through the Journal.
	Store   persistence.Store
	Kinds   kind.Registry
	Sources []Source
	Dir     string
	// Key is a secret of the installation that every backup has.
	Key   []byte
	Node  string
	Clock clock.Clock
	NewID func(hcp.IDKind) string
	Log   *slog.Logger
}

// Journal is the journal of one node. It is safe for concurrent use.
type Journal struct {
	Config
	key signer

	byRecord   map[persistence.RecordKind]Source
	byDeleted  map[persistence.RecordKind]Source
	byResource map[string]Source

	// turn is a lock that a caller can give up waiting for. It guards the remaining fields.
	turn  chan struct{}
	files files
	// latest is the last entry that this node has tried to commit. Flushing it does not depend on the store.
	latest entry
	// seenAt is when Sync first saw the head with seenSum, on the monotonic clock, because the nodes' clocks can differ.
	seenSum string
	seenAt  time.Duration
	// isRead is true once the files have been compared with the store.
	isRead bool
	// hasStarted is true once that has happened at any time, so the files cannot have been rolled back since.
	hasStarted bool
	// isFaultStored is false only if the store is known to have no fault of this node.
	isFaultStored bool
}

// New returns a Journal. Call Start before anything is served from the store.
func New(cfg Config) *Journal {
	key := signer(signer(cfg.Key).sum([]byte("hcp revocation journal")))
	j := &Journal{
		Config:        cfg,
		key:           key,
		byRecord:      map[persistence.RecordKind]Source{},
		byDeleted:     map[persistence.RecordKind]Source{},
		byResource:    map[string]Source{},
		turn:          make(chan struct{}, 1),
		files:         files{dir: cfg.Dir, key: key},
		isFaultStored: true,
	}
	for _, s := range cfg.Sources {
		if s.records != nil {
			j.byRecord[persistence.RecordKind(s.name)] = s
		} else {
			j.byResource[s.name], j.byDeleted[persistence.RecordKind(deletedPrefix+s.name)] = s, s
		}
	}
	return j
}

// Commit is Store.Commit. If the commit revokes anything, it returns only after that has been flushed to the journal, or
// the failure to do so has been recorded for the status. Any other commit neither waits nor allocates.
func (j *Journal) Commit(ctx context.Context, c persistence.Commit) error {
	if c.DryRun {
		return j.Store.Commit(ctx, c)
	}
	changes, err := j.changesOf(ctx, c.Records, c.Resource)
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return j.Store.Commit(ctx, c)
	}
	return j.commitEntry(ctx, c, changes)
}

func (j *Journal) changesOf(ctx context.Context, records []persistence.RecordChange, r *resource.Resource) (all []change, _ error) {
	for _, record := range records {
		if s, is := j.byDeleted[record.Kind]; is && record.Delete && r == nil { // With a resource, it is an undelete.
			all = append(all, s.purgeOf(record))
		}
		if s, is := j.byRecord[record.Kind]; is {
			changes, err := s.changesOfRecord(ctx, j.Store, record)
			if err != nil {
				return nil, err
			}
			all = append(all, changes...)
		}
	}
	if r == nil {
		return all, nil
	}
	s, is := j.byResource[r.Kind]
	if !is {
		return all, nil
	}
	changes, err := j.changesOfResource(ctx, s, *r)
	return append(all, changes...), err
}

// flushTimeout bounds the reads of the store after a commit, which go on even if its caller has gone.
const flushTimeout = 10 * time.Second

func (j *Journal) commitEntry(ctx context.Context, c persistence.Commit, changes []change) error {
	return j.withHead(ctx, func(h *head) error {
		return j.commitHead(ctx, h, c, h.next(j.key, j.Clock.Now(), changes))
	})
}

// withHead replays what the store lacks, calls update, and brings the files up to date. It starts over if another node has
// moved the head meanwhile.
func (j *Journal) withHead(ctx context.Context, update func(*head) error) error {
	select {
	case j.turn <- struct{}{}:
		defer func() { <-j.turn }()
	case <-ctx.Done():
		return hcp.Errorf(hcp.CodeUnavailable, "interrupted", "the database request was cancelled or timed out").WithCause(ctx.Err())
	}
	for {
		h, err := j.readHead(ctx)
		if err != nil {
			return err
		}
		if err := j.reconcile(ctx, &h); isRace(err) {
			continue
		} else if err != nil {
			return err
		}
		err = update(&h)
		if isRace(err) && j.hasMoved(ctx, h) {
			continue
		}
		flushCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
		j.report(flushCtx, j.flush(flushCtx, h))
		cancel()
		return err
	}
}

// IsPassing reports whether an error is one of a store that is slow or away, so that the call should be repeated.
func IsPassing(err error) bool {
	return errors.Is(err, persistence.ErrUnknownOutcome) || hcp.IsCode(err, hcp.CodeUnavailable)
}

func isRace(err error) bool {
	refusal, is := persistence.RefusalOf(err)
	return is && (refusal.Kind == persistence.RefusedVersion || refusal.Kind == persistence.RefusedFenced)
}

func (j *Journal) hasMoved(ctx context.Context, h head) bool {
	current, err := j.readHead(ctx)
	return err == nil && current.version != h.version
}

// The directory is compacted into one file when it has more files, or that many more lines than twice the store's entries.
const maxFiles, spareLines = 32, 1000

// flush copies to the files what they lack of the store's entries.
func (j *Journal) flush(ctx context.Context, h head) error {
	f := &j.files
	mustRewrite := f.needsRewrite || f.isGone() || f.count > maxFiles || int64(f.lines) > 2*(h.Seq-h.start())+spareLines
	first := h.start()
	if !mustRewrite && f.tail.Chain == h.Chain {
		first = max(first, f.tail.Seq+1)
	}
	if first == h.Seq && j.latest.sum == h.Sum && !mustRewrite {
		return f.append([]entry{j.latest})
	}
	entries, err := j.readEntries(ctx, first, h.Seq)
	switch {
	case err != nil || len(entries) == 0:
		return err
	case mustRewrite:
		return f.rewrite(entries)
	}
	return f.append(entries)
}
