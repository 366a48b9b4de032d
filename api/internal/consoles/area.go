// Package consoles issues console tokens and carries the sessions between a viewer and a VM.
package consoles

import (
	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/platform/turns"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// Handlers has the console sessions of one server.
type Handlers struct {
	*rest.Server
	tickets *catalog.Table[consoleRecord]
	views   views
	// consoleTurns issues one console at a time for each project, so that only other nodes compete for a slot.
	consoleTurns turns.Turns
}

// New returns the handlers for that server.
func New(server *rest.Server) *Handlers {
	s := &Handlers{Server: server}
	s.tickets = catalog.NewTable[consoleRecord](s.Store, s.Clock, persistence.RecordConsole, "console")
	s.tickets.Adjust = func(r consoleRecord) consoleRecord { return r.onClock(s.Clock) }
	return s
}

// Area returns the routes, the page for browsers and the cleanup of ended sessions.
func (s *Handlers) Area() rest.Area {
	return rest.Area{
		Routes: s.consoleRoutes(),
		Pages:  map[string]fiber.Handler{"/console/*": func(f *fiber.Ctx) error { return consolePage(s.Server, f) }},
		Tend:   func() { s.views.sweep(s) },
	}
}
