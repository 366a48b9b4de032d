package routes

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/text/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

// wireDoubts is what checkWires accepts with a warning.
type wireDoubts struct {
	unchecked []string // clusters
	missingOn []string // hosts, as CLUSTER/HOST
}

// checkWires asks each cluster of a network whether it has what the network is to be
// there. It looks now: the operator may have made it a moment ago. A cluster that cannot
// tell is named.
func checkWires(s *rest.Server, c *rest.Call, n hcp.Network, clusters map[hcp.ClusterID]hcp.Cluster) (wireDoubts, error) {
	var doubts wireDoubts
	for _, id := range slices.Sorted(maps.Keys(clusters)) {
		name := clusters[id].Name
		var info hcp.ClusterInfo
		a, err := s.Do(c, hcp.Command{Verb: hcp.VerbClusterLook, Cluster: id})
		if err == nil {
			err = rest.UnmarshalAnswer(a, &info)
		}
		plain, _, _ := strings.Cut(n.On[id], ":")
		switch {
		case err == nil && info.LacksNetwork(n.On[id]):
			return doubts, unknownNetwork(clusters[id], n.On[id], info)
		case err != nil || !slices.Contains(info.Networks, n.On[id]) && !slices.Contains(info.Networks, plain):
			doubts.unchecked = append(doubts.unchecked, name)
		}
		for _, host := range info.NetworkGaps.HostsWithout(n.On[id]) {
			doubts.missingOn = append(doubts.missingOn, name+"/"+host)
		}
	}
	slices.Sort(doubts.unchecked)
	return doubts, nil
}

// unknownNetwork explains why a cluster cannot attach VMs to a network, and what to configure instead.
func unknownNetwork(cl hcp.Cluster, name string, info hcp.ClusterInfo) error {
	const define = "on every host, define and start a libvirt network with <forward mode='bridge'/> and <bridge name='BRIDGE'/>"
	text := "cluster " + cl.Name + " has no network named " + name
	hint := "if HCP does not list a host bridge, wrap it: " + define + ", adding <virtualport type='openvswitch'/> for Open vSwitch"
	if plain, _, _ := strings.Cut(name, ":"); slices.Contains(info.UntaggedNetworks, plain) {
		text += ", and " + plain + " does not support VLAN tags"
		hint = "create a bridge on a VLAN interface of each host and use that bridge, or use Open vSwitch: " + define + " and <virtualport type='openvswitch'/>"
	} else if slices.Contains(info.Networks, plain) {
		text += ", and a VLAN tag must be a number from 1 to 4094"
		hint = "use NETWORK:TAG or NETWORK:PORTGROUP"
	}
	e := hcp.AsError(rest.BadField("/clusters/"+cl.Name, "unknown_wire", text+"; available networks: "+strings.Join(info.Networks, ", ")))
	if cl.Driver == "libvirt" {
		return e.WithHint(hint)
	}
	return e
}

func listAddresses(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := theNetwork(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	taken, err := s.Store.AddressesOf(c.Ctx, r.Value.ID, "")
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(taken, addressView)
}

func addressView(a hcp.AddressUse) v1.NetworkAddress {
	return v1.NetworkAddress{Address: a.IP, VM: a.VM, Name: a.Name, Project: a.Project, Left: a.Left}
}

// freeAddress gives back what a machine that was let go has kept. A VM that is no more
// never comes back, so that the row cannot have become another's meanwhile.
func freeAddress(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := theNetwork(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	taken, err := s.Store.AddressesOf(c.Ctx, r.Value.ID, canonical.IPIn(r.Value.CIDR, c.Params["address"]))
	switch {
	case err != nil:
		return rest.Answer{}, err
	case len(taken) == 0 || c.Params["address"] == "":
		return rest.Answer{}, hcp.NotFound("address")
	case !taken[0].Left:
		k, err := s.Store.GetVM(c.Ctx, "", string(taken[0].VM))
		if err != nil {
			return rest.Answer{}, err
		}
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "in_use", "the IP address is in use by VM %s", taken[0].Name).WithDetail("vms", 1).
			WithDetail("dependents", s.GraphView(c,
				c.Project).Visible(persistence.VMDependent(k.VM))).WithHint("delete the VM to release the address")
	}
	return s.Commit(c, rest.Change{Event: hcp.EventResourceUpdated, Subject: hcp.LRNOf("network", r.ID), Status: http.StatusNoContent,
		Addresses: []persistence.AddressChange{{Network: r.Value.ID, IP: taken[0].IP, VM: taken[0].VM, Release: true}}})
}

func getAddress(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := theNetwork(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	taken, err := s.Store.AddressesOf(c.Ctx, r.Value.ID, canonical.IPIn(r.Value.CIDR, c.Params["address"]))
	if err != nil {
		return rest.Answer{}, err
	}
	if len(taken) == 0 {
		return rest.Answer{}, hcp.NotFound("address")
	}
	return rest.OK(addressView(taken[0]))
}
