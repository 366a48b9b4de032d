package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// ListIPPools lists the pools that the project's public IP addresses can come from.
func (p *Project) ListIPPools(ctx context.Context) (v1.Page[v1.IPPool], error) {
	return get[v1.Page[v1.IPPool]](ctx, p.c, p.path+"/ip-pools", nil)
}

// GetIPPool returns an IP pool, given its name, ID or LRN.
func (p *Project) GetIPPool(ctx context.Context, pool string) (v1.IPPool, error) {
	return get[v1.IPPool](ctx, p.c, p.path+"/ip-pools/"+escape(pool), nil)
}

// ListIPPools lists the IP pools with their ranges.
func (o *Ops) ListIPPools(ctx context.Context) (v1.Page[v1.OpsIPPool], error) {
	return get[v1.Page[v1.OpsIPPool]](ctx, o.c, ops+"/ip-pools", nil)
}

// GetIPPool returns an IP pool, given its name, ID or LRN.
func (o *Ops) GetIPPool(ctx context.Context, pool string) (v1.OpsIPPool, error) {
	return get[v1.OpsIPPool](ctx, o.c, ipPoolPath(pool), nil)
}

// CreateIPPool creates a pool of public IP addresses.
func (o *Ops) CreateIPPool(ctx context.Context, in v1.CreateIPPool, opts ...CallOption) (v1.OpsIPPool, error) {
	return mutate[v1.OpsIPPool](ctx, o.c, http.MethodPost, ops+"/ip-pools", in, opts)
}

// UpdateIPPool changes the range of a pool, its projects, or whether it is the default.
func (o *Ops) UpdateIPPool(ctx context.Context, pool string, in v1.UpdateIPPool, opts ...CallOption) (v1.OpsIPPool, error) {
	return mutate[v1.OpsIPPool](ctx, o.c, http.MethodPatch, ipPoolPath(pool), in, opts)
}

// IPPoolAddresses lists the addresses of a pool that are in use.
func (o *Ops) IPPoolAddresses(ctx context.Context, pool string) (v1.Page[v1.IPPoolAddress], error) {
	return get[v1.Page[v1.IPPoolAddress]](ctx, o.c, ipPoolPath(pool)+"/addresses", nil)
}

// GetIPPoolAddress returns the holder of an address that is in use.
func (o *Ops) GetIPPoolAddress(ctx context.Context, pool, address string) (v1.IPPoolAddress, error) {
	return get[v1.IPPoolAddress](ctx, o.c, ipPoolPath(pool)+"/addresses/"+escape(address), nil)
}

// DeleteIPPool deletes a pool that has no address in use.
func (o *Ops) DeleteIPPool(ctx context.Context, pool string, opts ...CallOption) error {
	return remove(ctx, o.c, ipPoolPath(pool), opts)
}

func ipPoolPath(pool string) string { return ops + "/ip-pools/" + escape(pool) }
