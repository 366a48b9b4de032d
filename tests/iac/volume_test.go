package iac_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

func volumeBlock(name, vm string, gib int, more string) string {
	return fmt.Sprintf("resource \"lotuscloud_volume\" %q {\n name = %[1]q\n vm = %s\n size_gib = %d\n%s\n}\n", name, vm, gib, more)
}

func TestTerraformManyVolumesAndSnapshotsOfOneVM(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	ws := newWorkspace(t, asTenant(w))
	const count = 12 // more jobs than a VM can queue
	write := func(gib int, arguments ...string) {
		config := vmBlock("web", arguments...) + `
resource "lotuscloud_snapshot" "daily" {
  count = 3
  vm    = lotuscloud_vm.web.id
  name  = "daily-${count.index}-` + fmt.Sprint(gib) + `"
}
`
		for i := range count {
			config += volumeBlock(fmt.Sprint("v", i), []string{"lotuscloud_vm.web.id", "lotuscloud_vm.web.name"}[i%2], gib, "")
		}
		ws.write(config)
	}
	write(1)
	ws.apply("-parallelism=20")
	id := ws.state().id(webVM)
	finishJob(t, w, w.P.Post("/vms/web/volumes/v0/detach", "", nil))
	write(2, `name = "renamed"`, `flavor = "small"`, `power = "stopped"`)
	if got := ws.apply("-parallelism=20"); got["lotuscloud_volume.v0"] != "update" || got["lotuscloud_volume.v1"] != "update" {
		t.Errorf("applied %v", got)
	}
	if m := simMachine(t, w, id); fmt.Sprint(m.VolumeGiB) != "["+strings.Repeat("2 ", count-1)+"2]" || len(m.Snapshots) != 3 || m.Power != simapi.Stopped {
		t.Errorf("the hypervisor has %+v", m)
	}
	ws.wantPlan(nil)

	// The new snapshots include the volumes, and nothing tells OpenTofu to destroy them first.
	ws.apply(`-replace=lotuscloud_snapshot.daily[0]`)
	ws.apply("-destroy", "-parallelism=20") // The waiting volumes must leave a slot for the snapshots.
	if list, err := w.Sim.List(t.Context()); err != nil || len(list.Machines)+len(list.Volumes) > 0 {
		t.Errorf("the hypervisor has %+v: %v", list, err)
	}
}

func TestTerraformKeepsTheDataOfAVolume(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	w.P.Made(t, "db")
	finishJob(t, w, w.P.Post("/vms/db/volumes", "", v1.CreateVolume{Name: "data", SizeGiB: 2, Detached: true}))
	finishJob(t, w, w.P.Post("/vms/db/snapshots", "", v1.CreateSnapshot{Name: "first"}))
	ws := newWorkspace(t, asTenant(w))
	const data, snapshot = "lotuscloud_volume.data", "resource \"lotuscloud_snapshot\" \"first\" {\n vm = \"db\"\n name = \"first\"\n}\n"
	vm := w.P.VM(t, "db")
	ws.write(volumeBlock("data", `"db"`, 2, "attached = false") + snapshot)
	ws.fails("apply -auto-approve", "tofu import ADDRESS demo/"+string(vm.ID)+"/"+string(vm.Volumes[0].ID),
		"tofu import ADDRESS demo/"+string(vm.ID)+"/"+string(vm.Snapshots[0].ID))
	ws.run("import", data, "demo/db/data")
	ws.run("import", "lotuscloud_snapshot.first", "first")
	ws.wantPlan(nil)

	ws.write(volumeBlock("data", `"db"`, 1, "attached = false"))
	ws.fails("plan", "cannot shrink to 1 GiB")
	ws.write(volumeBlock("data", `"db"`, 3, "attached = false"))
	ws.fails("plan", "only while it is attached")
	ws.write(volumeBlock("data", `"renamed"`, 2, ""))
	ws.fails("plan", "no such VM", "use its id")

	ws.write(volumeBlock("data", `"db"`, 2, "") + volumeBlock("logs", `"db"`, 1, ""))
	ws.apply()
	finishJob(t, w, w.P.Delete("/vms/db"))
	if out := ws.run("plan", "-detailed-exitcode"); !strings.Contains(out, "The volume's VM was deleted") {
		t.Errorf("the plan has no warning:\n%s", out)
	}
	old := ws.state().id("lotuscloud_volume.logs")
	finishJob(t, w, w.P.Post("/vms", "second", harness.VMSpec("db")))
	if out := ws.run("apply", "-auto-approve"); !strings.Contains(out, "will be replaced with an empty one") {
		t.Errorf("the plan has no warning:\n%s", out)
	}
	if volumes := w.P.VM(t, "db").Volumes; len(volumes) != 2 || w.P.Get("/volumes/"+old).Status != http.StatusNotFound {
		t.Errorf("the new VM has the volumes %+v", volumes)
	}
}
