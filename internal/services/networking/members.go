package networking

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// Providers is the registry of providers.
type Providers interface {
	Use(context.Context, backend.Service) (backend.Backend, error)
}

// MemberHealth is the health of one member on one listener.
type MemberHealth struct {
	VM       hcp.VMID
	Name     string
	Address  netip.Addr // invalid if the state is network.Detached
	Listener network.Listener
	network.Health
}

// HealthOfMembers returns all members of a load balancer, in the order of its listeners and then of their names. If the
// provider cannot be asked, that is no error, and the health of the running members is unknown.
func HealthOfMembers(ctx context.Context, r netsync.Reader, providers Providers, o LoadBalancer) (all []MemberHealth, _ error) {
	listeners, err := o.Spec.ParseListeners()
	if err != nil {
		return nil, err
	}
	subnet, err := Get[SubnetSpec, SubnetStatus](ctx, r.Store, o.Project, KindSubnet, o.Spec.Subnet)
	if err != nil {
		return nil, err
	}
	vms, err := memberVMs(ctx, r, o, subnet)
	if err != nil || len(vms) == 0 {
		return nil, err
	}
	withheld, err := netsync.WithheldOf(ctx, r.Store, o.Project, KindLoadBalancer)
	if err != nil {
		return nil, err
	}
	facts := healthFacts{withheld: withheld[o.ID].Permissions, hasChecks: !o.Spec.NoHealthChecks}
	running := network.LoadBalancer{ID: o.ID, Addresses: []netip.Addr{o.Status.IP()}, Listeners: listeners}
	for _, vm := range vms {
		if vm.Address.IsValid() && vm.power == hcp.PowerRunning {
			running.Members = append(running.Members, vm.Member)
		}
	}
	facts.observed, facts.failure = askHealth(ctx, providers, running)
	for _, l := range listeners {
		for _, vm := range vms {
			all = append(all, MemberHealth{VM: vm.id, Name: vm.name, Address: vm.Address, Listener: l, Health: facts.healthOf(vm, l)})
		}
	}
	return all, nil
}

// memberVM is a member, or else a VM in LoadBalancerSpec.VMs that has no address in the VPC.
type memberVM struct {
	network.Member
	id    hcp.VMID
	name  string
	power hcp.Power
}

func memberVMs(ctx context.Context, r netsync.Reader, o LoadBalancer, subnet Subnet) (vms []memberVM, _ error) {
	candidates, err := candidatesOf(ctx, r, o)
	if err != nil {
		return nil, err
	}
	for _, known := range candidates {
		vm := known.VM
		nics, err := NICsOf(ctx, r.Store, vm)
		if err != nil {
			return nil, err
		}
		m, isMember := nics.Member(subnet.Spec.VPC, subnet.Spec.CIDRs()[0].Addr().Is4())
		if isMember || vm.Holding && slices.Contains(o.Spec.VMs, string(vm.ID)) {
			vms = append(vms, memberVM{m, vm.ID, vm.Name, vm.Power})
		}
	}
	slices.SortFunc(vms, func(a, b memberVM) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.id, b.id)) })
	return slices.Compact(vms), nil
}

func askHealth(ctx context.Context, providers Providers, o network.LoadBalancer) (map[network.Target]network.Health, error) {
	provider, err := providers.Use(ctx, network.Service)
	if err != nil {
		return nil, err
	}
	reader, canRead := provider.(network.HealthReader)
	if !canRead {
		return nil, hcp.Errorf(hcp.CodeFeatureNotSupported, "", "the network provider does not report the health of members")
	}
	return reader.Health(ctx, o)
}

// healthFacts is what decides the health of a load balancer's members.
type healthFacts struct {
	withheld  []string
	hasChecks bool
	observed  map[network.Target]network.Health
	failure   error // why nothing was observed
}

func (f healthFacts) healthOf(vm memberVM, l network.Listener) network.Health {
	observed, isObserved := f.observed[l.Target(vm.Address)]
	switch {
	case !vm.Address.IsValid():
		return network.Health{State: network.Detached, Reason: "the VM has no IP address of the load balancer's version in its VPC"}
	case slices.Contains(f.withheld, vm.Permission()) || slices.Contains(f.withheld, l.Permission()):
		return network.Health{State: network.Withheld, Reason: "the member or the listener may have been removed after the restored backup"}
	case vm.power != hcp.PowerRunning:
		return network.Health{State: network.Stopped, Reason: "the VM is not running"}
	case f.failure != nil:
		return network.Health{State: network.HealthUnknown, Reason: hcp.AsError(f.failure).Message}
	case !isObserved:
		return network.Health{State: network.Pending, Reason: "the network provider does not have the member yet"}
	case observed.State == network.Unchecked && f.hasChecks:
		observed.Reason = "health checks are off while a member is on a VLAN"
	case observed.State == network.Unchecked:
		observed.Reason = "health checks are turned off"
	}
	return observed
}
