package api

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

// checkWires asks each cluster of a network whether it has what the network is to be
// there. It looks now: the operator may have made it a moment ago. A cluster that cannot
// tell is named.
func (s *Server) checkWires(c *call, n hcp.Network, clusters map[hcp.ClusterID]string) (unchecked []string, err error) {
	for _, id := range slices.Sorted(maps.Keys(clusters)) {
		name := clusters[id]
		var info hcp.ClusterInfo
		a, err := s.do(c, hcp.Command{Verb: hcp.VerbClusterLook, Cluster: id})
		if err == nil {
			err = unmarshalAnswer(a, &info)
		}
		if err != nil || len(info.Networks) == 0 {
			unchecked = append(unchecked, name)
			continue
		}
		if info.LacksNetwork(n.On[id]) {
			return nil, badField("/clusters/"+name, "unknown_wire", "cluster "+name+" has no network named "+n.On[id]+"; available networks: "+strings.Join(info.Networks, ", "))
		}
	}
	slices.Sort(unchecked)
	return unchecked, nil
}

func (s *Server) listAddresses(c *call) (answer, error) {
	r, err := s.theNetwork(c)
	if err != nil {
		return answer{}, err
	}
	taken, err := s.Store.AddressesOf(c.ctx, r.value.ID, "")
	if err != nil {
		return answer{}, err
	}
	return all(taken, func(a hcp.AddressUse) v1.NetworkAddress {
		return v1.NetworkAddress{Address: a.IP, VM: a.VM, Name: a.Name, Project: a.Project, Left: a.Left}
	})
}

// freeAddress gives back what a machine that was let go has kept. A VM that is no more
// never comes back, so that the row cannot have become another's meanwhile.
func (s *Server) freeAddress(c *call) (answer, error) {
	r, err := s.theNetwork(c)
	if err != nil {
		return answer{}, err
	}
	taken, err := s.Store.AddressesOf(c.ctx, r.value.ID, canonical.IPIn(r.value.CIDR, c.params["address"]))
	switch {
	case err != nil:
		return answer{}, err
	case len(taken) == 0 || c.params["address"] == "":
		return answer{}, hcp.NotFound("address")
	case !taken[0].Left:
		return answer{}, hcp.Errorf(hcp.CodeConflict, "in_use", "the IP address is in use by VM %s", taken[0].Name).WithHint("delete the VM to release the address")
	}
	return s.commit(c, change{event: hcp.EventResourceUpdated, subject: hcp.LRNOf("network", r.id), status: http.StatusNoContent,
		addresses: []persistence.AddressChange{{Network: r.value.ID, IP: taken[0].IP, VM: taken[0].VM, Release: true}}})
}
