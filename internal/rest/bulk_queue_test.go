package rest

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// busyBulkQueue returns a server whose only bulk slot for the caller is taken until release is called.
func busyBulkQueue(t *testing.T) (s *Server, release func()) {
	limits := Limits{Command: 10 * time.Second, Fairness: Fairness{}.WithDefaults()}
	s = &Server{Deps: Deps{Clock: clock.Real(), Limits: limits}, drain: drain{begun: make(chan struct{})}}
	s.Shares = newShares(s.Limits, s.Clock)
	s.Calls, s.giveUp = context.WithCancel(t.Context())
	first := bulkCall(t, s, "bulk.create")
	if err := s.takeSlot(first); err != nil {
		t.Fatal(err)
	}
	release = sync.OnceFunc(first.releaseSlot)
	t.Cleanup(release)
	return s, release
}

func bulkCall(t *testing.T, s *Server, routeID string) *Call {
	route := &Route{ID: routeID, Method: http.MethodPost, Scope: hcp.ScopeTenant}
	ctx, cancel := context.WithTimeout(s.Calls, s.timeout(route))
	t.Cleanup(cancel)
	return &Call{Server: s, Route: route, Ctx: ctx}
}

// CP11: a bulk request behind a slow one began with only the rest of its timeout, and stopped halfway.
func TestAQueuedBulkRequestGetsItsWholeTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, release := busyBulkQueue(t)
		time.AfterFunc(s.Limits.Command, release)
		c := bulkCall(t, s, "bulk.create")
		if err := s.takeSlot(c); err != nil {
			t.Fatal(err)
		}
		defer c.releaseSlot()
		if end, _ := c.Ctx.Deadline(); time.Until(end) != s.Limits.Command {
			t.Errorf("the request has %v left, want %v", time.Until(end), s.Limits.Command)
		}
		s.giveUp()
		synctest.Wait()
		if c.Ctx.Err() == nil {
			t.Error("the request outlives the server")
		}
	})
}

// CP11: cancelling a bulk operation waited behind the bulk requests of the same project.
func TestCancellingABulkOperationIsNotQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := busyBulkQueue(t)
		if err := s.takeSlot(bulkCall(t, s, "bulk.cancel")); err != nil {
			t.Error(err)
		}
	})
}

// CP11: queued bulk requests began after the node had started to shut down.
func TestAQueuedBulkRequestIsRefusedDuringShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, release := busyBulkQueue(t)
		time.AfterFunc(time.Second, func() { close(s.drain.begun); release() })
		for range 2 { // The second request shows that the first one freed its slot.
			c := bulkCall(t, s, "bulk.create")
			if err := s.takeSlot(c); err == nil || hcp.AsError(err).Reason != hcp.AsError(RefuseDraining()).Reason {
				t.Errorf("got %v, want the refusal of a node that shuts down", err)
			}
		}
	})
}
