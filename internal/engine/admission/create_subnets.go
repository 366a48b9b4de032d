package admission

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// resolveSubnets finds the subnets among the networks of a create, and limits the create to their zone. It replaces the
// references to them with their names, and returns the name for each way to refer to one.
func (s *Service) resolveSubnets(ctx context.Context, p *plan) (aliases map[string]string, err error) {
	names := p.vm.Networks
	for i, ref := range names {
		if p.keepsNetworks && !(hcp.NIC{Network: hcp.NetworkID(ref)}).IsOnSubnet() {
			continue
		}
		n, err := s.findSubnet(ctx, p.vm, ref)
		if err != nil {
			return nil, catalog.InField(err, "/networks")
		} else if n == nil {
			continue
		}
		if aliases[string(n.ID)] != "" {
			return nil, repeatedNetwork()
		}
		if len(p.subnets) == 0 && p.in.Zone == "" && p.source == nil {
			zone, err := s.Catalog.Zones.Find(ctx, string(n.Zone))
			if err != nil {
				return nil, err
			}
			p.zones = []hcp.Zone{zone.Value}
		}
		if p.zones[0].ID != n.Zone {
			return nil, n.wrongZone("/networks", p.zones[0].Name)
		}
		if p.subnets == nil {
			p.subnets, aliases = map[string]*subnet{}, map[string]string{}
		}
		if names[i] = string(n.ID); !slices.Contains(names, n.Name) { // A clone may have an operator's network of that name too.
			names[i] = n.Name
		}
		p.subnets[names[i]], aliases[ref], aliases[string(n.ID)] = n, names[i], names[i]
	}
	return aliases, nil
}

// addSubnets checks the addresses that a create requests on subnets, and makes the others automatic.
func (p *plan) addSubnets() error {
	for name, n := range p.subnets {
		if address := p.in.Addresses[name]; address == "" || address == hcp.AutoAddress {
			p.in.Addresses[name] = hcp.AutoAddress
		} else if err := n.checkAddress("/addresses", p.addressIn(name, n.Network)); err != nil {
			return err
		}
		if p.networks[n.Zone] == nil {
			p.networks[n.Zone] = map[string]hcp.Network{}
		}
		p.networks[n.Zone][name] = n.Network
	}
	return nil
}

// joinSecurityGroups resolves and checks the security groups of a create.
func (s *Service) joinSecurityGroups(ctx context.Context, p *plan) error {
	if p.vm.NoPortSecurity && len(p.subnets) == 0 {
		if err := s.checkSubnetFormat(ctx); err != nil {
			return err
		}
	}
	groups, names, err := s.resolveSecurityGroups(ctx, p.vm.Project, p.in.SecurityGroups)
	if err != nil {
		return err
	}
	p.vm.SetSecurityGroups(groups)
	if err := p.unplaced().CheckSecurityGroups(names); err != nil {
		return err
	}
	for _, n := range p.subnets {
		if n.isSecured && len(n.On) > 0 && err == nil {
			n.obstacle, err = s.firewallObstacle(ctx, p.unplaced())
		}
	}
	return err
}

// unplaced returns the VM with as much of its NICs as checks and policies need before placement.
func (p *plan) unplaced() hcp.VM {
	vm := p.vm
	for _, name := range vm.Networks {
		nic := hcp.NIC{Network: hcp.NetworkID(name)} // The ID of an operator's network depends on the zone.
		if n := p.subnets[name]; n != nil {
			nic = hcp.NIC{Network: n.ID, VPC: n.vpc}
		}
		vm.NICs = append(vm.NICs, nic)
	}
	return vm
}

// networksOn returns the networks of the create as a candidate has them.
func (p *plan) networksOn(c hcp.Candidate) map[string]hcp.Network {
	networks := p.networks[c.Zone.ID]
	if len(p.subnets) == 0 || networks == nil {
		return networks
	}
	networks = maps.Clone(networks)
	for name, n := range p.subnets {
		networks[name] = n.on(c.Cluster, c.Capabilities)
	}
	return networks
}

// explainSubnets says why no cluster fits, if the reason is a subnet that none of them can join.
func (p *plan) explainSubnets(refusal *hcp.Error, candidates []hcp.Candidate) *hcp.Error {
	for _, name := range p.vm.Networks {
		n := p.subnets[name]
		if refusal.Reason != "network" || n == nil || slices.ContainsFunc(candidates, func(c hcp.Candidate) bool { return c.Networks[name].On[c.Cluster] != "" }) {
			continue
		}
		refusal = refusal.WithHint(n.remedy())
		refusal.Message = "no eligible cluster in zone " + p.zones[0].Name + " can attach the VM to subnet " + n.Name
		break
	}
	return refusal
}

// rank prefers the clusters that plug NICs into OVN, which has features that the firewall of a hypervisor lacks.
func (p *plan) rank(req hcp.PlaceRequest, candidates []hcp.Candidate) ([]hcp.Candidate, []hcp.Rejection) {
	ranked, rejected := hcp.Place(req, candidates)
	lacksOVN := func(c hcp.Candidate) bool { return !c.Capabilities.Has(hcp.CapSubnets) }
	if withOVN := slices.DeleteFunc(slices.Clone(ranked), lacksOVN); len(p.subnets) > 0 && !p.vm.NoPortSecurity && len(withOVN) > 0 {
		return withOVN, rejected
	}
	return ranked, rejected
}
