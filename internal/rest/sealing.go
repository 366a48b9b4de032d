package rest

import (
	"context"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

const (
	// lookEvery is how often the server looks whether the audit log is being sealed.
	lookEvery = 2 * time.Second
	// mostIdle is how many looks in a row may find rows that wait and no new seal: one
	// is made every second.
	mostIdle = 6
)

// sealing remembers since when rows wait for a seal and none is made. Their own times
// do not tell: a row may be written long after what it tells of. Nor does the clock: it
// may have stepped, and a process that stood still has not seen anybody idle. So it
// counts what it saw.
type sealing struct {
	mu     sync.Mutex
	looked time.Duration // on the steady clock
	seal   int64
	idle   int       // looks in a row that found rows and no new seal
	since  time.Time // of the first of them
}

// look compares the end of the chain with the last look.
func (l *sealing) look(s *Server) {
	now := s.Clock.Mono()
	l.mu.Lock()
	isDue := now-l.looked >= lookEvery
	if isDue {
		l.looked = now
	}
	l.mu.Unlock()
	if !isDue {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookEvery)
	defer cancel()
	tail, err := s.Store.AuditTail(ctx, 1)
	faultlog.Warn(s.Log, err, "failed to check whether the audit log is sealed")
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case len(tail.Marks) == 0:
		l.idle = 0
	case l.idle == 0, tail.Last.N != l.seal:
		l.idle, l.since = 1, s.Clock.Now()
	default:
		l.idle++
	}
	l.seal = tail.Last.N
}

// Stuck is since when rows wait, if that is too long.
func (l *sealing) Stuck() *time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.idle < mostIdle {
		return nil
	}
	since := l.since
	return &since
}
