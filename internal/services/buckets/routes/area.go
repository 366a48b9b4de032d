// Package routes serves the usage of buckets and the orphaned ones.
package routes

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/buckets"
)

// Area returns what the service adds to the API.
func Area(s *rest.Server) rest.Area {
	force := rest.Param{Name: "force", Type: "boolean", Doc: "Also delete all objects, old versions and unfinished uploads"}
	return rest.Area{
		Routes: bucketRoutes(s.Kinds),
		Before: map[string]string{"ops.buckets.orphans": "ops.vms.migrate"},
		Amend: map[string]func(*rest.Route){
			"buckets.delete": func(r *rest.Route) { r.Query = append(r.Query, force) },
		},
		Explain: map[string]rest.Explainer{
			buckets.KindBucket: func(ctx context.Context, r resource.Resource, x *hcp.Explanation) error {
				return explainLost(s, ctx, x, r.ID)
			},
		},
		Conditions:   map[string]rest.ConditionFinder{buckets.KindBucket: findLost},
		Orphans:      []rest.OrphanSource{orphanSource()},
		RestoreSteps: []rest.RestoreStep{rest.AdoptionStep("buckets_orphaned", "buckets")},
		KeepsAccess:  []string{buckets.KindKey},
		Checks:       []rest.Check{{Rank: rest.RankProvider, Find: orphanBucketTrouble}, {Rank: rest.RankProvider, Find: lostBucketTrouble}},
	}
}
