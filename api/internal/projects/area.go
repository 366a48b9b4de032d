// Package projects serves organizations and projects with their quotas, reservations and policies.
package projects

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of this package.
func Area() rest.Area {
	return rest.Area{Routes: slices.Concat(
		quotaRoutes(),
		opsTenancyRoutes(),
		policyRoutes(),
		reservationRoutes(),
	)}
}
