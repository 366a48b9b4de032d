// Package routes serves the data volumes of a VM, the independent volumes of a project and orphaned volumes.
package routes

import (
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// Area returns what the service adds to the API.
func Area(*rest.Server) rest.Area {
	return rest.Area{
		Bindable: map[string]rest.BindableFinder{volumes.KindVolume: findBindable},
		Routes:   append(slices.Concat(volumeRoutes(), projectVolumeRoutes()), adoptVolumeRoute(), migrateVolumeRoute()),
		Before: map[string]string{
			"vms.volumes":               "jobs.list",
			"ops.clusters.adopt_volume": "identity_providers.list",
			"ops.volumes.migrate":       "",
		},
		Amend: map[string]func(*rest.Route){
			"volumes.create":       func(r *rest.Route) { r.JobKinds = volumes.Kind().JobKinds() },
			"ops.clusters.orphans": func(r *rest.Route) { r.Handle = withOrphanVolumes(r.Handle) },
		},
		Conditions:   map[string]rest.ConditionFinder{volumes.KindVolume: findConditions, volumes.KindSnapshot: findConditions},
		JobAnswers:   []any{v1.AcceptedVolume{}},
		CheckCluster: orphanVolumeTrouble,
		Orphans:      []rest.OrphanSource{orphanSource()},
		RestoreSteps: []rest.RestoreStep{rest.AdoptionStep("orphan_volumes", "volumes")},
	}
}

func findConditions(s *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	return volumes.Diagnoser(ctx, s.Store)
}
