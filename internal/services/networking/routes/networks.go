package routes

import (
	"net/http"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/text/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *handlers) networkRoutes() []rest.Route {
	one := "/networks/{network}"
	return []rest.Route{
		{
			ID:      "networks.list",
			Method:  "GET",
			Path:    rest.TenantPath + "/networks",
			Action:  auth.NetworkRead,
			Scope:   hcp.ScopeTenant,
			CLI:     "network list",
			Summary: "List the networks of all zones",
			Answer:  v1.Page[v1.Network]{},
			Handle:  listNetworks,
		},
		rest.ItemRoute("networks.get", rest.TenantPath+one, auth.NetworkRead, "network get", "Show a network", v1.Network{}, getNetwork),
		rest.OpsRoute("ops.networks.list", "GET", "/networks", auth.OpsNetworkRead, "network list",
			"List networks and their provider networks on each cluster", nil, v1.Page[v1.OpsNetwork]{}, opsListNetworks),
		rest.OpsRoute("ops.networks.create", "POST", "/networks", auth.NetworkWrite, "network create", "Publish a network in a zone",
			v1.CreateNetwork{}, v1.OpsNetwork{}, rest.Bound(s.createNetwork)),
		rest.OpsRoute("ops.networks.get", "GET", one, auth.OpsNetworkRead, "network get", "Show a network and its provider networks", nil,
			v1.OpsNetwork{}, getNetwork),
		rest.OpsRoute("ops.networks.update", "PATCH", one, auth.NetworkWrite, "network update",
			"Change a network's clusters or allocation range", v1.UpdateNetwork{}, v1.OpsNetwork{}, rest.Bound(s.updateNetwork)),
		rest.OpsRoute("ops.networks.addresses", "GET", one+"/addresses", auth.OpsNetworkRead, "network addresses",
			"List the static IP addresses allocated in a network", nil, v1.Page[v1.NetworkAddress]{}, listAddresses),
		rest.OpsRoute("ops.networks.address", "GET", one+"/addresses/{address}", auth.OpsNetworkRead, "network addresses",
			"Show the allocation of a static IP address", nil, v1.NetworkAddress{}, getAddress),
		rest.OpsRoute("ops.networks.free", "DELETE", one+"/addresses/{address}", auth.NetworkWrite, "network free",
			"Release an IP address still held for a VM that is no longer managed", nil, nil, freeAddress),
		rest.OpsRoute("ops.networks.delete", "DELETE", one, auth.NetworkWrite, "network delete", "Delete a network that no VM is connected to",
			nil, nil, deleteNetwork),
	}
}

func networkView(s *rest.Server, c *rest.Call, n hcp.Network) v1.OpsNetwork {
	v := v1.OpsNetwork{On: n.On, Network: v1.Network{ID: n.ID, LRN: hcp.LRNOf("network", string(n.ID)), Name: n.Name, CIDR: n.CIDR, Gateway: n.Gateway,
		DNS: append([]string{}, n.DNS...), CreatedAt: n.CreatedAt, AllocationRange: n.AllocationRange}}
	v.ServicesOnly = n.ServicesOnly
	if z, err := s.Catalog.Zones.Find(c.Ctx, string(n.Zone)); err == nil {
		v.Zone = z.Value.Name
	}
	return v
}

func listNetworks(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.NetworksOf(c.Ctx, c.Project.ID)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(rows, func(r rest.Row[hcp.Network]) v1.Network { return networkView(s, c, r.Value).Network })
}

func opsListNetworks(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.Networks.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(rows, func(r rest.Row[hcp.Network]) v1.OpsNetwork { return networkView(s, c, r.Value) })
}

func (s *handlers) createNetwork(c *rest.Call) (rest.Answer, error) {
	var in v1.CreateNetwork
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	z, err := rest.FindIn(c, s.Catalog.Zones, in.Zone, "zone", "/zone")
	if err != nil {
		return rest.Answer{}, err
	}
	n := hcp.Network{ID: rest.NewID[hcp.NetworkID](s.Server, hcp.KindNetwork), Name: name, Zone: z.ID, CreatedAt: c.Now(),
		CIDR: canonical.IP(in.CIDR), Gateway: canonical.IP(in.Gateway), AllocationRange: in.AllocationRange.Canonical()}
	n.ServicesOnly = in.ServicesOnly
	if n.ServicesOnly {
		if err := catalog.RequireFormat(c.Ctx, s.Store, hcp.FormatServiceNetworks, "a network cannot be reserved for services"); err != nil {
			return rest.Answer{}, err
		}
	}
	for _, server := range in.DNS {
		n.DNS = append(n.DNS, canonical.IP(server))
	}
	var clusters map[hcp.ClusterID]hcp.Cluster
	if n.On, clusters, err = providerNetworks(c, in.Clusters); err != nil {
		return rest.Answer{}, err
	}
	if err := n.Check(); err != nil {
		return rest.Answer{}, err
	}
	doubts, err := checkWires(s.Server, c, n, clusters)
	if err != nil {
		return rest.Answer{}, err
	}
	if err := lockSetup(s.Server, c); err != nil {
		return rest.Answer{}, err
	}
	if err := s.Setup.CheckNetwork(c.Ctx, n); err != nil {
		return rest.Answer{}, err
	}
	if err := checkNoOverlap(s.Server, c, n); err != nil {
		return rest.Answer{}, err
	}
	rec, err := rest.Record(persistence.RecordNetwork, string(n.ID), string(n.Zone)+"/"+n.Name, string(n.Zone), 0, n)
	if err != nil {
		return rest.Answer{}, err
	}
	view := networkView(s.Server, c, n)
	view.Unchecked, view.MissingOn = doubts.unchecked, doubts.missingOn
	defer s.Catalog.Networks.Forget()
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{rec},
		Event:   hcp.EventResourceCreated,
		Subject: hcp.LRNOf("network", string(n.ID)),
		Status:  http.StatusCreated,
		Body:    view,
	})
}

// checkNoOverlap refuses a network that would hand out the addresses of another one on the same provider network.
func checkNoOverlap(s *rest.Server, c *rest.Call, n hcp.Network) error {
	s.Catalog.Networks.Forget() // another node may have published one a moment ago
	there, err := s.Catalog.Networks.List(c.Ctx)
	if err != nil {
		return err
	}
	n.CIDR = canonical.IP(n.CIDR)
	for _, other := range there {
		other.Value.CIDR = canonical.IP(other.Value.CIDR) // earlier releases stored it as typed
		if other.Value.ID != n.ID && n.Overlaps(other.Value) {
			return hcp.Errorf(hcp.CodeConflict, "overlap", "network %s uses the same provider network and an overlapping IP range",
				other.Value.Name).WithHint("choose another provider network, or create the network with another cidr or without one")
		}
	}
	return nil
}

// providerNetworks resolves the clusters of a request that names a provider network for each.
func providerNetworks(c *rest.Call, named map[string]string) (map[hcp.ClusterID]string, map[hcp.ClusterID]hcp.Cluster, error) {
	on, clusters := map[hcp.ClusterID]string{}, map[hcp.ClusterID]hcp.Cluster{}
	for cluster, there := range named {
		cl, err := c.ClusterNamed(cluster)
		if err != nil {
			return nil, nil, err
		}
		if other, repeated := on[cl.ID]; repeated && other != there {
			return nil, nil, repeatedCluster(cl)
		}
		on[cl.ID], clusters[cl.ID] = there, cl
	}
	return on, clusters, nil
}

func repeatedCluster(cl hcp.Cluster) error {
	return rest.BadField("/clusters", "repeated", "cluster "+cl.Name+" is listed twice with different networks; list it once")
}

// theNetwork is that of the path. A name is unique in its zone alone: it will do while one
// zone has it.
func theNetwork(s *rest.Server, c *rest.Call) (rest.Row[hcp.Network], error) {
	r, absent := rest.FindFresh(c, s.Catalog.Networks, "network", "network")
	if r.Value.IsHiddenFrom(c.Project.ID) {
		return rest.Row[hcp.Network]{}, hcp.NotFound("network")
	}
	if !hcp.IsCode(absent, hcp.CodeNotFound) {
		return r, absent
	}
	s.Catalog.Networks.Forget()
	rows, err := s.Catalog.NetworksOf(c.Ctx, c.Project.ID)
	named := slices.DeleteFunc(rows,
		func(r rest.Row[hcp.Network]) bool { return r.Value.Name != norm.NFC.String(c.Params["network"]) })
	switch {
	case err != nil:
		return r, err
	case len(named) == 0:
		return r, absent
	case len(named) > 1:
		var ids []string
		for _, n := range named {
			ids = append(ids, n.ID)
		}
		return r, hcp.Errorf(hcp.CodeConflict, "ambiguous", "%d zones have a network with this name: %s", len(named), strings.Join(ids, ", ")).
			WithHint("use the network's ID; see hcpctl network list -o wide")
	}
	c.Target = hcp.LRNOf("network", named[0].ID)
	return named[0], nil
}

func deleteNetwork(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := theNetwork(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Networks.Forget()
	return s.Drop(c, persistence.RecordNetwork, r.ID, r.Name, r.Version, "network")
}

// getNetwork serves both scopes.
func getNetwork(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := theNetwork(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	view := networkView(s, c, r.Value)
	if c.Route.Scope == hcp.ScopeOps {
		return rest.OK(view)
	}
	return rest.OK(view.Network)
}
