package admission

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// awaitNetworks waits until no other request of this node allocates an address on these networks. Between nodes, the
// commit decides. A request takes these turns before any other, so that none can wait for each other.
func (s *Service) awaitNetworks(ctx context.Context, names []string) (leave func(), err error) {
	var leaves []func()
	leave = func() {
		for _, one := range leaves {
			one()
		}
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		one, err := s.awaitTurn(ctx, "addresses of "+name, "an IP address on network "+name)
		if err != nil {
			leave()
			return nil, err
		}
		leaves = append(leaves, one)
	}
	return leave, nil
}

// nextAddress proposes the lowest free address after those that the VMs ahead in a dry run would take. A request that
// has lost races to other nodes looks further up each time, because it would otherwise keep losing to a faster one.
func (s *Service) nextAddress(ctx context.Context, n hcp.Network, ahead, racesLost int) (string, error) {
	used, err := s.Store.AddressesOf(ctx, n.ID, "")
	if err != nil {
		return "", err
	}
	free := n.FreeAddresses(used, ahead+1<<min(racesLost, 8))
	if len(free) <= ahead {
		return "", n.NoAddress()
	}
	return free[len(free)-1], nil
}

// proposeAddress returns a free address of a network or subnet. The commit decides who gets it.
func (s *Service) proposeAddress(ctx context.Context, a *Attempt, n hcp.Network, racesLost int) (string, error) {
	if (hcp.NIC{Network: n.ID}).IsOnSubnet() {
		return s.nextSubnetAddress(ctx, a, n)
	}
	return s.nextAddress(ctx, n, a.Ahead, racesLost)
}

func isAddressTaken(err error) bool { return hcp.AsError(err).Reason == hcp.AddressTaken().Reason }

// autoNetworks names the networks on which the create asks HCP to choose the address.
func (p *plan) autoNetworks() []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(p.in.Addresses)), func(name string) bool { return p.in.Addresses[name] != hcp.AutoAddress })
}

// allocate proposes the automatic addresses in each zone, and rules out a zone that has none left.
func (s *Service) allocate(ctx context.Context, p *plan) (refusal error) {
	names := p.autoNetworks()
	if len(names) == 0 {
		return nil
	}
	p.allocated = map[hcp.NetworkID]string{}
	for zone, networks := range p.networks {
		if len(networks) < len(p.vm.Networks) {
			delete(p.networks, zone)
			continue
		}
		for _, name := range names {
			ip, err := s.proposeAddress(ctx, p.Attempt, networks[name], p.racesLost)
			if err != nil {
				refusal = err
				delete(p.networks, zone)
				break
			}
			p.allocated[networks[name].ID] = ip
		}
	}
	if len(p.networks) > 0 {
		return nil
	}
	return refusal
}

// lostAddress reports whether another node took an address that was proposed for the create.
func (s *Service) lostAddress(ctx context.Context, p *plan, refusal error) bool {
	if !isAddressTaken(refusal) {
		return false
	}
	for network, ip := range p.allocated {
		if uses, err := s.Store.AddressesOf(ctx, network, ip); err == nil && len(uses) > 0 {
			return true
		}
	}
	return len(p.allocated) > 0 && len(p.autoNetworks()) == len(p.in.Addresses) // The other VM may be gone already.
}
