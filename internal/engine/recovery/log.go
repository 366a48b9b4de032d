package recovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/persistence"
)

// Config is what a Log needs.
type Config struct {
	// Store must implement persistence.Changes.
	Store       persistence.Store
	Sealer      persistence.Sealer
	Attachments []Attachment
	// Revocations are the sources of the revocation journal, which may be ahead of the log.
	Revocations []revocation.Source
	Dir         string
	// Key is a secret of the installation that every backup has.
	Key   []byte
	Node  string
	Clock clock.Clock
	Log   *slog.Logger
	// CheckRoom returns an error while the disk has no room to spare.
	CheckRoom func() error
}

// Log is the recovery log of one node. Only Owns and Health may be called concurrently with another method.
type Log struct {
	Config
	changes     persistence.Changes
	tenantKinds map[hcp.IDKind]persistence.RecordKind
	files       *files

	lineage lineage
	// pos is the last event whose subject has been added to dirty.
	pos   int64
	dirty map[string]bool
	// busy has the logged versions of the rows with a job, and tenants those of the organizations and projects.
	busy, tenants map[string]int64
	lastAt        int64

	// The times are monotonic. untilSweep counts down the entries after which the files may need a compaction.
	sweepAt, retryAt, compactedAt time.Duration
	untilSweep                    int
	// importedIn is the epoch in which this process has last compared the addresses of the store's rows with the log.
	importedIn string

	failure atomic.Pointer[error]
	damaged atomic.Pointer[[]string]
}

const (
	// Every is how often Step is to be called.
	Every = 500 * time.Millisecond

	retryAfter = 10 * time.Second
	eventBatch = 4096
	// maxPolled bounds the rows with a job that one round reads again, so that a long queue of creates costs little.
	maxPolled = 64
)

// New returns a Log. Call Import before anything else writes to the store.
func New(cfg Config) (*Log, error) {
	changes, has := cfg.Store.(persistence.Changes)
	if !has {
		return nil, fmt.Errorf("the recovery log does not support a store of the type %T", cfg.Store)
	}
	files, err := openFiles(cfg)
	return &Log{Config: cfg, changes: changes, tenantKinds: tenantKinds(), files: files, compactedAt: cfg.Clock.Mono()}, err
}

// Owns reports whether this node has written a file of its directory. It may have others from a restore.
func (l *Log) Owns(name string) bool { return strings.HasPrefix(name, l.files.own) }

// Health returns the names of the damaged files, and why the log is not being written.
func (l *Log) Health() (damaged []string, failure error) {
	if names := l.damaged.Load(); names != nil {
		damaged = *names
	}
	if err := l.failure.Load(); err != nil {
		failure = *err
	}
	return damaged, failure
}

// Import stores what a restored store has lost, and writes no file. It can be repeated. Outside of observe mode it leaves
// the comparison to the first Step, so that it does not delay an ordinary start.
func (l *Log) Import(ctx context.Context) error {
	if _, err := currentLineage(ctx, l.Store, ""); err != nil {
		return err
	}
	isObserving, err := persistence.IsObserving(ctx, l.Store)
	if err == nil && isObserving {
		_, err = l.sweep(ctx)
	}
	return err
}

// Step logs a batch of what has changed, and reports whether there is more.
func (l *Log) Step(ctx context.Context) (more bool, err error) {
	if l.Clock.Mono() < l.retryAt {
		return false, *l.failure.Load()
	}
	more, err = l.step(ctx)
	if errors.Is(ctx.Err(), context.Canceled) { // The node is stopping, and calls Flush.
		return false, err
	}
	l.failure.Store(&err)
	if err != nil { // The sweep finds again what was pending, so nothing piles up meanwhile.
		l.dirty, l.retryAt = nil, l.Clock.Mono()+retryAfter
	}
	return more, err
}

func (l *Log) step(ctx context.Context) (more bool, _ error) {
	if l.dirty == nil || len(l.dirty) == 0 && (l.Clock.Mono() >= l.sweepAt || l.untilSweep < 0) {
		x, err := l.sweep(ctx)
		if err == nil {
			err = l.compactIfDue(ctx, x)
		}
		if err != nil {
			return false, err
		}
	}
	if len(l.dirty) == 0 {
		if err := l.follow(ctx); err != nil {
			return false, err
		}
	}
	err := l.writeBatch(ctx)
	return l.dirty == nil || len(l.dirty) > 0, err
}

// Flush logs all that the store has now, including the changes whose events are not published yet.
func (l *Log) Flush(ctx context.Context) error {
	if l.dirty != nil { // This is quick, and the sweep may not end in time.
		if err := l.follow(ctx); err != nil {
			return err
		}
		if err := l.writeAll(ctx); err != nil {
			return err
		}
	}
	if _, err := l.sweep(ctx); err != nil {
		return err
	}
	return l.writeAll(ctx)
}

func (l *Log) writeAll(ctx context.Context) (err error) {
	for len(l.dirty) > 0 && err == nil {
		err = l.writeBatch(ctx)
	}
	return err
}

// follow marks the subjects of the new events as dirty, and some of the rows that have a job.
func (l *Log) follow(ctx context.Context) error {
	hasGap, hasOthers := false, false
	for count := eventBatch; count == eventBatch; {
		count = 0
		err := l.changes.ScanEventSubjects(ctx, l.pos, eventBatch, func(pos int64, id string) {
			hasGap, hasOthers = hasGap || pos != l.pos+1, hasOthers || id == ""
			l.pos = pos
			count++
			if id != "" {
				l.dirty[id] = true
			}
		})
		if err != nil {
			return err
		}
	}
	if hasGap { // They have been purged.
		l.sweepAt = 0
	}
	polled := 0
	for id := range l.busy { // The order of a map is random, so each gets its turn.
		l.dirty[id] = true
		if polled++; polled == maxPolled {
			break
		}
	}
	if hasOthers {
		return l.followTenants(ctx)
	}
	return nil
}

func (l *Log) followTenants(ctx context.Context) error {
	versions, err := l.readTenantVersions(ctx)
	if err != nil {
		return err
	}
	for id, version := range versions {
		if l.tenants[id] != version {
			l.dirty[id] = true
		}
		delete(l.tenants, id)
	}
	for id := range l.tenants {
		l.dirty[id] = true
	}
	l.tenants = versions
	return nil
}

// writeBatch appends some of the dirty rows as they are now.
func (l *Log) writeBatch(ctx context.Context) error {
	var ids []string
	for id := range l.dirty {
		if ids = append(ids, id); len(ids) == frameSize {
			break
		}
	}
	if len(ids) == 0 {
		return nil
	}
	entries, err := l.readEntries(ctx, ids)
	if err != nil {
		return err
	}
	if len(entries) > 0 {
		if isSame, err := l.stamp(ctx, entries); err != nil || !isSame {
			l.dirty = nil
			return err
		}
		if err := l.files.append(entries, appendedSize); err != nil {
			l.dirty = nil
			return err
		}
	}
	for _, id := range ids {
		delete(l.dirty, id)
	}
	l.untilSweep -= len(entries)
	return nil
}

func (l *Log) readEntries(ctx context.Context, ids []string) (entries []entry, _ error) {
	rows, err := l.readRows(ctx, ids)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		r, exists := rows[id]
		logged, wasBusy := l.busy[id]
		delete(l.busy, id)
		if r.isBusy && !r.isOperation {
			l.busy[id] = r.version
		}
		e := entry{head: head{ID: id, Changed: r.changed, Version: r.version, IsGone: !exists}}
		isLost := false
		switch {
		case r.isOperation, exists && wasBusy && logged == r.version:
			continue
		case exists:
			e.body, err = l.encode(ctx, r)
			l.noteProject(r.project)
		default:
			isLost, err = hasRecord(ctx, l.Store, RecordLost, id)
		}
		if err != nil {
			clear(l.busy) // Its versions have not been logged.
			return nil, err
		}
		if !isLost {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// noteProject marks a project that is new, because the system project of a tenant is created without an event.
func (l *Log) noteProject(id hcp.ProjectID) {
	if _, isKnown := l.tenants[string(id)]; !isKnown && id != "" {
		l.tenants[string(id)], l.dirty[string(id)] = 0, true
	}
}

// stamp says in the heads when the rows were read. It reports false if the store has been restored beneath this node.
func (l *Log) stamp(ctx context.Context, entries []entry) (isSame bool, _ error) {
	until, err := l.Store.LastPosition(ctx)
	if err != nil {
		return false, err
	}
	current, err := currentLineage(ctx, l.Store, "")
	l.lastAt = max(l.lastAt+1, l.Clock.Now().UnixMicro())
	for i := range entries {
		e := &entries[i]
		e.Epoch, e.From, e.Until, e.At = l.lineage.Epoch, l.pos, until, l.lastAt
		if e.IsGone {
			e.Changed = e.At
		}
	}
	return current.Epoch == l.lineage.Epoch && until >= l.pos, err
}
