package proxmox_test

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
)

// firewallLab has a stopped VM with a firewall, whose template has a permissive one. The driver's clock stands still.
type firewallLab struct {
	*lab
	vm      drivers.Spec
	ref     hcp.ProviderRef
	elapsed atomic.Int64
}

const firewallMAC = "02:00:00:00:00:01"

func newFirewallLab(t *testing.T) *firewallLab {
	l, began := &firewallLab{}, time.Now()
	l.lab = newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) {
		c.Now = func() time.Time { return began.Add(time.Duration(l.elapsed.Load())) }
	})
	l.control("firewall_settings", map[string]any{"options": map[string]string{"enable": "1"}})
	l.control("edit_firewall", map[string]any{
		"vmid":    l.peer.Template,
		"options": map[string]string{"policy_in": "ACCEPT", "dhcp": "1"},
		"rules":   []map[string]string{{"type": "in", "action": "ACCEPT", "enable": "1"}, {"type": "group", "action": "admins", "enable": "1"}},
		"sets":    map[string][]string{"ipfilter-net0": {"10.0.0.0/8"}, "office": {"192.0.2.0/24"}},
	})
	l.vm = l.spec()
	l.vm.HasFirewall = true
	l.vm.SetNICs([]hcp.NIC{{On: "vmbr0:120", MAC: firewallMAC, Address: "10.0.1.5/24"}})
	l.ref = l.prepared(l.vm)
	ok(t, l.create(l.Driver, l.vm, l.ref))
	return l
}

func (l *firewallLab) stored() (f proxmoxtest.Firewall) {
	l.Helper()
	body, err := l.ctl.Control(l.Context(), "firewall", map[string]any{"vmid": json.Number(l.ref.ID)})
	ok(l, err)
	ok(l, json.Unmarshal(body, &f))
	return f
}

func (l *firewallLab) set(f hcp.Firewall) time.Duration {
	l.Helper()
	wait, err := l.SetFirewall(l.Context(), l.vm.VM, l.ref, f)
	ok(l, err)
	return wait
}

// settle expects a wait, and no further one after it.
func (l *firewallLab) settle(f hcp.Firewall) {
	l.Helper()
	wait := l.set(f)
	l.elapsed.Add(int64(wait))
	if again := l.set(f); wait <= 10*time.Second || again != 0 {
		l.Fatalf("the waits are %s and %s", wait, again)
	}
}

func firewallWith(members string, rules ...hcp.FirewallRule) hcp.Firewall {
	f := hcp.Firewall{
		NICs:   []hcp.FirewallNIC{{MAC: firewallMAC, Addresses: []netip.Addr{netip.MustParseAddr("10.0.1.5")}, Rules: rules}},
		Groups: map[string][]netip.Addr{},
	}
	for member := range strings.FieldsSeq(members) {
		f.Groups["sg_db"] = append(f.Groups["sg_db"], netip.MustParseAddr(member))
	}
	return f
}

func TestAFirewallReplacesTheTemplatesBeforeTheNICIsConnected(t *testing.T) {
	l := newFirewallLab(t)
	web := hcp.FirewallRule{Protocol: 6, FirstPort: 80, LastPort: 81, CIDR: netip.MustParsePrefix("0.0.0.0/0")}
	f := firewallWith("10.0.2.4 fd00::4", web, web, hcp.FirewallRule{Egress: true},
		hcp.FirewallRule{Protocol: 58, ICMPType: "echo-request", Group: "sg_db"},
		hcp.FirewallRule{Egress: true, Protocol: 50, Group: "sg_empty"})
	l.set(f)
	if nic := l.stored().NICs[0]; !strings.Contains(nic, "firewall=1") || !strings.Contains(nic, "link_down=1") {
		t.Errorf("before the node has compiled the rules, the NIC is %s", nic)
	}
	l.settle(f)
	got := l.stored()
	if want := []string{
		"IN ACCEPT -i net0 -source +guest/sg_db -p ipv6-icmp -icmp-type echo-request",
		"IN ACCEPT -i net0 -source 0.0.0.0/0 -p tcp -dport 80:81",
		"OUT ACCEPT -i net0",
		"OUT ACCEPT -i net0 -dest +guest/sg_empty -p 50",
		"|GROUP admins",
		"|IN ACCEPT",
	}; !slices.Equal(got.RuleLines(), want) {
		t.Errorf("the rules are %q", got.RuleLines())
	}
	sets := map[string][]string{"ipfilter-net0": {"10.0.1.5", "fe80::ff:fe00:1"}, "sg_db": {"10.0.2.4", "fd00::4"}, "sg_empty": nil,
		"before-hcp-ipfilter-net0": {"10.0.0.0/8"}, "before-hcp-options": nil, "office": {"192.0.2.0/24"}}
	if !maps.EqualFunc(got.Sets, sets, slices.Equal) || got.Comments["before-hcp-options"] != "dhcp=1,policy_in=ACCEPT" {
		t.Errorf("the IP sets are %v, with the comments %v", got.Sets, got.Comments)
	}
	if !maps.Equal(got.Options, map[string]string{
		"enable": "1", "policy_in": "DROP", "policy_out": "DROP", "macfilter": "1", "ipfilter": "1", "ndp": "1", "radv": "0", "dhcp": "0",
	}) || strings.Contains(got.NICs[0], "link_down") {
		t.Errorf("the options are %v, and the NIC is %s", got.Options, got.NICs[0])
	}

	added := hcp.NIC{On: "vmbr0:121", MAC: "02:00:00:00:00:02"}
	_, err := l.AddNIC(l.Context(), tok(l.vm.VM), l.ref, added, l.vm)
	ok(t, err)
	if nic := l.stored().NICs[1]; !strings.Contains(nic, "link_down=1") {
		t.Errorf("the added NIC is %s", nic)
	}
	f.NICs = append(f.NICs, hcp.FirewallNIC{MAC: added.MAC})
	l.settle(f)
	if got := l.stored(); strings.Contains(got.NICs[1], "link_down") || len(got.Sets["ipfilter-net1"]) != 1 {
		t.Errorf("the added NIC has %+v", got)
	}
}

// Each call is cut after its first write, which shows every state in between.
func TestAFirewallNeverAllowsMoreThanItsOldOrItsNewState(t *testing.T) {
	l := newFirewallLab(t)
	rule := func(port uint16) hcp.FirewallRule {
		return hcp.FirewallRule{Protocol: 6, FirstPort: port, LastPort: port, Group: "sg_db"}
	}
	allowed := func() (all []string) {
		f := l.stored()
		for _, rule := range f.Rules {
			if rule["enable"] != "1" {
				continue
			}
			for _, ip := range f.Sets["sg_db"] {
				all = append(all, ip+":"+rule["dport"])
			}
		}
		return all
	}
	isWithin := func(some, all []string) bool {
		return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
	}
	l.settle(firewallWith("10.0.2.1 10.0.2.2", rule(22), rule(80)))
	before, after := allowed(), []string{"10.0.2.2:80", "10.0.2.3:80", "10.0.2.2:443", "10.0.2.3:443"}
	const writes = 4
	for i := range writes + 1 {
		l.control("cut_next_change", map[string]string{"when": "after"})
		_, err := l.SetFirewall(l.Context(), l.vm.VM, l.ref, firewallWith("10.0.2.2 10.0.2.3", rule(80), rule(443)))
		if now := allowed(); (err == nil) != (i == writes) || !isWithin(now, before) && !isWithin(now, after) {
			t.Fatalf("call %d returns %v, and allows %v", i, err, now)
		}
	}
	if !isWithin(after, allowed()) {
		t.Errorf("it ends with %v", allowed())
	}
}

// Disabling the first rule first would open the VM to the address that it drops.
func TestHandWrittenRulesAreDisabledFromTheLast(t *testing.T) {
	l := newFirewallLab(t)
	l.settle(firewallWith(""))
	l.control("edit_firewall", map[string]any{"vmid": json.Number(l.ref.ID), "rules": []map[string]string{
		{"type": "in", "action": "DROP", "source": "192.0.2.1", "enable": "1"},
		{"type": "in", "action": "ACCEPT", "enable": "1", "comment": "ticket 7"},
	}})
	l.control("cut_next_change", map[string]string{"when": "after"})
	_, err := l.SetFirewall(l.Context(), l.vm.VM, l.ref, firewallWith(""))
	got := l.stored().Rules[2:]
	if err == nil || got[0]["enable"] != "1" || got[1]["enable"] != "0" || got[1]["comment"] != "disabled by HCP: ticket 7" {
		t.Errorf("the first write returns %v, and leaves %v", err, got)
	}
}

func TestAFirewallReportsWhatItCannotTakeOutOfEffect(t *testing.T) {
	const nic = "virtio=02:00:00:00:00:09,bridge=vmbr0"
	invalid := map[string]string{"type": "in", "action": "ACCEPT", "source": "+guest/gone", "enable": "1"}
	for cause, edit := range map[string]map[string]any{
		"no such ipset":       {"rules": []map[string]string{invalid}},
		"MAC address of net1": {"nics": map[string]string{"net1": nic}},
		"MAC address of net0": {"nics": map[string]string{"net0": nic + ",firewall=1"}},
		"":                    {"nics": map[string]string{"net1": nic + ",firewall=1"}},
	} {
		l := newFirewallLab(t)
		l.settle(firewallWith("", hcp.FirewallRule{Protocol: 6}))
		edit["vmid"] = json.Number(l.ref.ID)
		l.control("edit_firewall", edit)
		_, err := l.SetFirewall(l.Context(), l.vm.VM, l.ref, firewallWith(""))
		if (err == nil) != (cause == "") || err != nil && !strings.Contains(hcp.AsError(err).Err.Error(), cause) {
			t.Errorf("got %v, want the cause %q", err, cause)
		}
		if got := l.stored().RuleLines(); slices.Contains(got, "IN ACCEPT -i net0 -p tcp") {
			t.Errorf("%s: the revoked rule is among %q", cause, got)
		}
	}
}

// A rule can change while a VM is being created or rebuilt.
func TestTheNICsOfATemplateAreNoFault(t *testing.T) {
	l := newFirewallLab(t)
	l.vm = l.spec()
	l.ref = l.prepared(l.vm)
	task, err := l.Create(l.Context(), tok(l.vm.VM), l.ref, l.vm)
	ok(t, l.over(l.Driver, task, err))
	l.settle(firewallWith(""))
}

func TestAFirewallIsSetOnlyOnTheVMWithTheMarker(t *testing.T) {
	l := newFirewallLab(t)
	_, err := l.SetFirewall(l.Context(), l.spec().VM, l.ref, firewallWith(""))
	l.refuse(err, hcp.CodeConflict, "foreign_object")
	if got := l.stored(); len(got.Rules) != 2 || got.Options["enable"] != "" {
		t.Errorf("the other VM has %+v", got)
	}
}

func TestAFirewallThatIsOffIsReported(t *testing.T) {
	l := newFirewallLab(t)
	on, node := map[string]string{"enable": "1"}, l.ref.Host
	for why, settings := range map[string]map[string]any{
		"datacenter's firewall is disabled": {},
		"ebtables":                          {"options": map[string]string{"enable": "1", "ebtables": "0"}},
		"pve-firewall is not running":       {"options": on, "stopped": []string{node + "/pve-firewall"}},
		"pve-firewall is not running on": {
			"options": on, "stopped": []string{node + "/pve-firewall"}, "nftables": []string{node},
		},
		"proxmox-firewall is not running": {"options": on, "stopped": []string{node + "/proxmox-firewall"}, "nftables": []string{node}},
	} {
		l.control("firewall_settings", settings)
		info, err := l.Probe(l.Context())
		ok(t, err)
		if got := info.Capabilities[hcp.CapSecurityGroups]; got.Supported || !strings.Contains(got.Reason, why) {
			t.Errorf("the capability is %+v, want the reason %q", got, why)
		}
		l.elapsed.Add(int64(time.Minute))
		_, err = l.SetFirewall(l.Context(), l.vm.VM, l.ref, firewallWith(""))
		l.refuse(err, hcp.CodeFeatureNotSupported, hcp.ReasonFirewallOff)
		got := l.stored()
		if !slices.Equal(got.RuleLines(), []string{"|GROUP admins", "|IN ACCEPT"}) || !strings.Contains(got.NICs[0], "link_down=1") {
			t.Errorf("%s: the VM has %+v", why, got)
		}
	}
	l.control("firewall_settings", map[string]any{"options": on, "stopped": []string{node + "/proxmox-firewall"}})
	if info, err := l.Probe(l.Context()); err != nil || !info.Capabilities.Has(hcp.CapSecurityGroups) {
		t.Errorf("the capability is %+v (%v)", info.Capabilities[hcp.CapSecurityGroups], err)
	}
	l.settle(firewallWith(""))
}

func TestAVMWithAFirewallMigratesLiveOnlyByOption(t *testing.T) {
	l := newFirewallLab(t)
	l.settle(firewallWith(""))
	task, err := l.Start(l.Context(), tok(l.vm.VM), l.ref)
	ok(t, l.over(l.Driver, task, err))
	target := l.peer.Nodes[(slices.Index(l.peer.Nodes, l.ref.Host)+1)%len(l.peer.Nodes)]
	isBlocked := func(d drivers.Migrator) bool {
		err := d.CheckMigration(l.Context(), l.vm.VM, l.ref, target)
		return err != nil && strings.Contains(hcp.AsError(err).Err.Error(), "unfiltered_migration")
	}
	if !isBlocked(l.Driver) || isBlocked(l.open(func(c *drivers.Config) { c.Options["unfiltered_migration"] = "true" })) {
		t.Error("the option does not decide")
	}
}
