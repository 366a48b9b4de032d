package ovn

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// ref names a row, which may not exist.
type ref struct {
	table string
	owner string // the ID of its object
	uuid  ovsdb.UUID
}

// row is a row that should exist.
type row struct {
	ref
	columns ovsdb.Row // those that differ from managed
	parents []ref     // the rows that list it; links has the column
	needs   []ref     // the other rows that it cannot work without
}

// translation collects the rows of one object.
type translation struct {
	settings
	rows []*row
	seen map[ovsdb.UUID]*row
}

// translate returns the rows of an object, which may be nil. It depends on nothing but its arguments.
func translate(s settings, o backend.Object) (rows []*row, err error) {
	t := &translation{settings: s, seen: map[ovsdb.UUID]*row{}}
	switch o := o.(type) {
	case nil:
	case network.VPC:
		err = t.vpc(o)
	case network.Subnet:
		err = t.subnet(o)
	case network.SecurityGroup:
		err = t.securityGroup(o)
	case network.VM:
		t.vm(o)
	case network.FloatingIP:
		t.floatingIP(o)
	case network.LoadBalancer:
		t.loadBalancer(balancer{LoadBalancer: o})
	case balancer:
		t.loadBalancer(o)
	case network.Route:
		t.route(o)
	case network.VirtualIP:
		t.virtualIP(o)
	case network.Peering:
		t.peering(o)
	case network.PrivateZone:
		t.privateZone(o)
	default:
		err = invalidObject(fmt.Errorf("%T is not a network object", o))
	}
	return t.rows, err
}

// add adds a row, unless the object has it already, as it does for a repeated rule.
func (t *translation) add(r ref, columns ovsdb.Row, parents ...ref) *row {
	if t.seen[r.uuid] == nil {
		t.seen[r.uuid] = &row{ref: r, columns: columns, parents: parents}
		t.rows = append(t.rows, t.seen[r.uuid])
	}
	return t.seen[r.uuid]
}

// ref derives a row's UUID, so that any node can refer to the row without a look-up. The role tells apart an object's
// rows in one table. Changing how a UUID is derived replaces the row in every installation.
func (s settings) ref(table, owner string, role ...string) ref {
	b := s.hash(append([]string{table, owner}, role...)...)
	b[6], b[8] = b[6]&0x0f|0x80, b[8]&0x3f|0x80 // version 8 of RFC 9562
	return ref{table, owner, ovsdb.UUID(fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16]))}
}

func (s settings) hash(parts ...string) [sha256.Size]byte {
	return sha256.Sum256([]byte(s.installation + "\x00" + strings.Join(parts, "\x00")))
}

// routerMAC returns the locally administered address of the router's port on a subnet, or of a VPC's uplink.
func (s settings) routerMAC(owner string) string {
	b := s.hash("mac", owner)
	b[0] = b[0]&0xfc | 0x02
	return net.HardwareAddr(b[:6]).String()
}

// name returns a row's name, which is also valid as an identifier in a match.
func name(parts ...string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, "hcp_"+strings.Join(parts, "_"))
}

// family returns OVN's name for the version of an address.
func family(ip netip.Addr) string {
	if ip.Is4() {
		return "ip4"
	}
	return "ip6"
}

// connect joins a router and a switch with a pair of ports, and returns the router's.
func (t *translation) connect(owner string, router, sw ref, routerPort ovsdb.Row, switchOptions dict) ref {
	port := t.ref(tableRouterPort, owner)
	routerPort["name"], routerPort["mac"] = name(owner, "lrp"), t.routerMAC(owner)
	t.add(port, routerPort, router)
	switchOptions["router-port"] = name(owner, "lrp")
	t.add(t.ref(tableSwitchPort, owner, "router"),
		ovsdb.Row{"name": name(owner, "router"), "type": "router", "addresses": "router", "options": switchOptions}, sw)
	return port
}

// physicalPort returns a port to a physical network. It sets tag too, which ovn-northd would not clear with tag_request.
func physicalPort(portName, portType string, vlan int, options dict) ovsdb.Row {
	port := ovsdb.Row{"name": portName, "type": portType, "addresses": "unknown", "options": options}
	if vlan != 0 {
		port["tag_request"], port["tag"] = vlan, vlan
	}
	return port
}

func ofFamily(ips []netip.Addr, like netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(ips), func(ip netip.Addr) bool { return ip.Is4() != like.Is4() })
}

func join[T fmt.Stringer](values []T, separator string) string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = v.String()
	}
	return strings.Join(texts, separator)
}
