package rest

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/rest/fairqueue"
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

// WithDefaults fills in the fields that are zero.
func (f Fairness) WithDefaults() Fairness {
	cores := runtime.GOMAXPROCS(0)
	return Fairness{ReservePercent: max(cmp.Or(f.ReservePercent, 10), 0), Waits: cmp.Or(f.Waits, 2000),
		Reads: cmp.Or(f.Reads, min(max(2*cores, 4), 8)), ReadQueue: cmp.Or(f.ReadQueue, 4000),
		Searches: cmp.Or(f.Searches, min(max(cores/2, 1), 4)), SearchQueue: cmp.Or(f.SearchQueue, 2000),
		Bulks: cmp.Or(f.Bulks, 1), BulkQueue: cmp.Or(f.BulkQueue, 512), Consoles: cmp.Or(f.Consoles, 500)}
}

// shares are the pools and queues of one node.
type shares struct {
	streams, waits         *fairqueue.Pool
	reads, Searches, bulks *fairqueue.Queue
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
		Searches: queue(f.Searches, f.Searches+1, f.Searches+2, f.SearchQueue), // The store has more connections than this.
		reports:  queue(f.Searches, 2*f.Searches, 8*f.Searches, f.SearchQueue),
		bulks:    queue(f.Bulks, 2*f.Bulks, 8*f.Bulks, f.BulkQueue),
	}
}

// queueWait is how long a request may wait in a queue.
func (l Limits) queueWait() time.Duration { return l.Command / 2 }

// Caller is who the call is charged to. The project is set only once the caller has a role in it.
func (c *Call) Caller() fairqueue.Caller {
	if c.Identity.Scope == hcp.ScopeOps {
		return fairqueue.Caller{Principal: c.Identity.Subject, IsOperator: true}
	}
	return fairqueue.Caller{Org: string(c.Project.Org), Project: string(c.Project.ID), Principal: c.Identity.Subject}
}

// largePage is the largest page that counts as a plain read.
const largePage = 250

// isSearch reports whether a read may examine far more rows than a default page has.
func (c *Call) isSearch() bool {
	switch strings.TrimPrefix(c.Route.ID, "ops.") {
	case ScrapeRoute, "quota.verify", "audit.list", "events.list", "graph.get", "resources.search":
		return true
	}
	size, _ := strconv.Atoi(c.Query.Get("page_size")) // The handler rejects a malformed size.
	labels := len(c.Query["label"])
	return c.Route.IsSearch || size > largePage || c.Query.Get("filter") != "" || labels > 1 || labels == 1 && c.Query.Has("order_by")
}

// isBulk reports whether the route submits a bulk operation. Cancelling one must not wait for those.
func (r *Route) isBulk() bool {
	return r.Mutates() && strings.HasPrefix(r.ID, "bulk.") && r.ID != "bulk.cancel"
}

// takeSlot queues a read or a bulk request until it may run. Other requests take no slot, and neither
// do those that an operator needs in order to diagnose an overload.
func (s *Server) takeSlot(c *Call) (err error) {
	if c.Project.ID != "" {
		s.Activity.Note(c.Project.ID, s.Clock.Mono())
	}
	switch {
	case c.Route.isBulk():
		return s.takeBulkSlot(c)
	case c.Route.Mutates(), c.Route.Scope == "", strings.HasPrefix(c.Route.ID, "ops.system."):
		return nil
	case c.Route.IsReport:
		c.slot, err = s.Shares.reports.Acquire(c.Ctx, c.Caller())
		return overLimit(err, "reports", "concurrent usage reports", 2*time.Second)
	case c.isSearch():
		c.slot, err = s.TakeSearchSlot(c)
		return err
	}
	c.slot, err = s.Shares.reads.Acquire(c.Ctx, c.Caller())
	return overLimit(err, "reads", "concurrent reads", time.Second)
}

// TakeSearchSlot drops a search whose client has given up while it was queued.
func (s *Server) TakeSearchSlot(c *Call) (release func(), err error) {
	if release, err = s.Shares.Searches.Acquire(c.Ctx, c.Caller()); err != nil {
		return nil, overLimit(err, "searches", "concurrent searches", time.Second)
	}
	if c.Now().Sub(c.started) > hangUpInterval && hasHungUp(c.HTTP.Context().Conn()) {
		release()
		return nil, callerGone()
	}
	return release, nil
}

// takeBulkSlot starts the request's timeout anew, so that queuing does not cut a bulk operation short.
func (s *Server) takeBulkSlot(c *Call) error {
	release, err := s.Shares.bulks.Acquire(c.Ctx, c.Caller())
	if err != nil {
		return overLimit(err, "bulks", "concurrent bulk requests", 2*time.Second)
	}
	if s.IsDraining() {
		release()
		return RefuseDraining()
	}
	outer := c.Ctx
	ctx, cancel := context.WithTimeout(context.WithoutCancel(outer), s.Limits.Command)
	stop := context.AfterFunc(s.Calls, cancel)
	c.Ctx, c.slot = ctx, func() { stop(); cancel(); release(); c.Ctx = outer }
	return nil
}

// releaseSlot gives up the call's slot, if it has one.
func (c *Call) releaseSlot() {
	if c.slot != nil {
		c.slot()
	}
}

// SuspendRead frees the slot of a read that is about to wait for something other than the store.
func (c *Call) SuspendRead() {
	if !c.Route.Mutates() {
		c.releaseSlot()
	}
}

// ResumeRead takes a slot again after SuspendRead.
func (c *Call) ResumeRead() (err error) {
	c.slot, err = c.Server.Shares.reads.Resume(c.Ctx, c.Caller())
	return err
}

// BeginWait counts a call that waits for a job. over is closed at the timeout, or when the client
// disconnects. The caller must call end.
func (s *Server) BeginWait(c *Call, timeout time.Duration) (over <-chan struct{}, end func(), err error) {
	release, err := s.Shares.waits.Acquire(c.Caller())
	if err != nil {
		return nil, nil, overLimit(err, "waits", "open waits", 2*time.Second)
	}
	done := make(chan struct{})
	finish := sync.OnceFunc(func() { close(done) })
	stopTimer, stopWatch := s.Clock.AfterFunc(min(timeout, maxHold), finish), s.HangUps.Watch(c.HTTP.Context().Conn(), finish)
	return done, func() { stopTimer(); stopWatch(); release() }, nil
}

// takeStreamSlot counts an event stream or a console connection.
func (s *Server) takeStreamSlot(c *Call) (release func(), err error) {
	const retryAfter = 5 * time.Second
	release, err = s.Shares.streams.Acquire(c.Caller())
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
