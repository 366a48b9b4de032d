package rest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// drain is the way out of service: nothing new is taken, what is under way ends.
type drain struct {
	begun    chan struct{} // closed by Drain: whoever waits comes back
	isCalled atomic.Bool   // somebody has called since the drain began, or since Linger last looked

	mu      sync.Mutex         // orders a stream's begin with the drain
	streams map[hurried]func() // The function frees the stream's slot.
	open    sync.WaitGroup     // one per stream
}

// hurried outlives the handler of its request, and is told when the server drains.
type hurried interface{ Hurry() }

// DrainWrite is how long the reader of a stream may stall once the server drains.
const DrainWrite = 2 * time.Second

// Drain takes the server out of service while it goes on answering: mutations and
// what would wait are refused with reason "draining", reads go on, waits and event
// streams end with what they have, and each answer ends its connection, so that a
// load balancer moves on. Calls under way finish. It returns at once; Shutdown
// comes after.
func (s *Server) Drain() {
	d := &s.drain
	d.mu.Lock()
	defer d.mu.Unlock()
	if s.IsDraining() {
		return
	}
	close(d.begun)
	for st := range d.streams {
		st.Hurry()
	}
}

// Linger goes on sending callers elsewhere until none has come for a second, three at most.
// A listener that closes resets whoever arrives at that moment.
func (s *Server) Linger(ctx context.Context) {
	for range 3 {
		if !s.drain.isCalled.Swap(false) {
			return
		}
		over := make(chan struct{})
		s.Clock.AfterFunc(time.Second, func() { close(over) })
		select {
		case <-over:
		case <-ctx.Done():
			return
		}
	}
}

// Shutdown drains and then ends: it closes the listener, lets calls under way
// finish until ctx ends, and cancels those that are left. Nothing uses the store
// or the Commander when it has returned nil.
func (s *Server) Shutdown(ctx context.Context) error {
	s.Drain()
	defer func() {
		s.giveUp()
		<-s.tended
	}()
	ended := make(chan struct{})
	go func() {
		s.drain.open.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
	}
	s.silent.close()
	if err := errors.Join(s.facades.shutdown(ctx), s.app.ShutdownWithContext(ctx)); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// Draining returns a channel that Drain closes.
func (s *Server) Draining() <-chan struct{} { return s.drain.begun }

func (s *Server) IsDraining() bool {
	select {
	case <-s.drain.begun:
		return true
	default:
		return false
	}
}

// RefuseDraining is the answer to what should be asked of another node. It had no
// effect, so that repeating it is safe.
func RefuseDraining() error {
	return hcp.Errorf(hcp.CodeUnavailable, "draining", "this node is shutting down and is not accepting new requests").
		WithHint("retry after the delay given in Retry-After; another node will handle the request").WithRetryAfter(time.Second)
}

// OpenStream counts a stream in, or refuses it; each needs one CloseStream.
func (s *Server) OpenStream(c *Call, st hurried) error {
	d := &s.drain
	d.mu.Lock()
	defer d.mu.Unlock()
	if s.IsDraining() {
		return RefuseDraining()
	}
	release, err := s.takeStreamSlot(c)
	if err != nil {
		return err
	}
	d.streams[st] = release
	d.open.Add(1)
	return nil
}

// CloseStream ends what OpenStream began.
func (s *Server) CloseStream(st hurried) {
	d := &s.drain
	d.mu.Lock()
	defer d.mu.Unlock()
	d.streams[st]()
	delete(d.streams, st)
	d.open.Done()
}
