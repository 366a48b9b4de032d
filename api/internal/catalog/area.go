// Package catalog serves zones and flavors, and the capacity of a zone.
package catalog

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of this package.
func Area() rest.Area {
	return rest.Area{Routes: slices.Concat(
		catalogRoutes(),
		opsZoneRoutes(),
		opsFlavorRoutes(),
		capacityRoutes(),
	)}
}
