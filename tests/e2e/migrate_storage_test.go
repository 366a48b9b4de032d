package e2e

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// storageWorld has the storage classes fast and bulk, and the VM web with the volume pg, which holds "older".
type storageWorld struct {
	backupUser
	vm, pg string
}

// withEachVolume runs a test with each job that migrates a volume.
func withEachVolume(t *testing.T, test func(*testing.T, storageWorld)) {
	t.Parallel()
	for _, sort := range []string{"own", "borrowed", "free"} {
		t.Run(sort, func(t *testing.T) {
			t.Parallel()
			s := startStorageWorld(t, sort != "own")
			if sort == "free" {
				s.detach("pg")
			}
			s.does(s.post("/vms/web/stop", fields{"mode": "force"}))
			test(t, s)
		})
	}
}

func startStorageWorld(t *testing.T, isIndependent bool) storageWorld {
	u := startBackupWorld(t, harness.Options{}, "web")
	asOperator(t, u.w, "cluster update local-sim --option storage_class.fast=ssd --option storage_class.bulk=nfs", hcp.ExitOK)
	if isIndependent {
		u.create("pg", fields{"size_gib": 1})
		u.does(u.attach("pg", "web"))
	} else {
		u.does(u.post("/vms/web/volumes", fields{"name": "pg", "size_gib": 1}))
	}
	web := u.VM(t, "web")
	s := storageWorld{u, string(web.ID), string(web.Volumes[0].ID)}
	s.write(s.vm, s.pg, []byte("older"))
	return s
}

func (s storageWorld) migrate(class string) harness.Response {
	return s.w.Ops.Post("/v1/ops/projects/demo/volumes/pg/migrate", "", v1.MigrateVolume{StorageClass: class})
}

func (s storageWorld) volume() (v v1.Volume) {
	s.t.Helper()
	ok(s.t, s.Get("/volumes/pg").Into(&v))
	return v
}

// attached attaches the volume unless it is.
func (s storageWorld) attached() {
	s.t.Helper()
	s.until("the VM has no job", func() string { return s.VM(s.t, "web").Activity })
	if s.volume().State != hcp.VolumeAttached {
		s.does(s.attach("pg", "web"))
	}
}

// hasCopiesIn requires the pools of the volume's copies on the hypervisor, the one in use first.
func (s storageWorld) hasCopiesIn(want string) {
	s.t.Helper()
	list, err := s.w.Sim.List(s.t.Context())
	ok(s.t, err)
	for _, v := range list.Volumes {
		if got := strings.TrimSpace(cmp.Or(v.Pool, "sim") + " " + v.CopyPool); strings.HasSuffix(v.ID, s.pg) && got != want {
			s.t.Fatalf("the volume is in %q, want %q", got, want)
		}
	}
}

func TestAVolumeMigratesToAnotherStorageClass(t *testing.T) {
	withEachVolume(t, func(t *testing.T, s storageWorld) {
		before := s.volume()
		s.refused(s.migrate("slow"), http.StatusBadRequest, "unknown_storage_class", "bulk, fast")
		asOperator(t, s.w, "volume migrate pg --project demo --storage-class fast --dry-run", hcp.ExitOK, "delete_source")
		s.hasCopiesIn("sim")
		asOperator(t, s.w, "volume migrate pg --project demo --storage-class fast", hcp.ExitOK, "succeeded")
		s.hasCopiesIn("ssd")
		s.refused(s.migrate("fast"), http.StatusConflict, "already_in_state")

		// A client that declares storage_class would replace the volume if that changed.
		after := s.volume()
		if after.MigratedTo != "fast" || after.StorageClass != "" || after.State != before.State || after.Serial != before.Serial {
			t.Errorf("the volume was %+v, and is %+v", before, after)
		}
		s.attached()
		s.holds(s.vm, s.pg, []byte("older"))
		s.detach("pg")
		s.does(s.Delete("/volumes/pg"))
		if left := storedVolumes(t, s.w); left != "" {
			t.Errorf("the hypervisor still has %q", left)
		}
	})
}

func TestAVolumeInUseIsNotMigrated(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, true)
	s.refused(s.migrate("fast"), http.StatusConflict, "volume_attached", "stop the VM or detach the volume")
	s.does(s.post("/vms/web/snapshots", fields{"name": "before"}))
	s.does(s.post("/vms/web/stop", fields{"mode": "force"}))
	s.refused(s.migrate("fast"), http.StatusConflict, "in_snapshot", "before")
	s.hasCopiesIn("sim")
}

func TestOnlyAnOperatorCancelsTheMigrationOfAVolume(t *testing.T) {
	withEachVolume(t, func(t *testing.T, s storageWorld) {
		before := s.volume()
		ok(t, s.w.Sim.HangTask(t.Context(), simapi.OpCopyToPool, 1))
		id := harness.Accepted(t, s.migrate("fast")).JobID
		awaitCall(t, s.w.Sim, simapi.OpCopyToPool)
		if joined := harness.Accepted(t, s.migrate("fast")).JobID; joined != id {
			t.Errorf("the same request has the job %s, want %s", joined, id)
		}
		if r := s.attach("pg", "web"); r.Status != http.StatusConflict {
			t.Errorf("an attach during the migration: %s", r)
		}
		s.refused(s.post("/jobs/"+string(id)+"/cancel", nil), http.StatusConflict, "operator_job")
		harness.Accepted(t, s.w.Ops.Post("/v1/ops/jobs/"+string(id)+"/cancel", "", nil))
		s.until("every job rolls back", func() string {
			if activity := s.VM(t, "web").Activity; activity != "" && activity != string(hcp.ActivityUndo) {
				return activity
			}
			return ""
		})
		release(t, s.w, simapi.OpCopyToPool)
		if job, after := s.Ends(t, id, time.Minute), s.volume(); job.State != hcp.JobCancelled || after.State != before.State {
			t.Errorf("the volume is %s after %s", after.State, harness.DescribeJob(job))
		}
		s.hasCopiesIn("sim")
		s.attached()
		s.holds(s.vm, s.pg, []byte("older"))
	})
}

func TestASourceThatCannotBeDeletedIsNeverUsedAgain(t *testing.T) {
	withEachVolume(t, func(t *testing.T, s storageWorld) {
		ok(t, s.w.Sim.Fail(t.Context(), simapi.OpDeleteVolume, "400", 1))
		s.Ends(t, harness.Accepted(t, s.migrate("fast")).JobID, time.Minute)
		s.attached()
		s.hasCopiesIn("ssd sim")
		s.write(s.vm, s.pg, []byte("newer"))
		s.detach("pg")
		s.attached()
		s.holds(s.vm, s.pg, []byte("newer"))

		s.does(s.migrate("fast"))
		s.hasCopiesIn("ssd")
		s.holds(s.vm, s.pg, []byte("newer"))
	})
}

// The store's record names the deleted source, so a rollback would delete the only copy.
func TestARestoredStoreKeepsAMigratedVolume(t *testing.T) {
	withEachVolume(t, func(t *testing.T, s storageWorld) {
		shell := newShell(t, s.w)
		ok(t, s.w.Sim.HangTask(t.Context(), simapi.OpCopyToPool, 1))
		id := harness.Accepted(t, s.migrate("fast")).JobID
		awaitCall(t, s.w.Sim, simapi.OpCopyToPool)
		shell.backUpStore()
		release(t, s.w, simapi.OpCopyToPool)
		s.Succeeds(t, id, time.Minute)
		if s.volume().State != hcp.VolumeAttached {
			runAsTenant(t, s.w, "volume attach web pg", hcp.ExitOK)
		}
		s.write(s.vm, s.pg, []byte("newer"))

		shell.restoreStore()
		shell.leaveObserveMode()
		s.endsOutdated(id)
		s.hasCopiesIn("ssd")
		s.holds(s.vm, s.pg, []byte("newer"))
		s.until("the volume is found", func() string {
			if v := s.volume(); v.MigratedTo != "fast" || v.State == hcp.VolumeMissing {
				return s.Get("/volumes/pg").String()
			}
			return ""
		})
	})
}

func TestABootDiskMigratesToAnotherStorageClass(t *testing.T) {
	t.Parallel()
	s := startStorageWorld(t, false)
	asOperator(t, s.w, "vm migrate web --storage-class fast --to-host host-2", hcp.ExitUsage, "cannot be combined")
	asOperator(t, s.w, "vm migrate web --storage-class fast --dry-run", hcp.ExitOK, "fast", "live")

	ok(t, s.w.Sim.HangTask(t.Context(), simapi.OpMigrate, 1))
	id := harness.Accepted(t, s.w.Ops.Post("/v1/ops/vms/"+s.vm+"/migrate", "", v1.MigrateVM{StorageClass: "bulk"})).JobID
	awaitCall(t, s.w.Sim, simapi.OpMigrate)
	asOperator(t, s.w, "vm migrate web --storage-class fast", hcp.ExitConflict, "active migrate_disk job")
	harness.Accepted(t, s.w.Ops.Post("/v1/ops/jobs/"+string(id)+"/cancel", "", nil))
	if job := s.Ends(t, id, time.Minute); job.State != hcp.JobCancelled {
		t.Fatal(harness.DescribeJob(job))
	}

	asOperator(t, s.w, "vm migrate web --storage-class fast", hcp.ExitOK, "running")
	asOperator(t, s.w, "vm migrate web --storage-class fast", hcp.ExitConflict, "already in that storage class")
	s.hasCopiesIn("sim")
	s.does(s.post("/vms/web/snapshots", fields{"name": "before"}))
	asOperator(t, s.w, "vm migrate web --storage-class bulk --dry-run", hcp.ExitConflict, "has snapshots; delete them first")
}

// PX7: a tenant's rebuild took the VM out of HA.
func TestHAIsTurnedOnAndSurvivesARebuild(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	isProtected := func(want bool) {
		t.Helper()
		u.until("HA is as wanted", func() string {
			out := asOperator(t, u.w, "vm describe web", hcp.ExitOK)
			if strings.Contains(out, "High availability") != want || u.VM(t, "web").Activity != "" {
				return out
			}
			return ""
		})
	}
	asOperator(t, u.w, "vm ha enable web", hcp.ExitOK, "running")
	asOperator(t, u.w, "vm describe web", hcp.ExitOK, "High availability") // The job ends only after the setting is stored.
	runAsTenant(t, u.w, "vm rebuild web --yes", hcp.ExitOK, "turns that on again")
	isProtected(true)
	if count, err := u.w.Sim.Count(t.Context(), simapi.OpSetHA); err != nil || count.Effects != 2 {
		t.Errorf("HA was set %+v times, want 2 (%v)", count, err)
	}
	asOperator(t, u.w, "vm ha disable web", hcp.ExitOK)
	isProtected(false)
}
