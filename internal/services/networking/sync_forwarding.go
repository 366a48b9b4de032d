package networking

import (
	"context"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// deriveFloatingIP returns an object for one that forwards to a VM or a virtual IP. One of a load balancer is part of that object.
func deriveFloatingIP(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[FloatingIPSpec, FloatingIPStatus](ctx, r, id)
	if isWanted && o.Spec.VirtualIP != "" {
		return forwardToVirtualIP(ctx, r, o)
	} else if !isWanted || o.Spec.VM == "" {
		return nil, err
	}
	known, err := r.VM(ctx, o.Spec.VM)
	if err != nil {
		return nil, err
	}
	nics, err := NICsOf(ctx, r.Store, known.VM)
	nic, target, isAttached := nics.First("", o.Status.IP().Is4())
	if !isAttached {
		return nil, err
	}
	vpc, _, err := netsync.Load[VPCSpec, VPCStatus](ctx, r, nic.VPC)
	if !vpc.Status.IsPublic(o.Status.IP().Is4()) {
		return nil, err
	}
	return forward(ctx, r, o, nic.VPC, target.Addr())
}

// DiagnoseFloatingIP finds one that is attached to a VM and forwards nothing.
func DiagnoseFloatingIP(ctx context.Context, o FloatingIP, s kind.Sight) ([]hcp.Condition, error) {
	if o.Spec.VM == "" {
		return nil, nil
	}
	if forwarding, err := deriveFloatingIP(ctx, netsync.Reader{Store: s.Store}, o.ID); err != nil || forwarding != nil {
		return nil, err
	}
	const message = "it forwards nothing, because its VM is deleted or has no NIC in a VPC with a public address"
	return []hcp.Condition{{Type: "not_serving", Reason: "no_address", Message: message, Since: o.UpdatedAt}}, nil
}

func forward(ctx context.Context, r netsync.Reader, o FloatingIP, vpc string, target netip.Addr) (backend.Object, error) {
	keeps, err := keepsFlows(ctx, r)
	return network.FloatingIP{ID: o.ID, VPC: vpc, Address: o.Status.IP(), Target: target, KeepsFlows: keeps}, err
}

func keepsFlows(ctx context.Context, r netsync.Reader) (bool, error) {
	installation, _, err := persistence.ReadInstallation(ctx, r.Store)
	return !installation.FormatEnabled(hcp.FormatFlowFlush), err
}

// holdersOfAddress returns all that may have had a floating IP, whose former target is not stored, and then its new
// target. In this order, two routers never answer for the address at once.
func holdersOfAddress(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[FloatingIPSpec, FloatingIPStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	ids, err := r.IDsOfKind(ctx, o.Project, KindLoadBalancer)
	ids = append(slices.DeleteFunc(ids, func(other string) bool { return other == o.Spec.LoadBalancer }), id)
	if o.Spec.LoadBalancer != "" {
		ids = append(ids, o.Spec.LoadBalancer)
	}
	return ids, err
}

func deriveLoadBalancer(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[LoadBalancerSpec, LoadBalancerStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	subnet, _, err := netsync.Load[SubnetSpec, SubnetStatus](ctx, r, o.Spec.Subnet)
	if err != nil {
		return nil, err
	}
	balancer := network.LoadBalancer{ID: id, VPC: subnet.Spec.VPC, Addresses: []netip.Addr{o.Status.IP()}}
	if balancer.KeepsFlows, err = keepsFlows(ctx, r); err != nil {
		return nil, err
	}
	if !o.Spec.NoHealthChecks {
		balancer.HealthInterval, balancer.HealthFailures = o.Spec.HealthInterval, o.Spec.HealthFailures
	}
	if balancer.Listeners, err = o.Spec.ParseListeners(); err != nil {
		return nil, err
	}
	if balancer.Members, err = membersOf(ctx, r, o, balancer.VPC, false); err != nil {
		return nil, err
	}
	floating, err := netsync.Referring[FloatingIPSpec, FloatingIPStatus](ctx, r, o.Project, id, KindFloatingIP)
	for _, f := range floating {
		balancer.Addresses = append(balancer.Addresses, f.Status.IP())
	}
	return balancer, err
}

// peersOfLoadBalancer returns the VPCs that are connected to its own. The host of a client chooses the member.
func peersOfLoadBalancer(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[LoadBalancerSpec, LoadBalancerStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	subnet, _, err := netsync.Load[SubnetSpec, SubnetStatus](ctx, r, o.Spec.Subnet)
	if subnet.ID == "" {
		return nil, err
	}
	return peersOf(ctx, r, subnet)
}

func selectorOf(r resource.Resource) (map[string]string, error) {
	o, err := kind.Decode[LoadBalancerSpec, LoadBalancerStatus](r)
	return o.Spec.Selector, err
}

// memberPermissions includes the stopped VMs of a load balancer, so that a start does not bring a withheld member back.
func memberPermissions(ctx context.Context, r netsync.Reader, id string) (permissions []string, _ error) {
	o, isWanted, err := netsync.Load[LoadBalancerSpec, LoadBalancerStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	subnet, _, err := netsync.Load[SubnetSpec, SubnetStatus](ctx, r, o.Spec.Subnet)
	if err != nil {
		return nil, err
	}
	members, err := membersOf(ctx, r, o, subnet.Spec.VPC, true)
	for _, m := range members {
		permissions = append(permissions, m.Permission())
	}
	return permissions, err
}

// membersOf returns those of a load balancer's VMs that run, or ran when their hypervisor last responded, or else all.
func membersOf(ctx context.Context, r netsync.Reader, o LoadBalancer, vpc string, all bool) (members []network.Member, err error) {
	vms, err := candidatesOf(ctx, r, o)
	if err != nil {
		return nil, err
	}
	for _, known := range vms {
		nics, err := NICsOf(ctx, r.Store, known.VM)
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

// candidatesOf returns the VMs that a load balancer selects or names. One can be there twice, and is zero if it is gone.
func candidatesOf(ctx context.Context, r netsync.Reader, o LoadBalancer) (vms []hcp.Known, err error) {
	if len(o.Spec.Selector) > 0 {
		vms, err = r.VMs(ctx, persistence.VMFilter{Project: o.Project, Labels: o.Spec.Selector})
	}
	for i := 0; err == nil && i < len(o.Spec.VMs); i++ {
		var known hcp.Known
		known, err = r.VM(ctx, o.Spec.VMs[i])
		vms = append(vms, known)
	}
	return vms, err
}
