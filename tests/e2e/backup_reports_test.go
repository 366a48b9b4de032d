package e2e

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// These tests try what has gone wrong with backups and volumes in other products.

// Harvester 6630, OpenNebula 6046, KubeVirt 11113.
func TestARestoreNeedsNothingThatItsSourceHad(t *testing.T) {
	t.Parallel()
	w := startSubnetWorld(t)
	u := backupUser{volumeUser{w.P, t}, w.World}
	u.does(w.postVM("web", jsonMap{"networks": refList("web"), "security_groups": refList("ssh")}))
	u.backUp("b", fields{"vm": "web"})
	u.does(u.restore("b", "twin"))
	web, twin := u.VM(t, "web"), u.VM(t, "twin")
	if web.NICs[0].MAC == twin.NICs[0].MAC || ipsOf(web)[0] == ipsOf(twin)[0] {
		t.Errorf("the VMs have the NICs %+v and %+v", web.NICs, twin.NICs)
	}
	u.refused(u.restore("b", "web"), 409, "name_taken")

	for _, path := range []string{"/vms/web", "/vms/twin", "/security-groups/ssh", "/subnets/web"} {
		u.does(u.Delete(path))
	}
	done(t, w.Ops.Delete("/v1/ops/flavors/tiny"))
	done(t, w.Ops.Delete("/v1/ops/images/"+string(web.Image.ID)))
	u.refused(u.restore("b", "web"), 404, "not_found", "backed-up VM", "--network")
	u.refused(u.post("/backups/b/restore", fields{"name": "web", "networks": refList("db")}), 404, "not_found", "backed-up VM", "--security-group")
	u.does(u.post("/backups/b/restore", fields{"name": "web", "networks": refList("db"), "security_groups": []string{}}))
	u.backUp("again", fields{"vm": "web"})
}

// Harvester 11130, Longhorn 1378, linstor-csi 138, vsphere-csi-driver 2311.
func TestCopiesKeepTheirSizeWhenTheSourceGrows(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	vm, data := u.VM(t, "web"), u.create("data", fields{"size_gib": 1})
	grow := func(gib int) { u.does(u.post("/volumes/data/grow", fields{"size_gib": gib})) }
	u.does(u.attach("data", "web"))
	u.write(string(vm.ID), data, []byte("small"))
	u.does(u.post("/volume-snapshots", fields{"name": "small", "volume": "data"}))
	u.backUp("small", fields{"vm": "web"})
	grow(2)
	u.does(u.post("/vms/web/resize", fields{"disk_gib": vm.Flavor.DiskGiB + 1}))
	u.detach("data")
	grow(3) // The hypervisor still has 2 GiB.
	u.backUp("grown", fields{"volume": "data", "verify": true})
	u.does(u.post("/volume-snapshots", fields{"name": "grown", "volume": "data"}))

	for name, c := range map[string]struct {
		from fields
		gib  int
	}{
		"a": {fields{"from_snapshot": "small"}, 1}, "b": {fields{"from_snapshot": "grown"}, 3}, "c": {fields{"from_volume": "data"}, 3},
		"d": {fields{"from_backup": "grown"}, 3}, "e": {fields{"from_backup": "small", "backup_disk": "data", "size_gib": 4}, 4},
	} {
		id := u.create(name, c.from)
		u.does(u.attach(id, "web"))
		u.is(id, fmt.Sprint("attached ", c.gib, " web"))
		u.holds(string(vm.ID), id, []byte("small"))
	}
	if got := storedVolumes(t, u.w); got != "1 1 2 2 3 3 3 4" {
		t.Errorf("the hypervisor has the volumes %q", got)
	}
	u.does(u.restore("small", "old"))
	if old := u.VM(t, "old"); old.Flavor != vm.Flavor || old.Volumes[0].SizeGiB != 1 {
		t.Errorf("the restored VM is %+v", old)
	}
	u.w.CheckSums()
}

// Longhorn 1748, OpenEverest 1914, Velero 6610, CloudStack 4990.
func TestDeletesDuringBackupsAndRestoresLeaveNothing(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	u.create("data", fields{"size_gib": 1})
	u.does(u.attach("data", "web"))
	u.backUp("b", fields{"vm": "web"})

	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpWriteVolume, 1))
	u.post("/volumes", fields{"name": "files", "from_backup": "b", "backup_disk": "data"})
	u.refused(u.Delete("/backups/b"), 409, "in_use")
	u.refused(u.attach("files", "web"), 409, "wrong_lifecycle")
	u.refused(u.request("early", fields{"volume": "files"}), 409, "wrong_lifecycle")
	u.refused(u.post("/volume-snapshots", fields{"name": "early", "volume": "files"}), 409, "wrong_lifecycle")
	deleted := u.Delete("/volumes/files")
	release(t, u.w, simapi.OpWriteVolume)
	u.does(deleted)

	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpWriteDisk, 1))
	u.restore("b", "copy")
	u.awaitCopy("copy")
	u.does(u.Delete("/vms/copy"))
	release(t, u.w, simapi.OpWriteDisk)

	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpReadExport, 1))
	reading := u.request("late", fields{"vm": "web"})
	u.awaitCopy("web")
	queued := u.request("queued", fields{"vm": "web"})
	deleted = u.Delete("/vms/web") // CV6: it cancelled both backups.
	release(t, u.w, simapi.OpReadExport)
	for _, accepted := range []harness.Response{reading, queued, deleted} {
		u.does(accepted)
	}
	u.leftNoExport()
	for _, b := range listOf[v1.Backup](t, u.Client, "/backups") {
		if !b.Usable {
			t.Errorf("the backup is %+v", b)
		}
		u.does(u.Delete("/backups/" + b.ID))
	}
	u.does(u.Delete("/volumes/data"))
	if left := storedVolumes(t, u.w); left != "" || len(u.stored()) > 0 || u.usage("backup_gib")+u.usage(hcp.ResourceStorageGiB) != 0 {
		t.Errorf("the hypervisor has %q, the target %v, and the quota counts %d GiB", left, u.stored(), u.usage(hcp.ResourceStorageGiB))
	}
}

func (u backupUser) awaitCopy(vm string) {
	u.t.Helper()
	harness.Eventually(u.t, time.Minute, "the disks are being copied", func() string {
		if r := u.Get("/vms/" + vm + "/explain"); !strings.Contains(string(r.Body), "being copied") {
			return r.String()
		}
		return ""
	})
}

// Harvester 3277 and 9865.
func TestABackupToATargetThatIsGoneCanBeDeleted(t *testing.T) {
	t.Parallel()
	u, folder := startBackupWorld(t, harness.Options{}, "web"), t.TempDir()
	asOperator(t, u.w, "provider add vault --driver backup-folder --endpoint "+folder, hcp.ExitOK, "healthy")
	ok(t, os.Remove(folder))
	waiting := harness.Accepted(t, u.request("b", fields{"vm": "web"}))
	harness.Eventually(t, time.Minute, "the job says why it waits", func() string {
		if r := u.Get("/jobs/" + string(waiting.JobID)); !strings.Contains(string(r.Body), "backup target") || strings.Contains(string(r.Body), folder) {
			return r.String()
		}
		return ""
	})
	u.does(u.post("/vms/web/stop", nil))
	u.backUp("elsewhere", fields{"vm": "web", "target": "sim-backup"})
	u.does(u.Delete("/backups/b"))
	done(t, u.w.Ops.Delete("/v1/ops/providers/vault"))
}

// Xen Orchestra 2524, Danube Cloud 478, Velero 9061.
func TestAScheduleAtItsQuotaRecovers(t *testing.T) {
	t.Parallel()
	plane, node := startWithClock(t, nil)
	u := backupUser{volumeUser: volumeUser{node.P, t}}
	u.create("data", fields{"size_gib": 1})
	done(t, node.Ops.Put("/v1/ops/quotas/project/"+plane.Ready.Project, fields{"limits": fields{"backup_gib": 2}}))
	cron := fmt.Sprint(time.Now().UTC().Add(30*time.Minute).Minute(), " * * * *")
	done(t, u.post("/backup-schedules", fields{"name": "s", "volume": "data", "cron": cron}))
	offset := 3 * time.Hour
	run := func(want string) {
		t.Helper()
		offset += time.Hour
		ok(t, node.SetClock(offset))
		harness.Eventually(t, time.Minute, "the schedule has run", func() string {
			var s v1.BackupSchedule
			ok(t, u.Get("/backup-schedules/s").Into(&s))
			got := map[bool]string{true: "succeeded", false: "failed"}[s.LastError == ""]
			for _, b := range listOf[v1.Backup](t, u.Client, "/backups") {
				got += " " + string(b.State)
			}
			if next, _ := time.Parse(time.RFC3339, s.NextRun); time.Until(next) < offset || got != want {
				return fmt.Sprintf("%s: %+v", got, s)
			}
			return ""
		})
	}
	run("succeeded active")
	run("succeeded active active")
	done(t, u.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: "/backup-schedules/s", Body: fields{"keep_last": 1},
		Header: map[string]string{"If-Match": "*"}}))
	run("failed active")

	ok(t, plane.Sims[0].Control.Fail(t.Context(), simapi.OpReadVolume, "507", 1))
	run("failed error active")
	run("failed active")
	run("succeeded active")
	u.does(u.Delete("/volumes/data"))
}
