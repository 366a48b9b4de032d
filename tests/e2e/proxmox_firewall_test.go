package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// firewallWorld has the subnets web and db on VLANs of a Proxmox VE cluster, and the groups web and db.
type firewallWorld struct{ subnetWorld }

func startFirewallWorld(t *testing.T, driftInterval string) firewallWorld {
	env := map[string]string{"HCP_PROVIDER__DRIFT_INTERVAL": driftInterval, "HCP_PROVIDER__PROBE_INTERVAL": "500ms"}
	w := firewallWorld{subnetWorld{system(t, harness.Options{OnProxmox: true, Env: env}), t, map[string]string{}}}
	asOperator(t, w.World, "cluster update pve --option firewall_delay=1", 0, "")
	w.create("vpcs", jsonMap{"name": "prod", "cidr": "10.0.0.0/16"})
	for i, name := range []string{"web", "db"} {
		w.create("subnets", jsonMap{"name": name, "vpc": "prod", "cidr": fmt.Sprintf("10.0.%d.0/24", i+1), "zone": "local"})
		w.create("security-groups", jsonMap{"name": name, "vpc": "prod", "restrict_egress": name == "db"})
		done(t, w.Ops.Put("/v1/ops/vlans/"+w.ids["subnets/"+name],
			jsonMap{"vlan": 120 + i, "clusters": jsonMap{"pve": fmt.Sprint("vmbr0:", 120+i)}}))
	}
	return w
}

func (w firewallWorld) setEnabled(isOn bool) {
	w.t.Helper()
	control(w.t, w.World, "firewall_settings", jsonMap{"options": jsonMap{"enable": map[bool]string{true: "1", false: "0"}[isOn]}})
	done(w.t, w.Ops.Post("/v1/ops/clusters/pve/probe", "", nil))
}

func (w firewallWorld) vmid(name string) json.Number {
	w.t.Helper()
	var vm v1.OpsVM
	ok(w.t, w.Ops.Get("/v1/ops/vms/"+string(w.P.VM(w.t, name).ID)).Into(&vm))
	return json.Number(vm.ProviderRef.ID)
}

func (w firewallWorld) stored(vmid json.Number) (f proxmoxtest.Firewall) {
	w.t.Helper()
	body, err := w.Sim.Control(w.t.Context(), "firewall", jsonMap{"vmid": vmid})
	ok(w.t, err)
	ok(w.t, json.Unmarshal(body, &f))
	return f
}

// differs compares the enabled rules of a VM, in which the group web is replaced by its addresses, and expects connected NICs.
func (w firewallWorld) differs(name string, want ...string) string {
	w.t.Helper()
	f, group := w.stored(w.vmid(name)), w.ids["security-groups/web"]
	rules := slices.DeleteFunc(f.RuleLines(), func(line string) bool { return line[0] == '|' })
	for i := range rules {
		rules[i] = strings.Replace(rules[i], "+guest/"+group, fmt.Sprint(f.Sets[group]), 1)
	}
	isUnready := func(nic string) bool {
		return !strings.Contains(nic, "firewall=1") || strings.Contains(nic, "link_down")
	}
	if !slices.Equal(rules, want) || f.Options["enable"] != "1" || slices.ContainsFunc(f.NICs, isUnready) {
		return fmt.Sprintf("%s has the rules %q, the options %v and the NICs %q; want the rules %q", name, rules, f.Options, f.NICs, want)
	}
	return ""
}

func (w firewallWorld) has(name string, want ...string) {
	w.t.Helper()
	if why := w.differs(name, want...); why != "" {
		w.t.Fatal(why)
	}
}

// claims returns what the effective rules, the VM and the system's status say of a VM's first NIC.
func (w firewallWorld) claims(name string) string {
	w.t.Helper()
	var rules v1.EffectiveRules
	ok(w.t, w.P.Get("/vms/"+name+"/effective-rules").Into(&rules))
	const reason = "firewall_not_enforced"
	hasCondition := slices.ContainsFunc(w.P.VM(w.t, name).Conditions, func(c hcp.Condition) bool { return c.Type == reason })
	isApplied := len(rules.NICs[0].Rules) > 0 && rules.NICs[0].Rules[0].State == v1.RuleApplied
	return fmt.Sprintf("filtered %t, applied %t, condition %t, status %t", rules.NICs[0].Filtered, isApplied, hasCondition,
		strings.Contains(string(w.Ops.Get("/v1/ops/system").Body), reason))
}

func (w firewallWorld) awaitClaims(name, want string) {
	w.t.Helper()
	harness.Eventually(w.t, time.Minute, want, func() string { return strings.TrimPrefix(w.claims(name), want) })
}

func onSubnet(name, address string) jsonMap {
	return jsonMap{"networks": refList(name), "addresses": jsonMap{name: address}, "security_groups": refList(name)}
}

const (
	allEgress = "OUT ACCEPT -i net0"
	enforced  = "filtered true, applied true, condition false, status false"
)

func fromWeb(members string) string {
	return "IN ACCEPT -i net0 -source [" + members + "] -p tcp -dport 5432"
}

func TestSecurityGroupsOnProxmox(t *testing.T) {
	t.Parallel()
	w := startFirewallWorld(t, "2s")
	for _, step := range []struct {
		name string
		run  func(firewallWorld)
	}{
		{"create", createWithFirewall}, {"members", changeRemoteMembers}, {"copies", copyWithFirewall},
		{"refusals", refuseUnenforceable}, {"drift", repairFirewall}, {"firewall off", turnFirewallOff},
		{"outage", revokeDuringOutage}, {"restore", withholdFromFirewall},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.run(firewallWorld{subnetWorld{w.World, t, w.ids}}) }) {
			return // Each builds on those before it.
		}
	}
}

func createWithFirewall(w firewallWorld) {
	w.refuses(w.postVM("early", onSubnet("db", "10.0.2.5")), "network", "security_groups")
	w.setEnabled(true)
	w.create("security-group-rules", jsonMap{"name": "sql", "security_group": "db", "protocol": "tcp", "ports": "5432", "remote_group": "web"})
	w.succeeds(w.postVM("db-1", onSubnet("db", "10.0.2.5")))
	w.has("db-1", fromWeb(""))
	if got := w.claims("db-1"); got != enforced {
		w.t.Fatal(got)
	}
	w.create("security-group-rules", jsonMap{"name": "ping", "security_group": "db", "protocol": "icmp", "cidr": "10.0.0.0/8"})
	w.has("db-1", fromWeb(""), "IN ACCEPT -i net0 -source 10.0.0.0/8 -p icmp")
	w.succeeds(w.P.Delete("/security-group-rules/" + w.ids["security-group-rules/ping"]))
	w.has("db-1", fromWeb(""))
}

func changeRemoteMembers(w firewallWorld) {
	w.succeeds(w.postVM("web-1", onSubnet("web", "10.0.1.5")))
	w.has("web-1", allEgress)
	w.has("db-1", fromWeb("10.0.1.5"))
	w.succeeds(w.setGroups("web-1"))
	w.has("db-1", fromWeb(""))
	w.succeeds(w.setGroups("web-1", "web"))
	w.succeeds(w.P.Post("/vms/web-1/nics", "nic", jsonMap{"network": "db", "address": "10.0.2.9"}))
	w.has("web-1", allEgress, "OUT ACCEPT -i net1")
	w.has("db-1", fromWeb("10.0.1.5 10.0.2.9"))

	// The next holder of an address does not inherit its memberships.
	w.succeeds(w.P.Delete("/vms/web-1?now=true"))
	w.succeeds(w.postVM("heir", jsonMap{"networks": refList("web"), "addresses": jsonMap{"web": "10.0.1.5"}}))
	w.has("db-1", fromWeb(""))
}

func copyWithFirewall(w firewallWorld) {
	w.succeeds(w.P.Post("/vms/db-1/rebuild", "rebuild", jsonMap{"image": "tiny"}))
	w.has("db-1", fromWeb(""))
	w.succeeds(w.P.Post("/vms/db-1/stop", "stop", nil))
	w.succeeds(w.P.Post("/vms/db-1/clone", "clone", jsonMap{"name": "copy", "security_groups": []string{}}))
	w.has("copy", allEgress)
	w.succeeds(w.P.Post("/vms/db-1/start", "start", nil))
}

func refuseUnenforceable(w firewallWorld) {
	const reason = "not_enforceable"
	w.create("security-groups", jsonMap{"name": "slow", "vpc": "prod", "egress_mbps": 10})
	w.refuses(w.postVM("slow", jsonMap{"networks": refList("db"), "security_groups": refList("slow")}),
		"network", "rate limits in security group slow")
	w.refuses(w.setGroups("db-1", "slow"), reason, "rate limits")
	w.refuses(w.patch(w.P, "/security-groups/db", jsonMap{"ingress_mbps": 10}), reason, "rate limits")
	w.refuses(w.P.Post("/security-group-rules", "odd",
		jsonMap{"name": "odd", "security_group": "db", "protocol": "200", "cidr": "10.0.0.0/8"}),
		reason, "the protocol 200")
	w.refuses(w.P.Post("/routes", "vpn", jsonMap{"name": "vpn", "vpc": "prod", "destination": "192.168.0.0/16", "next_hop": "10.0.2.5"}),
		reason, "next hop")
	asOperator(w.t, w.World, "network create front --zone local --cluster pve=vmbr0", 0, "")
	w.refuses(w.P.Post("/vms/heir/nics", "mixed", jsonMap{"network": "front"}), reason, "other networks")
	w.refuses(w.postVM("mixed", jsonMap{"networks": refList("db", "front")}), "network", "other networks")
}

// PV5: the repair left no trace.
func repairFirewall(w firewallWorld) {
	operator, err := client.New(w.Ready.URL, w.Ready.OpsToken)
	ok(w.t, err)
	open := sync.OnceFunc(func() {
		control(w.t, w.World, "edit_firewall", jsonMap{"vmid": w.vmid("db-1"), "options": jsonMap{"enable": "0"},
			"rules": []jsonMap{{"type": "in", "action": "ACCEPT", "enable": "1"}}})
	})
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	repairs := client.WatchEvents{Types: []hcp.EventType{hcp.EventDriftRepaired}, Heard: func(error) { open() }}
	var reported string
	err = operator.Ops().WatchEvents(ctx, repairs, func(r client.Received) error {
		if data := r.Event.Data; data.Name == "db-1" && data.Drift != nil {
			reported = data.Drift.Observed
			cancel()
		}
		return nil
	})
	if !strings.Contains(reported, "PUT options enable=1") {
		w.t.Errorf("the repair was reported as %q (%v)", reported, err)
	}
	harness.Eventually(w.t, time.Minute, "the drift is repaired", func() string { return w.differs("db-1", fromWeb("")) })
}

func turnFirewallOff(w firewallWorld) {
	w.setEnabled(false)
	w.awaitClaims("db-1", "filtered false, applied false, condition true, status true")
	w.refuses(w.P.Post("/security-group-rules", "late",
		jsonMap{"name": "late", "security_group": "db", "protocol": "any", "cidr": "10.0.0.0/8"}),
		hcp.ReasonFirewallOff, "VM db-1")
	w.refuses(w.setGroups("db-1", "web"), hcp.ReasonFirewallOff, "not enforced")
	w.create("security-group-rules", jsonMap{"name": "unused", "security_group": "slow", "protocol": "any", "cidr": "10.0.0.0/8"})
	w.setEnabled(true)
	w.awaitClaims("db-1", enforced)
}

func revokeDuringOutage(w firewallWorld) {
	w.create("security-group-rules", jsonMap{"name": "ssh", "security_group": "db", "protocol": "tcp", "ports": "22", "cidr": "::/0"})
	answer := func(status int) {
		for _, node := range w.PVE.Nodes {
			control(w.t, w.World, "node", jsonMap{"name": node, "answer": status})
		}
	}
	answer(595)
	job := harness.Accepted(w.t, w.P.Delete("/security-group-rules/"+w.ids["security-group-rules/ssh"])).JobID
	w.succeeds(w.P.Delete("/security-group-rules/" + w.ids["security-group-rules/unused"]))
	harness.Eventually(w.t, time.Minute, "the job names the VM", func() string {
		if body := string(w.P.Get("/jobs/" + string(job)).Body); !strings.Contains(body, "the firewall of VM db-1 has not been updated") {
			return body
		}
		return ""
	})
	answer(0)
	w.P.Succeeds(w.t, job, time.Minute)
	w.has("db-1", fromWeb(""))
}

func withholdFromFirewall(w firewallWorld) {
	s := newShell(w.t, w.World)
	s.backUpStore()
	s.prints("hcpctl security-group-rule delete sql --yes", "")
	w.has("db-1")
	s.restoreStore()
	s.leaveObserveMode()
	w.succeeds(w.P.Post("/vms/db-1/reboot", "reboot", nil))
	w.has("db-1")
	s.prints("ops system apply-withheld --all --reason asked --yes", "db")
	harness.Eventually(w.t, time.Minute, "the rule is applied", func() string { return w.differs("db-1", fromWeb("")) })
}
