package metering

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

// These keep a commit small, so that it does not delay other commits.
const (
	pageSize       = 200 // changes
	pageLabelBytes = 512 << 10
)

// Store is what the meter reads and writes.
type Store interface {
	persistence.Store
	persistence.Metering
}

// Config is what a meter needs.
type Config struct {
	Store Store
	Tail  *outbox.Tail
	Clock clock.Clock
	Log   *slog.Logger
	NewID func(hcp.IDKind) string
	// Publish is called after a commit with events, so that they get their positions promptly.
	Publish func()
	// Traffic yields the counters of the running VMs of the cluster that follows after, and returns its ID, or none
	// after the last. It may be nil.
	Traffic func(ctx context.Context, after hcp.ClusterID, yield func(Reading)) (hcp.ClusterID, error)
	// Sampler has the sizes of buckets. It may be nil.
	Sampler *Sampler
	// OldestNeeded moves the time before which intervals are purged back to what is still needed. It may be nil.
	OldestNeeded func(ctx context.Context, store persistence.Store, limit time.Time) (time.Time, error)

	Period   time.Duration // divides a day
	Keep     time.Duration // 0: forever
	Disabled bool
}

// Meter records usage. Each commit replaces the cursor, whose version fences other meters, so what a meter keeps
// in memory may be lost or stale at any time.
type Meter struct {
	Config

	generation string
	version    int64
	// stored is that version of the cursor. cursor is ahead of it by steps that changed no interval.
	stored, cursor cursor

	trafficSlot  time.Time
	trafficAfter hcp.ClusterID // the last cluster read in that slot, while others follow
	readings     []Reading     // not yet counted
	rechecked    time.Time     // the minute of the last complete recheck
	recheckAfter string
}

// New returns a meter.
func New(c Config) *Meter { return &Meter{Config: c} }

// Worker runs the meter. It steps more than once within the time of grace.
func (m *Meter) Worker() worker.Worker {
	return worker.Worker{Failure: "failed to meter usage", Step: m.Step, Gather: time.Second, Every: grace / 3}
}

// Step does the next piece of work, and reports whether there is more.
func (m *Meter) Step(ctx context.Context) (more bool, err error) {
	// A restored store may be a test copy, whose reports must not reach a billing service.
	if isObserving, err := persistence.IsObserving(ctx, m.Store); isObserving || err != nil {
		return false, err
	}
	if err = m.load(ctx); err != nil {
		return false, err
	}
	switch {
	case m.cursor.isSweeping():
		more, err = true, m.sweep(ctx)
	case m.cursor.Running:
		more, err = m.run(ctx)
	default:
		more, err = m.start(ctx)
	}
	if refusal, ok := persistence.RefusalOf(err); ok && refusal.Kind == persistence.RefusedVersion {
		return false, nil // Another node is metering.
	}
	return more, err
}

// load adopts the stored cursor unless it is the one that this meter went on from.
func (m *Meter) load(ctx context.Context) error {
	generation, err := m.Store.Generation(ctx)
	if err != nil {
		return err
	}
	stored, version, err := readCursor(ctx, m.Store)
	if err == nil && (version != m.version || generation != m.generation) {
		m.generation, m.version, m.stored, m.cursor = generation, version, stored, stored
	}
	return err
}

// run reads the events. Only when it has read them all does the meter's time move on to the present.
func (m *Meter) run(ctx context.Context) (more bool, err error) {
	present, err := publishedThrough(ctx, m.Store, m.Clock.Now())
	if err != nil {
		return false, err
	}
	m.cursor.noteRestore(m.generation, present)
	last, err := m.Store.LastPosition(ctx)
	if err == nil && m.cursor.Pos < last {
		err = m.follow(ctx)
	}
	c := &m.cursor
	if err != nil || c.Pos < last || c.isSweeping() || !c.advance(present, m.Period, c.Open > 0) {
		return true, err
	}
	if m.Disabled || c.Generation != m.generation {
		c.Sweep, c.Generation = sweep{At: c.Through, End: true, Reseed: !m.Disabled}, m.generation
		return true, nil
	}
	if c.isSeeding() {
		return true, m.seed(ctx)
	}
	now := m.Clock.Now()
	if m.readTraffic(ctx, now); m.isReadingTraffic() {
		return true, m.countTraffic(ctx)
	}
	if page := m.Sampler.pending(); len(page) > 0 {
		return true, m.recordSamples(ctx, page)
	}
	if c.Unreachable > 0 && !m.rechecked.Equal(now.Truncate(time.Minute)) {
		return true, m.recheck(ctx, now)
	}
	return false, m.save(ctx, *c, &ledger{})
}

// sweep handles the next page of the cursor's sweep.
func (m *Meter) sweep(ctx context.Context) error {
	c := m.cursor
	if now := m.Clock.Now(); m.isReadingTraffic() && c.Sweep.awaitsTraffic(now, m.Period) {
		m.readTraffic(ctx, now)
		return m.countTraffic(ctx)
	}
	l, next, err := m.ledgerAfter(ctx, c.Sweep.After)
	if err != nil {
		return err
	}
	l.sweep(c.Sweep)
	if c.Sweep.After = next; next == "" {
		c.finishSweep()
	}
	return m.save(ctx, c, l)
}

// ledgerAfter reads a page of open intervals. next is empty if it is the last.
func (m *Meter) ledgerAfter(ctx context.Context, after string) (l *ledger, next string, err error) {
	open, err := m.Store.ListOpenUsage(ctx, after, pageSize)
	if err != nil {
		return nil, "", err
	}
	page := limitLabelBytes(open, func(o persistence.OpenUsage) map[string]string { return o.Interval.Labels })
	if len(open) == pageSize || len(page) < len(open) {
		next = page[len(page)-1].Interval.Resource
	}
	l, err = newLedger(m.Period, page)
	return l, next, err
}

// limitLabelBytes ends a page with the item at which its labels reach pageLabelBytes.
func limitLabelBytes[T any](page []T, labelsOf func(T) map[string]string) []T {
	size := 0
	for i, item := range page {
		for key, value := range labelsOf(item) {
			size += len(key) + len(value)
		}
		if size >= pageLabelBytes {
			return page[:i+1]
		}
	}
	return page
}

// ledgerOf reads an account for each of the resources.
func (m *Meter) ledgerOf(ctx context.Context, resources []string) (*ledger, error) {
	resources = slices.Compact(slices.Sorted(slices.Values(resources)))
	open, err := m.Store.OpenUsageOf(ctx, resources)
	if err != nil {
		return nil, err
	}
	l, err := newLedger(m.Period, open)
	if err != nil {
		return nil, err
	}
	resources = slices.DeleteFunc(resources, func(id string) bool { return l.accounts[id] != nil })
	ends, err := m.Store.LastUsageEnds(ctx, resources)
	for _, id := range resources {
		l.accounts[id] = &account{open: hcp.UsageInterval{Start: ends[id]}}
	}
	return l, err
}

// save moves the meter to a cursor. It commits the cursor with the ledger's changes and their events, if there are
// any or a heartbeat is due.
func (m *Meter) save(ctx context.Context, c cursor, l *ledger) error {
	change := l.settle(&c)
	if len(change.Closed)+len(change.Open)+len(change.Ended) == 0 && !c.isWorthStoring(m.stored) {
		m.cursor = c
		return nil
	}
	if m.Keep > 0 {
		change.PurgeBefore = clock.Lagging(m.Clock, m.Keep).Add(-m.Keep)
		if m.OldestNeeded != nil {
			var err error
			if change.PurgeBefore, err = m.OldestNeeded(ctx, m.Store, change.PurgeBefore); err != nil {
				return err
			}
		}
		c.Since = later(c.Since, change.PurgeBefore)
	}
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	record := persistence.Record{Kind: persistence.RecordCursor, ID: cursorID, Version: m.version, Body: body}
	w := journal.Writer{Call: hcp.Call{Actor: journal.System}, Now: m.Clock.Now(), NewID: m.NewID,
		Commit: persistence.Commit{Usage: &change, Records: []persistence.RecordChange{{Record: record}}}}
	for i := range change.Closed {
		u := &change.Closed[i]
		w.AddEvent(journal.Subject{LRN: u.LRN, Org: u.Org, Project: u.Project, Owner: u.Owner, Labels: u.Labels},
			hcp.EventUsageReported, nil, hcp.EventData{Name: u.Name, Zone: u.Zone, Usage: u})
	}
	if err := m.Store.Commit(ctx, w.Commit); err != nil {
		return err
	}
	m.version, m.stored, m.cursor = m.version+1, c, c
	if len(change.Closed) > 0 {
		m.Publish()
	}
	return nil
}
