// Package kinds serves the generic routes that every registered kind gets from its descriptor.
// A service uses Collection to find a resource in its own routes.
package kinds

import (
	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of the server's kinds.
func Area(s *rest.Server) rest.Area {
	derived := s.Kinds.Derived()
	return rest.Area{Routes: kindRoutes(derived), JobAnswers: acceptedBodies(derived)}
}
