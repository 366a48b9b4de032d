package e2e

import (
	"net/http"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

func (u volumeUser) refresh(vm string) {
	u.t.Helper()
	if r := u.post("/vms/"+vm+"/refresh", nil); r.Status == http.StatusAccepted {
		u.does(r)
	} else if r.Status != http.StatusOK {
		u.t.Fatal(r)
	}
}

// losesAndFinds takes the volume "data", which VM "a" has attached, through a loss and back, and then gives it up.
func (u volumeUser) losesAndFinds(id string, setLost func(bool)) {
	u.t.Helper()
	setLost(true)
	u.refresh("a")
	u.is("data", "missing 1 a")
	u.refused(u.Delete("/volumes/data"), http.StatusConflict, "volume_missing", "detach")
	setLost(false)
	u.refresh("a")
	u.is("data", "attached 1 a")
	harness.Eventually(u.t, time.Minute, "the history has both events", func() string {
		var events v1.Page[struct{ Data hcp.EventData }]
		r := u.Get("/history?types=vm.volume_missing,vm.volume_found")
		if r.Into(&events) != nil || len(events.Items) != 2 || string(events.Items[0].Data.Volume) != id {
			return r.String()
		}
		return ""
	})

	setLost(true)
	u.refresh("a")
	u.detach("data")
	setLost(false)
	u.is("data", "detached 1")
	u.does(u.Delete("/volumes/data")) // The hypervisor refuses this while the VM still has the disk.
}

// ST8: a lost independent volume became "detached" without an event, and its VM forgot it.
func TestALostVolumeIsMissingUntilItIsBack(t *testing.T) {
	w, u := startVolumeWorld(t, "a")
	id := u.create("data", fields{"size_gib": 1})
	u.does(u.attach("data", "a"))
	u.losesAndFinds(id, func(isLost bool) {
		verb := map[bool]string{true: "lose_volume", false: "return_volume"}[isLost]
		_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: verb, Volume: id})
		ok(t, err)
	})
}

// vSphere deletes the attached disks with a VM, and the other hypervisors keep a data volume.
func TestAVolumeOfAVMThatWasDeletedOutsideHCP(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		u, a := volumeUser{w.P, t}, w.P.Made(t, "a")
		u.create("data", fields{"size_gib": 1, "near_vm": "a"})
		u.does(u.attach("data", "a"))
		_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: string(a.ID)})
		ok(t, err)
		u.does(u.Delete("/vms/a"))
		w.P.Made(t, "b")
		if !on.OnVSphere {
			u.is("data", "detached 1")
			u.does(u.attach("data", "b"))
			u.is("data", "attached 1 b")
			return
		}
		u.is("data", "missing 1")
		var listed v1.Page[v1.Volume]
		if r := u.Get("/volumes"); r.Into(&listed) != nil || len(listed.Items) != 1 || listed.Items[0].State != hcp.VolumeMissing {
			t.Errorf("the list is %s", r)
		}
		harness.Eventually(t, time.Minute, "the history has the loss", func() string {
			var events v1.Page[struct{}]
			if r := u.Get("/history?types=vm.volume_missing"); r.Into(&events) != nil || len(events.Items) != 1 {
				return r.String()
			}
			return ""
		})
		job := u.Ends(t, harness.Accepted(t, u.attach("data", "b")).JobID, time.Minute)
		if job.Error == nil || job.Error.Reason != "volume_missing" {
			t.Fatalf("the attach ended as %s with %+v", job.State, job.Error)
		}
		u.is("data", "missing 1 b")
		u.does(u.Delete("/vms/b"))
		u.does(u.Delete("/volumes/data"))
	})
}

func TestAVolumeThatWentMissingWithItsVMCanComeBack(t *testing.T) {
	w, u := startVolumeWorld(t, "a", "b")
	id := u.create("data", fields{"size_gib": 1})
	u.does(u.attach("data", "a"))
	_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "lose_volume", Volume: id})
	ok(t, err)
	u.does(u.Delete("/vms/a"))
	u.is("data", "missing 1")
	_, err = w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "return_volume", Volume: id})
	ok(t, err)
	u.does(u.attach("data", "b"))
	u.detach("data")
	u.is("data", "detached 1")
}

// ST11: a detached volume could be grown beyond its pool, although a create of that size is refused.
func TestADetachedVolumeCannotOutgrowItsPool(t *testing.T) {
	w, u := startVolumeWorld(t)
	class := harness.Request{Method: http.MethodPatch, Path: "/v1/ops/clusters/local-sim",
		Body: fields{"options": fields{"storage_class.fast": "ssd"}}}
	if r := w.Ops.Do(t.Context(), class); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	u.create("data", fields{"size_gib": 1, "storage_class": "fast"})
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPlaceVolume, "no_capacity", 1))
	grow := harness.Accepted(t, u.post("/volumes/data/grow", fields{"size_gib": 50}))
	if job := u.Ends(t, grow.JobID, time.Minute); job.Error == nil || job.Error.Code != hcp.CodeNoCapacity {
		t.Fatalf("the grow ended as %s with %+v", job.State, job.Error)
	}
	u.is("data", "detached 1")
	u.does(u.post("/volumes/data/grow", fields{"size_gib": 2}))
	u.is("data", "detached 2")
}

// ST3: a volume that was newer than a restored store was in no list, and nothing could adopt it.
func TestVolumesThatARestoredStoreLacksAreListedAndAdopted(t *testing.T) {
	t.Parallel()
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true})
	node, cluster := p.Nodes[0], "/v1/ops/clusters/"+p.Sims[0].Cluster
	u, ops := volumeUser{node.P, t}, volumeUser{node.Ops, t}
	zone := u.Made(t, "a").Zone
	u.create("known", fields{"size_gib": 1})
	u.does(u.post("/volume-snapshots", fields{"name": "known", "volume": "known"}))
	file := t.TempDir() + "/backup"
	_, err := p.Backup("create", file)
	ok(t, err)

	attached, detached := u.create("attached", fields{"size_gib": 2}), u.create("detached", fields{"size_gib": 3})
	u.does(u.attach("attached", "a"))
	u.does(u.post("/vms/a/volumes", fields{"name": "own", "size_gib": 4}))
	u.detach("own")
	own := string(u.is("own", "detached 4 a").ID)
	node.Kill()
	p.MoveStore()
	_, err = p.Backup("restore", file)
	ok(t, err)
	ok(t, node.Start())

	awaitOrphanVolumes(ops, 3)
	var orphans hcp.OrphanList
	ok(t, ops.Get(cluster+"/orphans").Into(&orphans))
	if v := orphans.Volumes.Items; len(v) != 3 || string(v[0].ID) != attached || v[0].AttachedTo == "" || v[1].SizeGiB != 3 {
		t.Fatalf("the orphans are %+v", orphans.Volumes)
	}
	adopt := func(id, name, query string) harness.Response {
		return ops.post(cluster+"/adopt-volume"+query, fields{"volume": id, "name": name, "project": "demo", "zone": zone})
	}
	ops.refused(adopt(detached, "detached", ""), http.StatusConflict, "observe_mode")
	if r := ops.post("/v1/ops/system/resume", fields{"reason": "compared"}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	ops.refused(adopt(own, "known", ""), http.StatusConflict, "name_taken")
	before := u.usage(hcp.ResourceStorageGiB)
	for _, volume := range [][2]string{{"own", own}, {"attached", attached}, {"detached", detached}} {
		var adopted v1.AdoptedVolume
		name, id := volume[0], volume[1]
		ok(t, adopt(id, name, "?dry_run=true").Into(&adopted))
		ok(t, adopt(id, name, "").Into(&adopted))
		if adopted.JobID != "" {
			u.Succeeds(t, adopted.JobID, time.Minute)
		}
		ops.refused(adopt(id, "again", ""), http.StatusBadRequest, "not_found")
	}
	awaitOrphanVolumes(ops, 0)
	u.refresh("a") // It must not take in the volume that is stored under its ID.
	u.is("attached", "attached 2 a")
	u.is("detached", "detached 3")
	u.is("own", "detached 4")
	if added := u.usage(hcp.ResourceStorageGiB) - before; added != 9 {
		t.Errorf("the adopted volumes count as %d GiB, want 9", added)
	}
	u.detach("attached")
	u.does(u.attach("own", "a"))
	u.detach("own")
	u.does(u.Delete("/volume-snapshots/known"))
	for _, name := range []string{"known", "own", "attached", "detached"} {
		u.does(u.Delete("/volumes/" + name))
	}
}

func awaitOrphanVolumes(ops volumeUser, want int) {
	ops.t.Helper()
	harness.Eventually(ops.t, time.Minute, "the system status counts the orphan volumes", func() string {
		var status v1.SystemStatus
		r := ops.Get("/v1/ops/system")
		ok(ops.t, r.Into(&status))
		i := slices.IndexFunc(status.Attention, func(a v1.Attention) bool { return a.Reason == "orphan_volumes" })
		if i < 0 && want == 0 || i >= 0 && status.Attention[i].Count == want {
			return ""
		}
		return r.String()
	})
}
