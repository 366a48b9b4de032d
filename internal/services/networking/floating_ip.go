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
)

// FloatingIPSpec is what users set.
type FloatingIPSpec struct {
	Pool         string `json:"pool,omitempty" kind:"immutable" maxLength:"256" doc:"The name or ID of the IP pool to take it from. If omitted, HCP takes an IPv4 address, from the default pool if possible"`
	Address      string `json:"address,omitempty" kind:"immutable" assigned_in:"ip_address" maxLength:"64" doc:"The public IP address to use. If omitted, HCP chooses one"`
	VM           string `json:"vm,omitempty" ref:"vm" edge:"attached_to" kind:"column" doc:"The VM that it forwards to, on its first NIC that is on a subnet"`
	LoadBalancer string `json:"load_balancer,omitempty" ref:"load-balancer" edge:"attached_to" kind:"column" doc:"The load balancer that it forwards to instead of a VM"`
}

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
		Summary: "A floating IP is a public IP address that a project keeps, and can move between its VMs and load balancers",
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
	switch { // A new target replaces the old one.
	case o.Spec.VM == "" || o.Spec.LoadBalancer == "":
	case o.Stored != nil && o.Stored.VM == o.Spec.VM:
		o.Spec.VM = ""
	case o.Stored != nil && o.Stored.LoadBalancer == o.Spec.LoadBalancer:
		o.Spec.LoadBalancer = ""
	default:
		return hcp.InvalidField("/load_balancer", "not_both", "a floating IP forwards to either a VM or a load balancer")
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
	if o.Spec.VM != "" {
		version := strconv.Itoa(ip.BitLen())
		pointer = "/vm"
		if holder, err := env.Claim(ctx, resource.Claim{Scope: "floating-ip/" + o.Spec.VM, First: version, Last: version}); err != nil {
			return err
		} else if holder != "" {
			other, _ := Get[FloatingIPSpec, FloatingIPStatus](ctx, env.Store, o.Project, KindFloatingIP, holder) // It only adds to the message.
			err := conflict(pointer, "already_attached", "the VM already has the floating IP "+cmp.Or(other.Name, holder), "detach that one first")
			return hcp.AsError(err).WithDetail("holder", holder).WithDetail("field", "vm")
		}
	}
	if o.Spec.VM == "" && o.Spec.LoadBalancer == "" || o.Stored != nil && *o.Stored == o.Spec {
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
	} else if o.Spec.LoadBalancer != "" {
		balancer, err := Get[LoadBalancerSpec, LoadBalancerStatus](ctx, env.Store, o.Project, KindLoadBalancer, o.Spec.LoadBalancer)
		if err != nil || balancer.Status.IP().Is4() != is4 {
			return none, err
		}
		subnet, err := Get[SubnetSpec, SubnetStatus](ctx, env.Store, o.Project, KindSubnet, balancer.Spec.Subnet)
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
