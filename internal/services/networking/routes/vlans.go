package routes

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *handlers) vlanRoutes() []rest.Route {
	const one = "/vlans/{subnet}"
	routes := []rest.Route{
		rest.OpsRoute("ops.vlans.list", "GET", "/vlans", auth.OpsNetworkRead, "vlan list", "List the VLAN mappings of subnets", nil,
			v1.Page[v1.VLANMapping]{}, rest.Bound(s.listVLANs)),
		rest.OpsRoute("ops.vlans.get", "GET", one, auth.OpsNetworkRead, "vlan get", "Show a subnet's VLAN mapping", nil,
			v1.VLANMapping{}, rest.Bound(s.getVLAN)),
		rest.OpsRoute("ops.vlans.set", "PUT", one, auth.NetworkWrite, "vlan set", "Map a subnet to a VLAN", v1.SetVLANMapping{},
			v1.VLANMapping{}, rest.Bound(s.setVLAN)),
		rest.OpsRoute("ops.vlans.delete", "DELETE", one, auth.NetworkWrite, "vlan delete", "Remove a VLAN mapping that no VM uses", nil, nil,
			rest.Bound(s.deleteVLAN)),
	}
	for i := range routes {
		routes[i].Qualified = "subnet" // It can be PROJECT/NAME.
	}
	return routes
}

func (s *handlers) theSubnet(c *rest.Call) (resource.Resource, error) {
	ref, err := c.ParamRef("subnet", "subnet")
	if err != nil {
		return resource.Resource{}, err
	}
	subnet, err := s.Setup.Subnet(c.Ctx, ref)
	if err == nil {
		c.Target = subnet.LRN()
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

func (s *handlers) listVLANs(c *rest.Call) (rest.Answer, error) {
	vlans, err := s.Setup.VLANs(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	pic, err := s.Catalog.Infra.Get(c.Ctx, true)
	if err != nil {
		return rest.Answer{}, err
	}
	views := make([]v1.VLANMapping, 0, len(vlans))
	for _, v := range vlans {
		if subnet, err := s.Setup.Subnet(c.Ctx, v.Subnet); err == nil {
			views = append(views, vlanView(v, subnet, pic.Clusters))
		} else if !hcp.IsCode(err, hcp.CodeNotFound) {
			return rest.Answer{}, err
		}
	}
	return rest.OK(v1.Page[v1.VLANMapping]{Items: views})
}

func (s *handlers) getVLAN(c *rest.Call) (rest.Answer, error) {
	subnet, err := s.theSubnet(c)
	if err != nil {
		return rest.Answer{}, err
	}
	pic, err := s.Catalog.Infra.Get(c.Ctx, true)
	if err != nil {
		return rest.Answer{}, err
	}
	v, _, err := s.Setup.VLANOf(c.Ctx, subnet.ID)
	return rest.OKOr(vlanView(v, subnet, pic.Clusters), err)
}

func (s *handlers) setVLAN(c *rest.Call) (rest.Answer, error) {
	var in v1.SetVLANMapping
	if err := beginSetup(s.Server, c, &in); err != nil {
		return rest.Answer{}, err
	}
	on, clusters, err := providerNetworks(c, in.Clusters)
	if err != nil {
		return rest.Answer{}, err
	}
	subnet, err := s.theSubnet(c)
	if err != nil {
		return rest.Answer{}, err
	}
	v := network.VLAN{Subnet: subnet.ID, Project: subnet.Project, ID: in.VLAN, On: on}
	commit, err := s.Setup.PutVLAN(c.Ctx, subnet, v, clusters, c.IsDryRun)
	if err != nil {
		return rest.Answer{}, err
	}
	view := vlanView(v, subnet, clusters)
	doubts, err := checkWires(s.Server, c, hcp.Network{On: on}, clusters)
	if err != nil {
		return rest.Answer{}, err
	}
	view.Unchecked, view.MissingOn = doubts.unchecked, doubts.missingOn
	return s.commitVLAN(c, subnet, commit, http.StatusOK, view)
}

func (s *handlers) deleteVLAN(c *rest.Call) (rest.Answer, error) {
	if err := lockSetup(s.Server, c); err != nil {
		return rest.Answer{}, err
	}
	subnet, err := s.theSubnet(c)
	if err != nil {
		return rest.Answer{}, err
	}
	commit, err := s.Setup.DeleteVLAN(c.Ctx, subnet.ID)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.commitVLAN(c, subnet, commit, http.StatusNoContent, nil)
}

// commitVLAN stores a change of a mapping, and then applies it at the provider. Only operators get its event.
func (s *handlers) commitVLAN(c *rest.Call, subnet resource.Resource, commit persistence.Commit, status int,
	body any) (rest.Answer, error) {
	a, err := s.Commit(c, rest.Change{Records: commit.Records, Needs: commit.Needs, Event: hcp.EventResourceUpdated, Subject: subnet.LRN(),
		Data: hcp.EventData{Name: subnet.Name, Reason: "vlan_mapping"}, Status: status, Body: body})
	if err == nil && !c.IsDryRun {
		err = s.Setup.Apply(c.Ctx, subnet.ID)
	}
	return a, err
}
