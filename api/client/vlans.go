package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// ListVLANMappings lists the subnets that are mapped to a VLAN.
func (o *Ops) ListVLANMappings(ctx context.Context) (v1.Page[v1.VLANMapping], error) {
	return get[v1.Page[v1.VLANMapping]](ctx, o.c, ops+"/vlans", nil)
}

// GetVLANMapping returns the mapping of a subnet, given its ID, its LRN or PROJECT/NAME.
func (o *Ops) GetVLANMapping(ctx context.Context, subnet string) (v1.VLANMapping, error) {
	return get[v1.VLANMapping](ctx, o.c, vlanPath(subnet), nil)
}

// SetVLANMapping creates or replaces the mapping of a subnet.
func (o *Ops) SetVLANMapping(ctx context.Context, subnet string, in v1.SetVLANMapping, opts ...CallOption) (v1.VLANMapping, error) {
	return mutate[v1.VLANMapping](ctx, o.c, http.MethodPut, vlanPath(subnet), in, opts)
}

// DeleteVLANMapping removes a mapping that no VM uses.
func (o *Ops) DeleteVLANMapping(ctx context.Context, subnet string, opts ...CallOption) error {
	return remove(ctx, o.c, vlanPath(subnet), opts)
}

func vlanPath(subnet string) string { return ops + "/vlans/" + escape(subnet) }
