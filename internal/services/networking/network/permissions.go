package network

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// AllEgress is the permission of a security group that does not restrict outbound traffic, and of a VM without groups.
const AllEgress = "all outbound traffic"

// DeniedEgress is the permission of a VPC to reach what its provider denies, and the provider's Settings do not.
const DeniedEgress = "outbound traffic to destinations that the operator had denied"

// Permissions implements backend.Permitting.
func (o VPC) Permissions() []string {
	if len(o.Uplinks) == 0 || o.KeepsDenials {
		return nil
	}
	return []string{DeniedEgress}
}

// PermittedIfAbsent returns all permissions, because a provider that lacks the VPC denies it nothing.
func (o VPC) PermittedIfAbsent() []string { return o.Permissions() }

// Without implements backend.Permitting.
func (o VPC) Without(permissions []string) backend.Object {
	o.KeepsDenials = o.KeepsDenials || slices.Contains(permissions, DeniedEgress)
	return o
}

// Permission names the traffic that the rule allows.
func (r Rule) Permission() string {
	traffic, peer := r.Protocol+" traffic", r.Group
	switch {
	case r.HasPorts():
		traffic = fmt.Sprintf("%s ports %d-%d", r.Protocol, r.FirstPort, r.LastPort)
	case r.ICMP.HasCode:
		traffic = fmt.Sprintf("%s type %d code %d", r.Protocol, r.ICMP.Type, r.ICMP.Code)
	case r.ICMP.HasType:
		traffic = fmt.Sprintf("%s type %d", r.Protocol, r.ICMP.Type)
	case protocolNumbers[r.Protocol] == 0 && r.Protocol != "any" && r.Protocol != "icmp":
		traffic = "protocol " + traffic
	}
	if peer == "" {
		peer = r.CIDR.String()
	}
	if r.Egress {
		return "outbound " + traffic + " to " + peer
	}
	return "inbound " + traffic + " from " + peer
}

// Permissions implements backend.Permitting.
func (o SecurityGroup) Permissions() (all []string) {
	if !o.RestrictEgress {
		all = append(all, AllEgress)
	}
	for _, r := range o.Rules {
		all = append(all, r.Permission())
	}
	return all
}

// Without implements backend.Permitting.
func (o SecurityGroup) Without(permissions []string) backend.Object {
	o.RestrictEgress = o.RestrictEgress || slices.Contains(permissions, AllEgress)
	o.Rules = except(o.Rules, Rule.Permission, permissions)
	return o
}

// Membership names a VM's place in a security group.
func Membership(group string) string { return "membership in the security group " + group }

// HasAllEgress reports whether the port may send anything because it has no security group.
func (p Port) HasAllEgress() bool { return p.Secured && len(p.Groups) == 0 && !p.RestrictEgress }

// Permissions implements backend.Permitting.
func (o VM) Permissions() (all []string) {
	for _, p := range o.Ports {
		if p.HasAllEgress() {
			all = append(all, AllEgress)
		}
		for _, group := range p.Groups {
			all = append(all, Membership(group))
		}
		for _, f := range p.Further {
			all = append(all, f.Permission())
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// PermittedIfAbsent returns all permissions, because a NIC without a port is either gone or yet to be plugged in.
func (o VM) PermittedIfAbsent() []string { return o.Permissions() }

// Without implements backend.Permitting. A port that loses its last group does not gain AllEgress.
func (o VM) Without(permissions []string) backend.Object {
	o.Ports = slices.Clone(o.Ports)
	for i, p := range o.Ports {
		o.Ports[i].Groups = except(p.Groups, Membership, permissions)
		o.Ports[i].Further = except(p.Further, FurtherRange.Permission, permissions)
		if len(o.Ports[i].Groups) == 0 && (len(p.Groups) > 0 || slices.Contains(permissions, AllEgress)) {
			o.Ports[i].RestrictEgress = true
		}
	}
	return o
}

// Permissions implements backend.Permitting.
func (o FloatingIP) Permissions() []string {
	return []string{fmt.Sprintf("forwarding from %s to %s", o.Address, o.Target)}
}

// Without implements backend.Permitting.
func (o FloatingIP) Without(permissions []string) backend.Object {
	if slices.Contains(permissions, o.Permissions()[0]) {
		return nil
	}
	return o
}

// Permission names the port that the listener opens.
func (l Listener) Permission() string {
	return fmt.Sprintf("a listener on %s port %d", l.Protocol, l.Port)
}

// PublicPermission names a floating IP of a load balancer.
func PublicPermission(ip netip.Addr) string { return "the public address " + ip.String() }

// Permission names the member's place in its load balancer.
func (m Member) Permission() string { return "forwarding to the member " + m.Address.String() }

// Permissions implements backend.Permitting.
func (o LoadBalancer) Permissions() (all []string) {
	for _, l := range o.Listeners {
		all = append(all, l.Permission())
	}
	for _, ip := range o.Addresses[1:] {
		all = append(all, PublicPermission(ip))
	}
	for _, m := range o.Members {
		all = append(all, m.Permission())
	}
	return all
}

// Without implements backend.Permitting.
func (o LoadBalancer) Without(permissions []string) backend.Object {
	o.Addresses = slices.Concat(o.Addresses[:1], except(o.Addresses[1:], PublicPermission, permissions))
	o.Members = except(o.Members, Member.Permission, permissions)
	if o.Listeners = except(o.Listeners, Listener.Permission, permissions); len(o.Listeners) == 0 {
		return nil
	}
	return o
}

func except[T any](all []T, permission func(T) string, permissions []string) (kept []T) {
	for _, one := range all {
		if !slices.Contains(permissions, permission(one)) {
			kept = append(kept, one)
		}
	}
	return kept
}
