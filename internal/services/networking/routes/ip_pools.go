package routes

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/text/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *handlers) ipPoolRoutes() []rest.Route {
	const all, one = "/ip-pools", "/ip-pools/{ip_pool}"
	view := v1.OpsIPPool{}
	return []rest.Route{
		{
			ID:      "ip_pools.list",
			Method:  "GET",
			Path:    rest.TenantPath + all,
			Action:  auth.NetworkRead,
			Scope:   hcp.ScopeTenant,
			CLI:     "ip-pool list",
			Summary: "List the pools of public IP addresses",
			Answer:  v1.Page[v1.IPPool]{},
			Handle:  rest.Bound(s.listIPPools),
		},
		rest.ItemRoute("ip_pools.get", rest.TenantPath+one, auth.NetworkRead, "ip-pool get", "Show an IP pool", v1.IPPool{},
			rest.Bound(s.getIPPool)),
		rest.OpsRoute("ops.ip_pools.list", "GET", all, auth.OpsNetworkRead, "ip-pool list", "List IP pools with their ranges", nil,
			v1.Page[v1.OpsIPPool]{}, rest.Bound(s.listIPPools)),
		rest.OpsRoute("ops.ip_pools.create", "POST", all, auth.NetworkWrite, "ip-pool create", "Create a pool of public IP addresses",
			v1.CreateIPPool{}, view, rest.Bound(s.createIPPool)),
		rest.OpsRoute("ops.ip_pools.get", "GET", one, auth.OpsNetworkRead, "ip-pool get", "Show an IP pool with its range", nil, view,
			rest.Bound(s.getIPPool)),
		rest.OpsRoute("ops.ip_pools.update", "PATCH", one, auth.NetworkWrite, "ip-pool update", "Update an IP pool", v1.UpdateIPPool{},
			view, rest.Bound(s.updateIPPool)),
		rest.OpsRoute("ops.ip_pools.addresses", "GET", one+"/addresses", auth.OpsNetworkRead, "ip-pool addresses",
			"List the addresses in use and their holders",
			nil, v1.Page[v1.IPPoolAddress]{}, rest.Bound(s.listIPPoolAddresses)),
		rest.OpsRoute("ops.ip_pools.address", "GET", one+"/addresses/{address}", auth.OpsNetworkRead, "ip-pool addresses",
			"Show the holder of a public IP address",
			nil, v1.IPPoolAddress{}, rest.Bound(s.getIPPoolAddress)),
		rest.OpsRoute("ops.ip_pools.delete", "DELETE", one, auth.NetworkWrite, "ip-pool delete", "Delete an IP pool that has no address in use",
			nil, nil, deleteIPPool),
	}
}

func theIPPool(c *rest.Call) (rest.Row[network.Pool], error) {
	return theSetupRecord[network.Pool](c, persistence.RecordIPPool, "ip-pool", "IP pool")
}

// listIPPools serves both scopes.
func (s *handlers) listIPPools(c *rest.Call) (rest.Answer, error) {
	pools, err := s.Setup.Pools(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	if c.Route.Scope != hcp.ScopeOps {
		own := slices.DeleteFunc(slices.Clone(pools), func(p network.Pool) bool { return !p.IsOpenTo(c.Project.ID) })
		return rest.All(own, func(p network.Pool) v1.IPPool { return netsetup.PoolView(p, c.Project.ID, pools) })
	}
	views := make([]v1.OpsIPPool, len(pools))
	for i := 0; err == nil && i < len(pools); i++ {
		views[i], err = s.Setup.OpsPoolView(c.Ctx, pools[i])
	}
	return rest.OKOr(v1.Page[v1.OpsIPPool]{Items: views}, err)
}

// getIPPool serves both scopes.
func (s *handlers) getIPPool(c *rest.Call) (rest.Answer, error) {
	target := c.Target
	r, err := theIPPool(c)
	switch {
	case err != nil:
		return rest.Answer{}, err
	case c.Route.Scope == hcp.ScopeOps:
		return rest.OKOr(s.Setup.OpsPoolView(c.Ctx, r.Value))
	case !r.Value.IsOpenTo(c.Project.ID):
		c.Target = target // The project can read its audit log.
		return rest.Answer{}, hcp.NotFound("IP pool")
	}
	pools, err := s.Setup.Pools(c.Ctx)
	return rest.OKOr(netsetup.PoolView(r.Value, c.Project.ID, pools), err)
}

func (s *handlers) listIPPoolAddresses(c *rest.Call) (rest.Answer, error) {
	r, err := theIPPool(c)
	if err != nil {
		return rest.Answer{}, err
	}
	addresses, err := s.Setup.PoolAddresses(c.Ctx, r.Value, "")
	return rest.OKOr(v1.Page[v1.IPPoolAddress]{Items: addresses}, err)
}

func (s *handlers) getIPPoolAddress(c *rest.Call) (rest.Answer, error) {
	r, err := theIPPool(c)
	if err != nil {
		return rest.Answer{}, err
	}
	addresses, err := s.Setup.PoolAddresses(c.Ctx, r.Value, canonical.IPIn(r.Value.CIDR.String(), c.Params["address"]))
	if err != nil || len(addresses) == 0 {
		return rest.Answer{}, cmp.Or(err, error(hcp.NotFound("address")))
	}
	return rest.OK(addresses[0])
}

func (s *handlers) createIPPool(c *rest.Call) (rest.Answer, error) {
	var in v1.CreateIPPool
	if err := beginSetup(s.Server, c, &in); err != nil {
		return rest.Answer{}, err
	}
	pool, err := netsetup.NewPool(in)
	if err == nil {
		pool.Name, err = rest.CleanName(in.Name)
	}
	if err == nil && in.Projects != nil {
		pool.Projects, err = s.projectIDs(c, *in.Projects, nil)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	pool.ID, pool.CreatedAt = rest.NewID[hcp.NetworkID](s.Server, hcp.KindIPPool), c.Now()
	return s.putIPPool(c, pool, 0, in.Default)
}

func (s *handlers) updateIPPool(c *rest.Call) (rest.Answer, error) {
	var in v1.UpdateIPPool
	if err := c.DecodeUpdate(&in, v1.UpdateIPPool{}); err != nil {
		return rest.Answer{}, err
	}
	r, err := theIPPool(c)
	if err != nil {
		return rest.Answer{}, err
	}
	if in.Range != nil {
		r.Value.Range = *in.Range
	}
	if in.Default != nil {
		r.Value.IsDefault = *in.Default
	}
	switch {
	case in.Projects != nil && in.AllProjects:
		err = rest.BadField("/all_projects", "not_both", "set either projects or all_projects")
	case in.Projects != nil:
		r.Value.Projects, err = s.projectIDs(c, *in.Projects, r.Value.Projects)
	case in.AllProjects:
		r.Value.Projects = nil
	}
	if err != nil {
		return rest.Answer{}, err
	}
	return s.putIPPool(c, r.Value, r.Version, in.Default != nil && *in.Default)
}

// projectIDs resolves the projects of a pool. It keeps those of stored, even if they have been deleted.
func (s *handlers) projectIDs(c *rest.Call, refs []string, stored []hcp.ProjectID) (ids []hcp.ProjectID, err error) {
	for _, ref := range refs {
		if slices.Contains(stored, hcp.ProjectID(ref)) {
			ids = append(ids, hcp.ProjectID(ref))
			continue
		}
		project, err := s.Catalog.Projects.Fresh(c.Ctx, ref)
		if hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, rest.BadField("/projects", "not_found", "there is no project "+ref+"; use the name or ID of an existing one")
		} else if err != nil {
			return nil, err
		}
		ids = append(ids, project.Value.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

func (s *handlers) putIPPool(c *rest.Call, pool network.Pool, version int64, takesDefault bool) (rest.Answer, error) {
	records, err := s.Setup.PutPool(c.Ctx, &pool, version, takesDefault)
	if err != nil {
		return rest.Answer{}, err
	}
	view, err := s.Setup.OpsPoolView(c.Ctx, pool)
	if err != nil {
		return rest.Answer{}, err
	}
	warnings, err := s.Setup.PoolWarnings(c.Ctx, pool)
	if err != nil {
		return rest.Answer{}, err
	}
	event := hcp.EventResourceUpdated
	if version == 0 {
		event = hcp.EventResourceCreated
	}
	return s.Commit(c, rest.Change{
		Records:  records,
		Event:    event,
		Subject:  view.LRN,
		Status:   c.Route.Status,
		Body:     view,
		Warnings: warnings,
	})
}

func deleteIPPool(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := theIPPool(c)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Drop(c, persistence.RecordIPPool, r.ID, r.Name, r.Version, "ip-pool")
}
