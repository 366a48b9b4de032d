package admission

import (
	"context"
	"net/netip"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

const (
	// maxProbes is how many addresses are looked up one by one. Other nodes and load balancers take some in between.
	maxProbes = 8
	// maxCursors bounds the memory for subnets that are gone. A lost cursor costs one read of a subnet's addresses.
	maxCursors = 4096
	// maxAhead is how many free addresses such a read keeps.
	maxAhead = 256
)

// cursors has this node's position on each subnet. Concurrent requests thus get different addresses without waiting for
// each other, and a freed address is not given out again at once.
type cursors struct {
	mu  sync.Mutex
	all map[hcp.NetworkID]cursor
}

type cursor struct {
	last  netip.Addr // proposed
	ahead []string   // free when all addresses were last read
}

// next proposes the next address, or an empty string if there is none. Given all used addresses, it skips those and
// remembers the gaps, so that a fragmented subnet need not be read for each VM.
func (c *cursors) next(n hcp.Network, used []hcp.AddressUse) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.all[n.ID]
	if used != nil {
		at.ahead = freeAfter(n, at.last, used, maxAhead)
	} else if len(at.ahead) == 0 {
		at.ahead = freeAfter(n, at.last, nil, 1)
	}
	if len(at.ahead) == 0 {
		return ""
	}
	if c.all == nil || len(c.all) >= maxCursors {
		c.all = map[hcp.NetworkID]cursor{}
	}
	c.all[n.ID] = cursor{netip.MustParseAddr(at.ahead[0]), at.ahead[1:]}
	return at.ahead[0]
}

// freeAfter returns free addresses above last, or the lowest ones if there are none.
func freeAfter(n hcp.Network, last netip.Addr, used []hcp.AddressUse, limit int) []string {
	rest := n
	_, end := n.AllocationRange.Bounds()
	rest.AllocationRange = hcp.AddressRange(last.Next().String() + "-" + end.String())
	if free := rest.FreeAddresses(used, limit); len(free) > 0 {
		return free
	}
	return n.FreeAddresses(used, limit)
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
