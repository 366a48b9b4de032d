// Package activator forwards an app's requests to its replicas, holds them while there is no free one, and says how many
// replicas the load needs. It knows nothing of Kubernetes. Start reading at App.acquire.
package activator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// MaxWaiting bounds the requests of one app that wait for a replica.
const MaxWaiting = 500

var (
	errFull    = errors.New("too many requests are waiting for a replica")
	errNoneYet = errors.New("no replica became available in time")
)

// App is safe for concurrent use.
type App struct {
	clock clock.Clock
	// changed is called, with mu held, when a replica should be started or can be deleted.
	changed func()

	mu        sync.Mutex
	limits    workload.Limits
	revisions map[string]*revision
	// split has the revision for each percent of the requests. It is empty before the first deployment has ended.
	split   []*revision
	turn    int
	waiting []*waiter
	totals  struct{ requests, errors, rejected, micros int64 }
}

type revision struct {
	percent     int
	isCandidate bool
	isFunction  bool
	replicas    []*Replica
	// demand counts its running and waiting requests.
	demand int
	// neededAt[i] is when more than i replicas were last needed.
	neededAt []time.Duration
}

type waiter struct {
	percentile int
	revision   *revision // nil while there is no split
	granted    chan *Replica
}

// New returns an app without revisions. changed must not block.
func New(clk clock.Clock, changed func()) *App { return &App{clock: clk, changed: changed} }

// Configure applies to the waiting requests too. Running ones finish where they are.
func (a *App) Configure(app workload.App) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.revisions
	a.limits, a.revisions, a.split = app.Limits, map[string]*revision{}, nil
	for _, key := range slices.Sorted(maps.Keys(app.Revisions)) {
		r, spec := before[key], app.Revisions[key]
		if r == nil {
			r = &revision{}
		}
		r.percent, r.isCandidate, r.isFunction = spec.Percent, spec.IsCandidate, spec.Source != nil
		a.revisions[key] = r
		a.split = append(a.split, slices.Repeat([]*revision{r}, r.percent)...)
	}
	for _, w := range a.waiting {
		a.assign(w)
	}
	a.dispatch()
}

// assign counts a request toward the revision that the split has for it.
func (a *App) assign(w *waiter) {
	a.addDemand(w.revision, -1)
	w.revision = nil
	if len(a.split) > 0 {
		w.revision = a.split[w.percentile%len(a.split)]
	}
	a.addDemand(w.revision, 1)
}

func (a *App) addDemand(r *revision, n int) {
	if r == nil {
		return
	}
	a.noteNeed(r, ceilDiv(max(r.demand, r.demand+n), a.limits.Concurrency))
	r.demand += n
}

// acquire returns a replica that has counted the request as running.
func (a *App) acquire(ctx context.Context) (*Replica, workload.Limits, error) {
	const stride = 61 // It visits each percentile once in 100 requests, and spreads them evenly.
	a.mu.Lock()
	limits := a.limits
	a.turn = (a.turn + stride) % 100
	w := &waiter{percentile: a.turn}
	a.assign(w)
	if replica := a.take(w.revision); replica != nil {
		a.mu.Unlock()
		return replica, limits, nil
	}
	if len(a.waiting) >= MaxWaiting {
		a.addDemand(w.revision, -1)
		a.mu.Unlock()
		return nil, limits, errFull
	}
	w.granted = make(chan *Replica, 1)
	a.waiting = append(a.waiting, w)
	a.mu.Unlock()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer a.clock.AfterFunc(seconds(limits.StartSeconds), cancel)()
	select {
	case replica := <-w.granted:
		return replica, limits, nil
	case <-ctx.Done():
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := slices.Index(a.waiting, w); i >= 0 {
		a.waiting = slices.Delete(a.waiting, i, i+1)
		a.addDemand(w.revision, -1)
		return nil, limits, errNoneYet
	}
	return <-w.granted, limits, nil
}

// mustWait reports whether a revision that gets requests has no free replica.
func (a *App) mustWait() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.revisions {
		if r.percent > 0 && !slices.ContainsFunc(r.replicas, a.isFree) {
			return true
		}
	}
	return false
}

func (a *App) isFree(replica *Replica) bool {
	return replica.isHealthy && !replica.isRetired && replica.running < a.limits.Concurrency
}

// take chooses the free replica with the fewest requests.
func (a *App) take(r *revision) (best *Replica) {
	if r == nil {
		return nil
	}
	for _, replica := range r.replicas {
		if a.isFree(replica) && (best == nil || replica.running < best.running) {
			best = replica
		}
	}
	if best != nil {
		best.running++
	}
	return best
}

// dispatch serves the waiting requests in order, as far as replicas are free.
func (a *App) dispatch() {
	var full []*revision
	a.waiting = slices.DeleteFunc(a.waiting, func(w *waiter) bool {
		if slices.Contains(full, w.revision) {
			return false
		}
		replica := a.take(w.revision)
		if replica == nil {
			full = append(full, w.revision)
			return false
		}
		w.granted <- replica
		return true
	})
}

func (a *App) release(replica *Replica) {
	a.mu.Lock()
	defer a.mu.Unlock()
	replica.running--
	a.addDemand(replica.revision, -1)
	if replica.isRetired && replica.running == 0 {
		a.changed()
	}
	a.dispatch()
}

// Metrics returns those of workload.Telemetry.
func (a *App) Metrics() map[string]int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	var replicas, running int64
	for _, r := range a.revisions {
		for _, replica := range r.replicas {
			running += int64(replica.running)
			if replica.isHealthy && !replica.isRetired {
				replicas++
			}
		}
	}
	return map[string]int64{
		workload.MetricReplicas: replicas,
		workload.MetricRunning:  running,
		workload.MetricWaiting:  int64(len(a.waiting)),
		workload.MetricRequests: a.totals.requests,
		workload.MetricErrors:   a.totals.errors,
		workload.MetricRejected: a.totals.rejected,
		workload.MetricMillis:   a.totals.micros / 1000,
	}
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }
