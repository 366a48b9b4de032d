package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// ST3: a restored store listed deleted backups as usable, hid newer ones, and would have lost a lock.
func TestARestoredStoreCatchesUpWithItsTarget(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	l.backUp("deleted", fields{"vm": "web"})
	kept, file := l.backUp("kept", fields{"vm": "web"}), filepath.Join(t.TempDir(), "store")
	_, err := l.plane.Backup("create", file)
	ok(t, err)
	l.does(l.Delete("/backups/deleted"))
	done(t, l.update("/backups/kept", fields{"locked_until": inDays(3)}))
	newer := l.backUp("deleted", fields{"vm": "web"})

	l.node.Kill()
	_, err = l.plane.Backup("restore", file, "--replace")
	ok(t, err)
	ok(t, l.node.Start())
	ops := l.node.Ops
	awaitAttention(t, ops, "backups_unknown", true)
	done(t, ops.Post("/v1/ops/system/resume", "", fields{"reason": "compared"}))
	l.keeps(kept)
	l.refused(l.Delete("/backups/kept"), 409, "backup_locked")
	l.until("the backup has its lock again", func() string { return map[bool]string{true: "no"}[l.backup("kept").LockedUntil == ""] })
	done(t, ops.Post("/v1/ops/providers/sim-backup/import-backups", "", fields{"project": "demo"}))
	newer.Name += "-" + newer.ID[len(newer.ID)-8:]
	l.keeps(kept, newer)
	awaitAttention(t, ops, "backups_unknown", false)
	awaitAttention(t, ops, "backup_repository_damaged", false)
}

// saveStore returns the function that restores the store to its present state, and resumes.
func (l *scheduleLab) saveStore() (restore func()) {
	file := filepath.Join(l.t.TempDir(), "store")
	_, err := l.plane.Backup("create", file)
	ok(l.t, err)
	return func() {
		l.node.Kill()
		_, err := l.plane.Backup("restore", file, "--replace")
		ok(l.t, err)
		ok(l.t, l.node.Start())
		done(l.t, l.node.Ops.Post("/v1/ops/system/resume", "", fields{"reason": "compared"}))
	}
}

// A backup that was running when the store was saved failed after the restore, and could be deleted despite its lock.
// The restored store also forgot that the repository is damaged.
func TestARestoredStoreLearnsWhatBecameOfItsBackups(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.w = &harness.World{Sim: l.plane.Sims[0].Control}
	l.Made(t, "web")
	damaged := l.backUp("damaged", fields{"vm": "web"})
	ok(t, l.w.Sim.Hang(t.Context(), simapi.OpReadExport, 1))
	running := l.request("running", fields{"vm": "web"})
	l.awaitRead("web")
	restoreStore := l.saveStore()
	release(t, l.w, simapi.OpReadExport)
	complete := l.backup(l.does(running))
	done(t, l.update("/backups/running", fields{"locked_until": inDays(3)}))
	ok(t, os.Truncate(simulatedDisks(t, l.plane.Dir, damaged.ID)[0], 0))
	l.fails(l.post("/backups/damaged/verify", nil), "backup_damaged")

	restoreStore()
	l.keeps(complete)
	l.refused(l.Delete("/backups/running"), 409, "backup_locked")
	awaitAttention(t, l.node.Ops, "backup_repository_damaged", true)
}

// A restored store listed a backup as failed, and deleted what a retry had completed.
func TestARestoredStoreKeepsABackupThatARetryHasCompleted(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	creates := map[string]hcp.JobID{}
	for _, name := range []string{"retried", "failed"} {
		ok(t, l.plane.Sims[0].Control.Fail(t.Context(), simapi.OpReadExport, "400", 1))
		creates[name] = harness.Accepted(t, l.request(name, fields{"vm": "web"})).JobID
		if job := l.Ends(t, creates[name], time.Minute); job.State != hcp.JobFailed {
			t.Fatalf("the backup's job is %s", job.State)
		}
	}
	restoreStore := l.saveStore()
	l.does(l.post("/jobs/"+string(creates["retried"])+"/retry", nil))
	want := l.backup("retried")

	restoreStore()
	l.does(l.Delete("/backups/failed"))
	l.fails(l.Delete("/backups/retried"), "database_restored")
	l.until("the backup is verified and active", func() string {
		got := l.backup("retried")
		isBack := got.State == hcp.ResourceActive && got.Usable && got.VerifiedAt != "" && got.TakenAt == want.TakenAt
		return map[bool]string{false: fmt.Sprintf("%+v", got)}[isBack]
	})
	l.does(l.post("/volumes", fields{"name": "again", "from_backup": "retried"}))
	l.does(l.Delete("/volumes/again"))
	l.does(l.Delete("/backups/retried"))
}

// A delete removes the manifest last, so an interrupted one leaves a manifest that proves nothing.
func TestARestoredStoreDoesNotTakeAManifestForItsData(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	retries := map[string]string{}
	for _, name := range []string{"deleted", "retried"} {
		ok(t, l.plane.Sims[0].Control.Fail(t.Context(), simapi.OpReadExport, "400", 1))
		job := l.Ends(t, harness.Accepted(t, l.request(name, fields{"vm": "web"})).JobID, time.Minute)
		retries[name] = "/jobs/" + string(job.ID) + "/retry"
	}
	restoreStore := l.saveStore()
	for name, retry := range retries {
		l.does(l.post(retry, nil))
		for _, file := range simulatedDisks(t, l.plane.Dir, l.backup(name).ID) {
			ok(t, os.Remove(file))
		}
	}

	restoreStore()
	l.does(l.Delete("/backups/deleted"))
	l.does(l.post(retries["retried"], nil))
	l.does(l.post("/backups/retried/verify", nil))
}

func TestARestoredStoreKeepsTheDisksThatARetriedBackupStillHas(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	l.does(l.post("/vms/web/volumes", fields{"name": "data", "size_gib": 1}))
	ok(t, l.plane.Sims[0].Control.Fail(t.Context(), simapi.OpReadExport, "400", 1))
	failed := l.Ends(t, harness.Accepted(t, l.request("b", fields{"vm": "web"})).JobID, time.Minute)
	restoreStore := l.saveStore()
	l.does(l.post("/jobs/"+string(failed.ID)+"/retry", nil))
	disks := simulatedDisks(t, l.plane.Dir, l.backup("b").ID)
	ok(t, os.Remove(disks[0]))

	restoreStore()
	l.fails(l.Delete("/backups/b"), "database_restored")
	if _, err := os.Stat(disks[1]); err != nil || l.backup("b").Usable {
		t.Errorf("the other disk must stay, in a backup that is not usable: %v, %+v", err, l.backup("b"))
	}
	l.does(l.Delete("/backups/b"))
}

// A restored store gave a kept backup its label back, and the retention then deleted it.
func TestAKeptBackupOutlastsARestoreOfTheStore(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	l.hourly("s", fields{"vm": "web", "keep_last": 3, "labels": fields{"env": "prod"}})
	kept, returned := l.runNow("s")[0], l.runNow("s")[0]
	restoreStore := l.saveStore()
	for _, b := range []v1.Backup{kept, returned} {
		done(t, l.update("/backups/"+b.ID, fields{"labels": fields{"env": "prod"}}))
	}
	done(t, l.update("/backups/"+returned.ID, fields{"labels": returned.Labels}))
	newer := l.runNow("s")[0]
	done(t, l.update("/backups/"+newer.ID, fields{"labels": fields{}}))

	restoreStore()
	done(t, l.node.Ops.Post("/v1/ops/providers/sim-backup/import-backups", "", fields{"project": "demo"}))
	l.keeps(kept, returned, newer)
	done(t, l.node.Ops.Post("/v1/ops/providers/sim-backup/adopt-backups", "", fields{"project": "demo"}))
	done(t, l.update("/backup-schedules/s", fields{"keep_last": 1}))
	l.keeps(kept, newer, l.runNow("s")[0])
	l.until("the backup has lost only the schedule's label", func() string {
		labels := fmt.Sprint(l.backup(kept.ID).Labels)
		return map[bool]string{false: labels}[labels == "map[env:prod]"]
	})
	l.does(l.Delete("/backups/" + kept.ID))
}

// A backup stayed in the state error, without its lock, after its job had found that the target forbids the delete.
func TestABackupSurvivesADeleteThatItsTargetRefuses(t *testing.T) {
	t.Parallel()
	for reason, change := range map[string]fields{"backup_locked": {"locked_until": inDays(3)}, "backup_kept": {"labels": fields{}}} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			l := startScheduleLab(t)
			l.Made(t, "web")
			l.hourly("s", fields{"vm": "web"})
			b := l.runNow("s")[0]
			restoreStore := l.saveStore()
			done(t, l.update("/backups/"+b.ID, change))
			want := l.backup(b.ID)
			ledger := filepath.Join(filepath.Dir(filepath.Dir(simulatedDisks(t, l.plane.Dir, b.ID)[0])), "hcp")
			ok(t, os.Rename(ledger, ledger+".away"))
			ok(t, os.WriteFile(ledger, nil, 0o600))

			restoreStore()
			id := harness.Accepted(t, l.Delete("/backups/"+b.ID)).JobID
			ok(t, os.Remove(ledger))
			ok(t, os.Rename(ledger+".away", ledger))
			if job := l.Ends(t, id, time.Minute); job.Error == nil || job.Error.Reason != reason {
				t.Fatalf("the delete is %s with %+v", job.State, job.Error)
			}
			l.until("the backup is as it was before the restore", func() string {
				got := l.backup(b.ID)
				isSame := got.State == want.State && got.Usable && got.LockedUntil == want.LockedUntil && maps.Equal(got.Labels, want.Labels)
				return map[bool]string{false: fmt.Sprintf("%+v", got)}[isSame]
			})
			awaitAttention(t, l.node.Ops, "jobs_need_attention", false)
		})
	}
}

// A backup that was being deleted when the store was saved, and was locked later, stayed unusable and showed no lock.
func TestALockedBackupReturnsAfterARestoredStoresDelete(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	b := l.backUp("b", fields{"vm": "web"})
	ledger := filepath.Join(filepath.Dir(filepath.Dir(simulatedDisks(t, l.plane.Dir, b.ID)[0])), "hcp")
	ok(t, os.Rename(ledger, ledger+".away"))
	ok(t, os.WriteFile(ledger, nil, 0o600)) // The delete waits for a target that it cannot read.
	harness.Accepted(t, l.Delete("/backups/b"))
	restoreStore := l.saveStore()
	l.node.Kill()
	ok(t, os.Remove(ledger))
	ok(t, os.Rename(ledger+".away", ledger))
	until := time.Now().AddDate(0, 0, 20).UTC()
	ok(t, os.WriteFile(filepath.Join(ledger, fmt.Sprint(b.ID, ".lock-", until.Unix())), nil, 0o600))

	restoreStore()
	l.until("the backup is usable and locked", func() string {
		got := l.backup("b")
		if got.Activity == "" {
			l.advance(time.Minute)
		}
		isBack := got.State == b.State && got.Usable && got.LockedUntil == until.Format(time.RFC3339)
		return map[bool]string{false: fmt.Sprintf("%+v", got)}[isBack]
	})
}
