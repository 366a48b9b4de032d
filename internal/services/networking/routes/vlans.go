package api

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

func vlanRoutes() []Route {
	const one = "/vlans/{subnet}"
	return []Route{
		opsRoute("ops.vlans.list", "GET", "/vlans", auth.OpsNetworkRead, "vlan list", "List the VLAN mappings of subnets", nil, v1.Page[v1.VLANMapping]{}, (*Server).listVLANs),
		opsRoute("ops.vlans.get", "GET", one, auth.OpsNetworkRead, "vlan get", "Show a subnet's VLAN mapping", nil, v1.VLANMapping{}, (*Server).getVLAN),
		opsRoute("ops.vlans.set", "PUT", one, auth.NetworkWrite, "vlan set", "Map a subnet to a VLAN", v1.SetVLANMapping{}, v1.VLANMapping{}, (*Server).setVLAN),
		opsRoute("ops.vlans.delete", "DELETE", one, auth.NetworkWrite, "vlan delete", "Remove a VLAN mapping that no VM uses", nil, nil, (*Server).deleteVLAN),
	}
}

func (c *call) theSubnet() (resource.Resource, error) {
	ref, err := c.paramRef("subnet", "subnet")
	if err != nil {
		return resource.Resource{}, err
	}
	subnet, err := c.s.Setup.Subnet(c.ctx, ref)
	if err == nil {
		c.target = subnet.LRN()
	}
	return subnet, err
}

func vlanView(v network.VLAN, subnet resource.Resource, clusters map[hcp.ClusterID]hcp.Cluster) v1.VLANMapping {
	view := v1.VLANMapping{Subnet: v.Subnet, SubnetName: subnet.Name, Project: v.Project, VLAN: v.ID, Clusters: map[string]string{}}
	for id, on := range v.On {
		if cluster, exists := clusters[id]; exists {
			view.Clusters[cluster.Name] = on
		}
	}
	return view
}

func (s *Server) listVLANs(c *call) (answer, error) {
	vlans, err := s.Setup.VLANs(c.ctx)
	if err != nil {
		return answer{}, err
	}
	pic, err := s.infra.Get(c.ctx, true)
	if err != nil {
		return answer{}, err
	}
	views := make([]v1.VLANMapping, 0, len(vlans))
	for _, v := range vlans {
		if subnet, err := s.Setup.Subnet(c.ctx, v.Subnet); err == nil {
			views = append(views, vlanView(v, subnet, pic.Clusters))
		} else if !hcp.IsCode(err, hcp.CodeNotFound) {
			return answer{}, err
		}
	}
	return ok(v1.Page[v1.VLANMapping]{Items: views})
}

func (s *Server) getVLAN(c *call) (answer, error) {
	subnet, err := c.theSubnet()
	if err != nil {
		return answer{}, err
	}
	pic, err := s.infra.Get(c.ctx, true)
	if err != nil {
		return answer{}, err
	}
	v, _, err := s.Setup.VLANOf(c.ctx, subnet.ID)
	return okOr(vlanView(v, subnet, pic.Clusters), err)
}

func (s *Server) setVLAN(c *call) (answer, error) {
	var in v1.SetVLANMapping
	if err := s.beginSetup(c, &in); err != nil {
		return answer{}, err
	}
	on, clusters, err := c.providerNetworks(in.Clusters)
	if err != nil {
		return answer{}, err
	}
	subnet, err := c.theSubnet()
	if err != nil {
		return answer{}, err
	}
	v := network.VLAN{Subnet: subnet.ID, Project: subnet.Project, ID: in.VLAN, On: on}
	commit, err := s.Setup.PutVLAN(c.ctx, subnet, v, clusters, c.isDryRun)
	if err != nil {
		return answer{}, err
	}
	view := vlanView(v, subnet, clusters)
	if view.Unchecked, err = s.checkWires(c, hcp.Network{On: on}, clusters); err != nil {
		return answer{}, err
	}
	return s.commitVLAN(c, subnet, commit, http.StatusOK, view)
}

func (s *Server) deleteVLAN(c *call) (answer, error) {
	if err := s.lockSetup(c); err != nil {
		return answer{}, err
	}
	subnet, err := c.theSubnet()
	if err != nil {
		return answer{}, err
	}
	commit, err := s.Setup.DeleteVLAN(c.ctx, subnet.ID)
	if err != nil {
		return answer{}, err
	}
	return s.commitVLAN(c, subnet, commit, http.StatusNoContent, nil)
}

// commitVLAN stores a change of a mapping, and then applies it at the provider. Only operators get its event.
func (s *Server) commitVLAN(c *call, subnet resource.Resource, commit persistence.Commit, status int, body any) (answer, error) {
	a, err := s.commit(c, change{records: commit.Records, needs: commit.Needs, event: hcp.EventResourceUpdated, subject: subnet.LRN(),
		data: hcp.EventData{Name: subnet.Name, Reason: "vlan_mapping"}, status: status, body: body})
	if err == nil && !c.isDryRun {
		err = s.Setup.Apply(c.ctx, subnet.ID)
	}
	return a, err
}
