package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// eagerLeader makes the scheduler react at once.
func eagerLeader() map[string]string {
	return map[string]string{"HCP_PROVIDER__PROBE_INTERVAL": "200ms"}
}

// scheduleLab is an installation whose clock the test moves.
type scheduleLab struct {
	backupUser
	plane  *harness.ControlPlane
	node   *harness.Node
	offset time.Duration
}

func startScheduleLab(t *testing.T) *scheduleLab {
	env := eagerLeader()
	env["HCP_ACTORS__SCAN"] = "1s" // A scan finds the expiries.
	plane, node := startWithClock(t, env)
	return &scheduleLab{backupUser: backupUser{volumeUser: volumeUser{node.P, t}}, plane: plane, node: node, offset: 3 * time.Hour}
}

// hourly creates a schedule that is first due in half an hour.
func (l *scheduleLab) hourly(name string, more fields) {
	l.t.Helper()
	more["name"], more["cron"] = name, fmt.Sprint(time.Now().UTC().Add(30*time.Minute).Minute(), " * * * *")
	done(l.t, l.post("/backup-schedules", more))
}

func (l *scheduleLab) advance(d time.Duration) {
	l.t.Helper()
	l.offset += d
	ok(l.t, l.node.SetClock(l.offset))
}

// nextRun moves the clock by an hour, and returns the backup of that run once its job has ended.
func (l *scheduleLab) nextRun(schedule string) (b v1.Backup) {
	l.t.Helper()
	last := l.schedule(schedule).LastBackup
	l.advance(time.Hour)
	l.until("the run has ended", func() string {
		s := l.schedule(schedule)
		if s.LastBackup == last {
			return fmt.Sprintf("%+v", s)
		}
		b = l.backup(s.LastBackup)
		return string(b.Activity)
	})
	return b
}

func (u backupUser) until(what string, why func() string) {
	u.t.Helper()
	harness.Eventually(u.t, time.Minute, what, why)
}

func (u backupUser) schedule(name string) (s v1.BackupSchedule) {
	u.t.Helper()
	ok(u.t, u.Get("/backup-schedules/"+name).Into(&s))
	return s
}

func (u backupUser) update(path string, body fields) harness.Response {
	return u.Do(u.t.Context(), harness.Request{Method: http.MethodPatch, Path: path, Header: map[string]string{"If-Match": "*"}, Body: body})
}

// keeps waits until the usable backups are exactly these.
func (u backupUser) keeps(want ...v1.Backup) {
	u.t.Helper()
	names := func(all []v1.Backup) (names []string) {
		for _, b := range all {
			names = append(names, b.Name)
		}
		return slices.Sorted(slices.Values(names))
	}
	u.until(fmt.Sprint("the usable backups are ", names(want)), func() string {
		all := listOf[v1.Backup](u.t, u.Client, "/backups")
		isBusy := slices.ContainsFunc(all, func(b v1.Backup) bool { return b.Activity != "" })
		have := names(slices.DeleteFunc(all, func(b v1.Backup) bool { return !b.Usable }))
		return map[bool]string{true: fmt.Sprint(have, isBusy)}[isBusy || !slices.Equal(have, names(want))]
	})
}

// reports waits until a schedule's last_error has a text, or is empty.
func (u backupUser) reports(schedule, text string) {
	u.t.Helper()
	u.until("last_error has "+text, func() string {
		if got := u.schedule(schedule).LastError; !strings.Contains(got, text) || text == "" && got != "" {
			return "it is " + got
		}
		return ""
	})
}

// awaitAttention waits until the system status has a reason, or lacks it.
func awaitAttention(t *testing.T, ops *harness.Client, reason string, isWanted bool) {
	t.Helper()
	harness.Eventually(t, time.Minute, fmt.Sprint("the status has ", reason, ": ", isWanted), func() string {
		status := string(ops.Get("/v1/ops/system").Body)
		return map[bool]string{true: status}[strings.Contains(status, `"`+reason+`"`) != isWanted]
	})
}

// simulatedDisks returns the files of a backup on the simulated target below dir.
func simulatedDisks(t *testing.T, dir, backup string) []string {
	files, err := filepath.Glob(filepath.Join(dir, "*", "sim-backups", "*", backup, "*.qcow2"))
	if ok(t, err); len(files) == 0 {
		t.Fatalf("the target has no file of %s", backup)
	}
	return files
}

// ST1: new backups reused a damaged pack, counted as usable, and displaced the only one that could be restored.
func TestRetentionSurvivesSharedDamageInRestic(t *testing.T) {
	l, folder := startScheduleLab(t), t.TempDir()
	l.w = &harness.World{Sim: l.plane.Sims[0].Control}
	done(t, l.node.Ops.Post("/v1/ops/providers", "", fields{"name": "nas", "driver": "backup-folder", "endpoint": folder}))
	done(t, l.node.Ops.Post("/v1/ops/flavors", "", fields{"name": "one", "vcpus": 1, "memory_mib": 256, "disk_gib": 1}))
	vm := string(l.Made(t, "web", harness.With("flavor", "one")).ID)
	l.hourly("s", fields{"vm": "web", "keep_last": 2})
	packs := func() []string {
		files, err := filepath.Glob(filepath.Join(folder, "*", "data", "*", "*"))
		ok(t, err)
		return files
	}
	first, older := l.nextRun("s"), packs()
	content := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	l.write(vm, "", content)
	second, damaged := l.nextRun("s"), ""
	for _, pack := range packs() {
		if data, err := os.ReadFile(pack); err == nil && len(data) > len(content)/2 && !slices.Contains(older, pack) {
			copy(data[1000:], "oops")
			ok(t, os.Chmod(pack, 0o600))
			ok(t, os.WriteFile(pack, data, 0o600))
			damaged = pack
		}
	}
	l.fails(l.post("/backups/"+second.ID+"/verify", nil), "backup_damaged")
	for range 2 {
		if b := l.nextRun("s"); b.Usable {
			t.Fatalf("%s shares the damaged pack, and is usable", b.Name)
		}
	}
	l.keeps(first)
	l.reports("s", "damaged")
	awaitAttention(t, l.node.Ops, "backup_repository_damaged", true)
	check := func() hcp.JobState {
		job := harness.Accepted(t, l.node.Ops.Post("/v1/ops/providers/nas/repositories/"+string(first.Project)+"/check", "", nil)).JobID
		return awaitOpsJob(t, l.node.Ops, job).State
	}
	if state := check(); state != hcp.JobFailed {
		t.Fatalf("the check of the damaged repository is %s", state)
	}

	// This is the repair of docs/operators/vm-backups.md. The source still has the data, so a new backup heals the old.
	ok(t, os.Remove(damaged))
	runRestic(t, l.backupUser, folder, "rebuild-index")
	healed := l.nextRun("s")
	l.does(l.post("/backups/"+second.ID+"/verify", nil))
	if state := check(); state != hcp.JobSucceeded || !healed.Usable || healed.VerifiedAt == "" {
		t.Fatalf("after the repair, the check is %s and the new backup is %+v", state, healed)
	}
	awaitAttention(t, l.node.Ops, "backup_repository_damaged", false)
	l.keeps(healed, l.nextRun("s"))
	l.reports("s", "")
}

func awaitOpsJob(t *testing.T, ops *harness.Client, id hcp.JobID) (job v1.OpsJob) {
	t.Helper()
	harness.Eventually(t, 3*time.Minute, "the job has ended", func() string {
		ok(t, ops.Get("/v1/ops/jobs/"+string(id)).Into(&job))
		return map[bool]string{false: string(job.State)}[job.State.Final()]
	})
	return job
}

// ST1: a backup stayed usable after its restore had found it damaged, and nobody was told.
func TestARestoreThatFindsDamageWithdrawsTheBackup(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	l.hourly("s", fields{"vm": "web", "keep_last": 3})
	first, second, third := l.nextRun("s"), l.nextRun("s"), l.nextRun("s")
	for _, b := range []v1.Backup{second, third} {
		ok(t, os.Truncate(simulatedDisks(t, l.plane.Dir, b.ID)[0], 0))
	}
	l.fails(l.post("/volumes", fields{"name": "copy", "from_backup": third.ID, "backup_disk": "boot"}), "backup_damaged")
	l.refused(l.restore(third.ID, "copy"), 409, "backup_damaged")
	l.keeps(first) // Nobody had read the second.
	awaitAttention(t, l.node.Ops, "backup_repository_damaged", true)
	if b := l.nextRun("s"); b.VerifiedAt == "" {
		t.Errorf("a new backup in the damaged repository was not verified: %+v", b)
	}
	l.reports("s", "damaged")
	if got := listOf[v1.Backup](t, l.Client, "/backups?field=usable=false&field=source=web"); len(got) != 2 { // ST11
		t.Errorf("the filter selects %+v", got)
	}
}

// AU5: a schedule could not follow a VM that was created again. AU7: its backups lacked its labels.
// ST11: a late run was named after the time that it had missed.
func TestAScheduleChangesItsSourceAndKeepsTheOldBackups(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	l.hourly("s", fields{"vm": "web", "keep_last": 1, "labels": fields{"env": "prod"}})
	old := l.nextRun("s")
	l.does(l.Delete("/vms/web"))
	l.does(l.post("/vms", harness.VMSpec("web")))
	done(t, l.update("/backup-schedules/s", fields{"vm": "web"}))
	l.nextRun("s")
	l.offset += 72 * time.Hour
	late := l.nextRun("s")
	l.keeps(old, late)
	if late.Labels["env"] != "prod" || !strings.Contains(late.Name, late.CreatedAt.UTC().Format("20060102")) {
		t.Errorf("the backup is %+v", late)
	}
}

// restic 21956: backups that were dated in the future displaced every new one.
func TestAScheduleRecoversFromAClockThatWasAhead(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	l.hourly("s", fields{"vm": "web", "keep_last": 1})
	l.offset += 48 * time.Hour
	ahead := l.nextRun("s")
	l.advance(-48 * time.Hour)
	l.until("the next run is within an hour", func() string {
		next, _ := time.Parse(time.RFC3339, l.schedule("s").NextRun)
		return map[bool]string{true: next.String()}[time.Until(next) > l.offset+time.Hour]
	})
	l.keeps(ahead, l.nextRun("s"))
}

// AU4: a schedule showed the name of one volume while it backed up another.
func TestAScheduleShowsWhichVolumeItMeans(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	old := u.create("data", fields{"size_gib": 1})
	done(t, u.post("/backup-schedules", fields{"name": "s", "volume": "data", "cron": "0 2 * * 7"}))
	means := func(id string) {
		t.Helper()
		if s := u.schedule("s"); s.Volume != "data" || s.VolumeID != id {
			t.Fatalf("the schedule is %+v, want the volume %s", s, id)
		}
	}
	done(t, u.update("/volumes/data", fields{"name": "data-old"}))
	u.until("the volume is renamed", func() string { return string(u.is(old, "detached 1").Activity) })
	done(t, u.update("/backup-schedules/s", fields{"volume": "data"}))
	means(old)
	fresh := u.create("data", fields{"size_gib": 1})
	done(t, u.update("/backup-schedules/s", fields{"keep_last": 2}))
	means(old)
	done(t, u.update("/backup-schedules/s", fields{"volume": "data"}))
	means(fresh)
	if graph := string(u.Get("/graph?depth=2").Body); !strings.Contains(graph, `"type":"backs_up","target":"`+fresh) {
		t.Errorf("the graph is %s", graph)
	}
	u.does(u.Delete("/volumes/data"))
	if graph := string(u.Get("/graph?depth=2").Body); strings.Contains(graph, fresh) {
		t.Errorf("the graph still has the volume: %s", graph)
	}
}

// ST6: a frozen project and a policy stopped a schedule without an error, an event or an entry in the status.
func TestAScheduleReportsWhatItCannotDo(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	ops := l.node.Ops
	l.Made(t, "web")
	l.hourly("s", fields{"vm": "web", "keep_last": 1, "labels": fields{"team": "a"}})
	needsLabel := v1.CreatePolicy{Name: "label", Actions: []hcp.Verb{"backup.create"}, Deny: `!("team" in resource.labels)`}
	done(t, ops.Post("/v1/ops/policies", "", needsLabel))
	first := l.nextRun("s")

	var freeze struct{ ID string }
	ok(t, ops.Post("/v1/ops/freezes", "", fields{"scope": "project", "target": l.plane.Ready.Project, "reason": "audit"}).Into(&freeze))
	l.until("the freeze is in force", func() string {
		r := l.post("/backups?dry_run=true", fields{"name": "probe", "vm": "web"})
		return map[bool]string{false: r.String()}[r.Reason() == "frozen"]
	})
	l.advance(time.Hour)
	l.published(hcp.EventBackupFailed, "s")
	l.advance(7 * time.Hour)
	l.published(hcp.EventBackupFailed, "s", "s")
	l.reports("s", "cannot start")
	awaitAttention(t, ops, "backup_schedules_failing", true)
	gaps := listOf[v1.UnprotectedVM](t, ops, "/v1/ops/unprotected-vms")
	if len(gaps) != 1 || gaps[0].Name != "web" || gaps[0].Schedule != "s" || gaps[0].LastGoodBackup.IsZero() {
		t.Errorf("the unprotected VMs are %+v", gaps)
	}
	l.until("the metric counts the VM", func() string {
		metrics, err := l.node.Metrics()
		n := metrics[`hcp_vms_without_recent_backup{scheduled="true"}`]
		return map[bool]string{false: fmt.Sprint(n, err)}[n == 1]
	})

	done(t, ops.Post("/v1/ops/policies", "", v1.CreatePolicy{Name: "keep", Actions: []hcp.Verb{"backup.delete"}, Deny: "true"}))
	done(t, ops.Delete("/v1/ops/freezes/"+freeze.ID))
	l.reports("s", "could not delete "+first.Name)
	l.published(hcp.EventBackupFailed, "s", "s", "s")
	done(t, ops.Delete("/v1/ops/policies/keep"))
	l.keeps(l.nextRun("s"))
	l.reports("s", "")
	if gaps := listOf[v1.UnprotectedVM](t, ops, "/v1/ops/unprotected-vms"); len(gaps) > 0 {
		t.Errorf("the unprotected VMs are %+v", gaps)
	}
}

// runNow returns the backups of a run, once they are complete.
func (u backupUser) runNow(schedule string) (made []v1.Backup) {
	u.t.Helper()
	var run v1.ScheduleRun
	r := u.post("/backup-schedules/"+schedule+"/run", nil)
	ok(u.t, r.Into(&run))
	if r.Status != http.StatusOK || slices.ContainsFunc(run.Backups, func(b v1.StartedBackup) bool { return b.JobID == "" }) {
		u.t.Fatal(r)
	}
	for _, b := range run.Backups {
		u.Ends(u.t, b.JobID, 3*time.Minute)
		made = append(made, u.backup(b.Backup))
	}
	return made
}

func TestOneScheduleBacksUpAllVMsWithALabel(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{Env: eagerLeader()}, "other")
	runAsTenant(t, u.w, "backup-schedule create s --selector env=prod --keep-last 1 --verify-days 7", hcp.ExitOK)
	u.refused(u.post("/backup-schedules/s/run", nil), 409, "no_source")
	u.refused(u.update("/backup-schedules/s", fields{"vm": "other"}), 400, "not_allowed")
	u.refused(u.update("/backup-schedules/s", fields{"selector": fields{}}), 400, "required")
	u.refused(u.update("/backup-schedules/s", fields{"selector": fields{"env": "prod,tier=db"}}), 400, "invalid_selector")
	for _, name := range []string{"a", "b"} {
		u.Made(t, name, harness.With("labels", fields{"env": "prod"}))
	}
	runAsTenant(t, u.w, "backup-schedule run s", hcp.ExitOK, "s-a-", "s-b-")
	second := u.runNow("s")
	u.keeps(second...)
	done(t, u.update("/vms/a", fields{"labels": fields{}}))
	third := u.runNow("s")
	u.keeps(second[0], third[0])
	if len(third) != 1 || u.backup(third[0].ID).VerifiedAt == "" {
		t.Errorf("the run made %+v, and should have verified it", third)
	}
	asOperator(t, u.w, "backup-target unprotected-vms", hcp.ExitOK, "other", "never")
}
