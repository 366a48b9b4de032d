package iac_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

const webVM = "lotuscloud_vm.web"

// vmBlock declares a VM that is named like its resource. Later arguments replace earlier ones.
func vmBlock(name string, arguments ...string) string {
	values := map[string]string{}
	for _, argument := range append([]string{fmt.Sprintf("name = %q", name), `image = "tiny"`, `flavor = "tiny"`}, arguments...) {
		key, _, _ := strings.Cut(argument, " ")
		values[key] = argument
	}
	block := fmt.Sprintf("resource \"lotuscloud_vm\" %q {\n", name)
	for _, argument := range values {
		block += argument + "\n"
	}
	return block + "}\n"
}

func wantAccepted(t *testing.T, r harness.Response) {
	t.Helper()
	if r.Err != nil || r.Status >= http.StatusMultipleChoices {
		t.Fatal(r)
	}
}

// finishJob waits for the job that a response announces.
func finishJob(t *testing.T, w *harness.World, r harness.Response) {
	t.Helper()
	w.P.Succeeds(t, harness.Accepted(t, r).JobID, time.Minute)
}

func patchAny(t *testing.T, c *harness.Client, path string, body any) {
	t.Helper()
	wantAccepted(t, c.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: path, Body: body, Header: map[string]string{"If-Match": "*"}}))
}

// addVMNetworks publishes the networks front (10.1.0.0/24) and back (10.2.0.0/24).
func addVMNetworks(t *testing.T, w *harness.World) {
	t.Helper()
	for i, name := range []string{"front", "back"} {
		wantAccepted(t, w.Ops.Post("/v1/ops/networks", name, v1.CreateNetwork{Name: name, Zone: "local", CIDR: fmt.Sprintf("10.%d.0.0/24", i+1),
			AllocationRange: hcp.AddressRange(fmt.Sprintf("10.%d.0.100-10.%[1]d.0.200", i+1)), Clusters: map[string]string{w.Cluster(): []string{"default", "private"}[i]}}))
	}
}

// simMachine returns what the hypervisor has for a VM.
func simMachine(t *testing.T, w *harness.World, id string) simapi.Machine {
	t.Helper()
	list, err := w.Sim.List(t.Context())
	for _, m := range list.Machines {
		if m.Marker == id {
			return m.Machine
		}
	}
	t.Fatalf("the hypervisor does not have VM %s: %v", id, err)
	return simapi.Machine{}
}

// wantAttributes compares values as fmt.Sprint prints them.
func wantAttributes(t *testing.T, s state, address string, want map[string]any) {
	t.Helper()
	for name, value := range want {
		if got := s[address][name]; fmt.Sprint(got) != fmt.Sprint(value) {
			t.Errorf("%s.%s is %v, want %v", address, name, got, value)
		}
	}
}

func TestTerraformVMVolumeAndSnapshot(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	addVMNetworks(t, w)
	const data, spare, snapshot = "lotuscloud_volume.data", "lotuscloud_volume.spare", "lotuscloud_snapshot.first"
	const children = `
resource "lotuscloud_volume" "data" {
  vm       = lotuscloud_vm.web.id
  name     = "data"
  size_gib = %d
  attached = %t
}
resource "lotuscloud_volume" "spare" {
  vm       = lotuscloud_vm.web.lrn
  name     = "spare"
  size_gib = %[1]d
  attached = !%t
}
resource "lotuscloud_snapshot" "first" {
  vm     = lotuscloud_vm.web.id
  name   = "first"
  memory = !%[2]t
}
data "lotuscloud_vm" "web" { name = lotuscloud_vm.web.name }
data "lotuscloud_volume" "data" { id = lotuscloud_volume.data.id }
data "lotuscloud_snapshot" "first" {
  vm   = lotuscloud_snapshot.first.vm_id
  name = lotuscloud_snapshot.first.name
}
data "lotuscloud_vms" "web" { labels = { tier = lotuscloud_vm.web.labels.tier } }`
	const nics = `nics = [{ network = "front", address = "auto" }, { network = "back" }]`
	w.P.Made(t, "unrelated")
	lifecycle{
		env: asTenant(w),
		created: vmBlock("web", nics, `labels = { tier = "web", old = "" }`, `description = "first"`, `user_data = "#cloud-config"`,
			`expires_at = "2090-01-01T02:00:00+02:00"`, `reconcile_power = "revert"`, `wait_for_ip = true`) + fmt.Sprintf(children, 1, true),
		updated: vmBlock("web", nics, `name = "www"`, `flavor = "small"`, `disk_gib = 30`, `labels = { tier = "www" }`,
			`user_data = "#cloud-config"`, `auto_restart = false`) + fmt.Sprintf(children, 2, false),
		updates:    actions{webVM: "update", data: "update", spare: "update", snapshot: "replace"},
		unreadable: []string{webVM},
		checkCreated: func(s state) {
			vm := w.P.VM(t, s.id(webVM))
			if vm.ExpiresAt.Year() != 2090 || vm.Reconcile.Power != hcp.DriftRevert || vm.Description != "first" || len(vm.Labels) != 2 {
				t.Errorf("the VM is %+v", vm)
			}
			if got := simMachine(t, w, s.id(webVM)).UserData; got != fmt.Sprintf("%x", sha256.Sum256([]byte("#cloud-config"))) {
				t.Errorf("the guest has the user data %s", got)
			}
			wantAttributes(t, s, webVM, map[string]any{"ip_address": "10.1.0.100", "ipv4_address": "10.1.0.100", "ipv6_address": nil,
				"fixed_addresses": "map[front:10.1.0.100]", "mac_addresses": vm.MACAddresses, "zone": "local", "state": "running"})
			wantAttributes(t, s, "data."+data, map[string]any{"size_gib": 1, "attached": true, "vm": vm.ID})
			wantAttributes(t, s, spare, map[string]any{"state": "detached"})
			wantAttributes(t, s, "data."+snapshot, map[string]any{"id": vm.Snapshots[0].ID, "memory": false, "state": "ready"})
		},
		checkUpdated: func(s state) {
			vm, m := w.P.VM(t, s.id(webVM)), simMachine(t, w, s.id(webVM))
			if m.Boots != 1 || m.DiskGiB != 30 || fmt.Sprint(m.Volumes, m.VolumeGiB) != "["+s.id(webVM)+"."+s.id(spare)+"] [2]" || len(m.Snapshots) != 1 {
				t.Errorf("the hypervisor has %+v", m)
			}
			wantAttributes(t, s, "data."+webVM, map[string]any{"id": vm.ID, "name": "www", "flavor": "small", "description": nil, "expires_at": nil,
				"labels": "map[tier:www]", "auto_restart": false, "reconcile_power": "report", "memory_mib": m.MemoryMiB})
			wantAttributes(t, s, data, map[string]any{"state": "detached", "size_gib": 2})
			if vms := s["data.lotuscloud_vms.web"]["vms"].([]any); len(vms) != 1 || vms[0].(map[string]any)["ip_address"] != "10.1.0.100" {
				t.Errorf("the list has %v", vms)
			}
		},
		remove: func(s state) { finishJob(t, w, w.P.Delete("/vms/"+s.id(webVM)+"?volumes=delete")) },
		exists: func(address string, s state) bool {
			path := map[string]string{data: "/volumes/", spare: "/volumes/", webVM: "/vms/", snapshot: "/vms/" + s.id(webVM) + "/snapshots/"}
			return w.P.Get(path[address]+s.id(address)).Status == http.StatusOK
		},
	}.run(t)
}
