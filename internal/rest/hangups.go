package rest

import (
	"maps"
	"net"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// hangUpInterval is how often the connections of waits and event streams are checked.
const hangUpInterval = 500 * time.Millisecond

// HangUps detects clients that have disconnected. fasthttp does not read from a connection while its
// request is being handled, so it never notices.
type hangUps struct {
	clock clock.Clock

	mu          sync.Mutex
	watched     map[*func()]net.Conn
	isScheduled bool
}

// Watch calls gone at each check that finds conn closed by the client, until stop is called.
func (h *hangUps) Watch(conn net.Conn, gone func()) (stop func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.watched == nil {
		h.watched = map[*func()]net.Conn{}
	}
	h.watched[&gone] = conn
	if !h.isScheduled {
		h.isScheduled = true
		h.clock.AfterFunc(hangUpInterval, h.check)
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.watched, &gone)
	}
}

func (h *hangUps) check() {
	h.mu.Lock()
	watched := maps.Clone(h.watched)
	if h.isScheduled = len(watched) > 0; h.isScheduled {
		defer h.clock.AfterFunc(hangUpInterval, h.check)
	}
	h.mu.Unlock()
	for gone, conn := range watched {
		if hasHungUp(conn) {
			(*gone)()
		}
	}
}

func callerGone() error {
	return hcp.Errorf(hcp.CodeUnavailable, "caller_gone", "the client closed the connection before the request was processed; nothing was changed").
		WithHint("retry the request and keep the connection open until the response arrives").WithRetryAfter(time.Second)
}
