package api

import (
	"cmp"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/text/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

func ipPoolRoutes() []Route {
	const all, one = "/ip-pools", "/ip-pools/{ip_pool}"
	view := v1.OpsIPPool{}
	return []Route{
		{ID: "ip_pools.list", Method: "GET", Path: tenantPath + all, Action: auth.NetworkRead, Scope: hcp.ScopeTenant, CLI: "ip-pool list",
			Summary: "List the pools of public IP addresses", Answer: v1.Page[v1.IPPool]{}, handle: (*Server).listIPPools},
		itemRoute("ip_pools.get", tenantPath+one, auth.NetworkRead, "ip-pool get", "Show an IP pool", v1.IPPool{}, (*Server).getIPPool),
		opsRoute("ops.ip_pools.list", "GET", all, auth.OpsNetworkRead, "ip-pool list", "List IP pools with their ranges", nil, v1.Page[v1.OpsIPPool]{}, (*Server).listIPPools),
		opsRoute("ops.ip_pools.create", "POST", all, auth.NetworkWrite, "ip-pool create", "Create a pool of public IP addresses", v1.CreateIPPool{}, view, (*Server).createIPPool),
		opsRoute("ops.ip_pools.get", "GET", one, auth.OpsNetworkRead, "ip-pool get", "Show an IP pool with its range", nil, view, (*Server).getIPPool),
		opsRoute("ops.ip_pools.update", "PATCH", one, auth.NetworkWrite, "ip-pool update", "Change an IP pool's range", v1.UpdateIPPool{}, view, (*Server).updateIPPool),
		opsRoute("ops.ip_pools.addresses", "GET", one+"/addresses", auth.OpsNetworkRead, "ip-pool addresses", "List the addresses in use and their holders",
			nil, v1.Page[v1.IPPoolAddress]{}, (*Server).listIPPoolAddresses),
		opsRoute("ops.ip_pools.address", "GET", one+"/addresses/{address}", auth.OpsNetworkRead, "ip-pool addresses", "Show the holder of a public IP address",
			nil, v1.IPPoolAddress{}, (*Server).getIPPoolAddress),
		opsRoute("ops.ip_pools.delete", "DELETE", one, auth.NetworkWrite, "ip-pool delete", "Delete an IP pool that has no address in use", nil, nil, (*Server).deleteIPPool),
	}
}

func (c *call) theIPPool() (row[network.Pool], error) {
	return theSetupRecord[network.Pool](c, persistence.RecordIPPool, "ip-pool", "IP pool")
}

// listIPPools serves both scopes.
func (s *Server) listIPPools(c *call) (answer, error) {
	pools, err := s.Setup.Pools(c.ctx)
	if err != nil {
		return answer{}, err
	}
	if c.route.Scope != hcp.ScopeOps {
		return all(pools, netsetup.PoolView)
	}
	views := make([]v1.OpsIPPool, len(pools))
	for i := 0; err == nil && i < len(pools); i++ {
		views[i], err = s.Setup.OpsPoolView(c.ctx, pools[i])
	}
	return okOr(v1.Page[v1.OpsIPPool]{Items: views}, err)
}

// getIPPool serves both scopes.
func (s *Server) getIPPool(c *call) (answer, error) {
	r, err := c.theIPPool()
	if err != nil || c.route.Scope != hcp.ScopeOps {
		return okOr(netsetup.PoolView(r.Value), err)
	}
	return okOr(s.Setup.OpsPoolView(c.ctx, r.Value))
}

func (s *Server) listIPPoolAddresses(c *call) (answer, error) {
	r, err := c.theIPPool()
	if err != nil {
		return answer{}, err
	}
	addresses, err := s.Setup.PoolAddresses(c.ctx, r.Value, "")
	return okOr(v1.Page[v1.IPPoolAddress]{Items: addresses}, err)
}

func (s *Server) getIPPoolAddress(c *call) (answer, error) {
	r, err := c.theIPPool()
	if err != nil {
		return answer{}, err
	}
	addresses, err := s.Setup.PoolAddresses(c.ctx, r.Value, canonical.IPIn(r.Value.CIDR.String(), c.params["address"]))
	if err != nil || len(addresses) == 0 {
		return answer{}, cmp.Or(err, error(hcp.NotFound("address")))
	}
	return ok(addresses[0])
}

func (s *Server) createIPPool(c *call) (answer, error) {
	var in v1.CreateIPPool
	if err := s.beginSetup(c, &in); err != nil {
		return answer{}, err
	}
	pool, err := netsetup.NewPool(in)
	if err == nil {
		pool.Name, err = cleanName(in.Name)
	}
	if err != nil {
		return answer{}, err
	}
	pool.ID, pool.CreatedAt = id[hcp.NetworkID](s, hcp.KindIPPool), c.now()
	return s.putIPPool(c, pool, 0, hcp.EventResourceCreated)
}

func (s *Server) updateIPPool(c *call) (answer, error) {
	var in v1.UpdateIPPool
	if err := c.decodeUpdate(&in, v1.UpdateIPPool{}); err != nil {
		return answer{}, err
	}
	r, err := c.theIPPool()
	if err != nil {
		return answer{}, err
	}
	if in.Range != nil {
		r.Value.Range = *in.Range
	}
	return s.putIPPool(c, r.Value, r.Version, hcp.EventResourceUpdated)
}

func (s *Server) putIPPool(c *call, pool network.Pool, version int64, event hcp.EventType) (answer, error) {
	rec, err := s.Setup.PutPool(c.ctx, &pool, version)
	if err != nil {
		return answer{}, err
	}
	view, err := s.Setup.OpsPoolView(c.ctx, pool)
	if err != nil {
		return answer{}, err
	}
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: event, subject: view.LRN, status: c.route.Status, body: view})
}

func (s *Server) deleteIPPool(c *call) (answer, error) {
	r, err := c.theIPPool()
	if err != nil {
		return answer{}, err
	}
	return s.drop(c, persistence.RecordIPPool, r.ID, r.Name, r.Version, "ip-pool")
}
