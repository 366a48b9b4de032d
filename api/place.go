package api

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// placeRequest is what the VM needs of a place, with the members of its group as they
// are now.
func (s *Server) placeRequest(ctx context.Context, p *plan) (hcp.PlaceRequest, error) {
	req := hcp.PlaceRequest{Sizes: p.vm.Flavor.Sizes(), Image: p.image, Requires: p.requires, Labels: p.labels, Group: p.vm.Group, Networks: p.vm.Networks}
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
	site := hcp.Site{Cluster: at.Cluster, Pool: at.Member.Pool, Artefact: p.image.Artefacts[at.Cluster], Seat: at.Seat}
	for i, name := range p.vm.Networks {
		if card, err := at.Networks[name].Card(p.vm.ID, i, at.Cluster, p.addressIn(at.Networks[name])); err == nil && card != nil {
			site.NICs = append(site.NICs, *card)
		}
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

// groupTries bounds how often a create chooses a host anew that another process was
// faster to take. Each time somebody got in.
const groupTries = 50

// createInGroup places a VM by the rule of its group. Within this process creates of one
// group go one after the other; of two processes the claim in the commit tells who was first.
func (s *Server) createInGroup(c *call, p *plan) (answer, error) {
	release, err := s.inGroup.Take(c.ctx, string(p.vm.Group.ID))
	if err != nil {
		return answer{}, hcp.Errorf(hcp.CodeUnavailable, "timeout", "too many create requests are waiting for this placement group").WithHint(repeatHint).WithCause(err)
	}
	defer release()
	return s.createSomewhere(c, p, groupTries)
}

// joinGroup resolves the placement group of a create.
func (s *Server) joinGroup(c *call, p *plan) error {
	if err := hcp.CheckLabels(p.labels); err != nil {
		return err
	}
	if p.in.PlacementGroup == "" {
		return nil
	}
	r, err := s.groupNamed(c, p.in.PlacementGroup)
	if err != nil {
		e := *hcp.AsError(err)
		e.Fields = []hcp.FieldError{{Pointer: "/placement_group", Reason: e.Reason, Detail: e.Message}}
		return &e
	}
	pin := r.value.Pin()
	p.vm.Group, p.requires = &pin, append(p.requires, pin.Needs()...)
	return nil
}
