package proxmoxtest

import (
	"cmp"
	"crypto/sha1"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// The handlers follow PVE::API2::Firewall of pve-firewall 6.0.4. Like those, they do not check that the VM exists.

// guestFirewall is the file VMID.fw, which a clone inherits and a destroy removes.
type guestFirewall struct {
	Options  map[string]string   `json:"options"`
	Rules    []map[string]string `json:"rules"`
	Sets     map[string][]string `json:"sets"`
	Comments map[string]string   `json:"comments"` // of the sets
}

// Firewall is the response of the control "firewall": the firewall of a VM, and its NICs.
type Firewall struct {
	guestFirewall
	NICs []string `json:"nics"`
}

// RuleLines returns the sorted rules in the syntax of the file.
func (f Firewall) RuleLines() (lines []string) {
	for _, rule := range f.Rules {
		line := strings.ToUpper(rule["type"]) + " " + rule["action"]
		if rule["enable"] != "1" {
			line = "|" + line
		}
		flags := map[string]string{"iface": "i", "proto": "p"}
		for _, key := range []string{"iface", "source", "dest", "proto", "dport", "icmp-type"} {
			if rule[key] != "" {
				line += " -" + cmp.Or(flags[key], key) + " " + rule[key]
			}
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return lines
}

// firewallSettings are the datacenter's options, and the state of the nodes.
type firewallSettings struct {
	Options  map[string]string `json:"options"`
	NFTables []string          `json:"nftables"` // the nodes with that option
	Stopped  []string          `json:"stopped"`  // as NODE/SERVICE
	// Partitioned nodes have left the corosync ring, but their API still answers.
	Partitioned []string `json:"partitioned"`
}

func (w *world) firewallOf(vmid int) *guestFirewall {
	if w.firewalls == nil {
		w.firewalls = map[int]*guestFirewall{}
	}
	if w.firewalls[vmid] == nil {
		w.firewalls[vmid] = &guestFirewall{Options: map[string]string{}, Sets: map[string][]string{}, Comments: map[string]string{}}
	}
	return w.firewalls[vmid]
}

// clone shares the rules and the entries of sets, which are never changed in place.
func (f *guestFirewall) clone() guestFirewall {
	return guestFirewall{maps.Clone(f.Options), slices.Clone(f.Rules), maps.Clone(f.Sets), maps.Clone(f.Comments)}
}

func firewallControls() map[string]control {
	type vmRequest struct {
		VMID int `json:"vmid"`
	}
	return map[string]control{
		"firewall_settings": plain(func(s *Server, r firewallSettings) { s.firewall = r }),
		// Somebody edits the file of a VM, and its NICs.
		"edit_firewall": plain(func(s *Server, r struct {
			vmRequest
			guestFirewall
			NICs map[string]string `json:"nics"` // by key; an empty value removes the NIC
		}) {
			for key, nic := range r.NICs {
				if nic == "" {
					delete(s.machines[r.VMID].config, key)
				} else {
					s.machines[r.VMID].config[key] = nic
				}
			}
			f := s.firewallOf(r.VMID)
			f.Rules = append(f.Rules, r.Rules...)
			maps.Copy(f.Options, r.Options)
			maps.Copy(f.Sets, r.Sets)
		}),
		// The snapshots of a VM are as if they had been taken before its NICs had a firewall.
		"unfilter_snapshots": plain(func(s *Server, r vmRequest) {
			for _, sn := range s.machines[r.VMID].snapshots {
				for key, value := range sn.config {
					sn.config[key] = strings.Replace(value, ",firewall=1", "", 1)
				}
			}
		}),
		"firewall": on(func(s *Server, r vmRequest) (Firewall, *simapi.Error) {
			shown := Firewall{guestFirewall: s.firewallOf(r.VMID).clone()}
			if m := s.machines[r.VMID]; m != nil {
				for n := range familySizes["net"] {
					if nic := m.config["net"+itoa(n)]; nic != "" {
						shown.NICs = append(shown.NICs, nic)
					}
				}
			}
			return shown, nil
		}),
	}
}

func firewallRoutes() map[string]handler {
	const vm = " /nodes/{node}/qemu/{vmid}/firewall/"
	return map[string]handler{
		"GET /cluster/firewall/options":              func(c *call) (any, error) { return withDigest(c.firewall.Options), nil },
		"GET /nodes/{node}/firewall/options":         nodeFirewallOptions,
		"GET /nodes/{node}/services/{service}/state": serviceState,

		"GET" + vm + "options":                func(c *call) (any, error) { return withDigest(c.firewallOf(c.vmid()).Options), nil },
		"PUT" + vm + "options":                setFirewallOptions,
		"GET" + vm + "rules":                  listRules,
		"POST" + vm + "rules":                 addRule,
		"PUT" + vm + "rules/{pos}":            onRule(updateRule),
		"DELETE" + vm + "rules/{pos}":         onRule(deleteRule),
		"GET" + vm + "ipset":                  listIPSets,
		"POST" + vm + "ipset":                 addIPSet,
		"GET" + vm + "ipset/{name}":           onIPSet(listEntries),
		"POST" + vm + "ipset/{name}":          onIPSet(addEntry),
		"DELETE" + vm + "ipset/{name}":        onIPSet(deleteIPSet),
		"DELETE" + vm + "ipset/{name}/{cidr}": onIPSet(deleteEntry),
	}
}

func firewallDigest(value any) string { return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, value))) }

// shownFields returns flags as numbers.
func shownFields(fields map[string]string, digest string) map[string]any {
	shown := map[string]any{"digest": digest}
	for key, value := range fields {
		shown[key] = value
		if key != "dport" && (value == "0" || value == "1") {
			shown[key] = number(value)
		}
	}
	return shown
}

func withDigest(options map[string]string) map[string]any {
	return shownFields(options, firewallDigest(options))
}

func (c *call) unmodified(value any) error {
	if digest := c.args["digest"]; digest != "" && digest != firewallDigest(value) {
		return died("detected modified configuration - file changed by other user? Try again.")
	}
	return nil
}

// fields returns the parameters that are stored.
func (c *call) fields() map[string]string {
	fields := maps.Clone(c.args)
	for _, key := range []string{"node", "vmid", "digest", "pos"} {
		delete(fields, key)
	}
	return fields
}

func nodeFirewallOptions(c *call) (any, error) {
	if slices.Contains(c.firewall.NFTables, c.node()) {
		return withDigest(map[string]string{"nftables": "1"}), nil
	}
	return withDigest(nil), nil
}

func serviceState(c *call) (any, error) {
	service, state := c.args["service"], "running"
	if slices.Contains(c.firewall.Stopped, c.node()+"/"+service) {
		state = "dead"
	}
	return map[string]string{"service": service, "name": service, "state": state}, nil
}

func setFirewallOptions(c *call) (any, error) {
	if err := c.only("digest", "enable", "policy_in", "policy_out", "macfilter", "ipfilter", "ndp", "radv", "dhcp"); err != nil {
		return nil, err
	}
	options := c.firewallOf(c.vmid()).Options
	if err := c.unmodified(options); err != nil {
		return nil, err
	}
	maps.Copy(options, c.fields())
	return nil, nil
}

func listRules(c *call) (any, error) {
	f, list := c.firewallOf(c.vmid()), []map[string]any{}
	digest := firewallDigest(f.Rules)
	for pos, rule := range f.Rules {
		list = append(list, shownFields(rule, digest))
		list[pos]["pos"] = pos
		if key, problem := f.verify(rule); problem != "" {
			list[pos]["errors"] = map[string]string{key: problem}
		}
	}
	return list, nil
}

// verify returns the first invalid parameter of a rule.
func (f *guestFirewall) verify(rule map[string]string) (key, problem string) {
	isICMP := slices.Contains([]string{"icmp", "icmpv6", "ipv6-icmp"}, rule["proto"])
	switch {
	case rule["dport"] != "" && !isICMP && !slices.Contains(strings.Fields("tcp udp udplite dccp sctp 6 17 136 33 132"), rule["proto"]):
		return "dport", fmt.Sprintf("protocol '%s' does not support ports", rule["proto"])
	case rule["icmp-type"] != "" && !isICMP:
		return "proto", "missing property - 'icmp-type' requires this property"
	}
	for _, key := range []string{"source", "dest"} {
		name, isSet := strings.CutPrefix(rule[key], "+guest/")
		if _, exists := f.Sets[name]; isSet && !exists {
			return key, fmt.Sprintf("no such ipset '%s'", name)
		}
		if cidr, err := netip.ParsePrefix(rule[key]); err == nil && isICMP && cidr.Addr().Is4() != (rule["proto"] == "icmp") {
			return key, "detected mixed ipv4/ipv6 addresses in rule"
		}
	}
	return "", ""
}

// addRule ignores digest and pos. A new rule is the first, and is disabled by default.
func addRule(c *call) (any, error) {
	f, rule := c.firewallOf(c.vmid()), c.fields()
	if key, problem := f.verify(rule); problem != "" {
		return nil, invalid(key, problem)
	}
	if rule["enable"] == "" {
		rule["enable"] = "0"
	}
	f.Rules = slices.Insert(f.Rules, 0, rule)
	return nil, nil
}

// onRule checks the digest of the list, and the position.
func onRule(do func(c *call, f *guestFirewall, pos int) error) handler {
	return func(c *call) (any, error) {
		f, pos := c.firewallOf(c.vmid()), number(c.args["pos"])
		if err := c.unmodified(f.Rules); err != nil {
			return nil, err
		}
		if pos >= len(f.Rules) {
			return nil, died("no rule at position %d", pos)
		}
		return nil, do(c, f, pos)
	}
}

// updateRule refuses a rule with errors, even to disable it.
func updateRule(c *call, f *guestFirewall, pos int) error {
	rule := maps.Clone(f.Rules[pos])
	maps.Copy(rule, c.fields())
	if key, problem := f.verify(rule); problem != "" {
		return invalid(key, problem)
	}
	f.Rules[pos] = rule
	return nil
}

func deleteRule(_ *call, f *guestFirewall, pos int) error {
	f.Rules = slices.Delete(f.Rules, pos, pos+1)
	return nil
}

func listIPSets(c *call) (any, error) {
	f, list := c.firewallOf(c.vmid()), []map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(f.Sets)) {
		set := map[string]string{"name": name, "digest": firewallDigest(f.Comments)}
		if f.Comments[name] != "" {
			set["comment"] = f.Comments[name]
		}
		list = append(list, set)
	}
	return list, nil
}

func addIPSet(c *call) (any, error) {
	if err := c.only("name", "comment", "rename"); err != nil {
		return nil, err
	}
	f, name := c.firewallOf(c.vmid()), c.args["name"]
	if _, exists := f.Sets[name]; exists {
		return nil, invalid("name", fmt.Sprintf("IPSet '%s' already exists", name))
	}
	old := c.args["rename"]
	if _, exists := f.Sets[old]; old != "" && !exists {
		return nil, invalid("name", fmt.Sprintf("IPSet '%s' does not exist", old))
	}
	f.Sets[name], f.Comments[name] = f.Sets[old], cmp.Or(c.args["comment"], f.Comments[old])
	delete(f.Sets, old)
	delete(f.Comments, old)
	return nil, nil
}

func onIPSet(do func(c *call, f *guestFirewall, name string) (any, error)) handler {
	return func(c *call) (any, error) {
		if err := c.only("cidr", "force"); err != nil {
			return nil, err
		}
		f, name := c.firewallOf(c.vmid()), c.args["name"]
		if _, exists := f.Sets[name]; !exists {
			return nil, died("no such IPSet '%s'", name)
		}
		return do(c, f, name)
	}
}

func listEntries(_ *call, f *guestFirewall, name string) (any, error) {
	list := []map[string]string{}
	for _, cidr := range f.Sets[name] {
		list = append(list, map[string]string{"cidr": cidr, "digest": firewallDigest(f.Sets[name])})
	}
	return list, nil
}

func addEntry(c *call, f *guestFirewall, name string) (any, error) {
	cidr := c.args["cidr"]
	if prefix, err := netip.ParsePrefix(cidr); err == nil && prefix.Bits() == 0 {
		return nil, invalid("cidr", "a zero prefix is not allowed in ipset entries")
	} else if prefix.IsSingleIP() {
		cidr = prefix.Addr().String()
	}
	if slices.Contains(f.Sets[name], cidr) {
		return nil, invalid("cidr", fmt.Sprintf("address '%s' already exists", cidr))
	}
	f.Sets[name] = slices.Sorted(slices.Values(slices.Concat(f.Sets[name], []string{cidr})))
	return nil, nil
}

func deleteEntry(c *call, f *guestFirewall, name string) (any, error) {
	f.Sets[name] = slices.DeleteFunc(slices.Clone(f.Sets[name]), func(cidr string) bool { return cidr == c.args["cidr"] })
	return nil, nil
}

func deleteIPSet(c *call, f *guestFirewall, name string) (any, error) {
	if len(f.Sets[name]) > 0 && c.args["force"] != "1" {
		return nil, died("IPSet '%s' is not empty", name)
	}
	delete(f.Sets, name)
	delete(f.Comments, name)
	return nil, nil
}
