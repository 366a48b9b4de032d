package catalog

import (
	"slices"
	"strconv"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
)

// mostForeseen bounds a forecast.
const mostForeseen = 10000

// zoneCapacity foresees what creates would come to, by the function that places them.
func zoneCapacity(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	z, err := rest.Find(c, s.Catalog.Zones, "zone", "zone")
	if err != nil {
		return rest.Answer{}, err
	}
	flavor, err := rest.Find(c, s.Catalog.Flavors, "flavor", "flavor")
	if err != nil {
		return rest.Answer{}, err
	}
	count := 1000
	if n := c.Query.Get("count"); n != "" {
		if count, err = strconv.Atoi(n); err != nil || count < 1 || count > mostForeseen {
			return rest.Answer{}, rest.BadQuery("count", "out_of_range", "the value must be an integer from 1 to 10000")
		}
	}
	req := hcp.PlaceRequest{Zone: z.Value.ID, Sizes: flavor.Value.Pin().Sizes(), GPUs: flavor.Value.GPUs, AnyImage: c.Query.Get("image") == ""}
	if n := c.Word("image"); n != "" {
		if req.Image, err = rest.FindIn(c, s.Catalog.Images, n, "image", "?image"); err != nil {
			return rest.Answer{}, err
		}
		req.Requires = catalog.NeedsOf(req.Image)
	}
	if req.GPUs > 0 {
		c.SuspendRead() // The hypervisors are asked, and must not hold up other reads.
	}
	candidates, err := s.Admission.Candidates(c.Ctx, c.Attempt(), z.Value, flavor.Value)
	if err != nil {
		return rest.Answer{}, err
	}
	f := hcp.Foresee(req, candidates, count)
	out := v1.ZoneCapacity{Zone: z.Value.Name, Flavor: flavor.Value.Name, Fits: f.Fits, Clusters: []v1.ClusterRoom{}}
	why := map[hcp.ClusterID]string{}
	for _, r := range f.Rejected {
		why[r.Cluster] = r.Reason
	}
	seen := map[hcp.ClusterID]bool{}
	for _, at := range candidates {
		if !seen[at.Cluster] {
			seen[at.Cluster] = true
			out.Clusters = append(out.Clusters, v1.ClusterRoom{ID: at.Cluster, Name: at.Name, Limit: at.Limit, Claimed: at.Claimed, Fits: f.On[at.Cluster], Reason: why[at.Cluster]})
		}
	}
	return rest.OK(out)
}

// placeLabels are what the places of a zone are like.
func placeLabels(z hcp.Zone) map[string][]string {
	labels := map[string][]string{}
	for _, m := range z.Members {
		for k, v := range m.Labels {
			if at, has := slices.BinarySearch(labels[k], v); !has {
				labels[k] = slices.Insert(labels[k], at, v)
			}
		}
	}
	return labels
}
