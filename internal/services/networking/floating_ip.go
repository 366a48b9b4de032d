package networking

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// FloatingIPSpec is what users set.
type FloatingIPSpec struct {
	Pool         string `json:"pool,omitempty" kind:"immutable" maxLength:"256" doc:"The name or ID of the IP pool to take it from. If omitted, HCP takes an IPv4 address, from the default pool if possible"`
	Address      string `json:"address,omitempty" kind:"immutable" assigned_in:"ip_address" maxLength:"64" doc:"The public IP address to use. If omitted, HCP chooses one"`
	VM           string `json:"vm,omitempty" ref:"vm" edge:"attached_to" kind:"column" doc:"The VM that it forwards to, on its first NIC that is on a subnet"`
	LoadBalancer string `json:"load_balancer,omitempty" ref:"load-balancer" edge:"attached_to" kind:"column" doc:"The load balancer that it forwards to instead of a VM"`
	VirtualIP    string `json:"virtual_ip,omitempty" ref:"virtual-ip" edge:"attached_to" kind:"column" doc:"The virtual IP that it forwards to instead of a VM"`
}

func (s FloatingIPSpec) target() string { return cmp.Or(s.VM, s.LoadBalancer, s.VirtualIP) }

// FloatingIPStatus is what HCP sets.
type FloatingIPStatus struct {
	IPAddress string `json:"ip_address,omitempty" kind:"immutable,column" doc:"The public IP address"`
}

// FloatingIP is a resource of its kind.
type FloatingIP = kind.Object[FloatingIPSpec, FloatingIPStatus]

// IP returns the public address.
func (s FloatingIPStatus) IP() netip.Addr {
	ip, _ := netip.ParseAddr(s.IPAddress) // HCP wrote it.
	return ip
}

// FloatingIPKind returns the kind.
func FloatingIPKind() kind.Kind {
	return define("floating_ips", kind.Definition[FloatingIPSpec, FloatingIPStatus]{
		Name: KindFloatingIP, Noun: "floating IP", DefaultLimit: 50,
		Summary: "A floating IP is a public IP address that a project keeps, and can move between its VMs, load balancers and virtual IPs",
		Example: FloatingIPSpec{LoadBalancer: "web"},
		Admit:   admitFloatingIP,
		Prepare: func(ctx context.Context, o *FloatingIP, env kind.Env) error {
			if o.Stored == nil {
				if err := takeFromPool(ctx, o, env); err != nil {
					return err
				}
			}
			return attach(ctx, o, env)
		},
	})
}

func admitFloatingIP(o *FloatingIP) error {
	targets := []*string{&o.Spec.VM, &o.Spec.LoadBalancer, &o.Spec.VirtualIP}
	targets = slices.DeleteFunc(targets, func(target *string) bool { return *target == "" })
	old := slices.IndexFunc(targets, func(target *string) bool { return o.Stored != nil && *target == o.Stored.target() })
	if len(targets) == 2 && old >= 0 { // A new target replaces the old one.
		*targets[old] = ""
	} else if len(targets) > 1 {
		return hcp.InvalidField("/load_balancer", "not_both", "a floating IP forwards to either a VM, a load balancer or a virtual IP")
	}
	if o.Spec.Address == "" {
		return nil
	}
	return admitAddress("address", &o.Spec.Address)
}

func takeFromPool(ctx context.Context, o *FloatingIP, env kind.Env) error {
	pools, err := poolsOf(ctx, env.Store, o.Project)
	if err != nil {
		return err
	}
	if name := o.Spec.Pool; name != "" {
		pools = slices.DeleteFunc(pools, func(p network.Pool) bool { return p.Name != name && string(p.ID) != name })
	} else if o.Spec.Address == "" {
		if pools, err = ownNetworkFirst(ctx, o, env, ofVersion(pools, true)); err != nil {
			return err
		}
	}
	if len(pools) == 0 {
		e := *hcp.NotFound("IP pool").WithHint("list the pools with hcpctl ip-pool list, or ask the operator to create one")
		e.Fields = []hcp.FieldError{{Pointer: "/pool", Reason: e.Reason, Detail: e.Message}}
		return &e
	}
	if o.Spec.Address == "" {
		o.Status.IPAddress, err = allocatePublic(ctx, env, pools, o.ID, "delete unused floating IPs or VPCs, or ask the operator to extend the pool")
		return err
	}
	at := slices.IndexFunc(pools, func(p network.Pool) bool { return isAssignable(p.Network(), o.Spec.Address) })
	if at < 0 {
		return hcp.InvalidField("/address", "invalid_address", "address is not in the range of the IP pool")
	}
	o.Status.IPAddress = o.Spec.Address
	return reserve(ctx, env, pools[at].Network(), o.Spec.Address)
}

// ownNetworkFirst prefers the pools on the network of the target's NAT address, which its VPC cannot overlap.
func ownNetworkFirst(ctx context.Context, o *FloatingIP, env kind.Env, pools []network.Pool) ([]network.Pool, error) {
	vpc, err := vpcOfTarget(ctx, o, env, true)
	var own, others []network.Pool
	for _, p := range pools {
		if p.CIDR.Contains(vpc.Status.NATAddress(true)) {
			own = append(own, p)
		} else {
			others = append(others, p)
		}
	}
	return append(own, others...), err
}

// attach checks that traffic can reach a new target.
func attach(ctx context.Context, o *FloatingIP, env kind.Env) error {
	ip, pointer := o.Status.IP(), "/load_balancer"
	if o.Spec.VM != "" || o.Spec.VirtualIP != "" {
		version, field, noun := strconv.Itoa(ip.BitLen()), "vm", "VM"
		if o.Spec.VirtualIP != "" {
			field, noun = "virtual_ip", "virtual IP"
		}
		pointer = "/" + field
		claim := resource.Claim{Scope: "floating-ip/" + o.Spec.target(), First: version, Last: version}
		if holder, err := env.Claim(ctx, claim); err != nil {
			return err
		} else if holder != "" {
			other, _ := Get[FloatingIPSpec, FloatingIPStatus](ctx, env.Store, o.Project, KindFloatingIP, holder) // It only adds to the message.
			message := "the " + noun + " already has the floating IP " + cmp.Or(other.Name, holder)
			err := conflict(pointer, "already_attached", message, "detach that one first")
			return hcp.AsError(err).WithDetail("holder", holder).WithDetail("field", field)
		}
	}
	if o.Spec.target() == "" || o.Stored != nil && *o.Stored == o.Spec {
		return nil
	}
	switch vpc, err := vpcOfTarget(ctx, o, env, ip.Is4()); {
	case err != nil:
		return err
	case vpc.ID == "":
		return conflict(pointer, "not_on_subnet", "the target has no address of the floating IP's version on a subnet", "attach it to a subnet, or use a floating IP of the other version")
	case !vpc.Status.IsPublic(ip.Is4()):
		return conflict(pointer, "vpc_isolated", "VPC "+vpc.Name+" has no public address of the floating IP's version",
			"use a VPC that is not isolated; if it is older than the IP pool, any update connects it")
	case slices.ContainsFunc(vpc.Spec.CIDRs(), func(cidr netip.Prefix) bool { return cidr.Contains(ip) }):
		return conflict(pointer, "cidr_overlaps", "the floating IP "+ip.String()+" is within the range of VPC "+vpc.Name, "use a floating IP of another pool")
	}
	return nil
}

// vpcOfTarget returns a VPC without an ID if there is no target, or it has no address of that IP version.
func vpcOfTarget(ctx context.Context, o *FloatingIP, env kind.Env, is4 bool) (none VPC, err error) {
	var id string
	if o.Spec.VM != "" {
		_, nics, err := nicsOf(ctx, env.Store, o.Project, o.Spec.VM)
		if err != nil {
			return none, err
		}
		nic, _, _ := nics.First("", is4)
		id = nic.VPC
	} else if o.Spec.target() != "" {
		at, err := addressOfTarget(ctx, env.Store, *o)
		if err != nil || at.address.Is4() != is4 {
			return none, err
		}
		subnet, err := Get[SubnetSpec, SubnetStatus](ctx, env.Store, o.Project, KindSubnet, at.subnet)
		if err != nil {
			return none, err
		}
		id = subnet.Spec.VPC
	}
	if id == "" {
		return none, nil
	}
	return Get[VPCSpec, VPCStatus](ctx, env.Store, o.Project, KindVPC, id)
}

// addressOfTarget returns the address of a floating IP's load balancer or virtual IP.
func addressOfTarget(ctx context.Context, store persistence.Store, o FloatingIP) (hop, error) {
	if o.Spec.VirtualIP != "" {
		virtual, err := Get[VirtualIPSpec, VirtualIPStatus](ctx, store, o.Project, KindVirtualIP, o.Spec.VirtualIP)
		return hop{virtual.Status.IP(), virtual.Spec.Subnet}, err
	}
	balancer, err := Get[LoadBalancerSpec, LoadBalancerStatus](ctx, store, o.Project, KindLoadBalancer, o.Spec.LoadBalancer)
	return hop{balancer.Status.IP(), balancer.Spec.Subnet}, err
}
