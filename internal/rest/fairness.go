package api

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api/internal/fairqueue"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Fairness sets how callers share one node; see docs/operators/limits.md. Zero fields have defaults.
type Fairness struct {
	ReservePercent int // The part of each pool that the heaviest users cannot take; 10. Negative means none.
	Waits          int // Open waits per node; 2000.
	Reads          int // Running reads per principal and per project; twice the cores, from 4 to 8.
	ReadQueue      int // Queued reads per node; 4000.
	Searches       int // Running searches per principal and per project; half the cores, from 1 to 4.
	SearchQueue    int // Queued searches per node; 2000.
	Bulks          int // Running bulk requests per principal and per project; 1.
	BulkQueue      int // Queued bulk requests per node; 512.
	Consoles       int // Console sessions and unused tokens per project, on all nodes together; 500.
}

func (f Fairness) withDefaults() Fairness {
	cores := runtime.GOMAXPROCS(0)
	return Fairness{ReservePercent: max(cmp.Or(f.ReservePercent, 10), 0), Waits: cmp.Or(f.Waits, 2000),
		Reads: cmp.Or(f.Reads, min(max(2*cores, 4), 8)), ReadQueue: cmp.Or(f.ReadQueue, 4000),
		Searches: cmp.Or(f.Searches, min(max(cores/2, 1), 4)), SearchQueue: cmp.Or(f.SearchQueue, 2000),
		Bulks: cmp.Or(f.Bulks, 1), BulkQueue: cmp.Or(f.BulkQueue, 512), Consoles: cmp.Or(f.Consoles, 500)}
}

// shares are the pools and queues of one node.
type shares struct {
	streams, waits         *fairqueue.Pool
	reads, searches, bulks *fairqueue.Queue
	reports                *fairqueue.Queue // Bounds the memory of usage reports, which take a search slot for each batch.
}

func newShares(l Limits, clk clock.Clock) shares {
	f := l.Fairness
	queue := func(share, perOrg, total, backlog int) *fairqueue.Queue {
		return fairqueue.NewQueue(fairqueue.QueueConfig{Share: share, PerOrg: perOrg, Total: total,
			Backlog: fairqueue.NewPool(backlog, f.ReservePercent), MaxWait: l.queueWait(), Clock: clk})
	}
	return shares{
		streams:  fairqueue.NewPool(l.Streams, f.ReservePercent),
		waits:    fairqueue.NewPool(f.Waits, f.ReservePercent),
		reads:    queue(f.Reads, 2*f.Reads, 4*f.Reads, f.ReadQueue),
		searches: queue(f.Searches, f.Searches+1, f.Searches+2, f.SearchQueue), // The store has more connections than this.
		reports:  queue(f.Searches, 2*f.Searches, 8*f.Searches, f.SearchQueue),
		bulks:    queue(f.Bulks, 2*f.Bulks, 8*f.Bulks, f.BulkQueue),
	}
}

// queueWait is how long a request may wait in a queue.
func (l Limits) queueWait() time.Duration { return l.Command / 2 }

// caller is who the call is charged to. The project is set only once the caller has a role in it.
func (c *call) caller() fairqueue.Caller {
	if c.identity.Scope == hcp.ScopeOps {
		return fairqueue.Caller{Principal: c.identity.Subject, IsOperator: true}
	}
	return fairqueue.Caller{Org: string(c.project.Org), Project: string(c.project.ID), Principal: c.identity.Subject}
}

// largePage is the largest page that counts as a plain read.
const largePage = 250

// isSearch reports whether a read may examine far more rows than a default page has.
func (c *call) isSearch() bool {
	switch strings.TrimPrefix(c.route.ID, "ops.") {
	case scrapeRoute, "quota.verify", "audit.list", "events.list", "graph.get", "resources.search", "usage.intervals", "subscriptions.status":
		return true
	}
	size, _ := strconv.Atoi(c.query.Get("page_size")) // The handler rejects a malformed size.
	labels := len(c.query["label"])
	return size > largePage || c.query.Get("filter") != "" || labels > 1 || labels == 1 && c.query.Has("order_by")
}

// isBulk reports whether the route submits a bulk operation. Cancelling one must not wait for those.
func (r *Route) isBulk() bool {
	return r.Mutates() && strings.HasPrefix(r.ID, "bulk.") && r.ID != "bulk.cancel"
}

// takeSlot queues a read or a bulk request until it may run. Other requests take no slot, and neither
// do those that an operator needs in order to diagnose an overload.
func (s *Server) takeSlot(c *call) (err error) {
	if c.project.ID != "" {
		s.activity.note(c.project.ID, s.Clock.Mono())
	}
	switch {
	case c.route.isBulk():
		return s.takeBulkSlot(c)
	case c.route.Mutates(), c.route.Scope == "", strings.HasPrefix(c.route.ID, "ops.system."):
		return nil
	case c.route.isReport():
		c.slot, err = s.shares.reports.Acquire(c.ctx, c.caller())
		return overLimit(err, "reports", "concurrent usage reports", 2*time.Second)
	case c.isSearch():
		c.slot, err = s.takeSearchSlot(c)
		return err
	}
	c.slot, err = s.shares.reads.Acquire(c.ctx, c.caller())
	return overLimit(err, "reads", "concurrent reads", time.Second)
}

// takeSearchSlot drops a search whose client has given up while it was queued.
func (s *Server) takeSearchSlot(c *call) (release func(), err error) {
	if release, err = s.shares.searches.Acquire(c.ctx, c.caller()); err != nil {
		return nil, overLimit(err, "searches", "concurrent searches", time.Second)
	}
	if c.now().Sub(c.started) > hangUpInterval && hasHungUp(c.http.Context().Conn()) {
		release()
		return nil, callerGone()
	}
	return release, nil
}

// takeBulkSlot starts the request's timeout anew, so that queuing does not cut a bulk operation short.
func (s *Server) takeBulkSlot(c *call) error {
	release, err := s.shares.bulks.Acquire(c.ctx, c.caller())
	if err != nil {
		return overLimit(err, "bulks", "concurrent bulk requests", 2*time.Second)
	}
	if s.isDraining() {
		release()
		return refuseDraining()
	}
	outer := c.ctx
	ctx, cancel := context.WithTimeout(context.WithoutCancel(outer), s.Limits.Command)
	stop := context.AfterFunc(s.calls, cancel)
	c.ctx, c.slot = ctx, func() { stop(); cancel(); release(); c.ctx = outer }
	return nil
}

// releaseSlot gives up the call's slot, if it has one.
func (c *call) releaseSlot() {
	if c.slot != nil {
		c.slot()
	}
}

// suspendRead frees the slot of a read that is about to wait for something other than the store.
func (c *call) suspendRead() {
	if !c.route.Mutates() {
		c.releaseSlot()
	}
}

// resumeRead takes a slot again after suspendRead.
func (c *call) resumeRead() (err error) {
	c.slot, err = c.s.shares.reads.Resume(c.ctx, c.caller())
	return err
}

// beginWait counts a call that waits for a job. over is closed at the timeout, or when the client
// disconnects. The caller must call end.
func (s *Server) beginWait(c *call, timeout time.Duration) (over <-chan struct{}, end func(), err error) {
	release, err := s.shares.waits.Acquire(c.caller())
	if err != nil {
		return nil, nil, overLimit(err, "waits", "open waits", 2*time.Second)
	}
	done := make(chan struct{})
	finish := sync.OnceFunc(func() { close(done) })
	stopTimer, stopWatch := s.Clock.AfterFunc(min(timeout, maxHold), finish), s.hangUps.watch(c.http.Context().Conn(), finish)
	return done, func() { stopTimer(); stopWatch(); release() }, nil
}

// takeStreamSlot counts an event stream or a console connection.
func (s *Server) takeStreamSlot(c *call) (release func(), err error) {
	const retryAfter = 5 * time.Second
	release, err = s.shares.streams.Acquire(c.caller())
	if full, is := errors.AsType[*fairqueue.LimitError](err); is && full.Scope == fairqueue.Node {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "too_many_streams", "the server has reached its limit of open streams").
			WithDetail("limit", "streams").WithDetail("scope", string(full.Scope)).WithRetryAfter(retryAfter)
	}
	return release, overLimit(err, "streams", "open event streams and console connections", retryAfter)
}

// overLimit turns a refusal into a 429 response, and returns any other error unchanged.
func overLimit(err error, limit, what string, retryAfter time.Duration) error {
	full, is := errors.AsType[*fairqueue.LimitError](err)
	if !is {
		return err
	}
	who := "the server"
	switch full.Scope {
	case fairqueue.Principal:
		who = "this user"
	case fairqueue.Project:
		who = "this project"
	case fairqueue.Org:
		who = "this organization"
	}
	return hcp.Errorf(hcp.CodeRateLimited, "too_many_"+limit, "%s has reached its limit of %s", who, what).
		WithHint("retry after the delay given in Retry-After, and keep fewer requests open at once").
		WithDetail("limit", limit).WithDetail("scope", string(full.Scope)).WithRetryAfter(retryAfter)
}
