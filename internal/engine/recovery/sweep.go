package recovery

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// A sweep costs about 10 µs for each row, so these keep it below a percent of a core.
	minSweepPause    = 15 * time.Second
	sweepPausePerRow = 3 * time.Millisecond
	// compactEvery bounds how long the files keep a secret that has been replaced or destroyed.
	compactEvery = 24 * time.Hour
	// commitSize bounds the records of one commit. PostgreSQL has room for only a few thousand locks.
	commitSize = 50
)

// sweep compares the files with the whole store. It imports what the store has lost, and marks as dirty what the files
// lack: the changes without an event, those while this node was down, and what damage has destroyed.
func (l *Log) sweep(ctx context.Context) (index, error) {
	l.dirty = nil
	x, err := l.files.readIndex(ctx)
	if err != nil {
		return x, err
	}
	if old := l.damaged.Swap(&x.damaged); len(x.damaged) > 0 && (old == nil || !slices.Equal(*old, x.damaged)) {
		l.Log.Warn("the recovery log has damaged or incomplete entries, which are skipped", "dir", l.Dir, "files", x.damaged)
	}
	if err := l.locate(ctx, x); err != nil {
		return x, err
	}
	if err := l.dropOutdated(ctx, x); err != nil {
		return x, err
	}
	versions, err := l.readVersions(ctx)
	if err != nil {
		return x, err
	}
	dirty, ahead, err := l.compare(ctx, x, versions)
	if err != nil {
		return x, err
	}
	if err := l.importAll(ctx, x, ahead, dirty); err != nil {
		return x, err
	}
	if err := l.tend(ctx); err != nil {
		return x, err
	}
	l.dirty, l.busy, l.importedIn = dirty, map[string]int64{}, l.lineage.Epoch
	l.untilSweep = max(len(x.latest), 10_000)
	l.sweepAt = l.Clock.Mono() + max(minSweepPause, time.Duration(len(x.latest))*sweepPausePerRow)
	return x, nil
}

// locate reads the store's lineage and position. A store that is behind the files has been restored, even if nothing else
// shows that.
func (l *Log) locate(ctx context.Context, x index) (err error) {
	if l.lineage, err = currentLineage(ctx, l.Store, ""); err != nil {
		return err
	}
	if l.pos, err = l.Store.LastPosition(ctx); err != nil {
		return err
	}
	for _, h := range x.latest {
		if h.Epoch == l.lineage.Epoch && h.Until > l.pos && err == nil {
			l.lineage, err = currentLineage(ctx, l.Store, h.Epoch)
		}
		if h.Epoch == l.lineage.Epoch {
			l.lastAt = max(l.lastAt, h.At)
		}
	}
	return err
}

// compare returns the IDs that need a new entry, and the entries from a state that the store has not been through.
func (l *Log) compare(ctx context.Context, x index, versions map[string]int64) (dirty map[string]bool, ahead map[string]head, _ error) {
	lost := map[string]bool{}
	if err := l.changes.ScanRecordVersions(ctx, RecordLost, func(id string, _ int64) { lost[id] = true }); err != nil {
		return nil, nil, err
	}
	dirty, ahead = map[string]bool{}, map[string]head{}
	for id, version := range versions {
		h, has := x.latest[id]
		if behind := x.behind[id]; behind.Epoch == l.lineage.Epoch {
			h = behind
		}
		if !has || h.IsGone || h.Version != version {
			dirty[id] = true
		}
	}
	for id, h := range x.latest {
		_, exists := versions[id]
		switch isIncluded := l.lineage.includes(h); {
		case h.IsGone, lost[id]:
		case isIncluded && !exists:
			dirty[id] = true
		case !isIncluded && (!exists || l.importedIn != l.lineage.Epoch):
			ahead[id] = h
		}
	}
	return dirty, ahead, nil
}

func (l *Log) compactIfDue(ctx context.Context, x index) error {
	isDue := x.entries > len(x.latest)+len(x.behind) && l.Clock.Mono()-l.compactedAt >= compactEvery
	if !isDue && !x.isBloated() {
		return nil
	}
	// In observe mode, the operator may yet choose another backup, and has to learn of damage.
	if isObserving, err := persistence.IsObserving(ctx, l.Store); isObserving || err != nil {
		return err
	}
	if err := l.files.compact(ctx, x, l.Clock.Now()); err != nil {
		return err
	}
	l.compactedAt = l.Clock.Mono()
	l.damaged.Store(nil)
	return nil
}

// importAll stores the entries that the store has never had, and reserves the addresses that its rows have gained.
func (l *Log) importAll(ctx context.Context, x index, ahead map[string]head, dirty map[string]bool) error {
	if len(ahead) == 0 {
		return nil
	}
	journal, err := revocation.NewNarrower(ctx, l.Store, l.Revocations)
	if err != nil {
		return err
	}
	imported := 0
	err = l.files.visit(ctx, x, ahead, func(entries []entry) error {
		for batch := range slices.Chunk(entries, commitSize) {
			n, err := l.importBatch(ctx, batch, journal, dirty)
			for isRefused(err, persistence.RefusedVersion) { // Another node imports the same.
				n, err = l.importBatch(ctx, batch, journal, dirty)
			}
			if err != nil {
				return err
			}
			imported += n
		}
		return nil
	})
	if imported > 0 {
		l.Log.Warn("the recovery log has records that are newer than the database; list them with hcpctl system orphans", "count", imported)
	}
	return err
}

func (l *Log) importBatch(ctx context.Context, entries []entry, journal revocation.Narrower, dirty map[string]bool,
) (imported int, _ error) {
	ids := make([]string, len(entries))
	for i, e := range entries {
		ids[i] = e.ID
	}
	rows, err := l.readRows(ctx, ids)
	if err != nil {
		return 0, err
	}
	var c persistence.Commit
	var addresses []persistence.AddressChange
	for _, e := range entries {
		var p payload
		if err := json.Unmarshal(e.body, &p); err != nil {
			return 0, err
		}
		p.At = e.time()
		if r, exists := rows[e.ID]; exists {
			if err := holdGained(ctx, l.Store, r.Lost, p.Lost); err != nil {
				return 0, err
			}
			dirty[e.ID] = true
			continue
		}
		isDeleted, err := p.narrow(journal)
		if err != nil {
			return 0, err
		}
		if hasHad, err := l.hasHad(ctx, p.Lost); err != nil {
			return 0, err
		} else if hasHad || isDeleted {
			dirty[e.ID] = true
			continue
		}
		if err := l.addLost(p, &c); err != nil {
			return 0, err
		}
		addresses = append(addresses, changesOf(p.ID, p.addresses(), false)...)
	}
	// The addresses come first, because the record ends the import of its entry.
	if err := reserve(ctx, l.Store, addresses); err != nil || len(c.Records) == 0 {
		return 0, err
	}
	return len(c.Records), l.Store.Commit(ctx, c)
}

// narrow repeats the revocations that the entry has missed.
func (p *payload) narrow(journal revocation.Narrower) (isDeleted bool, err error) {
	r := p.Resource
	if r == nil {
		return false, nil
	}
	isDeleted, err = journal.Narrow(r, p.At)
	for name := range r.NewSecrets {
		delete(p.Secrets, r.SecretName(name))
		r.Secrets = slices.DeleteFunc(r.Secrets, func(other string) bool { return other == name })
	}
	r.NewSecrets = nil
	return isDeleted, err
}

// hasHad reports whether the store knows of an ID for which it has no row, or only that of a deleted VM.
func (l *Log) hasHad(ctx context.Context, lost Lost) (bool, error) {
	for _, marker := range []persistence.RecordKind{RecordLost, recordSettled} {
		if has, err := hasRecord(ctx, l.Store, marker, lost.ID); has || err != nil {
			return has, err
		}
	}
	successor, err := lost.successor(ctx, l.Store)
	if r := lost.Resource; r != nil && successor == "" && err == nil {
		deleted, err := kind.DeletedAs(ctx, l.Store, r.Project, r.Kind, r.ID)
		return len(deleted) > 0, err
	}
	return successor == lost.ID, err
}

func (l *Log) addLost(p payload, c *persistence.Commit) error {
	p.SecretNames = slices.Sorted(maps.Keys(p.Secrets))
	for _, name := range p.SecretNames {
		sealed, err := l.Sealer.Seal(p.Secrets[name], name)
		if err != nil {
			return err
		}
		c.Secrets = append(c.Secrets, persistence.SecretChange{Name: name, Sealed: sealed})
	}
	if p.Resource != nil && len(p.Resource.Claims) > 0 {
		c.HeldClaims = append(c.HeldClaims, persistence.HeldClaims{Holder: p.ID, Claims: p.Resource.Claims})
	}
	c.Records = append(c.Records, put(RecordLost, p.ID, 0, p.Lost))
	return nil
}

// tend settles the lost records that have come back by another route, and follows the addresses that are reserved.
func (l *Log) tend(ctx context.Context) error {
	all, err := persistence.ReadRecords[Lost](ctx, l.Store, RecordLost, "")
	if err != nil {
		return err
	}
	for _, lost := range all {
		if err := l.settleIfBack(ctx, lost); err != nil {
			return err
		}
	}
	return releaseEnded(ctx, l.Store)
}

// settleIfBack keeps the addresses for as long as the row that has taken the record's place.
func (l *Log) settleIfBack(ctx context.Context, lost Lost) error {
	successor, err := lost.successor(ctx, l.Store)
	if successor == "" || err != nil {
		return err
	}
	var c persistence.Commit
	if successor != lost.ID {
		lost.dropSecrets(&c)
	}
	if err := extendHold(ctx, l.Store, hold{Holder: lost.ID, Row: successor, Addresses: lost.addresses()}); err != nil {
		return err
	}
	if err = forget(ctx, l.Store, lost.ID, &c); err == nil {
		err = l.Store.Commit(ctx, c)
	}
	if isRefused(err, persistence.RefusedVersion) || hcp.IsCode(err, hcp.CodeNotFound) { // Somebody else was faster.
		return nil
	}
	return err
}

// dropOutdated removes the lost records of which the files have a later entry, so that it is imported instead. The backup
// may be from a time when they had not been adopted yet.
func (l *Log) dropOutdated(ctx context.Context, x index) error {
	records, err := l.Store.ListRecords(ctx, RecordLost, "")
	if err != nil {
		return err
	}
	for _, record := range records {
		var lost Lost
		if err := json.Unmarshal(record.Body, &lost); err != nil {
			return err
		}
		if h, has := x.latest[lost.ID]; !has || l.lineage.includes(h) || !h.time().After(lost.At) {
			continue
		}
		c := persistence.Commit{Records: []persistence.RecordChange{{Record: record, Delete: true}}}
		lost.free(&c)
		if err := l.Store.Commit(ctx, c); err != nil && !isRefused(err, persistence.RefusedVersion) {
			return err
		}
	}
	return nil
}
