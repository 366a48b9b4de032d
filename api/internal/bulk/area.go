// Package bulk serves the requests that create or change many VMs at once.
package bulk

import (
	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of this package.
func Area() rest.Area {
	return rest.Area{Routes: bulkRoutes()}
}
