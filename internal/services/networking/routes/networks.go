package api

import (
	"net/http"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

func networkRoutes() []Route {
	one := "/networks/{network}"
	return []Route{
		{ID: "networks.list", Method: "GET", Path: tenantPath + "/networks", Action: auth.NetworkRead, Scope: hcp.ScopeTenant, CLI: "network list",
			Summary: "List the networks of all zones", Answer: v1.Page[v1.Network]{}, handle: (*Server).listNetworks},
		itemRoute("networks.get", tenantPath+one, auth.NetworkRead, "network get", "Show a network", v1.Network{}, (*Server).getNetwork),
		opsRoute("ops.networks.list", "GET", "/networks", auth.OpsNetworkRead, "network list", "List networks and their provider networks on each cluster", nil, v1.Page[v1.OpsNetwork]{}, (*Server).opsListNetworks),
		opsRoute("ops.networks.create", "POST", "/networks", auth.NetworkWrite, "network create", "Publish a network in a zone", v1.CreateNetwork{}, v1.OpsNetwork{}, (*Server).createNetwork),
		opsRoute("ops.networks.get", "GET", one, auth.OpsNetworkRead, "network get", "Show a network and its provider networks", nil, v1.OpsNetwork{}, (*Server).getNetwork),
		opsRoute("ops.networks.update", "PATCH", one, auth.NetworkWrite, "network update",
			"Change a network's clusters or allocation range", v1.UpdateNetwork{}, v1.OpsNetwork{}, (*Server).updateNetwork),
		opsRoute("ops.networks.addresses", "GET", one+"/addresses", auth.OpsNetworkRead, "network addresses", "List the static IP addresses allocated in a network", nil, v1.Page[v1.NetworkAddress]{}, (*Server).listAddresses),
		opsRoute("ops.networks.address", "GET", one+"/addresses/{address}", auth.OpsNetworkRead, "network addresses", "Show the allocation of a static IP address", nil, v1.NetworkAddress{}, (*Server).getAddress),
		opsRoute("ops.networks.free", "DELETE", one+"/addresses/{address}", auth.NetworkWrite, "network free", "Release an IP address still held for a VM that is no longer managed", nil, nil, (*Server).freeAddress),
		opsRoute("ops.networks.delete", "DELETE", one, auth.NetworkWrite, "network delete", "Delete a network that no VM is connected to", nil, nil, (*Server).deleteNetwork),
	}
}

func (s *Server) networkView(c *call, n hcp.Network) v1.OpsNetwork {
	v := v1.OpsNetwork{On: n.On, Network: v1.Network{ID: n.ID, LRN: hcp.LRNOf("network", string(n.ID)), Name: n.Name, CIDR: n.CIDR, Gateway: n.Gateway,
		DNS: append([]string{}, n.DNS...), CreatedAt: n.CreatedAt, AllocationRange: n.AllocationRange}}
	if z, err := s.zones.Find(c.ctx, string(n.Zone)); err == nil {
		v.Zone = z.Value.Name
	}
	return v
}

func (s *Server) listNetworks(c *call) (answer, error) {
	rows, err := s.networks.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Network]) v1.Network { return s.networkView(c, r.Value).Network })
}

func (s *Server) opsListNetworks(c *call) (answer, error) {
	rows, err := s.networks.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Network]) v1.OpsNetwork { return s.networkView(c, r.Value) })
}

func (s *Server) createNetwork(c *call) (answer, error) {
	var in v1.CreateNetwork
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	z, err := findIn(c, s.zones, in.Zone, "zone", "/zone")
	if err != nil {
		return answer{}, err
	}
	n := hcp.Network{ID: id[hcp.NetworkID](s, hcp.KindNetwork), Name: name, Zone: z.ID, CreatedAt: c.now(),
		CIDR: canonical.IP(in.CIDR), Gateway: canonical.IP(in.Gateway), AllocationRange: in.AllocationRange.Canonical()}
	for _, server := range in.DNS {
		n.DNS = append(n.DNS, canonical.IP(server))
	}
	var clusters map[hcp.ClusterID]hcp.Cluster
	if n.On, clusters, err = c.providerNetworks(in.Clusters); err != nil {
		return answer{}, err
	}
	if err := n.Check(); err != nil {
		return answer{}, err
	}
	unchecked, err := s.checkWires(c, n, clusters)
	if err != nil {
		return answer{}, err
	}
	if err := s.lockSetup(c); err != nil {
		return answer{}, err
	}
	if err := s.Setup.CheckNetwork(c.ctx, n); err != nil {
		return answer{}, err
	}
	if err := s.checkNoOverlap(c, n); err != nil {
		return answer{}, err
	}
	rec, err := record(persistence.RecordNetwork, string(n.ID), string(n.Zone)+"/"+n.Name, string(n.Zone), 0, n)
	if err != nil {
		return answer{}, err
	}
	view := s.networkView(c, n)
	view.Unchecked = unchecked
	defer s.networks.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: hcp.EventResourceCreated, subject: hcp.LRNOf("network", string(n.ID)),
		status: http.StatusCreated, body: view})
}

// checkNoOverlap refuses a network that would hand out the addresses of another one on the same provider network.
func (s *Server) checkNoOverlap(c *call, n hcp.Network) error {
	s.networks.Forget() // another node may have published one a moment ago
	there, err := s.networks.List(c.ctx)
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
func (c *call) providerNetworks(named map[string]string) (map[hcp.ClusterID]string, map[hcp.ClusterID]hcp.Cluster, error) {
	on, clusters := map[hcp.ClusterID]string{}, map[hcp.ClusterID]hcp.Cluster{}
	for cluster, there := range named {
		cl, err := c.clusterNamed(cluster)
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
	return badField("/clusters", "repeated", "cluster "+cl.Name+" is listed twice with different networks; list it once")
}

// theNetwork is that of the path. A name is unique in its zone alone: it will do while one
// zone has it.
func (s *Server) theNetwork(c *call) (row[hcp.Network], error) {
	r, absent := theFresh(c, s.networks, "network", "network")
	if !hcp.IsCode(absent, hcp.CodeNotFound) {
		return r, absent
	}
	s.networks.Forget()
	rows, err := s.networks.List(c.ctx)
	named := slices.DeleteFunc(slices.Clone(rows), func(r row[hcp.Network]) bool { return r.Value.Name != norm.NFC.String(c.params["network"]) })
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
	c.target = hcp.LRNOf("network", named[0].ID)
	return named[0], nil
}

func (s *Server) deleteNetwork(c *call) (answer, error) {
	r, err := s.theNetwork(c)
	if err != nil {
		return answer{}, err
	}
	defer s.networks.Forget()
	return s.drop(c, persistence.RecordNetwork, r.ID, r.Name, r.Version, "network")
}
