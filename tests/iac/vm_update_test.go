package iac_test

import (
	"archive/zip"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// publishISO imports a version of an image that consists of an ISO 9660 volume descriptor.
func publishISO(t *testing.T, w *harness.World, name, version string) {
	t.Helper()
	const sector, blocks = 2048, 20
	file := make([]byte, sector*blocks)
	primary := file[16*sector:]
	copy(primary, "\x01CD001\x01\x00"+name+version)
	binary.LittleEndian.PutUint32(primary[80:], blocks)
	binary.BigEndian.PutUint32(primary[84:], blocks)
	binary.LittleEndian.PutUint16(primary[128:], sector)
	var image v1.Image
	r := w.Ops.Post("/v1/ops/images", "", v1.CreateImage{Name: name, Version: version, NewVersion: true,
		SHA256: fmt.Sprintf("%x", sha256.Sum256(file)), SizeBytes: int64(len(file))})
	wantAccepted(t, r)
	simOK(t, r.Into(&image))
	wantAccepted(t, w.Ops.Do(t.Context(), harness.Request{Method: http.MethodPut, Path: "/v1/ops/images/" + string(image.ID) + "/file",
		Body: file, Header: map[string]string{"Content-Type": "application/octet-stream"}}))
	harness.Eventually(t, time.Minute, "the image is in the zone", func() string {
		if r := w.P.Get("/images/" + name); r.Into(&image) != nil || image.Version != version || len(image.Zones) == 0 {
			return r.String()
		}
		return ""
	})
}

func TestTerraformVMDevicesAndDrift(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	addVMNetworks(t, w)
	publishISO(t, w, "rescue", "1")
	ws := newWorkspace(t, asTenant(w))
	const installer = "lotuscloud_vm.installer"
	ws.write(vmBlock("web", `iso = "rescue"`, `iso_boot = true`, `nics = [{}, { network = "back" }]`) + vmBlock("installer", `image = "rescue"`))
	ws.apply()
	id := ws.state().id(webVM)
	if m := simMachine(t, w, id); !m.ISO.BootsFirst || len(m.NICs) != 2 || m.Boots != 1 || m.Power != simapi.Running {
		t.Errorf("the hypervisor has %+v", m)
	}
	publishISO(t, w, "rescue", "2")
	ws.wantPlan(nil)

	installed := vmBlock("installer", `image = "rescue@1"`, `nics = [{ network = "back", address = "10.2.0.9" }]`)
	ws.write(vmBlock("web", `nics = [{ network = "back", address = "10.2.0.7" }, { network = "front", address = "auto" }]`) + installed)
	ws.apply()
	wantAttributes(t, ws.state(), webVM, map[string]any{"id": id, "fixed_addresses": "map[back:10.2.0.7 front:10.1.0.100]"})
	if vm := w.P.VM(t, id); vm.ISO != nil || len(vm.NICs) != 2 || w.P.VM(t, "installer").ISO == nil {
		t.Errorf("the VM is %+v", vm)
	}
	ws.wantPlan(nil)

	ws.write(vmBlock("web", `nics = [{ network = "front", address = "10.1.0.100" }, { network = "back", address = "auto" }]`) + installed)
	before := ws.state()[webVM]
	patchAny(t, w.P, "/vms/web", map[string]any{"name": "other", "description": "edited", "labels": map[string]string{"a": "b"},
		"deletion_protection": true, "auto_restart": false, "expires_at": "2090-01-01T00:00:00Z", "reconcile": map[string]string{"power": "accept"}})
	finishJob(t, w, w.P.Post("/vms/other/stop", "", nil))
	finishJob(t, w, w.P.Delete("/vms/other/nics/back"))
	finishJob(t, w, w.P.Post("/vms/other/resize", "", v1.ResizeVM{Flavor: "small"}))
	finishJob(t, w, w.P.Post("/vms/other/insert-iso", "", v1.InsertISO{Image: "rescue", Boot: true}))
	if got := ws.apply(); len(got) != 1 || got[webVM] != "update" {
		t.Errorf("the drift was corrected with %v", got)
	}
	ws.run("apply", "-refresh-only", "-auto-approve")
	for _, name := range []string{"nics", "addresses", "ip_address", "ipv4_address", "mac_addresses", "fixed_addresses", "disk_gib"} {
		delete(before, name)
	}
	wantAttributes(t, ws.state(), webVM, before)
	wantAttributes(t, ws.state(), webVM, map[string]any{"fixed_addresses": "map[back:10.2.0.100 front:10.1.0.100]"})

	importer := newWorkspace(t, asTenant(w))
	importer.writeFile("imports.tf", "import {\n to = lotuscloud_vm.web\n id = \"web\"\n}\n")
	if got := importer.plan("-generate-config-out=main.tf"); got[webVM] != "import" {
		t.Errorf("the generated configuration plans %v", got)
	}

	ws.write(vmBlock("web", `disk_gib = 1`) + vmBlock("installer", `image = "rescue"`, `nics = [{ network = "back" }]`) +
		vmBlock("a", `user_data = "a"`, `user_data_wo = "b"`) + vmBlock("b", `expires_at = "2020-01-01T00:00:00Z"`) +
		vmBlock("c", `expires_at = "72h"`) + vmBlock("d", `iso_boot = true`) + vmBlock("e", `nics = [{ network = "a" }, { network = "a" }]`) +
		vmBlock("f", `nics = [{ network = "a", address = "10.0.0.1/24" }]`) + vmBlock("g", `wait_for_ip_timeout = "5"`))
	ws.fails("plan", "cannot shrink to 1 GiB", "only NIC cannot be changed", "only one of user_data and user_data_wo", "HCP will refuse to create the VM", "RFC 3339",
		"iso_boot requires iso", `the network "a" twice`, "without a prefix length", "positive duration")
	ws.write(vmBlock("web", `image = "debian-12"`) + vmBlock("installer", `image = "rescue@2"`))
	ws.wantPlan(actions{webVM: "replace", installer: "replace"})
}

func TestTerraformStopsAVMOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	patchAny(t, w.Ops, "/v1/ops/clusters/"+w.Cluster(), v1.UpdateCluster{Options: &map[string]string{"hotplug": "true"}})
	harness.Eventually(t, time.Minute, "VMs can only grow while they run", func() string {
		var zone v1.Zone
		if err := w.P.Get("/zones/local").Into(&zone); err != nil || zone.Capabilities.Has(hcp.CapResizeLive) {
			return "the zone has resize_live"
		}
		return ""
	})
	ws := newWorkspace(t, asTenant(w))
	ws.write(vmBlock("web"))
	ws.apply()
	id := ws.state().id(webVM)
	wantRunning := func(flavor string, boots int) {
		t.Helper()
		awaitVMState(t, w, id, hcp.StateRunning)
		if vm, m := w.P.VM(t, id), simMachine(t, w, id); vm.Flavor.Name != flavor || m.Boots != boots {
			t.Fatalf("the VM has the flavor %s and %d boots, want %s and %d", vm.Flavor.Name, m.Boots, flavor, boots)
		}
	}
	const allow = `allow_stopping_for_update = true`
	ws.write(vmBlock("web", `flavor = "medium"`, allow))
	ws.apply()
	wantRunning("medium", 1)

	ws.write(vmBlock("web", `flavor = "small"`))
	ws.fails("plan", "reduced only while the VM is stopped", allow)

	ws.write(vmBlock("web", `flavor = "small"`, allow))
	simOK(t, w.Sim.FailInTask(t.Context(), simapi.OpResize, simapi.CodeBadRequest, 1))
	ws.fails("apply -auto-approve", "The VM will be stopped and started again", "Cannot update VM web")
	wantRunning("medium", 2)

	cmd, out := applyUntil(t, w, ws, simapi.OpResize)
	simOK(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))
	if err := cmd.Wait(); err == nil {
		t.Fatalf("the interrupted apply succeeded:\n%s", out)
	}
	releaseSim(t, w)
	wantRunning("small", 3)

	ws.write(vmBlock("web", allow) + volumeBlock("data", webVM+".id", 1, allow))
	ws.apply()
	wantRunning("tiny", 4)

	simOK(t, w.Sim.FailInTask(t.Context(), simapi.OpDetach, simapi.CodeNotStopped, 1)) // The guest does not release the disk.
	ws.write(vmBlock("web", allow))
	ws.apply()
	wantRunning("tiny", 5)
	if volumes := w.P.VM(t, id).Volumes; len(volumes) > 0 {
		t.Errorf("the VM still has %+v", volumes)
	}
}

func TestTerraformVMSecretsProtectionAndRecycleBin(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	patchAny(t, w.Ops, "/v1/ops/projects/demo", v1.UpdateProject{BinHours: new(24)})
	addVMNetworks(t, w)
	const fixed = `nics = [{ network = "front", address = "10.1.0.5" }]`
	const secret = "password: correct-horse"
	ws := newWorkspace(t, append(asTenant(w), "TF_VAR_secret="+secret))
	write := func(arguments ...string) {
		ws.write("variable \"secret\" { ephemeral = true }\n" + vmBlock("web", append(arguments, `user_data_wo = var.secret`)...) + `
resource "lotuscloud_volume" "data" {
  vm       = lotuscloud_vm.web.id
  name     = "data"
  size_gib = 1
}
data "lotuscloud_vms" "all" { depends_on = [lotuscloud_vm.web] }`)
	}
	write(`deletion_protection = true`)
	traced := *ws
	traced.env = append(slices.Clone(ws.env), "TF_LOG=trace")
	output := traced.run("plan", "-out=plan.zip") + traced.run("apply", "plan.zip")
	first := ws.state()
	if got := simMachine(t, w, first.id(webVM)).UserData; got != fmt.Sprintf("%x", sha256.Sum256([]byte(secret))) {
		t.Errorf("the guest has the user data %s", got)
	}
	plan, err := zip.OpenReader(filepath.Join(ws.dir, "plan.zip"))
	simOK(t, err)
	defer func() { _ = plan.Close() }()
	stored := map[string]string{"the output": output, "the state": string(ws.stateFile())}
	for _, file := range plan.File {
		content, err := fs.ReadFile(plan, file.Name)
		simOK(t, err)
		stored[file.Name] = string(content)
	}
	for name, content := range stored {
		if strings.Contains(content, secret) || strings.Contains(content, w.Ready.Token) {
			t.Errorf("%s contains the secret or the token", name)
		}
	}

	ws.fails("destroy -auto-approve", "the VM has deletion protection")
	ws.fails("apply -auto-approve -replace="+webVM, "Cannot replace VM web", "the VM has deletion protection")
	write(`user_data_wo_version = 2`)
	ws.fails("apply -auto-approve", "a change of user_data_wo_version replaces the VM, but the VM has deletion protection")
	if volumes := w.P.VM(t, "web").Volumes; len(volumes) != 1 {
		t.Fatalf("the protected VM has the volumes %v", volumes)
	}

	write()
	ws.apply()
	ws.apply("-destroy")
	ws.apply()
	second := ws.state()
	if old := w.P.VM(t, first.id(webVM)); old.State != hcp.StateBinned || w.P.VM(t, "web").ID == old.ID {
		t.Errorf("the destroyed VM is %s, and the new one is %s", old.State, second.id(webVM))
	}
	if vms := second["data.lotuscloud_vms.all"]["vms"].([]any); len(vms) != 1 {
		t.Errorf("the list includes the recycle bin: %v", vms)
	}

	write(fixed)
	ws.apply()
	write(fixed, `user_data_wo_version = 2`)
	ws.fails("plan", "would keep the address 10.1.0.5 in the recycle bin")
	finishJob(t, w, w.P.Delete("/vms/web"))
	ws.fails("apply -auto-approve", "hcpctl vm delete "+second.id(webVM)+" --now")
	write(`skip_recycle_bin = true`)
	if got := ws.apply(); got[webVM] != "create" || got["lotuscloud_volume.data"] != "create" {
		t.Errorf("applied %v after the VM was moved to the recycle bin", got)
	}
	finishJob(t, w, w.P.Post("/vms/web/volumes", "", v1.CreateVolume{Name: "unmanaged", SizeGiB: 1}))
	third := ws.state().id(webVM)
	ws.apply("-destroy")
	var volumes v1.Page[v1.Volume]
	simOK(t, w.P.Get("/volumes").Into(&volumes))
	if len(volumes.Items) != 2 || !slices.ContainsFunc(volumes.Items, func(v v1.Volume) bool {
		return v.Name == "unmanaged" && string(v.VM) == third && v.VMState == hcp.StateDeleted
	}) {
		t.Errorf("want the volume in the recycle bin and the unmanaged one, got %+v", volumes.Items)
	}
}
