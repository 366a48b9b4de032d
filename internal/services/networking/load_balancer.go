package networking

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// LoadBalancerSpec is what users set.
type LoadBalancerSpec struct {
	Subnet         string            `json:"subnet" ref:"subnet" edge:"connected_to" kind:"immutable" doc:"The subnet that its IP address is from. Members can be on any subnet of that VPC"`
	Address        string            `json:"address,omitempty" kind:"immutable" assigned_in:"ip_address" maxLength:"64" doc:"The IP address to use in the subnet's cidr. If omitted, HCP chooses one"`
	Listeners      []string          `json:"listeners" kind:"column" minItems:"1" maxItems:"32" doc:"The ports to forward, as PROTOCOL/PORT or PROTOCOL/PORT:MEMBER_PORT, such as tcp/80:8080 or udp/53"`
	VMs            []string          `json:"vms,omitempty" ref:"vm" edge:"connected_to" maxItems:"256" doc:"The VMs that are members"`
	Selector       map[string]string `json:"selector,omitempty" doc:"The VMs of the VPC that have all of these labels are members too"`
	NoHealthChecks bool              `json:"no_health_checks,omitempty" doc:"Send connections to every running member without checking it"`
	HealthInterval int               `json:"health_interval_s,omitempty" kind:"default=5" minimum:"0" maximum:"3600" doc:"The seconds between two health checks of a member. Defaults to 5"`
	HealthFailures int               `json:"health_failures,omitempty" kind:"default=2" minimum:"0" maximum:"100" doc:"How many checks in a row must fail before a member gets no new connections. Defaults to 2"`
}

// LoadBalancerStatus is what HCP sets.
type LoadBalancerStatus struct {
	IPAddress string `json:"ip_address,omitempty" kind:"immutable,column" doc:"Its IP address in the subnet"`
}

// LoadBalancer is a resource of its kind.
type LoadBalancer = kind.Object[LoadBalancerSpec, LoadBalancerStatus]

// LoadBalancerKind returns the kind.
func LoadBalancerKind() kind.Kind {
	return define("load_balancers", kind.Definition[LoadBalancerSpec, LoadBalancerStatus]{
		Name: KindLoadBalancer, DefaultLimit: 50,
		Summary: "A load balancer spreads TCP and UDP connections over the healthy VMs among its members",
		Example: LoadBalancerSpec{Subnet: "web", Listeners: []string{"tcp/80"}, Selector: map[string]string{"role": "web"}},
		Admit:   admitLoadBalancer,
		Prepare: placeLoadBalancer,
		Observe: observeLoadBalancer,
		Reads: []kind.Read[LoadBalancerSpec, LoadBalancerStatus]{
			kind.ReadOf("members", "List the members of a load balancer with their health", readMembers),
		},
	})
}

// ParseListeners returns the listeners as a provider takes them.
func (s LoadBalancerSpec) ParseListeners() (listeners []network.Listener, err error) {
	for _, text := range s.Listeners {
		protocol, ports, _ := strings.Cut(strings.ToLower(text), "/")
		port, memberPort, isMapped := strings.Cut(ports, ":")
		if !isMapped {
			memberPort = port
		}
		l := network.Listener{Protocol: protocol, Port: parsePort(port), MemberPort: parsePort(memberPort)}
		if protocol != "tcp" && protocol != "udp" || l.Port == 0 || l.MemberPort == 0 {
			return nil, hcp.InvalidField("/listeners", "invalid_listener", "each listener must have a form such as tcp/80, udp/53 or tcp/80:8080, with ports from 1 to 65535")
		}
		if slices.ContainsFunc(listeners, func(other network.Listener) bool { return other.Protocol == l.Protocol && other.Port == l.Port }) {
			return nil, hcp.InvalidField("/listeners", "repeated", fmt.Sprintf("there are two listeners for %s/%d", l.Protocol, l.Port))
		}
		listeners = append(listeners, l)
	}
	if len(listeners) == 0 {
		return nil, hcp.InvalidField("/listeners", "required", "a load balancer needs a listener, such as tcp/80")
	}
	return listeners, nil
}

func admitLoadBalancer(o *LoadBalancer) error {
	for i, text := range o.Spec.Listeners { // Docker and firewalld write 80/tcp.
		if ports, protocol, _ := strings.Cut(strings.ToLower(text), "/"); protocol == "tcp" || protocol == "udp" {
			o.Spec.Listeners[i] = protocol + "/" + ports
		}
	}
	if err := hcp.CheckLabels(o.Spec.Selector); err != nil {
		return hcp.InvalidField("/selector", "invalid_selector", "selector: "+hcp.AsError(err).Message)
	}
	if _, err := o.Spec.ParseListeners(); err != nil || o.Spec.Address == "" {
		return err
	}
	return admitAddress("address", &o.Spec.Address)
}

func placeLoadBalancer(ctx context.Context, o *LoadBalancer, env kind.Env) error {
	subnet, err := Get[SubnetSpec, SubnetStatus](ctx, env.Store, o.Project, KindSubnet, o.Spec.Subnet)
	if err != nil {
		return err
	}
	for _, id := range o.Spec.VMs {
		if o.Stored != nil && slices.Contains(o.Stored.VMs, id) {
			continue
		}
		vm, nics, err := nicsOf(ctx, env.Store, o.Project, id)
		if err != nil {
			return err
		}
		if _, isMember := nics.Member(subnet.Spec.VPC, subnet.Spec.CIDRs()[0].Addr().Is4()); !isMember {
			return conflict("/vms", "not_in_vpc", "VM "+vm.Name+" has no IP address of the load balancer's version in its VPC", "add a NIC on a subnet of the VPC")
		}
	}
	if err := warnIfEmpty(ctx, netsync.Reader{Store: env.Store}, o, subnet); err != nil {
		return err
	}
	if o.Stored == nil {
		o.Status.IPAddress, err = takeAddress(ctx, env, subnet, o.ID, o.Spec.Address)
	}
	return err
}

// warnIfEmpty warns about a new selector that finds no member, as a misspelt one does.
func warnIfEmpty(ctx context.Context, r netsync.Reader, o *LoadBalancer, subnet Subnet) error {
	if len(o.Spec.Selector) == 0 || len(o.Spec.VMs) > 0 || o.Stored != nil && maps.Equal(o.Stored.Selector, o.Spec.Selector) {
		return nil
	}
	vms, err := memberVMs(ctx, r, *o, subnet)
	if len(vms) == 0 {
		o.Warn("the load balancer has no members yet, because %s; check the labels, unless its VMs are still to come", whyNoMembers(o.Spec))
	}
	return err
}

// takeAddress reserves an address of a subnet for a resource, or a free one if that is empty.
func takeAddress(ctx context.Context, env kind.Env, subnet Subnet, id, address string) (string, error) {
	n := NetworkOf(subnet)
	if address == "" {
		free, err := allocate(ctx, env, n, id)
		if err == nil && free == "" {
			err = SubnetFull(n.Name)
		}
		return free, err
	}
	if !isAssignable(n, address) {
		message := fmt.Sprintf("address must be in the range %s of subnet %s", n.AllocationRange, n.Name)
		return "", hcp.InvalidField("/address", "invalid_address", message)
	}
	return address, reserve(ctx, env, n, address)
}

// IP returns the load balancer's address.
func (s LoadBalancerStatus) IP() netip.Addr {
	ip, _ := netip.ParseAddr(s.IPAddress) // HCP wrote it.
	return ip
}

// SubnetFull is the error for a subnet without a free address.
func SubnetFull(name string) error {
	return hcp.Errorf(hcp.CodeNoCapacity, hcp.ReasonAddressesExhausted, "subnet %s has no free IP address", name).
		WithHint("use another subnet, or delete VMs that are no longer needed, including those in the recycle bin")
}
