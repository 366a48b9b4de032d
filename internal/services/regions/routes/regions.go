package routes

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/regions"
	"github.com/lotuscloud/hcp/persistence"
)

// guarded admits only a caller who has every permanent operator role, because a region can issue a token for anybody.
// It repeats a handler whose state has changed meanwhile.
func guarded(handle rest.Handler) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		for _, name := range []string{auth.CloudOperator, auth.InfraAdmin, auth.SecurityAuditor} {
			role, _ := s.Access.Roles.Named(name)
			if _, covers := c.Grants.Cover(role); !covers {
				return rest.Answer{}, hcp.Errorf(hcp.CodeForbidden, "escalation", "changing regions also requires the permissions of %s", name).
					WithHint("every region is trusted with all identities; use the token of " + region.Admin + ", or break-glass access")
			}
		}
		defer s.Access.Forget()
		for {
			if a, err := handle(s, c); err != rest.ErrChanged || c.Ctx.Err() != nil {
				return a, err
			}
		}
	}
}

// visibleRegions returns the regions without what only operators may see.
func visibleRegions(s *rest.Server, c *rest.Call) ([]v1.Region, error) {
	state, err := region.Read(c.Ctx, s.Store)
	if err != nil {
		return nil, err
	}
	list, err := regions.List(c.Ctx, s.Store, state, c.Now())
	if c.Identity.Scope != hcp.ScopeOps || !c.Grants.Ops().Allow(auth.SystemRead) {
		for i := range list {
			list[i].PeerURL, list[i].Problem = "", ""
		}
	}
	return list, err
}

func listRegions(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	list, err := visibleRegions(s, c)
	return rest.OKOr(v1.Page[v1.Region]{Items: append([]v1.Region{}, list...)}, err)
}

func getRegion(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	list, err := visibleRegions(s, c)
	i := slices.IndexFunc(list, func(r v1.Region) bool { return r.Name == c.Params["region"] })
	if err != nil || i < 0 {
		return rest.Answer{}, cmp.Or(err, error(hcp.NotFound("region")))
	}
	return rest.OK(list[i])
}

func changeOf(name string, event hcp.EventType, records []persistence.RecordChange) rest.Change {
	return rest.Change{
		Records: records,
		Event:   event,
		Subject: "region/" + name,
		Data:    hcp.EventData{Name: name},
		Status:  http.StatusNoContent,
	}
}

// commitRegion commits the change, and responds with the region as the state after it has it.
func commitRegion(s *rest.Server, c *rest.Call, after region.State, change rest.Change) (rest.Answer, error) {
	list, err := regions.List(c.Ctx, s.Store, after, c.Now())
	if err != nil {
		return rest.Answer{}, err
	}
	change.Status, change.Body = http.StatusOK, list[slices.IndexFunc(list, func(r v1.Region) bool { return r.Name == change.Data.Name })]
	return s.Commit(c, change)
}

func defaultEndpoint(s *rest.Server, a *v1.RegionAddresses) error {
	a.Endpoint = cmp.Or(a.Endpoint, s.Public.String())
	if a.Endpoint == "" {
		return rest.BadField("/endpoint", "missing", "the region needs an endpoint, because api.public_url is not set")
	}
	return nil
}

func initCloud(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.InitRegion
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := defaultEndpoint(s, &in.RegionAddresses); err != nil {
		return rest.Answer{}, err
	}
	state, records, err := serviceOf(s).Init(c.Ctx, in)
	if err != nil {
		return rest.Answer{}, err
	}
	return commitRegion(s, c, state, changeOf(in.Name, hcp.EventResourceCreated, records))
}

func inviteRegion(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.InviteRegion
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	shown, record, err := serviceOf(s).Invite(c.Ctx, in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{record},
		Subject: "region/" + in.Name,
		Status:  http.StatusCreated,
		Body:    v1.RegionInvitation{Name: shown.Name, ExpiresAt: shown.ExpiresAt},
		Shown:   shown,
	})
}

// copyWait is how long a join waits for the first copy of the identities.
const copyWait = 30 * time.Second

func joinCloud(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	in := regions.Join{IsDryRun: c.IsDryRun}
	if err := c.Decode(&in.JoinRegion); err != nil {
		return rest.Answer{}, err
	}
	if err := defaultEndpoint(s, &in.RegionAddresses); err != nil {
		return rest.Answer{}, err
	}
	plan, records, err := serviceOf(s).Join(c.Ctx, in)
	if err != nil {
		return rest.Answer{}, err
	}
	change := changeOf(plan.Region, hcp.EventResourceCreated, records)
	change.Status, change.Body = http.StatusOK, plan
	a, err := s.Commit(c, change)
	if err == nil && !c.IsDryRun && !serviceOf(s).AwaitCopy(c.Ctx, copyWait) {
		a.Warnings = append(a.Warnings, "the region has joined, but is still copying the identities; see hcpctl region list")
	}
	if err == nil && !c.IsDryRun {
		a.Warnings = append(a.Warnings, serviceOf(s).CheckAddress(c.Ctx)...)
	}
	s.Catalog.Orgs.Forget()
	s.Catalog.Projects.Forget()
	s.Catalog.Policies.Forget()
	return a, err
}

func promoteRegion(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.PromoteRegion
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	promotion, err := serviceOf(s).Promote(c.Ctx, in, c.IsDryRun)
	if err != nil {
		return rest.Answer{}, err
	}
	change := changeOf(promotion.State.Self, hcp.EventResourceUpdated, promotion.Records)
	change.Warnings = promotion.Warnings
	return commitRegion(s, c, promotion.State, change)
}

func moveRegion(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.RegionAddresses
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	state, records, err := serviceOf(s).Move(c.Ctx, c.Params["region"], in)
	if err != nil {
		return rest.Answer{}, err
	}
	return commitRegion(s, c, state, changeOf(c.Params["region"], hcp.EventResourceUpdated, records))
}

func removeRegion(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	records, err := serviceOf(s).Remove(c.Ctx, c.Params["region"])
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, changeOf(c.Params["region"], hcp.EventResourceDeleted, records))
}

func leaveCloud(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.LeaveRegion
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, records, err := serviceOf(s).Leave(c.Ctx, in, c.IsDryRun)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, changeOf(name, hcp.EventResourceDeleted, records))
}

func listDiscarded(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	changes, _, err := regions.Discarded(c.Ctx, s.Store)
	return rest.OKOr(v1.DiscardedChanges{Changes: append([]string{}, changes...)}, err)
}

func clearDiscarded(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	_, record, err := regions.Discarded(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	change := rest.Change{Status: http.StatusNoContent}
	if record.Version > 0 {
		change.Records = []persistence.RecordChange{{Record: record, Delete: true}}
	}
	return s.Commit(c, change)
}
