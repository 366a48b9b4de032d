package images

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/internal/rest"
)

func pruneImagesRoute() rest.Route {
	r := rest.OpsRoute("ops.clusters.prune_images", "POST", "/clusters/{cluster}/prune-images", auth.ImageWrite, "cluster prune-images",
		"Delete the image copies on a cluster that no image and no disk uses", nil, v1.Page[hcp.UnusedArtefact]{}, pruneImages)
	r.Status = http.StatusOK
	return r
}

func pruneImages(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	freezes, err := s.Catalog.StandingFreezes(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	if f := freezes.Of(cl.ID, "", ""); f != nil {
		return rest.Answer{}, f.Refusal()
	}
	s.Catalog.Images.Forget() // Another node may have changed an image a moment ago.
	images, err := s.Catalog.Images.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	members, err := s.Store.ListMembers(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	running := imagereplica.Running(members)
	var allKeptBecause string
	prune := hcp.PruneImages{DryRun: c.IsDryRun}
	for _, i := range images { // Clusters can share storage, so the artifacts of all of them are kept.
		prune.Keep = slices.AppendSeq(prune.Keep, maps.Values(i.Value.Artefacts))
		if imagereplica.HasLostAllCopies(i.Value, running) {
			prune.DryRun = true
			allKeptBecause = fmt.Sprintf("it may be the last copy of image %s (%s), whose file is on no running node; "+
				"restore the file, register the copy with hcpctl image artefact, or retire the image", i.Value.VersionedName(), i.ID)
		}
	}
	prune.Keep = slices.Compact(slices.Sorted(slices.Values(prune.Keep)))
	a, err := s.Do(c, hcp.Command{Verb: hcp.VerbClusterPruneImages, Cluster: cl.ID, Prune: &prune})
	if err != nil {
		return rest.Answer{}, err
	}
	var unused []hcp.UnusedArtefact
	if err := rest.UnmarshalAnswer(a, &unused); err != nil {
		return rest.Answer{}, err
	}
	for at := range unused {
		unused[at].KeptBecause = cmp.Or(unused[at].KeptBecause, allKeptBecause)
	}
	return s.Commit(c, rest.Change{Status: http.StatusOK, Body: v1.Page[hcp.UnusedArtefact]{Items: append([]hcp.UnusedArtefact{}, unused...)}})
}
