package notify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
)

// A subscription has one turn at a time, and each turn has one goroutine and at most one connection.
const (
	maxTurns        = 1024
	maxFailingTurns = maxTurns / 2 // The rest is reserved for receivers that responded last time.
	maxProjectTurns = 64
)

// lane is a subscription in the scheduler's memory.
type lane struct {
	id      string
	project hcp.ProjectID // It is empty until the first turn has read the subscription.
	sub     *subscription // as the last turn left it
	cursor  int64         // Nothing up to here is left to deliver, except a pending delivery.
	due     time.Time

	isRunning, isFailing, isSuspended bool
	isChanged                         bool // The subscription has changed since its last turn began.
	errors                            int  // turns in a row that the store failed
}

// scheduler matches events in memory, and gives turns to the subscriptions that have work.
type scheduler struct {
	s        *Service
	isLeader func() bool
	ctx      context.Context
	cancel   func()
	turns    sync.WaitGroup

	mu        sync.Mutex
	head      int64 // the last position that advance has seen; only its goroutine writes it
	lanes     map[string]*lane
	ofProject map[hcp.ProjectID][]*lane
	behind    map[*lane]bool // Every other lane has nothing to deliver up to head.
}

func newScheduler(s *Service, isLeader func() bool, head int64) *scheduler {
	ctx, cancel := context.WithCancel(context.Background())
	return &scheduler{s: s, isLeader: isLeader, ctx: ctx, cancel: cancel, head: head,
		lanes: map[string]*lane{}, ofProject: map[hcp.ProjectID][]*lane{}, behind: map[*lane]bool{}}
}

// add must not be called once turns have started, unless mu is held.
func (sc *scheduler) add(id string, cursor int64) *lane {
	l := &lane{id: id, cursor: cursor}
	sc.lanes[id], sc.behind[l] = l, true
	return l
}

func (sc *scheduler) stop() {
	sc.cancel()
	sc.turns.Wait()
}

func (sc *scheduler) isEmpty() bool {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	return len(sc.lanes) == 0
}

func (sc *scheduler) checkpoint() checkpoint {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	c := checkpoint{Position: sc.head, Behind: map[string]int64{}}
	for l := range sc.behind {
		c.Behind[l.id] = l.cursor
	}
	return c
}

// advance wakes the subscriptions that the next events concern, and starts the turns that are due.
func (sc *scheduler) advance(events []hcp.Event) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	now := sc.s.Clock.Now()
	wake := func(l *lane) {
		if !sc.behind[l] {
			sc.behind[l], l.cursor, l.due = true, max(l.cursor, sc.head), now
		}
	}
	for _, e := range events {
		if id, isChange := changedSubscription(e); isChange {
			l := sc.lanes[id]
			if l == nil {
				l = sc.add(id, 0)
			}
			wake(l)
			l.isChanged = true
		}
		for _, project := range []hcp.ProjectID{e.Project, ""} { // Operator subscriptions have no project.
			for _, l := range sc.ofProject[project] {
				if e.Pos > l.cursor && l.sub.selects(e) {
					wake(l)
				}
			}
		}
		sc.head = e.Pos
	}
	sc.startTurns()
}

func changedSubscription(e hcp.Event) (id string, isChange bool) {
	id = e.Subject[strings.LastIndexAny(e.Subject, ":/")+1:]
	return id, hcp.IsID(hcp.IDKindOf(subscriptions.Name), id) || isOperatorsID(id)
}

func (sc *scheduler) startTurns() {
	if len(sc.behind) == 0 || sc.ctx.Err() != nil || !sc.isLeader() {
		return
	}
	for _, l := range choose(sc.behind, sc.s.Clock.Now()) {
		l.isRunning, l.isChanged = true, false
		cursor := l.cursor
		sc.turns.Go(func() {
			sub, err := sc.s.turn(sc.ctx, l.id, cursor)
			if sc.ctx.Err() == nil {
				sc.finish(l, sub, err)
			}
		})
	}
}

// choose returns the lanes whose turns may start. Projects take turns, beginning with those that have the fewest.
func choose(behind map[*lane]bool, now time.Time) (chosen []*lane) {
	var ready []*lane
	total, failing, running := 0, 0, map[hcp.ProjectID]int{}
	count := func(l *lane) {
		total++
		running[l.project]++
		if l.isFailing {
			failing++
		}
	}
	for l := range behind {
		if l.isRunning {
			count(l)
		} else if l.isChanged || !l.isSuspended && !l.due.After(now) {
			ready = append(ready, l)
		}
	}
	slices.SortFunc(ready, func(a, b *lane) int { return a.due.Compare(b.due) })
	rank, queued := map[*lane]int{}, map[hcp.ProjectID]int{}
	for _, l := range ready {
		rank[l] = running[l.project] + queued[l.project]
		queued[l.project]++
	}
	slices.SortStableFunc(ready, func(a, b *lane) int { return cmp.Compare(rank[a], rank[b]) })
	for _, l := range ready {
		if total < maxTurns && (l.project == "" || running[l.project] < maxProjectTurns) && (!l.isFailing || failing < maxFailingTurns) {
			count(l)
			chosen = append(chosen, l)
		}
	}
	return chosen
}

func (sc *scheduler) finish(l *lane, sub *subscription, err error) {
	if !errors.Is(err, errUnpublished) && !isConflict(err) {
		faultlog.Warn(sc.s.Log, err, "failed to read or record the deliveries of a subscription")
	}
	sc.mu.Lock()
	defer sc.mu.Unlock()
	defer sc.startTurns()
	now := sc.s.Clock.Now()
	l.isRunning = false
	if err != nil { // The pause grows, because each turn whose commit fails sends a duplicate.
		l.errors++
		l.due, l.isSuspended = now.Add(sc.s.Jitter(backoff(l.errors))), false
		return
	}
	if sub == nil {
		sc.remove(l)
		return
	}
	if l.sub == nil {
		l.project = sub.Project
		sc.ofProject[l.project] = append(sc.ofProject[l.project], l)
	}
	st := sub.state.value
	l.sub, l.cursor, l.errors = sub, st.Cursor, 0
	l.due, l.isFailing, l.isSuspended = now.Add(max(st.NextAttempt.Sub(now), 0)), st.Failure != "", st.Suspended != "" || sub.isWithheld
	if l.cursor >= sc.head && st.Pending == "" && !l.isChanged {
		delete(sc.behind, l)
	}
}

func (sc *scheduler) remove(l *lane) {
	delete(sc.lanes, l.id)
	delete(sc.behind, l)
	if sc.ofProject[l.project] = slices.DeleteFunc(sc.ofProject[l.project], func(other *lane) bool { return other == l }); len(sc.ofProject[l.project]) == 0 {
		delete(sc.ofProject, l.project)
	}
}
