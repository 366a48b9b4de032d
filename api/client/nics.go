package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// AddNIC attaches a VM to another network.
func (p *Project) AddNIC(ctx context.Context, vm string, in v1.AddNIC, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodPost, "/vms/"+escape(vm)+"/nics", in, opts)
}

// RemoveNIC removes the NIC with that network name, subnet or MAC address.
func (p *Project) RemoveNIC(ctx context.Context, vm, nic string, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodDelete, "/vms/"+escape(vm)+"/nics/"+escape(nic), nil, opts)
}

// SetSecurityGroups replaces the security groups of a VM. No groups remove all.
func (p *Project) SetSecurityGroups(ctx context.Context, vm string, groups []string, opts ...CallOption) (Accepted, error) {
	in := v1.SetSecurityGroups{SecurityGroups: append([]string{}, groups...)}
	return p.command(ctx, http.MethodPut, "/vms/"+escape(vm)+"/security-groups", in, opts)
}

// EffectiveRules returns the security group rules that apply to each NIC of a VM.
func (p *Project) EffectiveRules(ctx context.Context, vm string) (v1.EffectiveRules, error) {
	return get[v1.EffectiveRules](ctx, p.c, p.path+"/vms/"+escape(vm)+"/effective-rules", nil)
}
