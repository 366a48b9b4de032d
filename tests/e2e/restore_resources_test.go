package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// restoreAndStop restores the store, and requires that it stops a job.
func (u backupUser) restoreAndStop(s shell, id hcp.JobID) {
	u.t.Helper()
	s.restoreStore()
	s.leaveObserveMode()
	if job := u.Ends(u.t, id, time.Minute); job.State != hcp.JobFailed || job.Error.Reason != "database_restored" {
		u.t.Fatalf("the job is %s with %+v", job.State, job.Error)
	}
}

// A restored store repeated the restore of a volume that had been in use since, and overwrote it.
func TestARestoredStoreOverwritesNoVolume(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hangs      simapi.Op
		isAttached bool
	}{
		"detached":   {simapi.OpWriteVolume, false},
		"attached":   {simapi.OpWriteVolume, true},
		"not placed": {simapi.OpPlaceVolume, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startBackupWorld(t, harness.Options{}, "web")
			s, vm := newShell(t, u.w), string(u.VM(t, "web").ID)
			u.backUp("b", fields{"vm": "web"})
			ok(t, u.w.Sim.Hang(t.Context(), c.hangs, 1))
			create := harness.Accepted(t, u.post("/volumes", fields{"name": "d", "from_backup": "b"}))
			awaitCall(t, u.w.Sim, c.hangs)
			s.backUpStore()
			release(t, u.w, c.hangs)
			u.Succeeds(t, create.JobID, time.Minute)
			s.prints("hcpctl volume attach web d", "")
			u.write(vm, string(create.ResourceID), []byte("newer"))
			if !c.isAttached {
				s.prints("hcpctl volume detach d", "")
			}

			u.restoreAndStop(s, create.JobID)
			u.refused(u.post("/jobs/"+string(create.JobID)+"/retry", nil), http.StatusConflict, "not_retryable", "check its data")
			if c.isAttached {
				u.becomes("d", "attached web") // A scan finds that.
			} else {
				u.is("d", "error 1") // Nothing tells it from a volume that is half-written.
				u.does(u.attach("d", "web"))
			}
			u.holds(vm, string(create.ResourceID), []byte("newer"))
			u.detach("d")
			u.is("d", "error 1")
			s.prints("hcpctl export", "kind: IndependentVolume")
			s.prints("hcpctl volume update d --description checked && hcpctl backup delete b --yes", "")
			u.is("d", "detached 1")
		})
	}
}

// A restored store continued the rollback of a create, whose retry had succeeded since.
func TestARestoredStoreRollsBackNoVolume(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	s, vm := newShell(t, u.w), string(u.VM(t, "web").ID)
	u.backUp("b", fields{"vm": "web"})
	ok(t, u.w.Sim.Fail(t.Context(), simapi.OpWriteVolume, "400", 1))
	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpDeleteVolume, 1))
	create := harness.Accepted(t, u.post("/volumes", fields{"name": "d", "from_backup": "b"}))
	awaitCall(t, u.w.Sim, simapi.OpDeleteVolume)
	s.backUpStore()
	release(t, u.w, simapi.OpDeleteVolume)
	u.Ends(t, create.JobID, time.Minute)
	s.prints("hcpctl job retry "+string(create.JobID)+" && hcpctl volume attach web d", "")
	u.write(vm, string(create.ResourceID), []byte("newer"))
	s.prints("hcpctl volume detach d", "")

	u.restoreAndStop(s, create.JobID)
	u.does(u.attach("d", "web"))
	u.holds(vm, string(create.ResourceID), []byte("newer"))
}

// A snapshot whose create is stopped can be accepted, and its delete then finds it on the hypervisor.
func TestARestoredStoreKeepsAnUnplacedSnapshot(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{})
	s := newShell(t, u.w)
	u.create("source", fields{"size_gib": 1})
	before := storedVolumes(t, u.w)
	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpVolumes, 1))
	id := harness.Accepted(t, u.post("/volume-snapshots", fields{"name": "s", "volume": "source"})).JobID
	s.backUpStore()
	release(t, u.w, simapi.OpVolumes)
	u.Succeeds(t, id, time.Minute)

	u.restoreAndStop(s, id)
	s.prints("hcpctl volume-snapshot explain s", "check the data")
	manifest := `{"apiVersion": "hcp/v1", "kind": "VolumeSnapshot", "metadata": {"name": "s"}, "spec": {"volume": "source"}}`
	s.prints("echo '"+manifest+"' | hcpctl apply -f - --yes 2>&1 || true", "in the error state")
	s.prints("hcpctl volume-snapshot update s --description checked", "active")
	u.does(u.Delete("/volume-snapshots/s"))
	if after := storedVolumes(t, u.w); after != before {
		t.Errorf("the hypervisor has the volumes %q, and had %q", after, before)
	}
}

// A restored store ran a delete that had been abandoned since.
func TestARestoredStoreDeletesNoVolume(t *testing.T) {
	t.Parallel()
	for name, path := range map[string]string{"volume": "/volumes/d", "volume-snapshot": "/volume-snapshots/d"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startBackupWorld(t, harness.Options{})
			s := newShell(t, u.w)
			u.create("source", fields{"size_gib": 1})
			if name == "volume" {
				u.create("d", fields{"size_gib": 1})
			} else {
				u.does(u.post("/volume-snapshots", fields{"name": "d", "volume": "source"}))
			}
			before := storedVolumes(t, u.w)
			ok(t, u.w.Sim.Fail(t.Context(), simapi.OpDeleteVolume, "503", -1))
			id := harness.Accepted(t, u.Delete(path)).JobID
			s.backUpStore()
			s.prints("ops job abandon "+string(id)+" --reason needed --yes", "")
			u.w.Stop() // No call is under way when the fault ends.
			ok(t, u.w.Sim.Clear(t.Context()))

			u.restoreAndStop(s, id)
			if after := storedVolumes(t, u.w); after != before {
				t.Errorf("the hypervisor has the volumes %q, and had %q", after, before)
			}
			s.prints("hcpctl "+name+" get d", map[string]string{"volume": "detached", "volume-snapshot": "active"}[name])
			u.does(u.post("/jobs/"+string(id)+"/retry", nil))
		})
	}
}

// Jobs that can discard nothing need no attention after a restore.
func TestARestoredStoreFinishesHarmlessVolumeJobs(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	s, vm := newShell(t, u.w), string(u.VM(t, "web").ID)
	u.create("source", fields{"size_gib": 1})
	u.create("gone", fields{"size_gib": 1})
	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpCopyVolume, 1))
	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpDeleteVolume, 1))
	clone := harness.Accepted(t, u.post("/volumes", fields{"name": "d", "from_volume": "source"}))
	remove := harness.Accepted(t, u.Delete("/volumes/gone"))
	awaitCall(t, u.w.Sim, simapi.OpCopyVolume)
	s.backUpStore()
	awaitCall(t, u.w.Sim, simapi.OpDeleteVolume)
	release(t, u.w, simapi.OpCopyVolume)
	release(t, u.w, simapi.OpDeleteVolume)
	u.Succeeds(t, clone.JobID, time.Minute)
	u.Succeeds(t, remove.JobID, time.Minute)
	s.prints("hcpctl volume attach web d", "")
	u.write(vm, string(clone.ResourceID), []byte("newer"))

	s.restoreStore()
	s.leaveObserveMode()
	u.Succeeds(t, clone.JobID, time.Minute)
	u.Succeeds(t, remove.JobID, time.Minute)
	u.holds(vm, string(clone.ResourceID), []byte("newer"))
}

// A restored store deleted a backup whose delete had not succeeded since.
func TestARestoredStoreDeletesNoBackup(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	s, target := newShell(t, u.w), filepath.Join(u.w.Dir, "data", "sim-backups")
	u.backUp("b", fields{"vm": "web"})
	ok(t, os.Rename(target, target+".away"))
	ok(t, os.WriteFile(target, nil, 0o600)) // The delete waits for a target that it cannot read.
	id := harness.Accepted(t, u.Delete("/backups/b")).JobID
	s.backUpStore()
	u.w.Stop()
	ok(t, os.Remove(target))
	ok(t, os.Rename(target+".away", target))

	u.restoreAndStop(s, id)
	if b := u.backup("b"); b.Usable || len(u.stored()) != 1 {
		t.Errorf("the backup is %+v, and the target has %q", b, u.stored())
	}
	u.does(u.post("/backups/b/verify", nil))
	u.does(u.restore("b", "again"))
}

// The retry of a create that a restored store lists as failed overwrote the volume that an earlier retry had created.
func TestARestoredStoreRetriesNoCreateOfAVolumeInUse(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	s, vm := newShell(t, u.w), string(u.VM(t, "web").ID)
	u.backUp("b", fields{"vm": "web"})
	var creates []hcp.AcceptedView
	for _, name := range []string{"d", "unused"} {
		ok(t, u.w.Sim.Fail(t.Context(), simapi.OpWriteVolume, "400", 1))
		creates = append(creates, harness.Accepted(t, u.post("/volumes", fields{"name": name, "from_backup": "b"})))
		u.Ends(t, creates[len(creates)-1].JobID, time.Minute)
	}
	used, unused := creates[0], creates[1]
	s.backUpStore()
	s.prints("hcpctl job retry "+string(used.JobID)+" && hcpctl volume attach web d", "")
	u.write(vm, string(used.ResourceID), []byte("newer"))
	s.prints("hcpctl volume detach d", "")

	s.restoreStore()
	s.leaveObserveMode()
	u.fails(u.post("/jobs/"+string(used.JobID)+"/retry", nil), "database_restored")
	u.does(u.attach("d", "web"))
	u.holds(vm, string(used.ResourceID), []byte("newer"))
	u.does(u.post("/jobs/"+string(unused.JobID)+"/retry", nil))
}

// The protection of a failed create is ignored, but the restored store does not know that a retry has succeeded.
func TestARestoredStoreDeletesNoProtectedVolume(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	s, vm := newShell(t, u.w), string(u.VM(t, "web").ID)
	u.backUp("b", fields{"vm": "web"})
	ok(t, u.w.Sim.Fail(t.Context(), simapi.OpWriteVolume, "400", 1))
	create := harness.Accepted(t, u.post("/volumes", fields{"name": "d", "from_backup": "b", "deletion_protection": true}))
	u.Ends(t, create.JobID, time.Minute)
	s.backUpStore()
	s.prints("hcpctl job retry "+string(create.JobID)+" && hcpctl volume attach web d", "")
	u.write(vm, string(create.ResourceID), []byte("newer"))
	s.prints("hcpctl volume detach d", "")

	s.restoreStore()
	s.leaveObserveMode()
	u.fails(u.Delete("/volumes/d"), "database_restored")
	u.refused(u.Delete("/volumes/d"), http.StatusConflict, "deletion_protected", "disable")
	u.does(u.attach("d", "web"))
	u.holds(vm, string(create.ResourceID), []byte("newer"))
}

// leaveObserveMode accepts no warning but the one that self-service access is now disabled.
func (s shell) leaveObserveMode() {
	s.t.Helper()
	failed, out, errOut := s.run("ops system resume --reason compared --yes")
	expected := strings.NewReplacer("Warning: self-service access is now disabled", "", "Warning: newer resources have not been adopted", "")
	if failed || strings.Contains(expected.Replace(errOut), "Warning:") {
		s.t.Errorf("the resume failed %v:\n%s%s", failed, out, errOut)
	}
}
