package admission

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// crowd is how many of the VM's group shared the chosen host or zone when it was chosen.
func (p *plan) crowd(at hcp.Candidate) int {
	if p.vm.Group.SpreadsZones() {
		return p.request.ZoneCrowd(at.Zone.ID)
	}
	return at.Seat.Crowd
}

// emptiestZoneFirst orders reservations so that a VM which spreads over zones takes from the zone that it should go to.
func (s *Service) emptiestZoneFirst(ctx context.Context, p *plan, rows []catalog.Row[hcp.Reservation]) error {
	if !p.vm.Group.SpreadsZones() {
		return nil
	}
	req, err := s.placeRequest(ctx, p)
	if err != nil {
		return err
	}
	slices.SortStableFunc(rows, func(a, b catalog.Row[hcp.Reservation]) int {
		return cmp.Compare(req.ZoneCrowd(a.Value.Zone), req.ZoneCrowd(b.Value.Zone))
	})
	return nil
}

// refusal is hcp.PlaceRefusal, which also names the zones that the VM's group has filled.
func (p *plan) refusal(rejected []hcp.Rejection) *hcp.Error {
	var full []string
	var others []hcp.Rejection
	for _, r := range rejected {
		if r.Reason == string(hcp.RuleZoneAntiAffinity) {
			full = append(full, strconv.Quote(r.Zone))
		} else {
			others = append(others, r)
		}
	}
	all := hcp.PlaceRefusal(rejected)
	if len(full) == 0 {
		return all
	}
	slices.Sort(full)
	full = slices.Compact(full)
	noun := "zone"
	if len(full) > 1 {
		noun = "zones"
	}
	cause := fmt.Sprintf("placement group %q has reached its limit of %d per zone in %s %s",
		p.vm.Group.Name, p.vm.Group.ZoneLimit(), noun, strings.Join(full, ", "))
	if len(others) > 0 { // The obstacle in the remaining zones decides whether a retry can help.
		e := hcp.PlaceRefusal(others)
		e.Message, e.Details = cause+"; elsewhere: "+e.Message, all.Details
		return e
	}
	hint := "delete a VM of the group (with --now, to skip the recycle bin), or use a group that is soft or has a higher max_per_zone"
	switch {
	case len(p.subnets) > 0:
		hint = "choose a subnet in another zone, " + hint
	case p.in.Zone != "":
		hint = "choose another zone or omit the zone, " + hint
	}
	all.Message = "cannot place the VM: " + cause
	return all.WithHint(hint)
}
