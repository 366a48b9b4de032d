package ovn

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// denialsInForce returns the state whose denials a VPC must keep after a restore. That is its own, unless OVN lacks the
// VPC because it was deleted after the backup. The other VPCs then show what it would deny if it still existed.
func (v *view) denialsInForce(ctx context.Context, o network.VPC) (state, error) {
	if len(v.byOwner[o.ID]) > 0 {
		return v.state, nil
	}
	results, err := v.north.Transact(ctx, ovsdb.Select(tablePolicy, []string{"priority", "match"}, v.ours(),
		ovsdb.Condition{"priority", ">=", priorityDenied}, ovsdb.Condition{"priority", "<=", priorityException}))
	if err != nil {
		return state{}, failure(err)
	}
	t := &translation{settings: v.settings, seen: map[ovsdb.UUID]*row{}}
	for _, policy := range strictest(results[0].Rows) {
		t.copyPolicy(o, policy)
	}
	if len(t.rows) == 0 && o.KeepsDenials { // The VPCs whose denials caused that are gone.
		for _, u := range o.Uplinks {
			ip := u.Address.Addr()
			t.policy(o.ID, priorityDenied, "drop", fmt.Sprintf("%s.dst == {%s}", family(ip), netip.PrefixFrom(ip, 0).Masked()))
		}
	}
	copied := newState()
	for _, r := range t.rows {
		copied.add(r.ref, r.columns).parents = r.parents
	}
	return copied, nil
}

// strictest returns all denials, and the exceptions that every VPC with a denial of that IP version has. The VPCs differ
// while a change of the options is withheld from some of them, or a freeze holds it back.
func strictest(policies []ovsdb.Row) []ovsdb.Row {
	type exception struct{ version, match string }
	parse := func(policy ovsdb.Row) (port string, e exception, isDenial bool) {
		port, _, _ = strings.Cut(ovsdb.Get[string](policy, "match"), " && ")
		e.version, e.match = conditionOf(policy)
		_, e.match, _ = strings.Cut(e.match, " && ") // after the VPC's sources
		return port, e, ovsdb.Get[int](policy, "priority") == priorityDenied
	}
	denying, excepting := map[string][]string{}, map[exception]map[string]bool{} // the uplink ports, by IP version and by exception
	for _, policy := range policies {
		switch port, e, isDenial := parse(policy); {
		case isDenial:
			denying[e.version] = append(denying[e.version], port)
		case excepting[e] == nil:
			excepting[e] = map[string]bool{port: true}
		default:
			excepting[e][port] = true
		}
	}
	maps.DeleteFunc(excepting, func(e exception, has map[string]bool) bool {
		return slices.ContainsFunc(denying[e.version], func(port string) bool { return !has[port] })
	})
	return slices.DeleteFunc(policies, func(policy ovsdb.Row) bool {
		_, e, isDenial := parse(policy)
		return !isDenial && excepting[e] == nil
	})
}

// copyPolicy gives a VPC a policy that denyDestinations has made for another.
func (t *translation) copyPolicy(o network.VPC, policy ovsdb.Row) {
	version, match := conditionOf(policy)
	for _, u := range o.Uplinks {
		ip := u.Address.Addr()
		if family(ip) != version {
			continue
		}
		for _, cidr := range cidrsOfFamily(o.CIDRs, ip) {
			if ovsdb.Get[int](policy, "priority") == priorityDenied {
				t.policy(o.ID, priorityDenied, "drop", match)
			} else if _, exception, isValid := strings.Cut(match, " && "); isValid { // after the other's sources
				t.policy(o.ID, priorityException, "allow", ownSources(cidr, ip)+" && "+exception)
			}
		}
	}
}
