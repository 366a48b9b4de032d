package ovn

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// Permitted implements backend.Enforcer.
func (p *provider) Permitted(ctx context.Context, o backend.Permitting) (permitted []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	v := &view{provider: p, state: newState()}
	if err := v.readOwned(ctx, o.ObjectID()); err != nil {
		return nil, err
	}
	switch o := o.(type) {
	case network.VPC:
		return v.permittedOfVPC(ctx, o)
	case network.LoadBalancer:
		return v.permittedOfBalancer(o), nil
	case network.VM:
		return v.permittedOfVM(o), nil
	}
	all := o.Permissions()
	for _, one := range all {
		others := slices.DeleteFunc(slices.Clone(all), func(other string) bool { return other == one })
		rows, err := translate(p.settings, o.Without(others))
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(rows, v.lacks) {
			permitted = append(permitted, one)
		}
	}
	return permitted, nil
}

func (v *view) lacks(r *row) bool {
	old := v.rows[r.uuid]
	return !isFlushRow(r.columns) && (old == nil || len(v.changedColumns(r, old.columns)) > 0)
}

func (v *view) permittedOfBalancer(o network.LoadBalancer) (permitted []string) {
	own := o.Addresses[0]
	for _, l := range o.Listeners {
		old := v.rows[v.ref(tableBalancer, o.ID, own.String(), l.Protocol).uuid]
		if old == nil {
			continue
		}
		if _, isListening := ovsdb.Get[dict](old.columns, "vips")[netip.AddrPortFrom(own, l.Port).String()]; isListening {
			permitted = append(permitted, l.Permission())
		}
	}
	for _, ip := range o.Addresses[1:] {
		if v.rows[v.ref(tableNAT, o.ID, ip.String()).uuid] != nil {
			permitted = append(permitted, network.PublicPermission(ip))
		}
	}
	return append(permitted, v.permittedMembers(o.ID)...)
}

// permittedMembers returns the members of any listener, including those that the store takes for stopped.
func (v *view) permittedMembers(balancer string) (permitted []string) {
	for _, r := range v.byOwner[balancer] {
		if isFlushRow(r.columns) {
			continue
		}
		for _, value := range ovsdb.Get[dict](r.columns, "vips") {
			members, _ := value.(string)
			for text := range strings.SplitSeq(members, ",") {
				if member, err := netip.ParseAddrPort(text); err == nil {
					permitted = append(permitted, network.Member{Address: member.Addr()}.Permission())
				}
			}
		}
	}
	slices.Sort(permitted)
	return slices.Compact(permitted)
}

// permittedOfVM ignores a port that does not exist, because its NIC is either gone or yet to be plugged in.
func (v *view) permittedOfVM(o network.VM) []string {
	var lacking []string
	for _, p := range o.Ports {
		old := v.rows[v.ref(tableSwitchPort, o.ID, p.ID).uuid]
		if old == nil {
			continue
		}
		require := func(permission string, group ref) {
			if !slices.ContainsFunc(old.parents, func(parent ref) bool { return parent.uuid == group.uuid }) {
				lacking = append(lacking, permission)
			}
		}
		if p.HasAllEgress() {
			require(network.AllEgress, v.ref(tablePortGroup, p.Subnet, roleUngrouped))
		}
		for _, group := range p.Groups {
			require(network.Membership(group), v.ref(tablePortGroup, group))
		}
		for _, f := range p.Further {
			if !strings.Contains(ovsdb.Get[string](old.columns, "port_security")+" ", furtherAddresses(f)+" ") {
				lacking = append(lacking, f.Permission())
			}
		}
	}
	return slices.DeleteFunc(o.Permissions(), func(permission string) bool { return slices.Contains(lacking, permission) })
}
