package actors

import "sync"

const (
	maxIdleWorkers = 64
	// messagesPerYield is the default of protoactor-go.
	messagesPerYield = 300
)

// dispatcher runs mailboxes on goroutines that it reuses, because a new goroutine has to grow its stack several
// times for each message. It never makes a mailbox wait.
type dispatcher struct {
	mu       sync.Mutex
	idle     []chan func()
	isClosed bool
}

func (*dispatcher) Throughput() int { return messagesPerYield }

func (d *dispatcher) Schedule(run func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := len(d.idle) - 1
	if last < 0 {
		go d.work(run)
		return
	}
	d.idle[last] <- run
	d.idle = d.idle[:last]
}

func (d *dispatcher) work(run func()) {
	for next := make(chan func(), 1); run != nil; run = <-next {
		run()
		d.park(next)
	}
}

// park makes a worker available, or ends it.
func (d *dispatcher) park(next chan func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isClosed || len(d.idle) == maxIdleWorkers {
		close(next)
	} else {
		d.idle = append(d.idle, next)
	}
}

// close ends the idle workers, and the others when they are done.
func (d *dispatcher) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, next := range d.idle {
		close(next)
	}
	d.idle, d.isClosed = nil, true
}
