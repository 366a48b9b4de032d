package routes

import (
	"context"
	"fmt"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/regions"
)

// trouble reports another region's failure as a warning, because this region keeps serving its own requests.
func trouble(s *rest.Server, ctx context.Context) (found []v1.Attention, _ error) {
	state, err := region.Read(ctx, s.Store)
	if err != nil || !state.IsJoined() {
		return nil, err
	}
	add := func(severity v1.Health, reason, subject, message, hint string) {
		found = append(found, v1.Attention{Severity: severity, Reason: reason, Subject: subject, Message: message, Hint: hint})
	}
	if state.IsJoining {
		add(v1.HealthCritical, "region_joining", state.Self, "a join was interrupted, so identities cannot be changed",
			"repeat hcpctl region join with the same token, or undo it with hcpctl region leave")
		return found, nil
	}
	list, err := regions.List(ctx, s.Store, state, s.Clock.Now())
	if err != nil {
		return nil, err
	}
	other, err := regions.DisownedBy(ctx, s.Store, state)
	if err != nil {
		return nil, err
	}
	for _, r := range list {
		hint := "see hcpctl system status in that region"
		if r.Home && !r.Local && other == "" {
			hint = "identities cannot be changed without the home region; if it stays down, run hcpctl region promote"
		}
		if r.Local {
			hint = `search the hcpd log for "region"`
		}
		if r.Local && state.Ahead != "" {
			e := hcp.AsError(state.CheckWritable())
			add(v1.HealthCritical, e.Reason, r.Name, e.Message, e.Hint)
		} else if r.Health != v1.RegionHealthy {
			add(v1.HealthWarning, "region_"+string(r.Health), r.Name, fmt.Sprintf("region %s is %s: %s", r.Name, r.Health, r.Problem), hint)
		}
	}
	if other != "" {
		add(v1.HealthCritical, "region_not_member", state.Self,
			"region "+other+" does not know this region, so what the cloud revokes stays valid here",
			"this region was deleted, or that one was restored from before its join; run hcpctl region leave, and join again")
	}
	if name := serviceOf(s).Stranger(); name != "" && !slices.ContainsFunc(list, func(r v1.Region) bool { return r.Name == name }) {
		add(v1.HealthWarning, "region_forgotten", name,
			"an installation calls as region "+name+", which was deleted or has joined after the backup of this region",
			"run hcpctl region leave there; after a restore, also join it again, because it has later revocations")
	}
	zones, err := s.Catalog.Zones.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, row := range zones {
		if z := row.Value; z.Region != state.Self {
			add(v1.HealthWarning, "zone_region_differs", z.Name,
				fmt.Sprintf("zone %s puts the region %q into LRNs, so they do not lead to region %s", z.Name, z.Region, state.Self),
				fmt.Sprintf("run hcpctl zone update %s --region %s; existing VMs keep their LRNs", z.ID, state.Self))
		}
	}
	discarded, _, err := regions.Discarded(ctx, s.Store)
	if len(discarded) > 0 {
		add(v1.HealthCritical, "region_changes_discarded", state.Self,
			"a promotion has undone "+rest.Several(len(discarded), "change", "changes")+" of identities, so revoked access may be back",
			"list them with hcpctl region discarded, make them again, and then run hcpctl region discarded --clear")
	}
	return found, err
}
