package selfbackup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
)

func onDay(d int) string { return nameAt(noon.Add(time.Duration(d) * day)) }

// nextDayToRestore is nextDay. It returns what puts the record back as that day's backup has it.
func (w *world) nextDayToRestore() (restore func()) {
	var snapshot state
	write := w.Write
	w.Write = func(ctx context.Context, file, scratch string, withAnnexes bool) error {
		snapshot = w.inventory().state
		return write(ctx, file, scratch, withAnnexes)
	}
	w.must(w.nextDay())
	w.Write = write
	return func() { w.must(w.update(w.t.Context(), func(s *state) { *s = snapshot })) }
}

func (w *world) inventory() Inventory {
	i, err := ReadInventory(w.t.Context(), w.Store)
	w.must(err)
	return i
}

func (w *world) commit(change persistence.RecordChange) {
	w.must(w.Store.Commit(w.t.Context(), persistence.Commit{Records: []persistence.RecordChange{change}}))
}

func (w *world) delete(name string) {
	i := w.inventory()
	change, err := i.Delete(name)
	w.must(err)
	w.commit(change)
	w.must(errors.Join(w.Survey(w.t.Context()), w.Copy(w.t.Context())))
}

// expectListed describes each backup by its day, its state and its places.
func (w *world) expectListed(want ...string) {
	w.t.Helper()
	var got []string
	for _, b := range w.inventory().View().Backups {
		got = append(got, fmt.Sprintf("%d %s %v%s", b.CreatedAt.Sub(noon)/day, b.State, b.Nodes, b.Target))
		if !b.Verified || b.Bytes == 0 {
			w.t.Errorf("the backup is %+v", b)
		}
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("the list has %q, want %q", got, want)
	}
}

// After a restore, retention and a full disk removed the backups that had the only copy of later keys.
func TestBackupsFromAfterTheRestorePointAreHeld(t *testing.T) {
	t.Parallel()
	for name, clockError := range map[string]time.Duration{"a correct clock": 0, "a clock that is behind": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			restore := w.nextDayToRestore()
			w.must(w.nextDay())
			restore()
			w.time.passed += clockError
			w.must(w.BackUp(t.Context()))
			w.time.passed -= clockError
			for range 3 {
				w.must(w.nextDay())
			}
			w.expectListed("5 available [n1]", "4 available [n1]", "2 held [n1]")

			w.capacity = 1
			for range 3 {
				w.time.passed += time.Hour
				w.must(w.BackUp(t.Context()))
			}
			w.expectLocal(2, 5)
			if !w.reports("hcp_backups_held") {
				t.Error("the status does not report the held backup")
			}

			w.delete(onDay(2))
			w.expectLocal(5)
			if w.reports("hcp_backups_held") {
				t.Error("the status reports the deleted backup")
			}
		})
	}
}

// The same happened on the target, which is all that a new server has.
func TestCopiesFromAfterTheRestorePointAreHeld(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "restic")
	w, nas := newWorld(t), t.TempDir()
	w.policy.keep = 1
	target := backend.Provider{ID: "t1", Name: "nas", Service: backuptarget.Service, Driver: "backup-folder", Endpoint: nas}
	w.put(persistence.RecordProvider, target.ID, string(target.Service), target)
	restore := w.nextDayToRestore()
	w.must(w.nextDay())
	restore()
	w.must(os.RemoveAll(w.dir))
	w.must(w.nextDay())
	w.expectListed("3 available [n1]nas", "2 held []nas")

	w.delete(onDay(2))
	w.expectListed("3 available [n1]nas")
	if snapshots, _ := fs.Glob(os.DirFS(nas), "*/snapshots/*"); len(snapshots) != 1 {
		t.Errorf("the delete has left the snapshots %v", snapshots)
	}
}

func TestAnOperatorCanRequestABackup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.Config.Dev, w.capacity = true, 0
	request := func() v1.SystemBackups {
		i := w.inventory()
		w.commit(i.Request())
		w.time.passed += time.Second
		_ = w.BackUp(t.Context()) // The view has the error.
		return w.inventory().View()
	}
	if got := request(); !got.Pending || got.Error == "" {
		t.Errorf("a full disk gives %+v", got)
	}
	w.capacity = 100
	request()
	got := request()
	if got.Pending || got.Error != "" || len(got.Backups) != 2 || got.Backups[1].MasterKey != "not_exported" {
		t.Fatalf("two requests give %+v", got)
	}
	w.must(errors.Join(NoteExport(w.Config.Data, w.key.ID()), w.RecordExport(t.Context())))
	i := w.inventory()
	if key := i.View().Backups[0].MasterKey; key != "exported" {
		t.Errorf("the key is %s", key)
	}
	for name, reason := range map[string]string{got.Backups[0].Name: "newest_backup", "../..": hcp.NotFound("backup").Reason} {
		if _, err := i.Delete(name); err == nil || hcp.AsError(err).Reason != reason {
			t.Errorf("the delete of %s gives %v", name, err)
		}
	}
}

// A simulated target silenced the warnings, even without --dev.
func TestASimulatedTargetIsNoReasonToBeQuiet(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	target := backend.Provider{ID: "t1", Name: "sim", Service: backuptarget.Service, Driver: "sim-backup"}
	w.put(persistence.RecordProvider, target.ID, string(target.Service), target)
	for _, w.Config.Dev = range []bool{false, true} {
		for _, reason := range []string{"hcp_backup_missing", "hcp_backup_only_local", "master_key_not_exported"} {
			if w.reports(reason) == w.Config.Dev {
				t.Errorf("with --dev=%t, the status is wrong about %s", w.Config.Dev, reason)
			}
		}
	}
}

// A second upgrade from the same schema overwrote the backup of the first, even after a restore.
func TestAnUpgradeKeepsTheBackupsThatItDoesNotReplace(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	g := Guard{Dir: t.TempDir(), Clock: w.time, FreeSpace: w.FreeSpace}
	upgrade := func(of *world) {
		_, err := BeforeUpgrade(t.Context(), g, 26, func(ctx context.Context, file, scratch string) error {
			return of.Write(ctx, file, scratch, false)
		})
		w.must(err)
	}
	restored := newWorld(t) // It has another generation.
	upgrade(w)
	upgrade(restored)
	upgrade(restored)
	if files, _ := filepath.Glob(filepath.Join(g.Dir, upgradePrefix+"*")); len(files) != 2 {
		t.Errorf("the backups are %v, want one of each history", files)
	}

	head := func(generation string, schema, position int64) backup.Head {
		return backup.Head{Generation: generation, Schema: schema, Position: position}
	}
	heads := map[string]backup.Head{
		"before a restore": head("a", 20, 1), "old schema": head("b", 21, 1), "22": head("b", 22, 2), "23": head("b", 23, 3),
		"earlier": head("b", 24, 4), "repeated": head("b", 24, 5), "latest": head("b", 24, 5), "rolled back": head("b", 21, 9),
	}
	if got := supersededUpgrades(heads, "latest"); !slices.Equal(got, []string{"old schema", "repeated"}) {
		t.Errorf("%q are removed", got)
	}
}

// A restore trusted the journal of a target that HCP had not reached for days.
func TestAJournalIsTrustedOnlyUpToTheFailure(t *testing.T) {
	j := Journal{Files: map[string][]byte{"a.log": nil}, CurrentAt: noon}
	for name, c := range map[string]struct {
		failedAt, now time.Time
		want          string
	}{
		"just confirmed":      {time.Time{}, noon.Add(time.Minute), "false"},
		"no time":             {time.Time{}, noon.Add(time.Hour), "failure_time_needed"},
		"the clock is behind": {time.Time{}, noon.Add(-day), "failure_time_needed"},
		"up to the failure":   {noon.Add(time.Minute), noon.Add(day), "false"},
		"the target was down": {noon.Add(time.Hour), noon.Add(day), "true"},
		"two missed":          {noon.Add(3 * time.Minute), noon.Add(day), "true"},
		"HCP ran later":       {noon.Add(-time.Hour), noon.Add(day), "failure_time_wrong"},
	} {
		isStale, err := j.IsStale(c.failedAt, c.now)
		got := fmt.Sprint(isStale)
		if err != nil {
			got = hcp.AsError(err).Reason
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
