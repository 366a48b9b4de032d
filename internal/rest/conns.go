package rest

import (
	"net"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/lotuscloud/hcp/internal/clock"
)

// silenceWithin is how long after its begin a connection may still bring its first
// request while the server stops: a caller that was just let in is busy sending it.
const silenceWithin = time.Second

// silent are connections that have not sent a request. fasthttp counts them as
// active and its shutdown waits for them until they time out; clients open some
// in advance.
type silent struct {
	clock  clock.Clock
	mu     sync.Mutex
	conns  map[net.Conn]time.Duration // since when
	closed bool
}

func (s *silent) observe(c net.Conn, state fasthttp.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state == fasthttp.StateClosed {
		delete(s.conns, c)
	}
	if state != fasthttp.StateNew {
		return
	}
	if s.conns == nil {
		s.conns = map[net.Conn]time.Duration{}
	}
	s.conns[c] = s.clock.Mono()
	if s.closed {
		s.endAfter(c, silenceWithin)
	}
}

// spoke takes the connection off the list: it has sent a request.
func (s *silent) spoke(c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// close ends them all, and those that are still to come, when their time is over.
func (s *silent) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for c, since := range s.conns {
		s.endAfter(c, silenceWithin-(s.clock.Mono()-since))
	}
}

// endAfter ends a connection that goes on being silent.
func (s *silent) endAfter(c net.Conn, wait time.Duration) {
	s.clock.AfterFunc(wait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if _, still := s.conns[c]; still {
			c.Close()
		}
	})
}
