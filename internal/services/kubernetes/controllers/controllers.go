// Package controllers ties a Kubernetes cluster to HCP. Each pass reads the API objects, makes a plan without I/O, starts
// its writes and publishes its report. It never calls HCP, and trusts no object. Start reading at newPlan.
package controllers

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const (
	// The time to the next pass if no watch reports a change.
	idleInterval, busyInterval = 15 * time.Second, 2 * time.Second
	// The bounds of the rest after a pass, which keeps a busy cluster from taking the member's CPU.
	minRest, maxRest = 100 * time.Millisecond, 5 * time.Second
	maxReadingAge    = 45 * time.Second
)

// Controllers is safe for concurrent use, with one Run at a time.
type Controllers struct {
	api   *kubeapi.Client
	helm  Helm
	clock clock.Clock
	log   *slog.Logger

	changed  chan struct{}
	document atomic.Pointer[document]
	result   atomic.Pointer[result]
}

type document struct {
	generation int64
	config     k8s.Config
}

type result struct {
	cluster    *k8s.Cluster
	conditions []protocol.Condition
	readAt     time.Duration // when the last complete reading began
	readError  error
}

// New needs a client in the group system:masters.
func New(api *kubeapi.Client, helm Helm, clk clock.Clock, log *slog.Logger) *Controllers {
	return &Controllers{api: api, helm: helm, clock: clk, log: log, changed: make(chan struct{}, 1)}
}

// Configure sets the document for the following passes.
func (c *Controllers) Configure(generation int64, config k8s.Config) {
	c.document.Store(&document{generation, config})
	c.wake()
}

// Status has a cluster only during Run, and only from a complete and recent reading.
func (c *Controllers) Status() (*k8s.Cluster, []protocol.Condition) {
	r := c.result.Load()
	if r == nil {
		return nil, nil
	}
	if c.clock.Mono()-r.readAt <= maxReadingAge {
		return r.cluster, r.conditions
	}
	message := "the API server answers too slowly"
	if r.readError != nil {
		message = r.readError.Error()
	}
	return nil, []protocol.Condition{{Type: "controllers_stalled", Reason: "read_failed", Message: message}}
}

// Run works until ctx ends, and returns once its writes have ended. It must not span a restore of etcd.
// restoredRevision identifies the last restore, and is zero if there has been none.
func (c *Controllers) Run(ctx context.Context, restoredRevision int64) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	c.result.Store(&result{readAt: c.clock.Mono()})
	defer c.result.Store(nil)

	r := &reader{api: c.api, changed: c.changed, tasks: &tasks}
	w := c.newWriter(&tasks)
	var in input
	if restoredRevision != 0 {
		in.restore = strconv.FormatInt(restoredRevision, 10)
	}
	for ctx.Err() == nil {
		start, interval := c.clock.Mono(), busyInterval
		if p := c.pass(ctx, r, w, in); p != nil {
			in.last = p.next
			if !p.hasLeavingNode() {
				interval = idleInterval
			}
		}
		c.wait(ctx, min(max(2*(c.clock.Mono()-start), minRest), maxRest), nil)
		c.wait(ctx, interval, c.changed)
	}
}

// pass completes an input that has only the restore and the memory. It returns nil without a document or a complete reading.
func (c *Controllers) pass(ctx context.Context, r *reader, w *writer, in input) *plan {
	d := c.document.Load()
	if d == nil {
		return nil
	}
	start := c.clock.Mono()
	in.document, in.now, in.failures = *d, c.clock.Now(), w.failures()
	if err := r.read(ctx, &in); err != nil {
		c.result.Store(&result{readAt: c.result.Load().readAt, readError: err})
		return nil
	}
	p := newPlan(in)
	w.start(ctx, p.writes)
	c.result.Store(&result{cluster: new(p.report), conditions: w.conditions(p.writes), readAt: start})
	return p
}

func (c *Controllers) newWriter(tasks *sync.WaitGroup) *writer {
	return &writer{send: c.send, wake: c.wake, clock: c.clock, log: c.log, tasks: tasks, attempts: map[writeID]*attempt{}}
}

func (c *Controllers) send(ctx context.Context, w write) error {
	if command, ok := w.body.(HelmCommand); ok {
		return c.helm(ctx, command)
	}
	return c.api.Do(ctx, w.method, w.path, w.body, nil)
}

func (c *Controllers) wake() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

func (c *Controllers) wait(ctx context.Context, d time.Duration, interrupt <-chan struct{}) {
	elapsed, stop := c.clock.NewTicker(d)
	defer stop()
	select {
	case <-ctx.Done():
	case <-elapsed:
	case <-interrupt:
	}
}
