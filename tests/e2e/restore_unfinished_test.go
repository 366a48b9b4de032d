package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

// A restored store repeated a job that had finished since its backup, which discarded all newer data.
func TestARestoredStoreRepeatsNoJobThatDiscardsData(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hangs simapi.Op
		begin func(backupUser) harness.Response
	}{
		"restore in place": {simapi.OpWriteDisk, func(u backupUser) harness.Response {
			u.backUp("b", fields{"vm": "web"})
			defer u.awaitRead("web")
			return u.post("/vms/web/restore-in-place", fields{"backup": "b"})
		}},
		"revert": {simapi.OpRevert, func(u backupUser) harness.Response {
			u.does(u.post("/vms/web/snapshots", fields{"name": "s"}))
			return u.post("/vms/web/snapshots/s/revert", nil)
		}},
		"rebuild": {simapi.OpShutdown, func(u backupUser) harness.Response {
			return u.post("/vms/web/rebuild", fields{"image": "tiny"})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startBackupWorld(t, harness.Options{}, "web")
			s, vm := newShell(t, u.w), string(u.VM(t, "web").ID)
			ok(t, u.w.Sim.Hang(t.Context(), c.hangs, 1))
			id := harness.Accepted(t, c.begin(u)).JobID
			s.backUpStore()
			release(t, u.w, c.hangs)
			u.Succeeds(t, id, time.Minute)
			power := u.VM(t, "web").Power
			u.write(vm, "", []byte("newer"))

			s.restoreStore()
			s.leaveObserveMode()
			u.endsOutdated(id)
			u.holds(vm, "", []byte("newer"))
			if name == "rebuild" { // The store does not know the provider ID of the rebuilt VM.
				u.fails(u.post("/vms/web/refresh", nil), "missing")
				list, err := u.w.Sim.List(t.Context())
				ok(t, err)
				rebind := adoption(list.Machines[0].ID, u.w.Ready.Project, "web")
				rebind["rebind"] = true
				u.does(u.w.Ops.Post("/v1/ops/clusters/"+u.w.Cluster()+"/adopt", "", rebind))
			}
			u.does(u.post("/vms/web/refresh", nil))
			if web := u.VM(t, "web"); web.Power != power {
				t.Errorf("the VM is %+v", web)
			}
		})
	}
}

// A restored store overwrote a restored VM or a clone that was in use by then, or deleted it in the job's rollback.
func TestARestoredStoreKeepsTheVMsThatItsJobsHaveCreated(t *testing.T) {
	t.Parallel()
	restore := func(u backupUser) harness.Response {
		u.backUp("b", fields{"vm": "web"})
		return u.post("/backups/b/restore", fields{"name": "new"})
	}
	clone := func(u backupUser) harness.Response {
		u.does(u.post("/vms/web/stop", nil))
		return u.Post("/vms/web/clone", "clone", fields{"name": "new"})
	}
	for name, c := range map[string]struct {
		hangs     simapi.Op
		begin     func(backupUser) harness.Response
		isStopped bool
	}{
		"running restore": {simapi.OpWriteDisk, restore, false},
		"stopped restore": {simapi.OpWriteDisk, restore, true},
		"running clone":   {simapi.OpClone, clone, false},
		"stopped clone":   {simapi.OpCloneDisk, clone, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startRollbackWorld(t)
			s := newShell(t, u.w)
			ok(t, u.w.Sim.ResetCounts(t.Context()))
			ok(t, u.w.Sim.Hang(t.Context(), c.hangs, 1))
			id := harness.Accepted(t, c.begin(u)).JobID
			awaitCall(t, u.w.Sim, c.hangs)
			s.backUpStore()
			release(t, u.w, c.hangs)
			u.Succeeds(t, id, time.Minute)
			made := u.VM(t, "new")
			if verb := map[bool]string{true: "stop", false: "start"}[c.isStopped]; (made.Power == hcp.PowerStopped) != c.isStopped {
				runAsTenant(t, u.w, "vm "+verb+" new", hcp.ExitOK)
			}
			u.write(string(made.ID), string(made.Volumes[0].ID), []byte("newer"))

			s.restoreStore()
			s.leaveObserveMode()
			u.endsOutdated(id)
			if c.isStopped {
				u.refused(u.post("/vms/new/start", nil), 409, "restore_incomplete")
				u.until("the VM is idle", func() string { return string(u.VM(t, "new").Activity) })
				runAsTenant(t, u.w, "vm recover new", hcp.ExitOK)
				u.does(u.post("/vms/new/start", nil))
			}
			u.until("the VM is idle", func() string { return string(u.VM(t, "new").Activity) })
			u.holds(string(made.ID), string(made.Volumes[0].ID), []byte("newer"))
			u.backUp("whole", fields{"vm": "new"})
		})
	}
}

// A restored store ran the deletes that had been cancelled since.
func TestARestoredStoreRepeatsNoDeleteOfAVolumeOrSnapshot(t *testing.T) {
	t.Parallel()
	u := startRollbackWorld(t)
	s := newShell(t, u.w)
	u.does(u.post("/vms/web/volumes", fields{"name": "spare", "size_gib": 1, "detached": true}))
	u.does(u.post("/vms/web/snapshots", fields{"name": "s"}))
	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpShutdown, 1))
	stop := harness.Accepted(t, u.post("/vms/web/stop", nil)).JobID
	deletes := []hcp.JobID{
		harness.Accepted(t, u.Delete("/vms/web/volumes/spare")).JobID, harness.Accepted(t, u.Delete("/vms/web/snapshots/s")).JobID,
	}
	awaitCall(t, u.w.Sim, simapi.OpShutdown)
	s.backUpStore()
	for _, id := range deletes {
		runAsTenant(t, u.w, "job cancel "+string(id), hcp.ExitOK)
	}
	release(t, u.w, simapi.OpShutdown)
	u.Succeeds(t, stop, time.Minute)

	s.restoreStore()
	s.leaveObserveMode()
	for _, id := range deletes {
		u.endsOutdated(id)
	}
	u.does(u.post("/vms/web/snapshots/s/revert", nil))
	u.does(u.attach("spare", "web"))
}

// The half-written disks of a restore that was interrupted by the loss of the store could be started and backed up.
func TestARestoredStoreKeepsAHalfRestoredVMOff(t *testing.T) {
	t.Parallel()
	u := startRollbackWorld(t)
	s, vm := newShell(t, u.w), string(u.VM(t, "web").ID)
	u.write(vm, "", []byte("saved"))
	u.backUp("b", fields{"vm": "web"})
	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpWriteDisk, 1))
	id := harness.Accepted(t, u.post("/vms/web/restore-in-place", fields{"backup": "b"})).JobID
	s.backUpStore()
	awaitCall(t, u.w.Sim, simapi.OpWriteDisk)

	s.restoreStore()
	s.leaveObserveMode()
	u.endsOutdated(id)
	u.refused(u.post("/vms/web/start", nil), 409, "restore_incomplete")
	u.refused(u.request("half", fields{"vm": "web"}), 409, "restore_incomplete")
	u.does(u.post("/vms/web/restore-in-place", fields{"backup": "b"}))
	u.holds(vm, "", []byte("saved"))
	u.does(u.post("/vms/web/start", nil))
}

func (u backupUser) endsOutdated(id hcp.JobID) {
	u.t.Helper()
	if job := u.Ends(u.t, id, time.Minute); job.State != hcp.JobFailed || job.Error.Reason != "database_restored" {
		u.t.Errorf("the job is %s with %+v", job.State, job.Error)
	}
}

// awaitCall waits until a simulator has received such a call.
func awaitCall(t *testing.T, sim *simctl.Client, op simapi.Op) {
	t.Helper()
	harness.Eventually(t, time.Minute, "the call is out", func() string {
		count, err := sim.Count(t.Context(), op)
		ok(t, err)
		return map[bool]string{true: "it is not"}[count == simapi.Count{}]
	})
}

// startRollbackWorld has the VM web with the volume pg, and gives up a rollback at its first error.
func startRollbackWorld(t *testing.T) backupUser {
	u := startBackupWorld(t, harness.Options{Env: map[string]string{"HCP_JOBS__UNDO_TRIES": "1"}}, "web")
	u.does(u.post("/vms/web/volumes", fields{"name": "pg", "size_gib": 1}))
	return u
}

// failRollback leaves all disks of the VM web overwritten by the backup b.
func (u backupUser) failRollback() hcp.JobID {
	u.t.Helper()
	ok(u.t, u.w.Sim.Fail(u.t.Context(), simapi.OpPowerOn, "400", 1))
	ok(u.t, u.w.Sim.Hang(u.t.Context(), simapi.OpWriteDisk, 1))
	id := harness.Accepted(u.t, u.post("/vms/web/restore-in-place", fields{"backup": "b"})).JobID
	u.awaitRead("web") // Until then, the job would notice that it cannot read the volumes.
	ok(u.t, u.w.Sim.Fail(u.t.Context(), simapi.OpReadVolume, "not_found", -1))
	release(u.t, u.w, simapi.OpWriteDisk)
	job := u.Ends(u.t, id, 3*time.Minute)
	if job.State != hcp.JobNeedsAttention {
		u.t.Fatalf("the job is %s with %+v", job.State, job.Error)
	}
	ok(u.t, u.w.Sim.Clear(u.t.Context()))
	return job.ID
}

// A scheduled backup stored the half-restored disks, and made the rollback impossible to resume.
func TestARestoreInPlaceKeepsItsFailedRollbackResumable(t *testing.T) {
	t.Parallel()
	u := startRollbackWorld(t)
	vm := string(u.VM(t, "web").ID)
	u.backUp("b", fields{"vm": "web"})
	u.write(vm, "", []byte("new"))
	job := u.failRollback()

	u.refused(u.request("half", fields{"vm": "web"}), 409, "restore_incomplete")
	u.refused(u.request("half", fields{"volume": "pg"}), 409, "restore_incomplete")
	u.refused(u.post("/vms/web/clone", fields{"name": "half"}), 409, "restore_incomplete")
	u.refused(u.post("/volumes/pg/detach", nil), 409, "restore_incomplete")
	u.refused(u.post("/vms/web/capture", fields{"name": "half"}), 409, "restore_incomplete")
	u.refused(u.post("/vms/web/start", nil), 409, "restore_incomplete")
	if explained := string(u.Get("/vms/web/explain").Body); strings.Contains(explained, "start the VM") {
		t.Errorf("the explanation is %s", explained)
	}
	harness.Accepted(t, u.post("/jobs/"+string(job)+"/retry-undo", nil))
	u.Ends(t, job, time.Minute)
	u.holds(vm, "", []byte("new"))
	u.backUp("whole", fields{"vm": "web"})
}

// A restore of one disk ended the condition for all of them.
func TestARestoreInPlaceStaysIncompleteUntilEachDiskIsSettled(t *testing.T) {
	t.Parallel()
	for name, command := range map[string]string{
		"restored": "vm restore-in-place web --backup b --yes --disk pg",
		"kept":     "vm recover web",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startRollbackWorld(t)
			u.backUp("b", fields{"vm": "web"})
			u.failRollback()
			runAsTenant(t, u.w, "vm restore-in-place web --backup b --yes --disk boot", hcp.ExitOK)
			u.refused(u.post("/vms/web/start", nil), 409, "restore_incomplete")
			runAsTenant(t, u.w, command, hcp.ExitOK)
			u.does(u.post("/vms/web/start", nil))
		})
	}
}
