package api

import (
	"net/http"
	"net/netip"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

// updateNetwork changes the allocation range. Addresses that are in use stay with their VMs.
func (s *Server) updateNetwork(c *call) (answer, error) {
	var in v1.UpdateNetwork
	if err := c.decodeUpdate(&in, v1.UpdateNetwork{}); err != nil {
		return answer{}, err
	}
	if err := s.lockSetup(c); err != nil {
		return answer{}, err
	}
	r, err := s.theNetwork(c)
	if err != nil {
		return answer{}, err
	}
	n := r.Value
	if subnet, _ := netip.ParsePrefix(n.CIDR); subnet.Addr().Is4In6() { // Its addresses are recorded in that form too.
		return answer{}, hcp.Errorf(hcp.CodeConflict, "mapped_cidr", "network %s has an IPv4-mapped CIDR, which does not support an allocation range", n.Name).
			WithHint("create a network with a plain IPv4 CIDR")
	}
	if in.AllocationRange != nil {
		n.AllocationRange = in.AllocationRange.Canonical()
	}
	n.CIDR, n.Gateway, n.DNS = canonical.IP(n.CIDR), canonical.IP(n.Gateway), nil // Earlier releases stored them as typed.
	for _, server := range r.Value.DNS {
		n.DNS = append(n.DNS, canonical.IP(server))
	}
	if err := n.Check(); err != nil {
		return answer{}, err
	}
	if err := s.Setup.CheckNetwork(c.ctx, n); err != nil {
		return answer{}, err
	}
	rec, err := record(persistence.RecordNetwork, r.ID, r.Name, string(n.Zone), r.Version, n)
	if err != nil {
		return answer{}, err
	}
	defer s.networks.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: hcp.EventResourceUpdated, subject: hcp.LRNOf("network", r.ID),
		status: http.StatusOK, body: s.networkView(c, n)})
}
