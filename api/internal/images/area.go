// Package images serves the images of operators and of projects, their files and their copies on clusters.
package images

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of this package.
func Area() rest.Area {
	return rest.Area{Routes: slices.Concat(
		imageRoutes(),
		opsImageRoutes(),
		projectImageRoutes(),
	)}
}
