package simd

import (
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/world"
)

// unviewedFor is how long a console waits for its viewer's connection, as the tickets of
// real hypervisors do.
const unviewedFor = 10 * time.Second

// session is the side of an open console that no journal has: whether somebody looks.
type session struct {
	ended  chan struct{}
	viewed bool
	forget func() bool // stops the wait for a viewer
}

// tend follows the consoles of the world: those that ended tell their viewers, and new
// ones, also those of before a restart, wait for theirs. The caller holds the lock.
func (s *Server) tend() {
	open := s.world.Consoles()
	for id, c := range s.consoles {
		if _, still := open[id]; !still {
			c.forget()
			close(c.ended)
			delete(s.consoles, id)
		}
	}
	for id := range open {
		if s.consoles[id] != nil {
			continue
		}
		c := &session{ended: make(chan struct{})}
		c.forget = s.clock.AfterFunc(unviewedFor, func() {
			s.locked(func(w *world.World) {
				if s.consoles[id] == c && !c.viewed {
					w.EndConsole(id)
				}
			})
		})
		s.consoles[id] = c
	}
}

// view is the connection of a console. It is answered when the console has ended; when the
// caller is gone before, that ends the console.
func (s *Server) view(rw http.ResponseWriter, r *http.Request, body []byte) {
	var req simapi.ConsoleRequest
	if err := simapi.Decode(body, &req); err != nil {
		fail(rw, err)
		return
	}
	var c *session
	if !s.locked(func(w *world.World) {
		if w.Consoles()[req.Console] == req.ID {
			if c = s.consoles[req.Console]; c != nil {
				c.viewed = true
			}
		}
	}) {
		cut()
	}
	if c == nil {
		fail(rw, simapi.Errorf(simapi.CodeNoConsole, "VM %s has no console with this ID", req.ID))
		return
	}
	select {
	case <-c.ended:
		answer(rw, http.StatusOK, simapi.OK{})
	case <-r.Context().Done():
		s.locked(func(w *world.World) {
			if s.consoles[req.Console] == c {
				w.EndConsole(req.Console)
			}
		})
		cut()
	case <-s.closed:
		cut()
	}
}
