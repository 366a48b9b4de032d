package inventory

import (
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

const (
	// Two slots let one scan list while another one compares.
	slots = 2
	// listGrace is how long a scan keeps its slot while it waits for the hypervisor.
	listGrace = 2 * time.Second
)

// Limiter bounds how many scans of a node hold a whole cluster in memory. The zero value is ready for use.
type Limiter struct {
	once  sync.Once
	taken chan struct{}
}

// Slot is the permission for one scan. A nil Slot is that of a scan that needs none.
type Slot struct{ release func() }

// Acquire returns a slot. If none is free, it calls beforeWaiting, and gives up if that fails.
func (l *Limiter) Acquire(beforeWaiting func() error) (*Slot, error) {
	l.once.Do(func() { l.taken = make(chan struct{}, slots) })
	select {
	case l.taken <- struct{}{}:
	default:
		if err := beforeWaiting(); err != nil {
			return nil, err
		}
		l.taken <- struct{}{}
	}
	return &Slot{sync.OnceFunc(func() { <-l.taken })}, nil
}

// ReleaseIfSlow releases the slot unless stop is called soon, so that a hypervisor that hangs does not block others.
func (s *Slot) ReleaseIfSlow(c clock.Clock) (stop func() bool) {
	if s == nil {
		return func() bool { return false }
	}
	return c.AfterFunc(listGrace, s.release)
}

// Release may be called more than once.
func (s *Slot) Release() {
	if s != nil {
		s.release()
	}
}
