package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// moveOutsideHCP attaches a volume to another VM on the hypervisor, or detaches it if vm is empty.
func (u backupUser) moveOutsideHCP(volume, vm string) {
	u.t.Helper()
	if vm != "" {
		vm = string(u.VM(u.t, vm).ID)
	}
	_, err := u.w.Sim.OOB(u.t.Context(), simapi.OOBRequest{Verb: "move_volume", Volume: volume, VM: vm})
	ok(u.t, err)
}

// isOn requires the hypervisor to have a volume, attached to this VM or, if that is empty, to none.
func (u backupUser) isOn(volume, vm string) {
	u.t.Helper()
	list, err := u.w.Sim.List(u.t.Context())
	ok(u.t, err)
	markers := map[string]string{}
	for _, m := range list.Machines {
		markers[m.ID] = m.Marker
	}
	for _, v := range list.Volumes {
		if strings.HasSuffix(v.ID, volume) && (vm == "" && v.Machine == "" || vm != "" && markers[v.Machine] == string(u.VM(u.t, vm).ID)) {
			return
		}
	}
	u.t.Fatalf("the hypervisor has %+v, want %s on %q", list.Volumes, volume, vm)
}

// becomes waits until a volume is "STATE [VM]".
func (u volumeUser) becomes(volume, want string) {
	u.t.Helper()
	harness.Eventually(u.t, 30*time.Second, "volume "+volume+" is "+want, func() string {
		var v v1.Volume
		ok(u.t, u.Get("/volumes/"+volume).Into(&v))
		if got := strings.TrimSpace(string(v.State) + " " + v.VMName); got != want {
			return "it is " + got
		}
		return ""
	})
}

// whileBusy keeps the VM in a job meanwhile, so that HCP cannot correct its records before the requests have their turn.
func (u backupUser) whileBusy(vm string, meanwhile func()) {
	u.t.Helper()
	ok(u.t, u.w.Sim.Hang(u.t.Context(), simapi.OpShutdown, 1))
	stop := u.post("/vms/"+vm+"/stop", nil)
	meanwhile()
	release(u.t, u.w, simapi.OpShutdown)
	u.does(stop)
}

// findsAttached requires the job of a delete to stop at a volume that another VM has.
func (u backupUser) findsAttached(r harness.Response) {
	u.t.Helper()
	if job := u.Ends(u.t, harness.Accepted(u.t, r).JobID, time.Minute); job.Error == nil || job.Error.Reason != "attached" {
		u.t.Fatalf("the job is %s with %+v", job.State, job.Error)
	}
}

// startStaleWorld has the VMs a and b, and the volume pg attached to a. HCP learns of changes only through jobs.
func startStaleWorld(t *testing.T) (u backupUser, pg string) {
	t.Parallel()
	u = startBackupWorld(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__INVENTORY_INTERVAL": "1h"}}, "a", "b")
	pg = u.create("pg", fields{"size_gib": 1})
	u.does(u.attach("pg", "a"))
	return u, pg
}

// A revert trusted the store, and so attached and overwrote a volume that had been detached.
func TestARevertAsksTheHypervisorWhichVolumesAreAttached(t *testing.T) {
	for name, to := range map[string]string{"detached": "", "attached elsewhere": "b"} {
		t.Run(name, func(t *testing.T) {
			u, pg := startStaleWorld(t)
			u.does(u.post("/vms/a/snapshots", fields{"name": "before"}))
			var revert harness.Response
			u.whileBusy("a", func() {
				revert = u.post(revertOfA, nil)
				u.moveOutsideHCP(pg, to)
			})
			u.fails(revert, "volume_detached")
			u.isOn(pg, to)
			u.plansRevert(nil, "")
			u.does(u.post(revertOfA, nil))
			u.isOn(pg, to)
		})
	}
}

// A revert, or its retry, changed an attached volume that the dry run had not named.
func TestARevertChangesNoVolumeThatItDidNotName(t *testing.T) {
	u, pg := startStaleWorld(t)
	u.does(u.post("/vms/a/snapshots", fields{"name": "before"}))
	u.detach("pg")
	var revert harness.Response
	u.whileBusy("a", func() {
		revert = u.post(revertOfA, nil)
		u.moveOutsideHCP(pg, "a")
	})
	u.fails(revert, "volume_attached")
	u.refused(u.post("/jobs/"+string(harness.Accepted(t, revert).JobID)+"/retry", nil), http.StatusConflict, "not_retryable", "pg")
	u.isOn(pg, "a")
	u.plansRevert(nil, "pg:revert")
}

// A snapshot did not record a volume that the store took for detached, so its revert promised to keep that volume's data.
func TestASnapshotRecordsTheVolumesThatAreReallyAttached(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "a")
	u.does(u.post("/vms/a/volumes", fields{"name": "own", "size_gib": 1}))
	u.detach("own")
	var snapshot harness.Response
	u.whileBusy("a", func() {
		snapshot = u.post("/vms/a/snapshots", fields{"name": "before"})
		u.moveOutsideHCP(string(u.is("own", "detached 1 a").ID), "a")
	})
	u.does(snapshot)
	u.refresh("a")
	u.plansRevert(nil, "own:revert")
}

// No request that rests on a stale record may destroy or overwrite a volume that another VM has.
func TestStaleAttachmentsCostNoData(t *testing.T) {
	rebuild := fields{"image": "tiny"}
	for name, c := range map[string]struct {
		request func(backupUser)
		endsOn  string
	}{
		"restore in place": {func(u backupUser) {
			u.fails(u.post("/vms/a/restore-in-place", fields{"backup": "old"}), "not_attached")
		}, "b"},
		"rebuild a": {func(u backupUser) { u.does(u.post("/vms/a/rebuild", rebuild)) }, "b"},
		"rebuild b": {func(u backupUser) { u.does(u.post("/vms/b/rebuild", rebuild)) }, ""},
		"delete a": {func(u backupUser) {
			u.findsAttached(u.Delete("/vms/a?volumes=delete"))
			u.does(u.Delete("/vms/a"))
		}, "b"},
		"delete b": {func(u backupUser) { u.does(u.Delete("/vms/b?volumes=delete")) }, ""},
		"delete the volumes": {func(u backupUser) {
			u.refresh("a")
			u.findsAttached(u.Delete("/volumes/pg"))
			u.findsAttached(u.Delete("/volumes/own"))
		}, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			u, pg := startStaleWorld(t)
			u.does(u.post("/vms/a/volumes", fields{"name": "own", "size_gib": 1}))
			moved := []string{pg, string(u.is("own", "attached 1 a").ID)}
			u.backUp("old", fields{"vm": "a"})
			for _, id := range moved {
				u.moveOutsideHCP(id, "b")
				u.write("", id, []byte("newer"))
			}
			c.request(u)
			for _, id := range moved {
				u.isOn(id, c.endsOn)
				u.holds("", id, []byte("newer"))
			}
		})
	}
}

// A restored store showed each volume where it had been at the backup, and the backups of its new VM failed.
func TestARestoredStoreLearnsWhereItsVolumesAre(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "a", "b", "c", "d")
	s := newShell(t, u.w)
	for _, name := range []string{"moved", "freed", "taken", "left", "right"} {
		u.create(name, fields{"size_gib": 1})
	}
	for volume, vm := range map[string]string{"moved": "a", "freed": "a", "left": "c", "right": "d"} {
		u.does(u.attach(volume, vm))
	}
	u.does(u.post("/vms/a/volumes", fields{"name": "own", "size_gib": 1}))
	s.backUpStore()
	for _, name := range []string{"moved", "freed", "own", "left", "right"} {
		s.prints("hcpctl volume detach "+name, "")
	}
	now := map[string]string{"moved": "b", "taken": "b", "left": "d", "right": "c"} // The sizes of c and d do not change.
	for volume, vm := range now {
		s.prints("hcpctl volume attach "+vm+" "+volume, "")
	}
	s.prints("hcpctl volume attach --move b own", "")

	s.restoreStore()
	for volume, vm := range now {
		u.becomes(volume, "attached "+vm)
	}
	u.becomes("freed", "detached")
	u.becomes("own", "detached a") // Only a request makes a VM's own volume independent.
	s.leaveObserveMode()

	job := u.Ends(t, harness.Accepted(t, u.request("refused", fields{"vm": "b"})).JobID, time.Minute)
	if job.Error == nil || job.Error.Reason != "foreign_disks" || !strings.Contains(job.Error.Hint, "hcpctl volume attach --move") {
		t.Fatalf("the backup ended with %+v", job.Error)
	}
	s.prints("hcpctl volume attach --move b own", "")
	u.is("own", "attached 1 b")
	if b := u.backUp("whole", fields{"vm": "b"}); len(b.Disks) != 4 {
		t.Errorf("the backup has the disks %+v", b.Disks)
	}
}

// A volume that an administrator had moved on the hypervisor stayed with its old VM in the store.
func TestAVolumeThatIsMovedOutsideHCPIsFollowed(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "a", "b")
	pg := u.create("pg", fields{"size_gib": 1})
	u.does(u.attach("pg", "a"))
	u.moveOutsideHCP(pg, "b")
	u.becomes("pg", "attached b")
	u.detach("pg")
	u.isOn(pg, "")
	if drift := u.VM(t, "a").Drift; len(drift) > 0 || u.VM(t, "b").State != hcp.StateRunning {
		t.Errorf("the first VM has the drift %+v", drift)
	}
}
