package ovn

import (
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// The northbound tables that HCP uses.
const (
	tableGlobal        = "NB_Global"
	tableSwitch        = "Logical_Switch"
	tableSwitchPort    = "Logical_Switch_Port"
	tablePortGroup     = "Port_Group"
	tableACL           = "ACL"
	tableQoS           = "QoS"
	tableDHCP          = "DHCP_Options"
	tableRouter        = "Logical_Router"
	tableRouterPort    = "Logical_Router_Port"
	tableGateway       = "Gateway_Chassis"
	tableRoute         = "Logical_Router_Static_Route"
	tablePolicy        = "Logical_Router_Policy"
	tableCoPP          = "Copp"
	tableMeter         = "Meter"
	tableMeterBand     = "Meter_Band"
	tableNAT           = "NAT"
	tableBalancer      = "Load_Balancer"
	tableBalancerGroup = "Load_Balancer_Group"
	tableHealthCheck   = "Load_Balancer_Health_Check"
	tableDNS           = "DNS"
)

type (
	set  = ovsdb.Set
	dict = ovsdb.Map
)

// managed has the columns that HCP keeps, with the value that each has unless the translation sets it. It leaves out the
// columns that only ovn-northd writes (such as up), those that operators may use for logging and mirroring, and links.
var managed = map[string]ovsdb.Row{
	tableSwitch: {"name": "", "other_config": dict{}, "load_balancer_group": set{}, "copp": set{}},
	tableSwitchPort: {"name": "", "type": "", "options": dict{}, "addresses": set{}, "port_security": set{}, "enabled": set{},
		"parent_name": set{}, "tag_request": set{}, "tag": set{}, "dhcpv4_options": set{}, "dhcpv6_options": set{}},
	tablePortGroup: {"name": ""},
	tableACL:       {"priority": 0, "direction": "", "match": "", "action": "", "options": dict{}},
	tableQoS:       {"priority": 0, "direction": "", "match": "", "action": dict{}, "bandwidth": dict{}},
	tableDHCP:      {"cidr": "", "options": dict{}},
	tableRouter:    {"name": "", "enabled": set{}, "options": dict{}, "load_balancer_group": set{}, "copp": set{}},
	tableRouterPort: {"name": "", "mac": "", "networks": set{}, "enabled": set{}, "peer": set{}, "options": dict{},
		"ipv6_ra_configs": dict{}, "ha_chassis_group": set{}},
	tableGateway:   {"name": "", "chassis_name": "", "priority": 0},
	tableRoute:     {"ip_prefix": "", "nexthop": "", "output_port": set{}, "policy": set{}, "route_table": "", "options": dict{}},
	tablePolicy:    {"priority": 0, "match": "", "action": "", "nexthops": set{}, "options": dict{}},
	tableCoPP:      {"name": "", "meters": dict{}},
	tableMeter:     {"name": "", "unit": "", "bands": set{}},
	tableMeterBand: {"action": "", "rate": 0, "burst_size": 0},
	tableNAT: {"type": "", "external_ip": "", "logical_ip": "", "external_mac": set{}, "logical_port": set{},
		"external_port_range": "", "allowed_ext_ips": set{}, "exempted_ext_ips": set{}, "options": dict{}},
	tableBalancer:      {"name": "", "protocol": set{}, "vips": dict{}, "ip_port_mappings": dict{}, "selection_fields": set{}, "options": dict{}},
	tableBalancerGroup: {"name": ""},
	tableHealthCheck:   {"vip": "", "options": dict{}},
	tableDNS:           {"records": dict{}},
}

func managedTables() []string { return slices.Sorted(maps.Keys(managed)) }

// columnsOf returns what is read of a row.
func columnsOf(table string) []string {
	columns := append(slices.Collect(maps.Keys(managed[table])), "_uuid")
	if table != tableBalancerGroup {
		columns = append(columns, "external_ids")
	}
	return columns
}

// link is a column in which a parent lists its children. Many objects share such a column, so the child's object adds and
// removes its own entry and never reads the others.
type link struct {
	parent, column, child string
	isWeak                bool // The child outlives the parent.
}

// links includes the columns that HCP leaves empty, because deleting a parent would delete others' children there.
var links = []link{
	{tableSwitch, "ports", tableSwitchPort, false},
	{tableSwitch, "acls", tableACL, false},
	{tableSwitch, "load_balancer", tableBalancer, true},
	{tableSwitch, "qos_rules", tableQoS, false},
	{tableSwitch, "forwarding_groups", "Forwarding_Group", false},
	{tableSwitch, "dns_records", tableDNS, true},
	{tablePortGroup, "ports", tableSwitchPort, true},
	{tablePortGroup, "acls", tableACL, false},
	{tableRouter, "ports", tableRouterPort, false},
	{tableRouter, "static_routes", tableRoute, false},
	{tableRouter, "nat", tableNAT, false},
	{tableRouter, "policies", tablePolicy, false},
	{tableRouterPort, "gateway_chassis", tableGateway, false},
	{tableBalancerGroup, "load_balancer", tableBalancer, true},
	{tableBalancer, "health_check", tableHealthCheck, false},
}

// The keys in external_ids that mark a row. A load balancer group has no such column, so its name is its mark.
const (
	keyInstallation = "hcp:installation"
	keyObject       = "hcp:object"
)

func (s settings) mark(owner string) dict {
	return dict{keyInstallation: s.installation, keyObject: owner}
}

func (s settings) markedName(owner string) string { return "hcp:" + s.installation + ":" + owner }

func markColumn(table string) string {
	if table == tableBalancerGroup {
		return "name"
	}
	return "external_ids"
}

// ownedBy selects the rows of an object.
func (s settings) ownedBy(table, owner string) ovsdb.Condition {
	if table == tableBalancerGroup {
		return ovsdb.Condition{"name", "==", s.markedName(owner)}
	}
	return ovsdb.Condition{"external_ids", "includes", s.mark(owner)}
}

// ours selects the rows of the installation, in a table with external_ids.
func (s settings) ours() ovsdb.Condition {
	return ovsdb.Condition{"external_ids", "includes", dict{keyInstallation: s.installation}}
}

// ownerOf returns the ID of a row's object, or "" for a foreign row.
func (s settings) ownerOf(table string, r ovsdb.Row) string {
	if table == tableBalancerGroup {
		if owner, isOurs := strings.CutPrefix(ovsdb.Get[string](r, "name"), s.markedName("")); isOurs {
			return owner
		}
	} else if ids := ovsdb.Get[dict](r, "external_ids"); ids[keyInstallation] == s.installation {
		return ovsdb.Get[string](ovsdb.Row(ids), keyObject)
	}
	return ""
}
