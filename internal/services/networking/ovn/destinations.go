package ovn

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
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

func cidrsOfFamily(cidrs []netip.Prefix, like netip.Addr) []netip.Prefix {
	return slices.DeleteFunc(slices.Clone(cidrs), func(cidr netip.Prefix) bool { return cidr.Addr().Is4() != like.Is4() })
}
