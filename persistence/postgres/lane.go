package postgres

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

const (
	// maxGroup bounds how many members share one transaction.
	maxGroup = 60
	// maxLocks bounds the advisory locks of one transaction: PostgreSQL keeps them in
	// shared memory, max_locks_per_transaction (64) times max_connections (100) of all.
	maxLocks = 256
	// laneCount is how many groups are in flight: one that waits for a lock or a slow
	// flush does not stop the others.
	laneCount = 3
	// scanLimit bounds how far a lane looks for members that nobody is in the way of.
	scanLimit = 8 * maxGroup
)

// member is one commit on its way.
type member struct {
	commit  *sqlstore.Prepared
	locks   sqlstore.Locks
	touches []int64
	done    func(error)
	bad     error // malformed: it is answered in its turn and never runs
	err     error // what the member itself came to: nil or a refusal
}

func newMember(p *sqlstore.Prepared, bad error, done func(error)) *member {
	m := &member{commit: p, bad: bad, done: done}
	if bad == nil {
		m.locks = p.Locks()
		m.touches = m.locks.Touches()
	}
	return m
}

// lanes are the writers. What queues up while a group is being flushed becomes the
// next one. A member waits while a group in flight, or an
// earlier member, touches what it touches: so commits of one actor keep their order,
// and what depends on one counter shares a transaction instead of waiting for a lock.
type lanes struct {
	log *slog.Logger

	mu     sync.Mutex
	moved  *sync.Cond // something was queued, or a group ended, or Close
	queue  []*member
	busy   map[int64]bool // what the groups in flight touch
	closed bool

	delay    time.Duration
	after    func(time.Duration, func()) (stop func() bool)
	awaited  int // the length of the queue at which the next group starts
	stopWait func() bool
	waits    int
	// concurrent is the last result of expectedCommits.
	concurrent int

	running sync.WaitGroup
	monitor sqlstore.WriteMonitor

	commits, groups, refusals, fenced, others atomic.Int64
	// published counts the events that got their position in their commit, until Publish reports them.
	published atomic.Int64
}

func startLanes(cfg Config, open func() *lane) *lanes {
	l := &lanes{log: cfg.Log, busy: map[int64]bool{}, delay: cfg.CommitDelay, after: clock.Real().AfterFunc}
	l.moved = sync.NewCond(&l.mu)
	for range laneCount {
		lane := open()
		lane.lanes = l
		l.running.Go(lane.run)
	}
	return l
}

func (l *lanes) stats() persistence.Stats {
	return persistence.Stats{Commits: l.commits.Load(), Groups: l.groups.Load(), Refusals: l.refusals.Load(), Fenced: l.fenced.Load(), OtherFlushes: l.others.Load()}
}

// submit queues a member. done is never called on the caller's stack: the caller
// may hold what done needs.
func (l *lanes) submit(m *member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		go m.done(persistence.ErrClosed)
		return
	}
	l.queue = append(l.queue, m)
	if !l.isGathering() {
		l.moved.Signal()
	}
}

// drain lets the lanes finish what is queued, and ends them.
func (l *lanes) drain() {
	l.mu.Lock()
	l.closed = true
	l.moved.Broadcast()
	l.mu.Unlock()
	l.running.Wait()
}

// next waits for a group; nil is the end.
func (l *lanes) next() []*member {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		if group := l.take(); len(group) > 0 {
			return group
		}
		if l.closed && len(l.queue) == 0 {
			return nil
		}
		l.moved.Wait()
	}
}

// take picks the members of the next group, in the order of the queue. Whoever is
// passed over keeps those behind it from what it waits for.
func (l *lanes) take() []*member {
	if l.isGathering() {
		return nil
	}
	var group, rest []*member
	passed := map[int64]bool{}
	locks := map[int64]bool{}
	scanned := 0
	for scanned < min(len(l.queue), scanLimit) && len(group) < maxGroup {
		m := l.queue[scanned]
		scanned++
		if anyIn(m.touches, l.busy) || anyIn(m.touches, passed) || len(group) > 0 && len(locks)+len(m.locks.Keys) > maxLocks {
			for _, k := range m.touches {
				passed[k] = true
			}
			rest = append(rest, m)
			continue
		}
		group = append(group, m)
		for _, k := range m.locks.Keys {
			locks[k] = true
		}
	}
	if len(group) == 0 {
		return nil
	}
	l.queue = append(rest, l.queue[scanned:]...)
	l.gather(maxGroup, overtakeAfter*l.delay)
	for _, m := range group {
		for _, k := range m.touches {
			l.busy[k] = true
		}
	}
	return group
}

func anyIn(keys []int64, set map[int64]bool) bool {
	return slices.ContainsFunc(keys, func(k int64) bool { return set[k] })
}

// end lets those come who waited for the group; its members are answered by now.
func (l *lanes) end(group []*member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range group {
		for _, k := range m.touches {
			delete(l.busy, k)
		}
	}
	l.concurrent = expectedCommits(l.concurrent, len(group)+len(l.queue))
	l.gather(sqlstore.GroupToAwait(l.concurrent, 0, maxGroup), l.delay)
	if !l.isGathering() {
		l.moved.Broadcast()
	}
}

// refuseQueue answers everything that waits while there is no way to PostgreSQL:
// whoever asks during an outage hears of it at once.
func (l *lanes) refuseQueue(err error) {
	l.mu.Lock()
	waiting := l.queue
	l.queue = nil
	l.mu.Unlock()
	for _, m := range waiting {
		if m.bad != nil {
			m.done(m.bad)
		} else {
			m.done(err)
		}
	}
}

func (l *lanes) answer(group []*member, err error) {
	if isDiskFailure(err) {
		l.monitor.Failed()
	}
	for _, m := range group {
		switch {
		case err != nil:
			m.err = err
		case m.err != nil:
			l.refusals.Add(1)
			if r, is := persistence.RefusalOf(m.err); is && r.Kind == persistence.RefusedFenced {
				l.fenced.Add(1)
			}
		case !m.commit.DryRun:
			l.commits.Add(1)
		}
		m.done(m.err)
	}
}
