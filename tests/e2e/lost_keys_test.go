package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// loseKeyVersion restores a store that lacks a version of the key disks. That version has encrypted the volume data of the
// running VM web, which is also in the backups of-vm and of-volume.
func loseKeyVersion(t *testing.T) (l *scheduleLab, web hcp.VMView, volume string) {
	l = startScheduleLab(t)
	web = l.Made(t, "web")
	l.backUp("known", fields{"vm": "web"})
	l.does(l.post("/vms/web/snapshots", fields{"name": "before"}))
	l.createKey("disks")
	restoreStore := l.saveStore()
	done(t, l.post("/keys/disks/rotate", fields{}))
	volume = l.create("data", fields{"size_gib": 1, "key": "disks"})
	l.backUp("of-volume", fields{"volume": "data"})
	l.does(l.attach("data", "web"))
	l.backUp("of-vm", fields{"vm": "web"})
	restoreStore()
	done(t, l.post("/keys/disks/rotate", fields{}))
	return l, web, volume
}

func TestNothingThatNeedsALostKeyVersionLooksHealthy(t *testing.T) {
	t.Parallel()
	l, web, volume := loseKeyVersion(t)
	dropPassphrases(t, l.plane.Dir)
	ops, cluster := volumeUser{l.node.Ops, t}, "/v1/ops/clusters/"+l.plane.Sims[0].Cluster

	var found hcp.OrphanList
	ok(t, ops.Get(cluster+"/orphans").Into(&found))
	if all := found.Volumes.Items; len(all) != 1 || !all[0].IsKeyLost {
		t.Errorf("the orphan volumes are %+v", all)
	}
	ops.refused(ops.post(cluster+"/adopt-volume", fields{"volume": volume, "name": "x", "project": "demo", "zone": web.Zone}),
		http.StatusConflict, "key_missing")
	l.until("the system status is critical", func() string {
		status := ops.Get("/v1/ops/system")
		return map[bool]string{false: status.String()}[strings.Contains(string(status.Body), `"key_missing"`)]
	})

	var imported v1.BackupImport
	ok(t, ops.post("/v1/ops/providers/sim-backup/import-backups", fields{"project": "demo"}).Into(&imported))
	for _, b := range imported.Backups {
		if awaitOpsJob(t, ops.Client, b.JobID); !strings.Contains(b.Message, "lacks the key") {
			t.Errorf("the import of %s says %q", b.Name, b.Message)
		}
	}
	for name, isUsable := range map[string]bool{"of-volume": false, "of-vm": true} {
		l.fails(l.post("/backups/"+name+"/verify", nil), "key_missing")
		if b := l.backup(name); b.Usable != isUsable || !slices.Equal(b.KeyMissing, []string{"data"}) {
			t.Errorf("the backup %s is %+v", name, b)
		}
		l.refused(l.post("/volumes", fields{"name": "x", "from_backup": name, "backup_disk": "data"}), http.StatusConflict, "key_missing")
	}
	l.refused(l.restore("of-vm", "x"), http.StatusConflict, "key_missing")
	done(t, l.post("/backups/of-vm/restore?dry_run=true", fields{"name": "x", "omit_disks": []string{"data"}}))
	l.create("boot", fields{"from_backup": "of-vm", "backup_disk": "boot"})
	l.does(l.Delete("/volumes/boot"))
}

func TestOnlyForceEndsTheLastAccessToAVolume(t *testing.T) {
	t.Parallel()
	l, _, _ := loseKeyVersion(t)
	for verb, body := range map[string]any{"reboot": nil, "suspend": nil, "stop": nil, "snapshots/before/revert": fields{}} {
		l.fails(l.post("/vms/web/"+verb, body), "key_missing")
	}
	l.does(l.post("/vms/web/pause", nil))
	expiry := time.Now().Add(l.offset + 8*24*time.Hour)
	done(t, l.update("/vms/web", fields{"expires_at": expiry}))
	l.advance(10 * 24 * time.Hour)
	l.until("the expiry is postponed", func() string {
		vm := l.VM(t, "web")
		return map[bool]string{false: fmt.Sprintf("%+v", vm)}[vm.ExpiresAt.After(expiry.Add(time.Hour))]
	})
	l.does(l.post("/vms/web/resume", nil))
	l.does(l.post("/vms/web/stop", fields{"mode": "force"}))
	l.fails(l.post("/vms/web/start", nil), "key_missing")
}

func TestAJobDoesNotStopAVMWhoseKeyWasDisabledAfterItsAdmission(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	u.createKey("disks")
	u.create("data", fields{"size_gib": 1, "key": "disks"})
	u.does(u.attach("data", "web"))
	u.backUp("nightly", fields{"vm": "web"})
	failsAt := func(op simapi.Op, verb string, body any, want hcp.State) {
		t.Helper()
		ok(t, u.w.Sim.Hang(t.Context(), op, 1))
		admitted := u.post("/vms/web/"+verb, body)
		done(t, u.post("/keys/disks/disable", fields{}))
		release(t, u.w, op)
		u.fails(admitted, "key_disabled")
		if state := u.VM(t, "web").State; state != want {
			t.Fatalf("after a failed %s, the VM is %s", verb, state)
		}
		done(t, u.post("/keys/disks/enable", fields{}))
	}
	failsAt(simapi.OpShutdown, "reboot", nil, hcp.StateRunning)
	failsAt(simapi.OpShutdown, "restore-in-place", fields{"backup": "nightly"}, hcp.StateRunning)
	failsAt(simapi.OpSuspend, "suspend", nil, hcp.StateRunning)
	u.does(u.post("/vms/web/suspend", nil))
	failsAt(simapi.OpResume, "resume", nil, hcp.StateSuspended)
	u.does(u.post("/vms/web/stop", fields{"mode": "force"}))
	failsAt(simapi.OpGet, "rebuild", fields{"image": "tiny"}, hcp.StateStopped)
}
