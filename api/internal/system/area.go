// Package system serves the version, the status and nodes of the control plane, freezes and key rotation.
package system

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/rest"
)

// Handlers has what one server remembers between two requests for the status.
type Handlers struct {
	*rest.Server
	left leftovers
}

// New returns the handlers for that server.
func New(server *rest.Server) *Handlers { return &Handlers{Server: server} }

// Area returns the routes of this package.
func (s *Handlers) Area() rest.Area {
	return rest.Area{Routes: slices.Concat(rootRoutes(), keyRoutes(), s.systemRoutes()), RestoreSteps: restoreSteps()}
}
