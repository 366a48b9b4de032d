package admission

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/canonical"
)

// checkNetworks resolves the networks of a create in each zone where it may go.
func (s *Service) checkNetworks(ctx context.Context, p *plan) error {
	names := slices.Clone(p.vm.Networks)
	p.vm.Networks = names
	for i := range names {
		names[i] = norm.NFC.String(names[i])
		if slices.Contains(names[:i], names[i]) {
			return repeatedNetwork()
		}
	}
	aliases, err := s.resolveSubnets(ctx, p)
	if err != nil {
		return err
	}
	addresses := map[string]string{}
	for name, address := range p.in.Addresses {
		name = norm.NFC.String(name)
		name = cmp.Or(aliases[name], name)
		if !slices.Contains(names, name) {
			return hcp.InvalidField("/addresses", "unknown_network", "an IP address was given for a network that the VM is not attached to")
		}
		if _, repeated := addresses[name]; repeated {
			return hcp.InvalidField("/addresses", "repeated", "network "+name+" is listed twice; give one address per network")
		}
		addresses[name] = address
	}
	p.in.Addresses = addresses
	if len(names) == 0 {
		return nil
	}
	rows, err := s.Catalog.NetworksOf(ctx, p.vm.Project)
	if err != nil {
		return err
	}
	p.networks = map[hcp.ZoneID]map[string]hcp.Network{}
	if err := p.addSubnets(); err != nil {
		return err
	}
	known := map[string]bool{}
	var wrong error
	for _, r := range rows {
		n := r.Value
		if !slices.ContainsFunc(p.zones, func(z hcp.Zone) bool { return z.ID == n.Zone }) || !slices.Contains(names, n.Name) || p.subnets[n.Name] != nil {
			continue
		}
		known[n.Name] = true
		if p.in.Addresses[n.Name] == hcp.AutoAddress && n.AllocationRange == "" {
			wrong = n.NoAddress()
			continue
		}
		if _, err := n.Card(p.vm.ID, 0, "", p.addressIn(n.Name, n)); err != nil {
			wrong = err // in another zone it may be one of the network
			continue
		}
		if p.networks[n.Zone] == nil {
			p.networks[n.Zone] = map[string]hcp.Network{}
		}
		p.networks[n.Zone][n.Name] = n
	}
	for _, name := range names {
		if !known[name] && p.subnets[name] == nil {
			e := *hcp.NotFound("network")
			e.Fields = []hcp.FieldError{{Pointer: "/networks", Reason: e.Reason, Detail: "the zone has no network with this name"}}
			return &e
		}
	}
	for _, ofZone := range p.networks {
		if len(ofZone) == len(names) {
			return nil
		}
	}
	return wrong
}

// addressIn returns the static IP requested on the network, in the form in which it is reserved there.
func (p *plan) addressIn(name string, n hcp.Network) string {
	if p.in.Addresses[name] == hcp.AutoAddress {
		return p.allocated[n.ID]
	}
	return canonical.IPIn(n.CIDR, p.in.Addresses[name])
}

func repeatedNetwork() error {
	return hcp.InvalidField("/networks", "repeated", "a VM can have only one NIC per network")
}
