package controllers

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// lane is a class of writes. Those that hang, as in a tenant's webhook, hold up no other lane.
type lane struct {
	// condition is the type under which failures are reported. It is empty if the plan reports them as a Problem.
	condition string
	width     int
	// retry is the first pause after a failure, and repeat the pause after a success.
	retry, repeat time.Duration
}

var (
	baseLane    = &lane{condition: "base_objects_failed", width: 16, retry: time.Second, repeat: 30 * time.Second}
	nodeLane    = &lane{condition: "node_update_failed", width: 16, retry: time.Second, repeat: time.Second}
	serviceLane = &lane{condition: "service_update_failed", width: 16, retry: time.Second, repeat: time.Second}
	volumeLane  = &lane{condition: "volume_update_failed", width: 16, retry: time.Second, repeat: time.Second}
	eventLane   = &lane{condition: "events_failed", width: 16, retry: 5 * time.Second, repeat: 10 * time.Minute}
	drainLane   = &lane{width: 16, retry: time.Second / 2, repeat: time.Second}
	// addonLane has a width of one, so that Helm works in order and a release is never repaired while Helm has it.
	addonLane = &lane{width: 1, retry: 15 * time.Second, repeat: 5 * time.Second}
)

const (
	maxDoublings = 4
	// toleratedFailures covers the writes that lose a race.
	toleratedFailures = 2
)

// writeID identifies a write from one plan to the next.
type writeID struct {
	lane    *lane
	what    string // completes "cannot ..."
	version string
}

// write is a request to the API server, unless its body is a HelmCommand.
type write struct {
	writeID
	method, path string
	body         any
}

type attempt struct {
	isRunning bool
	notBefore time.Duration
	failures  int
	err       error
}

// writer sends writes in the background. It queues none, because the next plan has those that are still needed.
type writer struct {
	send  func(context.Context, write) error
	wake  func()
	clock clock.Clock
	log   *slog.Logger
	tasks *sync.WaitGroup

	mu       sync.Mutex
	attempts map[writeID]*attempt
}

func (w *writer) start(ctx context.Context, writes []write) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.clock.Mono()
	running, isPlanned := map[*lane]int{}, map[writeID]bool{}
	for id, a := range w.attempts {
		if a.isRunning {
			running[id.lane]++
		}
	}
	for _, next := range writes {
		isPlanned[next.writeID] = true
		a := w.attempts[next.writeID]
		if a == nil {
			a = &attempt{notBefore: now}
		}
		if a.isDue(now) && running[next.lane] < next.lane.width {
			running[next.lane]++
			a.isRunning = true
			w.attempts[next.writeID] = a
			w.tasks.Go(func() { w.try(ctx, next, a) })
		}
	}
	maps.DeleteFunc(w.attempts, func(id writeID, a *attempt) bool { return !isPlanned[id] && a.isDue(now) })
}

func (a *attempt) isDue(now time.Duration) bool { return !a.isRunning && now >= a.notBefore }

func (w *writer) try(ctx context.Context, next write, a *attempt) {
	err := w.send(ctx, next)
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.wake()
	if err == nil {
		*a = attempt{notBefore: w.clock.Mono() + next.lane.repeat}
		return
	}
	if a.failures == toleratedFailures {
		w.log.Warn("a write to the cluster keeps failing", "write", next.what, "error", err)
	}
	pause := next.lane.retry << min(a.failures, maxDoublings)
	*a = attempt{notBefore: w.clock.Mono() + pause, failures: a.failures + 1, err: fmt.Errorf("cannot %s: %w", next.what, err)}
	w.clock.AfterFunc(pause, w.wake)
}

func (w *writer) failures() map[writeID]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	messages := map[writeID]string{}
	for id, a := range w.attempts {
		if a.err != nil {
			messages[id] = a.err.Error()
		}
	}
	return messages
}

// conditions names the first write of each lane that keeps failing.
func (w *writer) conditions(writes []write) (list []protocol.Condition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isNamed := map[*lane]bool{}
	for _, next := range writes {
		a := w.attempts[next.writeID]
		if a != nil && a.failures > toleratedFailures && next.lane.condition != "" && !isNamed[next.lane] {
			isNamed[next.lane] = true
			list = append(list, protocol.Condition{Type: next.lane.condition, Reason: "write_failed", Message: a.err.Error()})
		}
	}
	return list
}
