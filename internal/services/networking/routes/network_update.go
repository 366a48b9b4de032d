package routes

import (
	"maps"
	"net/http"
	"net/netip"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/text/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

// updateNetwork changes the allocation range and the provider networks. Addresses that are in use stay with their VMs,
// and the store refuses to change a mapping that a VM uses.
func (s *handlers) updateNetwork(c *rest.Call) (rest.Answer, error) {
	if err := lockSetup(s.Server, c); err != nil {
		return rest.Answer{}, err
	}
	r, err := theNetwork(s.Server, c)
	if err != nil {
		return rest.Answer{}, err
	}
	in, err := decodeNetworkUpdate(c, r.Value)
	if err != nil {
		return rest.Answer{}, err
	}
	n, err := withAllocationRange(r.Value, in.AllocationRange)
	if err != nil {
		return rest.Answer{}, err
	}
	var doubts wireDoubts
	if in.Clusters != nil {
		if n.On, doubts, err = remap(s.Server, c, n, *in.Clusters); err != nil {
			return rest.Answer{}, err
		}
	}
	if err := n.Check(); err != nil {
		return rest.Answer{}, err
	}
	if err := s.Setup.CheckNetwork(c.Ctx, n); err != nil {
		return rest.Answer{}, err
	}
	rec, err := rest.Record(persistence.RecordNetwork, r.ID, r.Name, string(n.Zone), r.Version, n)
	if err != nil {
		return rest.Answer{}, err
	}
	view := networkView(s.Server, c, n)
	view.Unchecked, view.MissingOn = doubts.unchecked, doubts.missingOn
	defer s.Catalog.Networks.Forget()
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{rec},
		Event:   hcp.EventResourceUpdated,
		Subject: hcp.LRNOf("network", r.ID),
		Status:  http.StatusOK,
		Body:    view,
	})
}

// decodeNetworkUpdate reads the request. A merge patch is applied to mappings that have the patch's own spelling of each cluster.
func decodeNetworkUpdate(c *rest.Call, n hcp.Network) (in v1.UpdateNetwork, _ error) {
	defer func(target string) { c.Target = target }(c.Target) // Looking up a cluster changes it.
	current := map[string]string{}
	for id, on := range n.On {
		current[string(id)] = on
	}
	body, _ := c.Body.(map[string]any)
	named, _ := body["clusters"].(map[string]any)
	for ref, on := range named {
		if n.On[hcp.ClusterID(ref)] != "" { // The cluster may have been deleted.
			continue
		}
		cl, err := c.ClusterNamed(ref)
		if err != nil && (on != nil || !hcp.IsCode(err, hcp.CodeNotFound)) { // A merge patch may remove what is absent.
			return in, err
		}
		delete(current, string(cl.ID))
	}
	err := c.DecodeUpdate(&in, v1.UpdateNetwork{Clusters: &current})
	return in, err
}

// withAllocationRange returns the network in canonical form, with the new range if there is one.
func withAllocationRange(n hcp.Network, addresses *hcp.AddressRange) (hcp.Network, error) {
	subnet, _ := netip.ParsePrefix(n.CIDR)
	switch isMapped := subnet.Addr().Is4In6(); { // Its addresses are recorded in that form too.
	case isMapped && addresses == nil:
		return n, nil
	case isMapped:
		return n, hcp.Errorf(hcp.CodeConflict, "mapped_cidr", "network %s has an IPv4-mapped CIDR, which does not support an allocation range",
			n.Name).WithHint("create a network with a plain IPv4 CIDR")
	case addresses != nil:
		n.AllocationRange = addresses.Canonical()
	}
	servers := n.DNS
	n.CIDR, n.Gateway, n.DNS = canonical.IP(n.CIDR), canonical.IP(n.Gateway), nil // Earlier releases stored them as typed.
	for _, server := range servers {
		n.DNS = append(n.DNS, canonical.IP(server))
	}
	return n, nil
}

// remap returns the mappings that a request names. It checks only the new and changed ones, so that a cluster which has
// lost its provider network or was deleted does not block the update.
func remap(s *rest.Server, c *rest.Call, n hcp.Network, named map[string]string) (on map[hcp.ClusterID]string,
	doubts wireDoubts, err error) {
	defer func(target string) { c.Target = target }(c.Target)
	old, kept := n.On, map[hcp.ClusterID]string{}
	for id, there := range old {
		if named[string(id)] == there {
			kept[id] = there
			delete(named, string(id))
		}
	}
	var clusters map[hcp.ClusterID]hcp.Cluster
	if n.On, clusters, err = providerNetworks(c, named); err != nil {
		return nil, doubts, err
	}
	for id, cl := range clusters {
		if n.On[id] == old[id] {
			kept[id] = old[id]
			delete(n.On, id)
			delete(clusters, id)
		} else if kept[id] != "" {
			return nil, doubts, repeatedCluster(cl)
		}
	}
	if err := n.Check(); err != nil {
		return nil, doubts, err
	}
	if doubts, err = checkWires(s, c, n, clusters); err != nil {
		return nil, doubts, err
	}
	maps.Copy(kept, n.On)
	return kept, doubts, checkNoOverlap(s, c, n)
}
