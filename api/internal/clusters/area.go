// Package clusters serves hypervisor clusters with their hosts and GPU pools.
package clusters

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of this package.
func Area() rest.Area {
	return rest.Area{Routes: slices.Concat(
		clusterRoutes(),
		hostRoutes(),
		gpuRoutes(),
		hostDrainRoutes(),
		verificationRoutes(),
	)}
}
