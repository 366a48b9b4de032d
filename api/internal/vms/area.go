// Package vms serves virtual machines: their lifecycle, snapshots, NICs, moves, adoption, metrics and placement groups.
package vms

import (
	"slices"

	"github.com/lotuscloud/hcp/api/internal/vmviews"
	"github.com/lotuscloud/hcp/internal/rest"
)

type handlers struct {
	*rest.Server
	vmViews vmviews.Cache
}

// Area returns the routes of this package.
func Area(server *rest.Server) rest.Area {
	s := &handlers{Server: server}
	area := rest.Area{Routes: slices.Concat(
		s.vmRoutes(),
		capabilityRoutes(),
		bootLogRoutes(),
		nicRoutes(),
		s.opsVMRoutes(),
		adoptRoutes(),
		placementRoutes(),
		cloneRoutes(),
		opsPowerRoutes(),
		moveRoutes(),
		isoRoutes(),
		vmMetricsRoutes(),
		migrateRoutes(),
	)}
	area.Orphans, area.RestoreSteps = []rest.OrphanSource{orphanSource()}, restoreSteps()
	area.Checks = append(area.Checks, rest.Check{Rank: rest.RankProvider, Find: orphanTrouble})
	return area
}
