package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// migrateUntil starts a migration whose first task of a kind hangs.
func (s storageWorld) migrateUntil(op simapi.Op) hcp.JobID {
	s.t.Helper()
	ok(s.t, s.w.Sim.ResetCounts(s.t.Context()))
	ok(s.t, s.w.Sim.HangTask(s.t.Context(), op, 1))
	id := harness.Accepted(s.t, s.migrate("fast")).JobID
	awaitCall(s.t, s.w.Sim, op)
	return id
}

// migrateKeepingTheSource leaves a copy with the present data in the default storage.
func (s storageWorld) migrateKeepingTheSource() {
	s.t.Helper()
	ok(s.t, s.w.Sim.Fail(s.t.Context(), simapi.OpDeleteVolume, "400", 1))
	s.Ends(s.t, harness.Accepted(s.t, s.migrate("fast")).JobID, time.Minute)
	s.hasCopiesIn("ssd sim")
}

func abandon(w *harness.World, id hcp.JobID) harness.Response {
	return w.Ops.Post("/v1/ops/jobs/"+string(id)+"/abandon", "", fields{"reason": "test"})
}

// The restored record named the newer copy as the leftover, so the VM got the old one and the next migration deleted the new one.
func TestARestoredStoreDoesNotGuessBetweenTwoCopies(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"attached", "detached", "independent"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			isAttached, isIndependent := name == "attached", name == "independent"
			s := startStorageWorld(t, isIndependent)
			shell := newShell(t, s.w)
			s.does(s.post("/vms/web/stop", fields{"mode": "force"}))
			id := s.migrateUntil(simapi.OpCopyToPool)
			shell.backUpStore()
			ok(t, s.w.Sim.Fail(t.Context(), simapi.OpDeleteVolume, "400", 1))
			release(t, s.w, simapi.OpCopyToPool)
			s.Ends(t, id, time.Minute)
			s.write(s.vm, s.pg, []byte("newer"))
			if !isAttached {
				runAsTenant(t, s.w, "volume detach web pg", hcp.ExitOK)
			}

			shell.restoreStore()
			shell.leaveObserveMode()
			s.endsOutdated(id)
			s.until("the VM has no job", func() string { return s.VM(t, "web").Activity })
			if isAttached {
				s.does(s.migrate("fast"))
				s.hasCopiesIn("ssd")
				s.holds(s.vm, s.pg, []byte("newer"))
				return
			}
			s.fails(s.migrate("fast"), "two_copies")
			s.fails(s.attach("pg", "web"), "two_copies")
			if isIndependent {
				s.fails(s.post("/volume-snapshots", fields{"name": "s", "volume": "pg"}), "two_copies")
			}
			s.fails(s.post("/backups", fields{"name": "b", "volume": "pg"}), "two_copies")
			s.hasCopiesIn("ssd sim")
		})
	}
}

// The restored record named the old copy, and nothing showed that there was a newer one.
func TestAStoreFromBeforeAMigrationReportsBothCopies(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, true)
	shell := newShell(t, s.w)
	s.detach("pg")
	shell.backUpStore()
	ok(t, s.w.Sim.Fail(t.Context(), simapi.OpDeleteVolume, "400", 1))
	shell.refuses("ops volume migrate pg --project demo --storage-class fast", "copy_kept")

	shell.restoreStore()
	shell.warns("ops cluster orphans local-sim --volumes", s.pg+" is in the pools sim and ssd")
	s.until("the status reports the copy", func() string {
		if status := string(s.w.Ops.Get("/v1/ops/system").Body); !strings.Contains(status, "orphan_volumes") {
			return status
		}
		return ""
	})
}

// The VM's job went on, and the volume never learned which of its two copies was the old one.
func TestAnAbandonedMigrationKeepsTrackOfTheOldCopy(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, true)
	s.does(s.post("/vms/web/stop", fields{"mode": "force"}))
	ok(t, s.w.Sim.Fail(t.Context(), simapi.OpDeleteVolume, "400", 1))
	id := s.migrateUntil(simapi.OpAttach)
	child := s.Job(t, id).Children[0].Job
	s.refused(abandon(s.w, id), http.StatusConflict, "job_running", string(child))
	harness.Accepted(t, abandon(s.w, child))
	release(t, s.w, simapi.OpAttach)
	s.Ends(t, id, time.Minute)
	if v := s.volume(); v.MigratedTo != "fast" {
		t.Errorf("the volume does not know of its migration: %+v", v)
	}
}

func TestAQueuedStartDoesNotBootAVMWithoutItsMigratedVolume(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, false)
	s.does(s.post("/vms/web/stop", fields{"mode": "force"}))
	s.migrateUntil(simapi.OpCopyToPool)
	start := harness.Accepted(t, s.post("/vms/web/start", nil)).JobID
	ok(t, s.w.Sim.Fail(t.Context(), simapi.OpAttach, "400", 1))
	release(t, s.w, simapi.OpCopyToPool)
	if job := s.Ends(t, start, time.Minute); job.State != hcp.JobCancelled {
		t.Errorf("the volume is %s, and the start is %s", s.volume().State, job.State)
	}
	s.does(s.post("/vms/web/start", nil))
}

// A refresh gave the old copy to the project as a new volume.
func TestTheOldCopyOfADeletedVolumeIsAnOrphan(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, false)
	s.does(s.post("/vms/web/volumes", fields{"name": "logs", "size_gib": 1}))
	s.does(s.post("/vms/web/stop", fields{"mode": "force"}))
	s.migrateKeepingTheSource()
	s.detach("pg")
	s.does(s.Delete("/volumes/pg"))
	s.refresh("web")
	if volumes := s.VM(t, "web").Volumes; len(volumes) != 1 {
		t.Errorf("the VM has the volumes %+v", volumes)
	}
	asOperator(t, s.w, "cluster orphans local-sim --volumes", hcp.ExitOK, s.pg)
}

// The delete searched all storage for the volume's name, so it could hit somebody's copy.
func TestAnIndependentVolumeIsDeletedOnlyWhereItIsRecorded(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, true)
	shell := newShell(t, s.w)
	s.detach("pg")
	shell.backUpStore()
	shell.prints("ops volume migrate pg --project demo --storage-class fast", "succeeded")
	shell.restoreStore()
	shell.leaveObserveMode()

	s.does(s.Delete("/volumes/pg"))
	asOperator(t, s.w, "cluster orphans local-sim --volumes", hcp.ExitOK, s.pg)
}

// A volume can get to another storage while a VM has it, and only that VM sees it.
func TestAnIndependentVolumeIsDeletedWhereItsLastVMLeftIt(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, true)
	shell := newShell(t, s.w)
	s.does(s.post("/vms/web/stop", fields{"mode": "force"}))
	shell.backUpStore()
	shell.prints("ops volume migrate pg --project demo --storage-class fast", "succeeded")
	shell.restoreStore()
	shell.leaveObserveMode()

	s.detach("pg")
	s.does(s.Delete("/volumes/pg"))
	if left := storedVolumes(t, s.w); left != "" {
		t.Errorf("the hypervisor still has %q", left)
	}
}

// The source of a snapshot is found again for each attempt, because it may have migrated since the request.
func TestARetriedSnapshotCopiesTheMigratedVolume(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, true)
	s.detach("pg")
	ok(t, s.w.Sim.Fail(t.Context(), simapi.OpCopyVolume, "400", 1))
	id := harness.Accepted(t, s.post("/volume-snapshots", fields{"name": "s", "volume": "pg"})).JobID
	s.Ends(t, id, time.Minute)
	ok(t, s.w.Sim.Fail(t.Context(), simapi.OpDeleteVolume, "400", 1))
	s.Ends(t, harness.Accepted(t, s.migrate("fast")).JobID, time.Minute)
	s.does(s.post("/jobs/"+string(id)+"/retry", nil))
	if stored := storedVolumes(t, s.w); !strings.Contains(stored, "1@ssd") {
		t.Errorf("the hypervisor has %q, so the snapshot is not beside the migrated volume", stored)
	}
}
