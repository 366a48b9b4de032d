package fairqueue

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// QueueConfig sets the limits of a Queue.
type QueueConfig struct {
	// Share is how many requests one principal or one project may run at once. PerOrg applies to an
	// organization and Total to all tenants. Each operator has a Share on top of Total.
	Share, PerOrg, Total int
	// Backlog has one slot for each waiting request.
	Backlog *Pool
	// MaxWait is how long a request may wait while others are served.
	MaxWait time.Duration
	Clock   clock.Clock
}

// Queue limits how many requests run at once. Waiting requests are served round-robin among
// organizations, then among their projects, and then among principals.
type Queue struct {
	cfg QueueConfig

	mu       sync.Mutex
	usage    map[account]*usage
	waiting  map[Caller][]*request // in order of arrival
	arrivals int64
	starts   int64
}

// usage exists while an account has a running or waiting request.
type usage struct {
	limit, running, requests int
	lastStart                int64 // The value of Queue.starts when the account was last served.
}

type request struct {
	caller    Caller
	accounts  []account
	usage     []*usage // of each account
	arrival   int64
	started   chan struct{}
	isRunning bool
}

// NewQueue returns an empty queue.
func NewQueue(cfg QueueConfig) *Queue {
	return &Queue{cfg: cfg, usage: map[account]*usage{}, waiting: map[Caller][]*request{}}
}

// Acquire waits for the caller's turn. It returns a *LimitError at once if the backlog is full, and
// after MaxWait if the queue is moving too slowly. A queue that does not move at all is stalled by a
// fault and not by a limit, so the request then waits until ctx ends. Calling release again has no
// effect.
func (q *Queue) Acquire(ctx context.Context, c Caller) (release func(), err error) {
	r, isRunning := q.enter(c)
	if isRunning {
		return q.releaser(r), nil
	}
	leaveBacklog, err := q.cfg.Backlog.Acquire(c)
	if err != nil {
		q.leave(r)
		return nil, err
	}
	defer leaveBacklog()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	before, _ := q.progress(r)
	defer q.cfg.Clock.AfterFunc(q.cfg.MaxWait, func() {
		if starts, full := q.progress(r); starts > before && full != "" {
			cancel(&LimitError{full})
		}
	})()
	return q.await(ctx, r)
}

// Resume waits for the caller's turn and never refuses it. It is for requests that a Pool bounds.
func (q *Queue) Resume(ctx context.Context, c Caller) (release func(), err error) {
	r, _ := q.enter(c)
	return q.await(ctx, r)
}

func (q *Queue) await(ctx context.Context, r *request) (release func(), err error) {
	select {
	case <-r.started:
		return q.releaser(r), nil
	case <-ctx.Done():
		q.leave(r)
		return nil, context.Cause(ctx)
	}
}

func (q *Queue) releaser(r *request) func() { return sync.OnceFunc(func() { q.leave(r) }) }

// progress returns how many requests have started, and the scope that r still waits for.
func (q *Queue) progress(r *request) (starts int64, full Scope) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if r.isRunning {
		return q.starts, ""
	}
	return q.starts, r.blockedBy()
}

// enter starts a request or queues it. It overtakes nobody, because leave starts all that can run.
func (q *Queue) enter(c Caller) (r *request, isRunning bool) {
	r = &request{caller: c, accounts: c.accounts(), started: make(chan struct{})}
	r.usage = make([]*usage, len(r.accounts))
	q.mu.Lock()
	defer q.mu.Unlock()
	q.arrivals++
	r.arrival = q.arrivals
	for i, a := range r.accounts {
		if q.usage[a] == nil { // A newcomer goes just before the account that was served last.
			q.usage[a] = &usage{limit: q.limit(a.scope), lastStart: q.starts - 1}
		}
		r.usage[i] = q.usage[a]
		r.usage[i].requests++
	}
	if r.blockedBy() == "" {
		q.start(r)
	} else {
		q.waiting[c] = append(q.waiting[c], r)
	}
	return r, r.isRunning
}

func (q *Queue) limit(s Scope) int {
	switch s {
	case Org:
		return q.cfg.PerOrg
	case Tenants:
		return q.cfg.Total
	}
	return q.cfg.Share
}

func (q *Queue) start(r *request) {
	q.starts++
	for _, u := range r.usage {
		u.running++
		u.lastStart = q.starts
	}
	r.isRunning = true
	close(r.started)
}

// leave removes a running or waiting request, and starts those that can run now.
func (q *Queue) leave(r *request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, u := range r.usage {
		if r.isRunning {
			u.running--
		}
		if u.requests--; u.requests == 0 {
			delete(q.usage, r.accounts[i])
		}
	}
	if !r.isRunning {
		q.dequeue(r)
		return
	}
	for next := q.next(); next != nil; next = q.next() {
		q.dequeue(next)
		q.start(next)
	}
}

func (q *Queue) dequeue(r *request) {
	line := q.waiting[r.caller]
	if len(line) == 1 {
		delete(q.waiting, r.caller)
		return
	}
	i := slices.Index(line, r)
	q.waiting[r.caller] = slices.Delete(line, i, i+1)
}

func (q *Queue) next() (first *request) {
	for _, line := range q.waiting {
		if r := line[0]; r.blockedBy() == "" && (first == nil || compareTurns(r, first) < 0) {
			first = r
		}
	}
	return first
}

// compareTurns puts the request first whose organization, project or principal was served longest ago.
func compareTurns(a, b *request) int {
	for i := min(len(a.usage), len(b.usage)) - 1; i >= 0; i-- {
		if order := cmp.Compare(a.usage[i].lastStart, b.usage[i].lastStart); order != 0 {
			return order
		}
	}
	return cmp.Compare(a.arrival, b.arrival)
}

// blockedBy returns the narrowest scope that is at its limit, or "" if the request can run.
func (r *request) blockedBy() Scope {
	for i, u := range r.usage {
		if u.running >= u.limit {
			return r.accounts[i].scope
		}
	}
	return ""
}
