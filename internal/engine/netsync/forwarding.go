package netsync

import (
	"context"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// floatingIP returns an object only for one that forwards to a VM. One of a load balancer is part of that object.
func (r reader) floatingIP(ctx context.Context, id string) (backend.Object, error) {
	o, isWanted, err := load[networking.FloatingIPSpec, networking.FloatingIPStatus](ctx, r, id)
	if !isWanted || o.Spec.VM == "" {
		return nil, err
	}
	known, err := r.vm(ctx, o.Spec.VM)
	if err != nil {
		return nil, err
	}
	nics, err := networking.NICsOf(ctx, r.store, known.VM)
	nic, target, isAttached := nics.First("", o.Status.IP().Is4())
	if !isAttached {
		return nil, err
	}
	vpc, _, err := load[networking.VPCSpec, networking.VPCStatus](ctx, r, nic.VPC)
	if !vpc.Status.IsPublic(o.Status.IP().Is4()) {
		return nil, err
	}
	return network.FloatingIP{ID: id, VPC: nic.VPC, Address: o.Status.IP(), Target: target.Addr()}, nil
}

// holdersOfAddress returns all that may have had a floating IP, whose former target is not stored, and then its new
// target. In this order, two routers never answer for the address at once.
func (r reader) holdersOfAddress(ctx context.Context, id string) ([]string, error) {
	o, _, err := load[networking.FloatingIPSpec, networking.FloatingIPStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	ids, err := r.idsOfKind(ctx, o.Project, networking.KindLoadBalancer)
	ids = append(slices.DeleteFunc(ids, func(other string) bool { return other == o.Spec.LoadBalancer }), id)
	if o.Spec.LoadBalancer != "" {
		ids = append(ids, o.Spec.LoadBalancer)
	}
	return ids, err
}

func (r reader) loadBalancer(ctx context.Context, id string) (backend.Object, error) {
	o, isWanted, err := load[networking.LoadBalancerSpec, networking.LoadBalancerStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	subnet, _, err := load[networking.SubnetSpec, networking.SubnetStatus](ctx, r, o.Spec.Subnet)
	if err != nil {
		return nil, err
	}
	balancer := network.LoadBalancer{ID: id, VPC: subnet.Spec.VPC, Addresses: []netip.Addr{o.Status.IP()}}
	if !o.Spec.NoHealthChecks {
		balancer.HealthInterval, balancer.HealthFailures = o.Spec.HealthInterval, o.Spec.HealthFailures
	}
	if balancer.Listeners, err = o.Spec.ParseListeners(); err != nil {
		return nil, err
	}
	if balancer.Members, err = r.members(ctx, o, balancer.VPC, false); err != nil {
		return nil, err
	}
	floating, err := referring[networking.FloatingIPSpec, networking.FloatingIPStatus](ctx, r, o.Project, id, networking.KindFloatingIP)
	for _, f := range floating {
		balancer.Addresses = append(balancer.Addresses, f.Status.IP())
	}
	return balancer, err
}

// memberPermissions includes the stopped VMs of a load balancer, so that a start does not bring a withheld member back.
func (r reader) memberPermissions(ctx context.Context, id string) (permissions []string, _ error) {
	o, isWanted, err := load[networking.LoadBalancerSpec, networking.LoadBalancerStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	subnet, _, err := load[networking.SubnetSpec, networking.SubnetStatus](ctx, r, o.Spec.Subnet)
	if err != nil {
		return nil, err
	}
	members, err := r.members(ctx, o, subnet.Spec.VPC, true)
	for _, m := range members {
		permissions = append(permissions, m.Permission())
	}
	return permissions, err
}

// members returns those of a load balancer's VMs that run, or ran when their hypervisor last responded, or else all.
func (r reader) members(ctx context.Context, o networking.LoadBalancer, vpc string, all bool) (members []network.Member, err error) {
	var vms []hcp.Known
	if len(o.Spec.Selector) > 0 {
		vms, err = allPages(vmPosition, func(p persistence.Page) ([]hcp.Known, error) {
			return r.store.ListVMs(ctx, persistence.VMFilter{Project: o.Project, Labels: o.Spec.Selector, Page: p})
		})
	}
	for i := 0; err == nil && i < len(o.Spec.VMs); i++ {
		var known hcp.Known
		known, err = r.vm(ctx, o.Spec.VMs[i])
		vms = append(vms, known)
	}
	if err != nil {
		return nil, err
	}
	for _, known := range vms {
		nics, err := networking.NICsOf(ctx, r.store, known.VM)
		if err != nil {
			return nil, err
		}
		if m, isMember := nics.Member(vpc, o.Status.IP().Is4()); isMember && (all || known.VM.Power == hcp.PowerRunning) {
			members = append(members, m)
		}
	}
	slices.SortFunc(members, func(a, b network.Member) int { return a.Address.Compare(b.Address) })
	return slices.Compact(members), nil
}
