package admission

import (
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// place ranks the clusters; it refuses only on a picture it has just taken.
func (s *Service) place(ctx context.Context, p *plan) ([]hcp.Candidate, error) {
	for _, fresh := range []bool{false, true} {
		pic, err := s.Catalog.Infra.Get(ctx, fresh)
		if err != nil {
			return nil, err
		}
		req, err := s.placeRequest(ctx, p)
		if err != nil {
			return nil, err
		}
		candidates, err := s.withGPUs(ctx, p.gpus, p.candidates(pic))
		if err != nil {
			return nil, err
		}
		ranked, rejected := p.rank(req, candidates)
		p.request, p.outlook = req, outlookOf(ranked, rejected)
		if len(ranked) > 0 {
			p.heldFirst(ranked)
			return ranked, nil
		}
		if fresh {
			return nil, p.explainSubnets(p.refusal(rejected), candidates)
		}
		if p.isCopy() {
			continue
		}
		// The picture may be old, and so may the image's artefacts.
		row, err := s.Catalog.Images.Fresh(ctx, string(p.image.ID))
		if err != nil {
			return nil, err
		}
		p.image = row.Value
	}
	panic("unreachable")
}

// candidates are the places of the picture, as the create finds them.
func (p *plan) candidates(pic *catalog.Picture) []hcp.Candidate {
	candidates := pic.Candidates(p.zones)
	if p.source != nil {
		candidates = besideSource(p.source, candidates)
	}
	if p.near != nil {
		candidates = besideVolume(p.near, candidates)
	}
	if p.pools != nil {
		candidates = slices.DeleteFunc(candidates, func(c hcp.Candidate) bool { return p.pools[c.Cluster] == nil })
	}
	for i := range candidates {
		candidates[i].Networks = p.networksOn(candidates[i])
		if p.isHeld(candidates[i].Cluster) {
			candidates[i].Claimed = candidates[i].Claimed.Minus(p.reserved.Value.Flavor.Sizes())
		}
	}
	return candidates
}

// placeRequest is what the VM needs of a place, with the members of its group as they
// are now.
func (s *Service) placeRequest(ctx context.Context, p *plan) (hcp.PlaceRequest, error) {
	req := hcp.PlaceRequest{Sizes: p.vm.Flavor.Sizes(), Image: p.image, Requires: p.requires, Labels: p.labels, Group: p.vm.Group, Networks: p.vm.Networks,
		GPUs: p.vm.Flavor.GPUs}
	req.AnyImage, req.Sizes.DiskGiB = p.isCopy(), req.Sizes.DiskGiB+int64(p.vm.ClaimedVolumeGiB())
	if len(p.zones) == 1 {
		req.Zone = p.zones[0].ID
	}
	var err error
	if req.Group != nil {
		req.Members, err = s.Store.GroupMembers(ctx, req.Group.ID, "")
	}
	return req, err
}

func outlookOf(ranked []hcp.Candidate, rejected []hcp.Rejection) v1.Placement {
	o := v1.Placement{Considered: len(ranked) + len(rejected), Fits: len(ranked), Refused: map[string]int{}}
	for _, r := range rejected {
		o.Refused[r.Reason]++
	}
	return o
}

func (p *plan) site(at hcp.Candidate) hcp.Site {
	site := hcp.Site{Cluster: at.Cluster, Pool: at.Member.Pool, Artefact: p.image.Artefacts[at.Cluster], Seat: at.Seat,
		GPUs: at.GPUsFor(p.vm.Flavor.GPUs)}
	if p.source != nil && site.Host == "" {
		site.Host = p.source.CurrentHost()
	}
	if p.near != nil && len(at.Hosts) == 1 {
		site.Host = at.Hosts[0].Name
	}
	for i, name := range p.vm.Networks {
		if card, err := at.Networks[name].Card(p.vm.ID, i, at.Cluster, p.addressIn(name, at.Networks[name])); err == nil && card != nil {
			site.NICs = append(site.NICs, p.subnets[name].complete(*card))
		}
	}
	if p.vm.Image.IsISO && len(site.NICs) == 0 {
		site.NICs = p.vm.NICsOrDefault() // A blank disk has no template that would provide a NIC.
	}
	return site
}

// elsewhere are places of the same zone for a VM whose first one turns out full when it
// is made: the zone is in what the caller was answered.
func (p *plan) elsewhere(at hcp.Candidate, others []hcp.Candidate) (sites []hcp.Site) {
	const most = 3
	for _, o := range others {
		if o.Zone.ID == at.Zone.ID && len(sites) < most {
			sites = append(sites, p.site(o))
		}
	}
	return sites
}
