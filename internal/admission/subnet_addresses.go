package admission

import (
	"context"
	"net/netip"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/kinds/networking"
)

const (
	// maxProbes is how many addresses are looked up one by one. Other nodes and load balancers take some in between.
	maxProbes = 8
	// maxCursors bounds the memory for subnets that are gone. A lost cursor costs one read of a subnet's addresses.
	maxCursors = 10000
)

// cursors has the address that this node last proposed on each subnet. Concurrent requests thus get different
// addresses without waiting for each other, and a freed address is not given out again at once.
type cursors struct {
	mu   sync.Mutex
	last map[hcp.NetworkID]netip.Addr
}

// next returns the first address after the cursor that is not used, and moves the cursor there. It wraps around, and
// returns an empty string if all are used.
func (c *cursors) next(n hcp.Network, used []hcp.AddressUse) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var free []string
	if last, has := c.last[n.ID]; has {
		rest := n
		_, end := n.AllocationRange.Bounds()
		rest.AllocationRange = hcp.AddressRange(last.Next().String() + "-" + end.String())
		free = rest.FreeAddresses(used, 1)
	}
	if len(free) == 0 {
		if free = n.FreeAddresses(used, 1); len(free) == 0 {
			return ""
		}
	}
	if c.last == nil || len(c.last) >= maxCursors {
		c.last = map[hcp.NetworkID]netip.Addr{}
	}
	c.last[n.ID] = netip.MustParseAddr(free[0])
	return free[0]
}

// nextSubnetAddress proposes a free address. It reads all addresses of the subnet only if its probes find none.
func (s *Service) nextSubnetAddress(ctx context.Context, a *Attempt, n hcp.Network) (string, error) {
	if a.DryRun { // It must count the VMs ahead of it, and leave the cursor alone.
		ip, err := s.nextAddress(ctx, n, a.Ahead, 0)
		if hcp.IsCode(err, hcp.CodeNoCapacity) {
			err = networking.SubnetFull(n.Name)
		}
		return ip, err
	}
	for range maxProbes {
		ip := s.cursors.next(n, nil)
		if ip == "" {
			break
		}
		if used, err := s.Store.AddressesOf(ctx, n.ID, ip); err != nil || len(used) == 0 {
			return ip, err
		}
	}
	used, err := s.Store.AddressesOf(ctx, n.ID, "")
	if err != nil {
		return "", err
	}
	if ip := s.cursors.next(n, used); ip != "" {
		return ip, nil
	}
	return "", networking.SubnetFull(n.Name)
}
