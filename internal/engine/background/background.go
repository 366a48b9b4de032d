// Package background runs work that outlasts the calls of a job's step. The step polls it, and work that nobody polls
// any more is cancelled, such as after a handover to another node. Start reading at Tasks.Poll.
package background

import (
	"context"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/liveness"
	"github.com/lotuscloud/hcp/internal/platform/turns"
)

// Lease is how long a task goes on without being polled.
const Lease = time.Minute

// Work returns a result, which may be empty.
type Work func(ctx context.Context, progress func(percent int)) (result string, err error)

// State is what a task has reached.
type State struct {
	Percent int
	Wait    string // from the liveness of the work's context
	IsOver  bool
	Result  string
	Err     error
}

// Tasks has at most one task for each owner. It is safe for concurrent use.
type Tasks struct {
	clock  clock.Clock
	slots  chan struct{}
	spare  chan struct{} // one more slot, for PollUrgent
	groups turns.Turns

	mu    sync.Mutex
	tasks map[string]*task
}

type task struct {
	State
	attempt   string
	live      *liveness.Tracker
	cancel    context.CancelFunc
	isStopped bool
	stopLease func() bool
}

// New returns Tasks of which at most limit run at once. The others wait.
func New(c clock.Clock, limit int) *Tasks {
	return &Tasks{clock: c, slots: make(chan struct{}, max(limit, 1)), spare: make(chan struct{}, 1), tasks: map[string]*task{}}
}

// Poll returns the state of an attempt, which it starts once the owner's previous one has been stopped. The tasks of
// a group run one at a time, so that one group cannot keep the others waiting.
func (all *Tasks) Poll(group, owner, attempt string, work Work) State {
	return all.poll(lane{group: group}, owner, attempt, work)
}

// PollUrgent is Poll for work that must not wait for the tasks of Poll. It has groups of its own, and one more slot.
func (all *Tasks) PollUrgent(group, owner, attempt string, work Work) State {
	return all.poll(lane{group: "urgent/" + group, spare: all.spare}, owner, attempt, work)
}

// lane is where a task waits. Its spare is nil unless it is urgent.
type lane struct {
	group string
	spare chan struct{}
}

func (all *Tasks) poll(in lane, owner, attempt string, work Work) State {
	all.mu.Lock()
	defer all.mu.Unlock()
	t := all.tasks[owner]
	if t != nil && (t.attempt != attempt || t.isStopped) {
		if !all.stop(owner, t) {
			return State{}
		}
		t = nil
	}
	if t == nil {
		t = all.start(in, owner, attempt, work)
	} else {
		t.stopLease()
	}
	t.stopLease = all.clock.AfterFunc(Lease, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		all.stop(owner, t)
	})
	t.Wait = t.live.Wait()
	return t.State
}

func (all *Tasks) start(in lane, owner, attempt string, work Work) *task {
	ctx, live := liveness.Track(context.Background())
	ctx, cancel := context.WithCancel(ctx)
	t := &task{attempt: attempt, live: live, cancel: cancel}
	all.tasks[owner] = t
	go func() {
		result, err := all.run(ctx, in, work, func(percent int) {
			all.mu.Lock()
			defer all.mu.Unlock()
			t.Percent = percent
		})
		all.mu.Lock()
		defer all.mu.Unlock()
		if t.IsOver, t.Result, t.Err = true, result, err; t.isStopped {
			all.stop(owner, t)
		}
	}()
	return t
}

func (all *Tasks) run(ctx context.Context, in lane, work Work, progress func(percent int)) (string, error) {
	release, err := all.groups.Take(ctx, in.group)
	if err != nil {
		return "", err
	}
	defer release()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case all.slots <- struct{}{}:
		defer func() { <-all.slots }()
	case in.spare <- struct{}{}:
		defer func() { <-in.spare }()
	}
	return work(ctx, progress)
}

// Stop cancels the owner's task, and reports whether it has ended.
func (all *Tasks) Stop(owner string) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	t := all.tasks[owner]
	return t == nil || all.stop(owner, t)
}

func (all *Tasks) stop(owner string, t *task) (isOver bool) {
	t.isStopped = true
	t.cancel()
	if t.IsOver && all.tasks[owner] == t {
		t.stopLease()
		delete(all.tasks, owner)
	}
	return t.IsOver
}
