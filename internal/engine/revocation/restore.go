package revocation

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// restore is an observe mode for which nobody has checked the journal yet.
type restore struct {
	freeze     hcp.Freeze
	generation string
	// previous is about an earlier restore.
	previous selfservice.Coverage
}

// pendingRestore returns nil if there is none.
func (j *Journal) pendingRestore(ctx context.Context) (*restore, error) {
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, j.Store, persistence.RecordFreeze, "")
	freeze := hcp.Freezes(freezes).Observing()
	if err != nil || freeze == nil {
		return nil, err
	}
	r := restore{freeze: *freeze}
	if r.generation, err = j.Store.Generation(ctx); err != nil {
		return nil, err
	}
	// A backup that was made in observe mode keeps its freeze, and gets a new generation.
	r.previous, err = selfservice.ReadCoverage(ctx, j.Store)
	if err != nil || r.previous.Freeze == freeze.ID && r.previous.Generation == r.generation {
		return nil, err
	}
	return &r, nil
}

// reconcile reads the files at the start and after a restore, and replays what the store lacks.
func (j *Journal) reconcile(ctx context.Context, h *head) error {
	pending, err := j.pendingRestore(ctx)
	if err != nil {
		return err
	}
	if pending == nil && j.isRead {
		if hasTail, err := j.hasTail(ctx, *h); hasTail || err != nil {
			return err
		}
	}
	j.isRead = false
	found := j.files.read(h.Chain)
	stored, err := j.readEntries(ctx, h.start(), h.Seq)
	if err != nil {
		return err
	}
	d := differ(*h, stored, found)
	if pending == nil && !d.isFork && found.end.compare(h.position) > 0 {
		if pending, err = j.observe(ctx); err != nil {
			return err
		}
	}
	d.failure = j.replay(ctx, h, d.toReplay)
	if isRace(d.failure) || IsPassing(d.failure) || ctx.Err() != nil {
		return cmp.Or(d.failure, ctx.Err())
	}
	faultlog.Warn(j.Log, d.failure, "failed to replay the revocation journal") // It must not keep a restored server from starting.
	if err := j.settle(ctx, h, d, pending); err != nil {
		return err
	}
	j.files.resume(*h, slices.Concat(stored, d.missing), found)
	j.isRead, j.hasStarted = true, true
	return nil
}

// hasTail reports whether the store still has the last entry that this process has written.
func (j *Journal) hasTail(ctx context.Context, h head) (bool, error) {
	tail := j.files.tail
	switch {
	case tail.compare(h.position) >= 0:
		return j.files.tailSum == h.Sum, nil
	case tail.Chain < h.Chain, tail.Seq < h.start():
		return true, nil
	}
	e, err := j.readEntry(ctx, tail.Seq)
	return e.sum == j.files.tailSum, err
}

// resume notes how much of the chain the files have.
func (f *files) resume(h head, entries []entry, found contents) {
	f.tail, f.tailSum = position{}, ""
	for _, e := range entries {
		if e.Chain != h.Chain || !found.has[e.sum] {
			break
		}
		f.tail, f.tailSum = e.position, e.sum
	}
	// Damage in a chain that has ended does not affect any later backup.
	f.needsRewrite = found.damage != nil && found.end.Chain == h.Chain
}

// difference is how the files differ from the store.
type difference struct {
	contents
	// missing are the entries that only the files have.
	missing  []entry
	toReplay []entry
	// isFork is true if the store has other entries in their place, as when a node with a shorter journal has started first.
	isFork bool
	// isWhole is true if the missing entries lead from the store's head to the end of the journal.
	isWhole bool
	// failure is the error of their replay.
	failure error
}

func differ(h head, stored []entry, found contents) difference {
	d := difference{contents: found}
	isStored := map[string]bool{}
	for _, e := range stored {
		isStored[e.sum] = true
	}
	for _, e := range found.entries {
		if !isStored[e.sum] && e.compare(position{Chain: h.Chain, Seq: h.start()}) >= 0 {
			d.missing = append(d.missing, e)
		}
	}
	end := h.position
	if len(d.missing) > 0 {
		first := d.missing[0].position
		end, d.isFork = d.missing[len(d.missing)-1].position, first.compare(h.position) <= 0
		// What the store has decided since a fork is newer, so it comes last.
		newer := slices.DeleteFunc(slices.Clone(stored), func(e entry) bool { return e.compare(first) < 0 })
		d.toReplay = slices.Concat(d.missing, newer)
	}
	d.isWhole = h.isContinuedBy(d.missing) && found.end.compare(end) <= 0
	return d
}

// observe enters observe mode for a restore that only the journal has noticed.
func (j *Journal) observe(ctx context.Context) (*restore, error) {
	const reason = "the revocation journal has later entries than the database, so the database was restored from a backup"
	freeze := hcp.Observe(hcp.FreezeID(j.NewID(hcp.KindFreeze)), reason, j.Clock.Now())
	change := region.Put(persistence.RecordFreeze, string(freeze.ID), 0, freeze)
	change.Name = freeze.Key()
	err := j.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{change}})
	if refusal, isRefused := persistence.RefusalOf(err); err != nil && (!isRefused || refusal.Kind != persistence.RefusedName) {
		return nil, err
	}
	return j.pendingRestore(ctx)
}

// whyUncovered returns "" if the journal demonstrably has every revocation from the backup onwards.
func (r restore) whyUncovered(h head, d difference, installation hcp.Installation, wasRunning bool) string {
	switch {
	case r.previous.Freeze == r.freeze.ID && !r.previous.IsCovered:
		return r.previous.Reason
	case d.damage != nil:
		return "the revocation journal is damaged: " + d.damage.Error()
	case d.failure != nil:
		return "the revocation journal could not be replayed: " + d.failure.Error()
	case len(d.entries) == 0:
		return "the data directory has no revocation journal for this backup"
	case h.Chain == 0, !installation.FormatEnabled(hcp.FormatRevocationJournal):
		return "the backup was made before all nodes kept a revocation journal"
	case !d.isWhole:
		return "the revocation journal has a gap after the backup"
	case len(d.missing) > 0:
		return ""
	case wasRunning && r.previous.Freeze == r.freeze.ID:
		// The restore was covered, and the store still has all that this node has seen: the generation is that of a failover.
		return ""
	case !d.has[h.Sum]:
		return "the revocation journal ends before the backup"
	case !r.freeze.StoreOnly:
		return "the revocation journal is no newer than the database, so both may have been rolled back together"
	}
	return ""
}

// settle records the coverage of a restore, and moves the store's head past what has been replayed, so that no later
// replay can undo a newer grant. It adopts the missing entries if nothing is lost, and otherwise begins a new chain.
func (j *Journal) settle(ctx context.Context, h *head, d difference, pending *restore) error {
	var c persistence.Commit
	isUnbroken := d.isWhole && h.Chain != 0
	if pending != nil {
		coverage, err := j.coverageOf(ctx, *h, d, *pending)
		if err != nil {
			return err
		}
		isUnbroken = coverage.IsCovered
		c.Records = []persistence.RecordChange{coverage.Change()}
		c.Audit = []hcp.AuditRecord{j.audit(hcp.LRNOf("system", Directory), coverage.Reason)}
		j.Log.Warn("the database was restored", "revocations", coverage.Reason, "credentials_withheld", !coverage.IsCovered)
	}
	if !isUnbroken {
		// The time keeps the number above those of chains whose files this node does not have.
		now, next := j.Clock.Now(), *h
		next.Chain, next.First = max(h.Chain+1, d.end.Chain+1, now.UnixMilli()), h.Seq+1
		if err := j.commitHead(ctx, &next, c, next.next(j.key, now, nil)); err != nil {
			return err
		}
		*h = next
		return nil
	}
	for rest := d.missing; len(rest) > 0 || len(c.Records) > 0; c = (persistence.Commit{}) {
		n := min(len(rest), batchSize)
		if err := j.commitHead(ctx, h, c, rest[:n]...); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

func (j *Journal) coverageOf(ctx context.Context, h head, d difference, r restore) (selfservice.Coverage, error) {
	installation, _, err := persistence.ReadInstallation(ctx, j.Store)
	if err != nil {
		return r.previous, err
	}
	_, isDistrusted, err := readRecord(ctx, j.Store, recordDistrust, string(r.freeze.ID))
	coverage := r.previous
	coverage.Freeze, coverage.Generation = r.freeze.ID, r.generation
	coverage.Reason = r.whyUncovered(h, d, installation, j.hasStarted)
	if coverage.Reason == "" && isDistrusted {
		coverage.Reason = "the revocation journal on the target may lack its end"
	}
	coverage.IsCovered = coverage.Reason == ""
	if coverage.IsCovered {
		last := d.entries[len(d.entries)-1]
		coverage.Reason = "the revocation journal was replayed up to its last entry, of " + last.Time.Format(time.RFC3339)
	}
	return coverage, err
}
