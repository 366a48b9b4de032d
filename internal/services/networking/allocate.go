package networking

import (
	"context"
	"hash/crc32"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// allocate reserves the lowest free address of a network for a resource, and returns it, or an empty string if there is
// none. After each lost race it chooses among more addresses, so that concurrent requests spread out.
func allocate(ctx context.Context, env kind.Env, n hcp.Network, id string) (string, error) {
	used, err := env.Store.AddressesOf(ctx, n.ID, "")
	free := n.FreeAddresses(used, 1<<min(3*env.RacesLost, 9))
	if err != nil || len(free) == 0 {
		return "", err
	}
	ip := free[crc32.ChecksumIEEE([]byte(id))%uint32(len(free))]
	env.HoldAddress(n.ID, ip)
	return ip, nil
}

// isAssignable reports whether an address is one that allocate could return.
func isAssignable(n hcp.Network, address string) bool {
	ip, _ := netip.ParseAddr(address)
	first, last := n.AllocationRange.Bounds()
	n.AllocationRange = hcp.AddressRange(address + "-" + address)
	return !ip.Less(first) && !last.Less(ip) && len(n.FreeAddresses(nil, 1)) == 1
}

// reserve reserves the address that a resource asks for.
func reserve(ctx context.Context, env kind.Env, n hcp.Network, address string) error {
	used, err := env.Store.AddressesOf(ctx, n.ID, address)
	if len(used) > 0 {
		return conflict("/address", "address_in_use", "the IP address is already in use", "choose another address, or omit it to get a free one")
	}
	env.HoldAddress(n.ID, address)
	return err
}

// Pools returns the IP pools in the order of their names.
func Pools(ctx context.Context, store persistence.Catalogue) ([]network.Pool, error) {
	return persistence.ReadRecords[network.Pool](ctx, store, persistence.RecordIPPool, "")
}

// poolsOf returns the pools that a project can use, in the order in which they are tried.
func poolsOf(ctx context.Context, store persistence.Catalogue, project hcp.ProjectID) ([]network.Pool, error) {
	all, err := Pools(ctx, store)
	return network.PoolsOf(project, all), err
}

func ofVersion(pools []network.Pool, is4 bool) []network.Pool {
	return slices.DeleteFunc(slices.Clone(pools), func(p network.Pool) bool { return p.Is4() != is4 })
}

// allocatePublic reserves an address in the first pool that has one.
func allocatePublic(ctx context.Context, env kind.Env, pools []network.Pool, id, hint string) (string, error) {
	for _, p := range pools {
		if ip, err := allocate(ctx, env, p.Network(), id); ip != "" || err != nil {
			return ip, err
		}
	}
	return "", hcp.Errorf(hcp.CodeNoCapacity, hcp.ReasonAddressesExhausted, "the IP pool has no free public address").WithHint(hint)
}
