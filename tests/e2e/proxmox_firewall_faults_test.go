package e2e

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

// faultWorld has the running VM db-1, which the group web may reach. Drift is repaired only once, soon after a VM's
// create, so mostly jobs are tested.
type faultWorld struct {
	firewallWorld
	sh shell
}

func TestProxmoxFirewallsWithOtherFeatures(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(faultWorld){
		"revert": revertToUnfiltered, "start while off": startWhileFirewallOff, "backup": restoreWithFirewall,
		"migration": migrateWithFirewall, "move": moveWithFirewall, "adoption": adoptHandWrittenFirewall,
		"release": releaseWithFirewall, "recycle bin": binWithFirewall, "recycled ID": recycleFirewallID,
		"restored store": restoreStoreBehindFirewall, "freeze": freezeFirewall, "partition": partitionFirewallNode,
		"unknown NIC": replaceNICByHand, "manifest": reapplyWithFirewall,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := faultWorld{firewallWorld: startFirewallWorld(t, "1h")}
			w.sh = newShell(t, w.World)
			w.setEnabled(true)
			w.create("security-group-rules",
				jsonMap{"name": "sql", "security_group": "db", "protocol": "tcp", "ports": "5432", "remote_group": "web"})
			w.succeeds(w.postVM("db-1", onSubnet("db", "10.0.2.5")))
			run(w)
		})
	}
}

func (w faultWorld) editNIC(vm, key, nic string) {
	w.t.Helper()
	control(w.t, w.World, "edit_firewall", jsonMap{"vmid": w.vmid(vm), "nics": jsonMap{key: nic}})
}

func (w faultWorld) unfilter(vm string) {
	w.t.Helper()
	w.editNIC(vm, "net0", strings.Replace(w.stored(w.vmid(vm)).NICs[0], ",firewall=1", "", 1))
}

// A revert took the filter off a running VM.
func revertToUnfiltered(w faultWorld) {
	w.sh.prints("hcpctl vm snapshot create db-1 cold && hcpctl vm snapshot create db-1 warm --memory", "")
	control(w.t, w.World, "unfilter_snapshots", jsonMap{"vmid": w.vmid("db-1")})
	w.sh.refuses("hcpctl vm snapshot revert db-1 warm --yes", "would run without its security groups")
	w.has("db-1", fromWeb(""))
	w.sh.prints("hcpctl vm snapshot revert db-1 cold --yes && hcpctl vm start db-1", "")
	w.has("db-1", fromWeb(""))
}

// A resume and a revert started a VM that nothing filtered.
func startWhileFirewallOff(w faultWorld) {
	w.succeeds(w.postVM("web-1", onSubnet("web", "10.0.1.5")))
	w.sh.prints("hcpctl vm snapshot create db-1 warm --memory && hcpctl vm suspend db-1", "")
	w.setEnabled(false)
	w.sh.refuses("hcpctl vm resume db-1", hcp.ReasonFirewallOff)
	w.sh.prints("hcpctl network trace --from web-1 --to db-1 --port tcp/22 -o json || true", "security groups are not enforced")
	w.sh.prints("hcpctl vm stop db-1 --force --yes", "")
	w.sh.refuses("hcpctl vm snapshot revert db-1 warm --yes", hcp.ReasonFirewallOff)
	w.setEnabled(true)
	w.sh.prints("hcpctl vm snapshot revert db-1 warm --yes && hcpctl vm suspend db-1 && hcpctl vm resume db-1", "")
	w.awaitClaims("db-1", enforced)
}

// useImportedImage creates the VM db-2, whose disk has content that can be copied.
func (w faultWorld) useImportedImage() {
	u := backupUser{volumeUser{w.P, w.t}, w.World}
	raw := u.file(bytes.Repeat([]byte("data"), 1<<14))
	u.qemuImg("convert", "-f", "raw", "-O", "qcow2", raw, raw+".qcow2")
	asOperator(w.t, w.World, "image import "+raw+".qcow2 --name small --cluster pve", hcp.ExitOK)
	spec := onSubnet("db", "10.0.2.6")
	spec["image"] = "small"
	w.succeeds(w.postVM("db-2", spec))
}

func restoreWithFirewall(w faultWorld) {
	w.useImportedImage()
	w.sh.prints("hcpctl backup create old --vm db-2 && hcpctl security-group-rule delete sql --yes", "")
	w.unfilter("db-2")
	w.sh.prints("hcpctl vm restore-in-place db-2 --backup old --yes && hcpctl backup restore old db-3", "")
	w.has("db-2")
	w.has("db-3")
}

func migrateWithFirewall(w faultWorld) {
	w.sh.refuses("ops vm migrate db-1", "unfiltered_migration")
	w.sh.prints("hcpctl vm stop db-1 && ops vm migrate db-1 && hcpctl vm start db-1", "")
	w.has("db-1", fromWeb(""))
	w.awaitClaims("db-1", enforced)
}

func moveWithFirewall(w faultWorld) {
	w.useImportedImage()
	far := proxmoxtest.Start(w.t, proxmoxtest.Options{Nodes: []string{"far1"}})
	id, secret, _ := strings.Cut(far.Token, "=")
	credentials := map[string]string{"token_id": id, "token_secret": secret, "ca": far.CA}
	maps.Copy(credentials, far.SSH)
	done(w.t, w.Ops.Post("/v1/ops/clusters", "", jsonMap{"name": "far", "driver": "proxmox", "endpoint": far.URL,
		"credentials": credentials, "options": jsonMap{"firewall_delay": "1"}}))
	done(w.t, w.Ops.Put("/v1/ops/zones/local", jsonMap{"name": "local", "region": "local",
		"members": []jsonMap{{"cluster": "pve", "cpu_ratio": 16}, {"cluster": "far", "cpu_ratio": 16}}}))
	w.sh.prints("ops vlan set demo/db --vlan 121 --cluster pve=vmbr0:121 --cluster far=vmbr0:121 && ops cluster probe far", "")
	w.sh.refuses("ops vm move db-2 --to-cluster far --yes", "cannot enforce the VM's security groups")

	ctl := simctl.NewClient(far.ControlURL)
	defer ctl.Close()
	_, err := ctl.Control(w.t.Context(), "firewall_settings", jsonMap{"options": jsonMap{"enable": "1"}})
	ok(w.t, err)
	w.sh.prints("ops cluster probe far && ops vm move db-2 --to-cluster far --yes", "")
	there, world := w.firewallWorld, harness.World{Sim: ctl, P: w.P, Ops: w.Ops}
	there.World = &world
	there.has("db-2", fromWeb(""))
	w.sh.prints("hcpctl security-group-rule delete sql --yes", "")
	there.has("db-2")
	w.sh.prints("ops vm move db-2 --roll-back --yes", "")
	w.has("db-2")
}

// The rules of an adopted VM were deleted when it joined a subnet.
func adoptHandWrittenFirewall(w faultWorld) {
	const vmid = json.Number("700")
	control(w.t, w.World, "oob", jsonMap{"verb": "create", "id": string(vmid)})
	control(w.t, w.World, "edit_firewall", jsonMap{"vmid": vmid, "options": jsonMap{"enable": "1"},
		"sets":  jsonMap{"office": []string{"192.0.2.0/24"}},
		"rules": []jsonMap{{"type": "in", "action": "ACCEPT", "source": "+guest/office", "enable": "1"}}})
	w.sh.prints("ops cluster adopt pve 700 --project demo --name old --zone local --yes", "")
	w.sh.refuses("hcpctl vm nic add old web", "other networks")
	if got := w.stored(vmid).RuleLines(); !slices.Equal(got, []string{"IN ACCEPT -source +guest/office"}) {
		w.t.Errorf("the adoption has left the rules %q", got)
	}
	w.editNIC("old", "net0", "")
	w.sh.prints("hcpctl vm nic add old web", "")
	got := w.stored(vmid)
	if !slices.Equal(got.RuleLines(), []string{allEgress, "|IN ACCEPT -source +guest/office"}) || len(got.Sets["office"]) != 1 {
		w.t.Errorf("on the subnet, the VM has %+v", got)
	}
}

func releaseWithFirewall(w faultWorld) {
	vmid, vm := w.vmid("db-1"), w.P.VM(w.t, "db-1").ID
	before := w.stored(vmid).RuleLines()
	job := harness.Accepted(w.t, w.Ops.Post("/v1/ops/vms/"+string(vm)+"/unmanage", "", jsonMap{"reason": "sold"})).JobID
	w.P.Succeeds(w.t, job, time.Minute)
	w.sh.prints("hcpctl job explain "+string(job)+" -o json", "HCP no longer updates")
	w.sh.prints("hcpctl security-group-rule delete sql --yes", "")
	w.sh.prints("ops cluster adopt pve "+string(vmid)+" --project demo --name back --zone local --yes", "")
	if got := w.stored(vmid).RuleLines(); !slices.Equal(got, before) {
		w.t.Errorf("the released VM has the rules %q", got)
	}
	if got := w.sh.prints("ops system status -o json || true", ""); strings.Contains(got, "firewall_not_enforced") {
		w.t.Error(got)
	}
}

func binWithFirewall(w faultWorld) {
	w.sh.prints("ops project update demo --bin-hours 1 && hcpctl vm delete db-1 --yes", "")
	w.sh.prints("hcpctl security-group-rule delete sql --yes && hcpctl vm restore db-1 && hcpctl vm start db-1", "")
	w.has("db-1")
}

func recycleFirewallID(w faultWorld) {
	vmid := w.vmid("db-1")
	control(w.t, w.World, "oob", jsonMap{"verb": "recycle", "vm": string(vmid)})
	control(w.t, w.World, "edit_firewall", jsonMap{"vmid": vmid, "rules": []jsonMap{{"type": "in", "action": "ACCEPT", "enable": "1"}}})
	before := w.stored(vmid).RuleLines()
	w.sh.refuses("hcpctl security-group-rule delete sql --yes", "the firewall of VM db-1 has not been updated")
	w.sh.prints("hcpctl vm delete db-1 --yes --now && hcpctl security-group-rule delete sql --yes", "")
	if got := w.stored(vmid).RuleLines(); !slices.Equal(got, before) {
		w.t.Errorf("the other VM has the rules %q", got)
	}
}

// The restored record vouched for a firewall that had been changed since.
func restoreStoreBehindFirewall(w faultWorld) {
	w.sh.backUpStore()
	w.sh.prints("hcpctl security-group-rule create ssh --security-group db --protocol tcp --ports 22 --cidr 10.0.0.0/8", "")
	w.sh.restoreStore()
	w.sh.prints("ops cluster probe pve && hcpctl vm security-groups rules db-1 -o json", "database was restored")
	w.sh.leaveObserveMode()
	harness.Eventually(w.t, time.Minute, "the newer rule is removed", func() string {
		if rules := w.stored(w.vmid("db-1")).RuleLines(); slices.ContainsFunc(rules, func(r string) bool { return strings.HasSuffix(r, " 22") }) {
			return strings.Join(rules, "\n")
		}
		return ""
	})
}

// A freeze hid that the firewall was off, and that a remote group still had a deleted member.
func freezeFirewall(w faultWorld) {
	w.succeeds(w.postVM("web-1", onSubnet("web", "10.0.1.5")))
	w.sh.prints("ops system freeze verb "+string(hcp.JobSetSecurityGroups)+" --reason test && hcpctl vm delete web-1 --yes --now", "")
	w.has("db-1", fromWeb("10.0.1.5"))
	if got := w.claims("db-1"); !strings.Contains(got, "applied false") {
		w.t.Error(got)
	}
	w.setEnabled(false)
	w.awaitClaims("db-1", "filtered false, applied false, condition true, status true")
	w.setEnabled(true)
	w.awaitClaims("db-1", "filtered true, applied false, condition false, status false")
	w.sh.prints("ops system unfreeze verb "+string(hcp.JobSetSecurityGroups), "")
	w.awaitClaims("db-1", enforced)
	w.has("db-1", fromWeb(""))
}

// Any node accepts the change of a firewall, which a node without quorum never sees.
func partitionFirewallNode(w faultWorld) {
	var vm struct {
		Ref hcp.ProviderRef `json:"provider_ref"`
	}
	ok(w.t, w.Ops.Get("/v1/ops/vms/"+string(w.P.VM(w.t, "db-1").ID)).Into(&vm))
	control(w.t, w.World, "firewall_settings", jsonMap{"options": jsonMap{"enable": "1"}, "partitioned": []string{vm.Ref.Host}})
	job := harness.Accepted(w.t, w.P.Delete("/security-group-rules/"+w.ids["security-group-rules/sql"])).JobID
	w.sh.eventuallyPrints("hcpctl job get "+string(job)+" -o json", "the firewall of VM db-1 has not been updated")
	w.sh.prints("ops system status -o json || true", "quorum")
	w.setEnabled(true)
	w.P.Succeeds(w.t, job, time.Minute)
}

// The rules counted as applied although they were on no NIC.
func replaceNICByHand(w faultWorld) {
	own := w.stored(w.vmid("db-1")).NICs[0]
	for i, options := range []string{"", ",firewall=1"} {
		w.editNIC("db-1", "net0", "virtio=02:00:00:00:09:0"+strconv.Itoa(i)+",bridge=vmbr0,tag=121"+options)
		w.sh.refuses("hcpctl vm stop db-1 && hcpctl vm start db-1", "a NIC that was added or changed outside HCP")
		if got := w.claims("db-1"); !strings.HasSuffix(got, "applied false, condition true, status true") {
			w.t.Error(got)
		}
		w.editNIC("db-1", "net0", own)
		w.sh.prints("hcpctl vm start db-1", "")
		w.awaitClaims("db-1", enforced)
	}
}

func reapplyWithFirewall(w faultWorld) {
	w.sh.prints("hcpctl export > all.yaml && hcpctl security-group-rule delete sql --yes", "")
	w.setEnabled(false)
	w.sh.refuses("hcpctl apply -f all.yaml --yes", "security groups are not enforced")
	w.has("db-1")
	w.setEnabled(true)
	w.sh.prints("hcpctl apply -f all.yaml --yes && hcpctl apply -f all.yaml --yes", "")
	w.has("db-1", fromWeb(""))
}
