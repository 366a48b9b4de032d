package api

import (
	"maps"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func pruneImagesRoute() Route {
	r := opsRoute("ops.clusters.prune_images", "POST", "/clusters/{cluster}/prune-images", auth.ImageWrite, "cluster prune-images",
		"Delete the image copies on a cluster that no image and no disk uses", nil, v1.Page[hcp.UnusedArtefact]{}, (*Server).pruneImages)
	r.Status = http.StatusOK
	return r
}

func (s *Server) pruneImages(c *call) (answer, error) {
	cl, err := c.theCluster()
	if err != nil {
		return answer{}, err
	}
	freezes, err := s.catalog.StandingFreezes(c.ctx)
	if err != nil {
		return answer{}, err
	}
	if f := freezes.Of(cl.ID, "", ""); f != nil {
		return answer{}, f.Refusal()
	}
	s.images.Forget() // Another node may have changed an image a moment ago.
	images, err := s.images.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	prune := hcp.PruneImages{DryRun: c.isDryRun}
	for _, i := range images { // Clusters can share storage, so the artifacts of all of them are kept.
		prune.Keep = slices.AppendSeq(prune.Keep, maps.Values(i.Value.Artefacts))
	}
	prune.Keep = slices.Compact(slices.Sorted(slices.Values(prune.Keep)))
	a, err := s.do(c, hcp.Command{Verb: hcp.VerbClusterPruneImages, Cluster: cl.ID, Prune: &prune})
	if err != nil {
		return answer{}, err
	}
	var unused []hcp.UnusedArtefact
	if err := unmarshalAnswer(a, &unused); err != nil {
		return answer{}, err
	}
	return s.commit(c, change{status: http.StatusOK, body: v1.Page[hcp.UnusedArtefact]{Items: append([]hcp.UnusedArtefact{}, unused...)}})
}
