package iac_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	dataVolume     = "lotuscloud_independent_volume.data"
	dataAttachment = "lotuscloud_volume_attachment.data"
)

func independentVolumeBlock(arguments ...string) string {
	return "resource \"lotuscloud_independent_volume\" \"data\" {\n" + strings.Join(arguments, "\n") + "\n}\n"
}

func attachmentBlock(volume, vm string) string {
	return fmt.Sprintf("resource \"lotuscloud_volume_attachment\" \"data\" {\n volume = %s\n vm = %s\n}\n", volume, vm)
}

// wantAttached requires that both HCP and the hypervisor have the volume on the VM.
func wantAttached(t *testing.T, w *harness.World, volume, vm string, gib int) {
	t.Helper()
	if got := mustSucceed(t, w.P.Get("/volumes/"+volume)); got["vm"] != vm || got["state"] != "attached" {
		t.Fatalf("the volume is %v, want it attached to %s", got, vm)
	}
	if got := simMachine(t, w, vm).VolumeGiB; fmt.Sprint(got) != fmt.Sprint([]int{gib}) {
		t.Errorf("the hypervisor has the volumes %v, want one of %d GiB", got, gib)
	}
}

// AU6: a new image erased a database's volume, because only volumes that belong to a VM could be declared.
func TestTerraformVolumeSurvivesItsVM(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	ws := newWorkspace(t, asTenant(w))
	write := func(vm []string, volume ...string) {
		volume = append(volume, `name = "data"`, "near_vm = "+webVM+".id", "zone = "+webVM+".zone")
		ws.write(vmBlock("web", vm...) + independentVolumeBlock(volume...) + attachmentBlock(dataVolume+".id", webVM+".id") +
			"resource \"lotuscloud_backup_schedule\" \"data\" {\n name = \"data\"\n volume = " + dataVolume + ".id\n}\n")
	}
	write(nil, "size_gib = 2", `labels = { a = "1" }`)
	ws.apply()
	volume, oldVM := ws.state().id(dataVolume), ws.state().id(webVM)
	wantAttached(t, w, volume, oldVM, 2)

	newImage := []string{`image = "debian-12"`, `flavor = "small"`}
	write(newImage, "size_gib = 2", `labels = { a = "1" }`)
	ws.wantApply(actions{webVM: "replace", dataAttachment: "replace"})
	if ws.state().id(webVM) == oldVM || ws.state().id(dataVolume) != volume {
		t.Fatalf("the state is %v, want a new VM and the volume %s", ws.state(), volume)
	}
	wantAttached(t, w, volume, ws.state().id(webVM), 2)
	ws.wantPlan(nil)

	change(t, w, http.MethodDelete, "/vms/web", nil)
	write(newImage, "size_gib = 3", `labels = { b = "2" }`)
	ws.wantApply(actions{webVM: "create", dataVolume: "update", dataAttachment: "create"})
	wantAttached(t, w, volume, ws.state().id(webVM), 3)
	ws.wantPlan(nil)

	ws.apply("-destroy")
	if list, err := w.Sim.List(t.Context()); err != nil || len(list.Machines)+len(list.Volumes) > 0 {
		t.Errorf("the hypervisor has %+v: %v", list, err)
	}
}

// AU6: an imported volume is never replaced, and a change that would need that fails the plan.
func TestTerraformImportsAndNeverReplacesAnIndependentVolume(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	w.P.Made(t, "db")
	other := w.P.Made(t, "other")
	volume := change(t, w, http.MethodPost, "/volumes", map[string]any{"name": "data", "size_gib": 2})
	change(t, w, http.MethodPost, "/volumes/data/attach", map[string]any{"vm": "db"})
	ws := newWorkspace(t, asTenant(w))
	const name, size = `name = "data"`, "size_gib = 2"
	write := func(arguments ...string) {
		ws.write(independentVolumeBlock(arguments...) + attachmentBlock(`"data"`, `"db"`))
	}
	write(name, size)
	ws.run("import", dataVolume, "demo/data")
	ws.run("import", dataAttachment, "data")
	ws.wantPlan(nil)

	for refusal, arguments := range map[string][]string{
		"cannot shrink to 1 GiB":          {name, "size_gib = 1"},
		"zone cannot be changed":          {name, size, `zone = "elsewhere"`},
		"storage_class cannot be changed": {name, size, `storage_class = "fast"`},
		"project cannot be changed":       {name, size, `project = "other"`},
		"cannot be renamed while VM db":   {`name = "renamed"`, size},
	} {
		write(arguments...)
		ws.fails("plan", refusal)
	}
	write(name, size, `from_snapshot = "lost"`)
	ws.wantApply(actions{dataVolume: "update"})

	// An attachment does not take the volume back from another VM, and a failed one leaves nothing to destroy.
	change(t, w, http.MethodPost, "/volumes/data/detach", nil)
	change(t, w, http.MethodPost, "/volumes/data/attach", map[string]any{"vm": "other"})
	ws.fails("apply -auto-approve", "attached to VM other")
	ws.fails("destroy -auto-approve", "attached to VM other")
	wantAttached(t, w, volume, string(other.ID), 2)
}

// AU6: Ansible had no module for independent volumes.
func TestAnsibleVolumeSurvivesItsVM(t *testing.T) {
	t.Parallel()
	w, c := startAnsible(t)
	w.P.Made(t, "db")
	w.P.Made(t, "other")
	const data, attachment = "name: data, size_gib: 2, near_vm: db, zone: local, labels: {a: b}", "volume: data, vm: db"
	c.play(slices.Concat(
		[]moduleTask{{module: "volume_attachment", args: attachment, actions: "attach", check: true}},
		converging("independent_volume", data, "create", ""),
		converging("volume_attachment", attachment, "attach", ""),
	)...)
	volume := mustSucceed(t, w.P.Get("/volumes/data"))["id"].(string)
	c.play(
		moduleTask{module: "vm", args: "name: db, state: absent, delete_volumes: true", actions: "delete"},
		moduleTask{module: "independent_volume", args: data},
		moduleTask{module: "vm", args: "name: db, image: debian-12, flavor: small", actions: "create"},
		moduleTask{module: "volume_attachment", args: attachment, actions: "attach"},
		moduleTask{module: "independent_volume", args: "name: data, size_gib: 3, labels: {c: d}", actions: "update grow",
			has: []string{`"labels": {"c": "d"}`}},
		failing("independent_volume", data, "cannot be shrunk"),
		failing("independent_volume", "name: data, storage_class: fast", "storage_class cannot be changed"),
		failing("independent_volume", "name: data, state: absent", "volume_attached"),
		failing("volume_attachment", "volume: data, vm: other", "attached to VM db"),
		moduleTask{module: "volume_attachment", args: "volume: data, vm: other, state: absent"},
	)
	wantAttached(t, w, volume, string(w.P.VM(t, "db").ID), 3)
	c.play(
		moduleTask{module: "volume_attachment", args: attachment + ", state: absent", actions: "detach"},
		moduleTask{module: "independent_volume", args: "name: data, state: absent", actions: "delete"},
	)
}

func TestTerraformKeepsTheKeyOfAVolume(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	ws := newWorkspace(t, asTenant(w))
	write := func(key string) {
		const keys = "resource \"lotuscloud_key\" \"a\" { name = \"a\" }\nresource \"lotuscloud_key\" \"b\" { name = \"b\" }\n"
		ws.write(keys + independentVolumeBlock(`name = "data"`, "size_gib = 1", "key = lotuscloud_key."+key))
	}
	write("a.name")
	ws.apply()
	if got := mustSucceed(t, w.P.Get("/volumes/data"))["key"]; got != ws.state().id("lotuscloud_key.a") {
		t.Errorf("the volume has the key %v", got)
	}
	ws.wantPlan(nil)
	write("b.id")
	ws.fails("plan", "key")
	write("a.id")
	volume := ws.state().id(dataVolume)
	if ws.apply(); ws.state().id(dataVolume) != volume {
		t.Error("another spelling of the key has replaced the volume")
	}
}

func TestAnsibleKeepsTheKeyOfAVolume(t *testing.T) {
	t.Parallel()
	w, c := startAnsible(t)
	const data = "name: data, size_gib: 1, key: "
	c.play(slices.Concat(
		[]moduleTask{
			{module: "resource", args: "kind: key, name: a", actions: "create"},
			{module: "resource", args: "kind: key, name: b", actions: "create"},
		},
		converging("independent_volume", data+"a", "create", ""),
		[]moduleTask{failing("independent_volume", data+"b", "key cannot be changed")},
	)...)
	if got := mustSucceed(t, w.P.Get("/volumes/data"))["key"]; got != mustSucceed(t, w.P.Get("/keys/a"))["id"] {
		t.Errorf("the volume has the key %v", got)
	}
}
