package clusters

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
)

// ClusterView renders a cluster for operators.
func ClusterView(p *rest.Picture, cl hcp.Cluster) hcp.ClusterView {
	var reach *hcp.Reachability
	if r, known := p.Reach[cl.ID]; known {
		reach = &r
	}
	var limit, claimed *hcp.Sizes
	if room, known := p.Capacity[cl.ID]; known {
		limit, claimed = &room.Limit, &room.Claimed
	}
	return cl.View(reach, limit, claimed)
}

// ZoneCapabilities is what tenants see of the places of the zone, and whether one takes
// new VMs now.
func ZoneCapabilities(p *rest.Picture, z hcp.Zone) (caps hcp.Capabilities, available bool) {
	var places []hcp.Capabilities
	for _, c := range p.Candidates([]hcp.Zone{z}) {
		available = available || c.IsAvailable()
		places = append(places, c.Capabilities)
	}
	return hcp.Offer(places...), available
}

// ImageInZones says of each zone whether a VM of the image would find a place there, by the
// function that places it, and what such a VM could do.
func ImageInZones(s *rest.Server, c *rest.Call, i hcp.Image) ([]v1.ImageZone, error) {
	zones, err := s.Catalog.Zones.List(c.Ctx)
	if err != nil {
		return nil, err
	}
	p, err := s.Catalog.Infra.Get(c.Ctx, false)
	if err != nil {
		return nil, err
	}
	views := make([]v1.ImageZone, 0, len(zones))
	req := hcp.PlaceRequest{Image: i, Requires: catalog.NeedsOf(i)}
	for _, z := range zones {
		candidates := p.Candidates([]hcp.Zone{z.Value})
		ranked, rejected := hcp.Place(req, candidates)
		v := v1.ImageZone{Zone: z.Value.Name, Available: len(ranked) > 0}
		if !v.Available {
			e := hcp.PlaceRefusal(rejected)
			v.Reason, v.Detail = e.Reason, e.Message
		}
		var places []hcp.Capabilities
		for _, c := range candidates {
			if req.Suits(c) {
				places = append(places, c.Capabilities)
			}
		}
		v.Capabilities = hcp.Offer(places...)
		views = append(views, v)
	}
	return views, nil
}
