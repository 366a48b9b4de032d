// Package search serves the search over all resources of a project, and the graph of their relations.
package search

import (
	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of this package.
func Area() rest.Area {
	return rest.Area{Routes: graphRoutes()}
}
