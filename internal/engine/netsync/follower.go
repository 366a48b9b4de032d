package netsync

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// Config is what following events and repairing drift need.
type Config struct {
	DriftInterval time.Duration
	ProbeInterval time.Duration // An outage that two probes both miss is repaired after DriftInterval.
	// RemoveOrphans permits removing objects that have the installation's mark, and of which the store has no record.
	RemoveOrphans bool

	NewID   func(hcp.IDKind) string
	Publish func() // is called after a commit with events
	Metrics Metrics
}

// Metrics counts by service.
type Metrics interface {
	DriftScanned(service string, differing int)
	DriftRepaired(service string)
	SyncFailed(service string)
	SetOrphans(service string, n int)
}

// callTimeout bounds a probe and the sync of an object. One of each fits a step of the outbox.
const callTimeout = 12 * time.Second

// gather is how long events wait for others, with which they share their reads and syncs.
const gather = 100 * time.Millisecond

// Follow keeps the providers in line with what no job syncs, while this node is the leader. Two leaders at once do no
// harm, because every sync reads the store.
func (s *Syncer) Follow(node outbox.Node, c Config) (stop func()) {
	var stops []func()
	for _, model := range s.Models {
		f, own := s.newFollower(node, c, model), node
		own.IsLeader = func() bool {
			isLeader := node.IsLeader()
			if !isLeader {
				f.reset()
			}
			return isLeader
		}
		stops = append(stops, own.Follow(worker.Worker{Failure: fmt.Sprintf("failed to sync the %s provider", model.Service), Step: f.step,
			Gather: gather, Every: time.Second}), f.reset)
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
	}
}

// follower serves one service, so that an outage delays no other. Only one goroutine uses it.
type follower struct {
	*Syncer
	Config
	model Model
	tail  *outbox.Tail
	clock clock.Clock
	log   *slog.Logger

	// survey says for which registration it last ran Model.Survey, and when it does so again.
	survey struct {
		provider string
		version  int64
		dueAt    time.Duration
	}

	*term // nil until it has a provider to follow
}

// term is what a follower knows while it leads. None of it is stored, because each term begins with a scan.
// Its times are monotonic.
type term struct {
	provider backend.Provider
	version  int64 // of the provider's registration
	pos      int64 // of the last event read
	queue    map[string]*task

	// projects have, or have had, resources of the service. It is complete once hasScanned is set.
	projects   map[hcp.ProjectID]bool
	hasScanned bool

	probeAt time.Duration
	outage  error // the result of the last probe
	isBlind bool  // The last probe could not watch for drift.

	scanAt      time.Duration
	scan        *scan // nil between scans
	isScanTurn  bool
	failed      int    // scans in a row
	scanFailure string // the cause of the last
	isExpected  bool   // The registration has changed, so the differences that the next scan finds are not drift.
	findings
}

func (s *Syncer) newFollower(node outbox.Node, c Config, model Model) *follower {
	log := node.Log.With("service", string(model.Service))
	return &follower{Syncer: s, Config: c, model: model, tail: node.Tail, clock: node.Clock, log: log}
}

func (f *follower) reset() {
	if f.term != nil {
		f.endScan(0)
		f.term = nil
		f.Metrics.SetOrphans(string(f.model.Service), 0)
	}
}

// step reads events and syncs what is due. While a scan runs, every other step continues it instead.
func (f *follower) step(ctx context.Context) (more bool, err error) {
	provider, version, err := backend.Find(ctx, f.Store, f.model.Service)
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		f.reset()
		return false, nil
	} else if err != nil {
		return false, err
	}
	f.surveyIfDue(ctx, provider, version)
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, f.Store, persistence.RecordFreeze, "")
	if err != nil {
		return false, err
	}
	if hcp.Freezes(freezes).Observing() != nil { // The store may be a restored copy that runs beside the original.
		f.reset()
		return false, nil
	}
	last, err := f.Store.LastPosition(ctx)
	if err != nil {
		return false, err
	}
	f.begin(provider, version, last)
	if err := f.probe(ctx); err != nil {
		return false, err
	}
	if f.isScanTurn = !f.isScanTurn && f.isScanDue(); f.isScanTurn {
		if err := f.continueScan(ctx); err != nil {
			return true, errors.Join(err, f.storeProgress(ctx, false))
		}
		return true, nil
	}
	if f.pos < last {
		if err := f.readEvents(ctx); err != nil || f.term == nil {
			return true, err
		}
	}
	more = f.runTasks(ctx, freezes)
	if err := f.storeProgress(ctx, !more); err != nil || more || f.pos < last {
		return true, err
	}
	if err := f.recordLost(ctx); err != nil {
		return false, err
	}
	if err := f.storeOrphans(ctx); err != nil {
		return false, err
	}
	return f.isScanDue(), f.report(ctx)
}

func (f *follower) surveyIfDue(ctx context.Context, provider backend.Provider, version int64) {
	now := f.clock.Mono()
	if f.model.Survey == nil || f.survey.provider == provider.ID && f.survey.version == version && now < f.survey.dueAt {
		return
	}
	f.survey.provider, f.survey.version, f.survey.dueAt = provider.ID, version, now+f.DriftInterval
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	faultlog.Warn(f.log, f.model.Survey(ctx, f.Providers, provider), "failed to look for data that the database has no record of")
}

// begin starts a term if there is none, or if the store was replaced. A changed registration only needs a new scan,
// and so do a request for a repair and the end of an outage. Other changes of the provider's health need none.
func (f *follower) begin(provider backend.Provider, version, last int64) {
	if f.term == nil || last < f.pos {
		f.reset()
		f.term = &term{provider: provider, version: version, pos: last, queue: map[string]*task{}, projects: map[hcp.ProjectID]bool{}}
		return
	}
	before := f.provider
	switch {
	case provider.ID == before.ID && version == f.version:
	case !provider.ConnectsLike(before) || reflect.DeepEqual(provider, before): // An update counts even if it changes nothing.
		f.isExpected, f.probeAt = true, 0
		f.scanNow()
	case !provider.Repair.RequestedAt.Equal(before.Repair.RequestedAt), before.Health.State == backend.Failing:
		f.probeAt = 0
		f.scanNow()
	}
	f.provider, f.version = provider, version
}

// probe returns an error while the provider is unreachable. The events then wait in the log.
func (f *follower) probe(ctx context.Context) error {
	if now := f.clock.Mono(); now >= f.probeAt && (len(f.projects) > 0 || f.outage != nil) {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		provider, err := f.Providers.Use(ctx, f.model.Service)
		if err == nil {
			_, _, err = provider.Check(ctx)
		}
		if watcher, watches := provider.(backend.Watcher); watches && err == nil {
			f.watch(ctx, watcher)
		}
		if f.outage != nil && err == nil {
			f.scanNow()
		}
		if f.outage, f.probeAt = err, now+f.ProbeInterval; err != nil {
			f.probeAt = now + f.ProbeInterval/5
		}
	}
	if hcp.IsCode(f.outage, hcp.CodeProviderUnavailable) {
		return f.outage
	}
	return nil
}

// watch has a scan follow each sign of drift. It never ends a running scan, which could otherwise be starved.
func (f *follower) watch(ctx context.Context, provider backend.Watcher) {
	mayHaveDrifted, err := provider.MayHaveDrifted(ctx)
	faultlog.Warn(f.log, err, "failed to watch the provider for drift")
	switch {
	case !mayHaveDrifted && err == nil, err != nil && f.isBlind: // The first failure may have swallowed a sign.
	case f.scan == nil:
		f.scanAt = 0
	case f.scan.compared != nil:
		f.scan.isOutdated = true
	}
	f.isBlind = err != nil
}

// backoff returns the pause after a number of failures in a row.
func backoff(failures int) time.Duration { return min(time.Second<<min(failures-1, 6), time.Minute) }
