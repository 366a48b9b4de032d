package ovn

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// The priorities of the router policies for denied destinations, above those that check the source.
const (
	priorityDenied    = 1002
	priorityException = 1003
)

// denyDestinations enforces network.Settings.Denies for the IP version of an uplink. own matches the VPC's own sources.
// Router policies see no connection state, so they recognize a reply by its TCP flags or its ICMP type.
func (t *translation) denyDestinations(vpc string, uplink netip.Addr, own string) {
	ip := family(uplink)
	denied, allowed := cidrsOfFamily(t.Denied, uplink), cidrsOfFamily(t.Allowed, uplink)
	if len(denied) == 0 {
		return
	}
	t.policy(vpc, priorityDenied, "drop", fmt.Sprintf("%s.dst == {%s}", ip, join(denied, ", ")))
	except := func(format string, args ...any) {
		t.policy(vpc, priorityException, "allow", own+" && ("+fmt.Sprintf(format, args...)+")")
	}
	except("tcp.flags == 0x10/0x10 || tcp.flags == 0x4/0x4") // A segment with ACK or RST opens no connection.
	var types []string
	for _, reply := range network.ICMPReplies(uplink.Is4()) {
		types = append(types, fmt.Sprint(reply))
	}
	except("icmp%s.type == {%s}", ip[len("ip"):], strings.Join(types, ", "))
	if len(allowed) > 0 {
		except("%s.dst == {%s}", ip, join(allowed, ", "))
	}
	if resolvers := ofFamily(t.DNS, uplink); len(resolvers) > 0 {
		except("%[1]s.dst == {%[2]s} && (udp.dst == %[3]d || tcp.dst == %[3]d)", ip, join(resolvers, ", "), network.DNSPort)
	}
}

// keepDenials changes the rows of a VPC with network.VPC.KeepsDenials so that they open no destination that is denied now.
func (have state) keepDenials(o backend.Object, want []*row) []*row {
	vpc, isVPC := o.(network.VPC)
	if !isVPC || !vpc.KeepsDenials {
		return want
	}
	lifted, excepted := have.openings(vpc.ID, want)
	kept := lifted
	if len(lifted)+len(excepted) > 0 { // A kept denial needs its exceptions, and one that is left out may include one in force.
		kept = append(kept, have.obsoletePolicies(vpc.ID, want, priorityException)...)
	}
	want = slices.DeleteFunc(want, func(r *row) bool { return slices.Contains(excepted, r) })
	for _, old := range kept {
		want = append(want, &row{ref: old.ref, columns: old.columns, parents: old.parents})
	}
	return want
}

// openings returns the denials of a VPC that the wanted rows lack, and the exceptions that they add to its denials.
func (have state) openings(vpc string, want []*row) (lifted []*stored, excepted []*row) {
	hasDenial := map[string]bool{} // by IP version
	for _, denial := range have.obsoletePolicies(vpc, nil, priorityDenied) {
		version, _ := conditionOf(denial.columns)
		hasDenial[version] = true
	}
	for _, r := range want {
		if r.table != tablePolicy || r.columns["priority"] != priorityException || have.rows[r.uuid] != nil {
			continue
		}
		if version, _ := conditionOf(r.columns); hasDenial[version] {
			excepted = append(excepted, r)
		}
	}
	return have.obsoletePolicies(vpc, want, priorityDenied), excepted
}

// conditionOf returns the family of a policy of denyDestinations, and its match without the port.
func conditionOf(policy ovsdb.Row) (version, match string) {
	_, match, _ = strings.Cut(ovsdb.Get[string](policy, "match"), " && ")
	version, _, _ = strings.Cut(match, ".")
	return version, match
}

func (have state) obsoletePolicies(vpc string, want []*row, priority int) []*stored {
	return slices.DeleteFunc(have.obsolete(vpc, want), func(s *stored) bool {
		return s.table != tablePolicy || ovsdb.Get[int](s.columns, "priority") != priority
	})
}

func (v *view) permittedOfVPC(ctx context.Context, o network.VPC) ([]string, error) {
	have, err := v.denialsInForce(ctx, o)
	if err != nil {
		return nil, err
	}
	rows, err := translate(v.settings, o)
	if err != nil { // No sync can change the VPC, and none may open it once its options are corrected.
		rows = nil
	}
	if lifted, excepted := have.openings(o.ID, rows); len(lifted)+len(excepted) > 0 {
		return nil, nil
	}
	return o.Permissions(), nil
}

func cidrsOfFamily(cidrs []netip.Prefix, like netip.Addr) []netip.Prefix {
	return slices.DeleteFunc(slices.Clone(cidrs), func(cidr netip.Prefix) bool { return cidr.Addr().Is4() != like.Is4() })
}
