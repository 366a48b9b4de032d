// Package jobs serves the jobs of a project and of operators, and explains the state of a job or a VM.
package jobs

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of this package.
func Area(s *rest.Server) rest.Area {
	return rest.Area{Routes: slices.Concat(
		jobRoutes(s.Kinds.OfProjects()),
		opsJobRoutes(s.Kinds),
	)}
}
