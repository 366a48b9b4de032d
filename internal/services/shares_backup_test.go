package services_test

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/filetest"
	"github.com/lotuscloud/hcp/persistence"
)

// shareBackupWorld begins with the files of filetest.Tree in the share orders.
type shareBackupWorld struct {
	*shareWorld
	service backups.Service
}

type submitFunc func(resource.Request) (hcp.Answer, error)

func (f submitFunc) Submit(_ context.Context, r resource.Request) (hcp.Answer, error) { return f(r) }

func newShareBackupWorld(t *testing.T) *shareBackupWorld {
	w := &shareBackupWorld{shareWorld: newShareWorld(t)}
	w.service = backups.Service{
		Store: w.Store, Submitter: submitFunc(w.SubmitRequest), Vault: w.Vault(), Clock: clock.Real(), NewID: ident.Random().New,
	}
	return w
}

func (w *shareBackupWorld) createShare(spec body) (id string) {
	spec["subnet"], spec["size_gib"] = "db", 2
	w.run("", "share create orders", spec)
	w.files.SetFiles(w.owner().ID, filetest.Tree())
	return w.owner().ID
}

func (w *shareBackupWorld) addFolder(folder string) backuptarget.Target {
	id := ident.Random().New(hcp.KindProvider)
	p := backend.Provider{ID: id, Name: "nas", Service: backuptarget.Service, Driver: "backup-folder", Endpoint: folder}
	w.put(persistence.Record{Kind: persistence.RecordProvider, ID: p.ID, Name: p.Name, Parent: string(p.Service)}, p)
	all, err := backuptarget.List(w.t.Context(), w.Store)
	w.must(err)
	return all[slices.IndexFunc(all, func(t backuptarget.Target) bool { return t.ID == p.ID })]
}

func (w *shareBackupWorld) backup(ref string) backups.Backup {
	w.t.Helper()
	b, err := kind.Get[backups.Spec, backups.Status](w.t.Context(), w.Store, w.Project.ID, backups.KindBackup, ref)
	w.must(err)
	return b
}

func (w *shareBackupWorld) expectSnapshots(share string, want ...string) {
	w.t.Helper()
	if got, err := w.storage.Snapshots(w.t.Context(), share); err != nil || !slices.Equal(got, want) {
		w.t.Errorf("the share has the snapshots %v, want %v: %v", got, want, err)
	}
}

func (w *shareBackupWorld) restore(want, backup string) {
	w.t.Helper()
	w.run(want, "share create orders", body{"subnet": "db", "size_gib": 1, "from_backup": backup})
}

func TestAShareComesBackFromRestic(t *testing.T) {
	if _, err := exec.LookPath("restic"); err != nil {
		t.Skip("restic is not installed")
	}
	t.Parallel()
	old, folder := newShareBackupWorld(t), t.TempDir()
	target, share := old.addFolder(folder), old.createShare(body{})
	until := clock.Real().Now().Add(48 * time.Hour).UTC().Format(time.RFC3339)
	old.run("", "backup create locked", body{"share": "orders", "target": "nas", "verify": true, "locked_until": until})
	old.run("", "backup create bare", body{"share": "orders", "target": "nas"})
	old.expectSnapshots(share)
	locked, bare := old.backup("locked"), old.backup("bare")
	if s := locked.Status; !s.Usable || s.VerifiedAt == "" || s.ShareID != share || s.SizeGiB != 2 || s.Source != "orders" {
		t.Errorf("the backup is %+v", s)
	}
	if s := bare.Status; s.ReadBytes < 12<<20 || s.AddedBytes > 4096 {
		t.Errorf("the backup of unchanged files has read %d bytes and added %d", s.ReadBytes, s.AddedBytes)
	}
	old.run("backup_locked", "backup delete locked", nil)

	w := newShareBackupWorld(t)
	password, err := old.service.Vault.Password(t.Context(), target.ID, old.Project.ID)
	w.must(err)
	w.must(os.RemoveAll(filepath.Join(folder, string(old.Project.ID), "hcp", bare.ID)))
	in := backups.Import{Target: w.addFolder(folder), Repository: old.Project.ID, Project: w.Project, Password: password}
	result, err := w.service.Import(t.Context(), in)
	if err != nil || len(result.Backups) != 2 {
		t.Fatalf("the import gives %+v: %v", result, err)
	}
	for _, b := range result.Backups {
		if b.Result != v1.BackupImported || strings.Contains(b.Message, "no manifest") != (b.ID == bare.ID) {
			t.Fatalf("the import gives %+v", b)
		}
		w.await("the import has ended", func() bool { return w.Job(b.JobID).State.Final() })
	}
	if b := w.backup("locked"); b.Spec.LockedUntil != until || b.Status.ShareID != share {
		t.Errorf("the imported backup is %+v", b)
	}
	w.restore("required", bare.ID) // Only the manifest says that the share had no access rules.
	w.run("", "backup verify "+bare.ID, nil)
	w.restore("", "locked")
	filetest.ExpectTree(t, w.files.Files(w.owner().ID))
}

func TestABackupOutlivesItsShare(t *testing.T) {
	t.Parallel()
	w := newShareBackupWorld(t)
	rules := []body{{"cidr": "10.0.1.5/32"}}
	share := w.createShare(body{"access_rules": rules})
	w.run("not_allowed", "backup create b", body{"share": "orders", "volume": "data"})
	w.run("", "backup create b", body{"share": "orders"})
	w.forceDelete(hcp.JobSucceeded)
	w.run("", "backup update b", body{"share": share, "description": "the last copy"})
	if _, err := catalog.UsableBackup(t.Context(), w.Store, w.Project.ID, "b"); err == nil || hcp.AsError(err).Reason != "not_a_disk" {
		t.Errorf("the backup of a share passes for a disk: %v", err)
	}

	w.restore("required", "b")
	w.run("not_allowed", "share create orders", body{"subnet": "db", "size_gib": 1, "from_backup": "b", "adopt": share})
	w.run("", "share create orders", body{"subnet": "db", "size_gib": 1, "from_backup": "b", "access_rules": rules})
	filetest.ExpectTree(t, w.files.Files(w.owner().ID))
	if owner, err := w.storage.Owner(t.Context(), w.owner().ID); owner != w.Project.ID {
		t.Errorf("the restored volume belongs to %q: %v", owner, err)
	}
	w.run("", "backup delete b", nil)
	w.run("immutable", "share update orders", body{"from_backup": "other"})
	w.run("", "share update orders", body{"size_gib": 2})
	filetest.ExpectTree(t, w.files.Files(w.owner().ID))
}

func TestAFailedCopyOfAShareLeavesNothing(t *testing.T) {
	t.Parallel()
	w := newShareBackupWorld(t)
	share := w.createShare(body{})
	w.run("", "backup create good", body{"share": "orders"})
	w.files.SetFiles(share, filetest.Tree()[1:])
	w.run("invalid_archive", "backup create bad", body{"share": "orders"})
	w.expectSnapshots(share)
	w.forceDelete(hcp.JobSucceeded)

	// The archive is replaced with one of the same size whose last entry leaves the share.
	stored := w.backup("good").Status.Private
	repository, err := w.service.Vault.Repository(t.Context(), stored.Target, stored.Project)
	w.must(err)
	var archive strings.Builder
	w.must(repository.Load(t.Context(), stored.Disks[0], &archive))
	_, err = repository.Save(t.Context(), stored.Backup, stored.Disks[0], diskcopy.Stream{Send: func(to io.Writer) error {
		_, err := io.WriteString(to, strings.Replace(archive.String(), "path=z\xff\n", "path=../", 1))
		return err
	}})
	w.must(err)
	w.restore("invalid_archive", "good")
	w.expectHas(w.owner().ID, false)
	w.run("", "share delete orders", nil)
}

// heldReads reads no files until its context ends.
type heldReads struct {
	filestore.Storage
	began chan struct{}
}

func (h heldReads) ReadFiles(ctx context.Context, _, _ string, _ filestore.Visit) error {
	h.began <- struct{}{}
	<-ctx.Done()
	return ctx.Err()
}

func TestARunningBackupHoldsItsShareUntilItIsCancelled(t *testing.T) {
	t.Parallel()
	began := make(chan struct{}, 1)
	hold := func(f *fileStorage) {
		f.Providers.Drivers["sim"] = backend.Driver{Service: filestore.Service, Open: func(c backend.Config) (backend.Backend, error) {
			b, err := f.Driver().Open(c)
			return heldReads{b.(filestore.Storage), began}, err
		}}
	}
	w := &shareBackupWorld{shareWorld: newShareWorld(t, hold)}
	share := w.createShare(body{})
	answer, err := w.submit("backup create b", body{"share": "orders"})
	w.must(err)
	w.await("the backup reads", func() bool { return len(began) > 0 })
	w.must(w.files.RemoveLeftSnapshots(t.Context()))
	w.expectSnapshots(share, w.backup("b").ID)
	w.run("in_use", "share delete orders", nil)

	_, err = w.Command(hcp.VerbCancel, w.Job(answer.Job))
	w.must(err)
	w.await("the backup has ended", func() bool { return w.Job(answer.Job).State.Final() })
	w.expectSnapshots(share)
	w.forceDelete(hcp.JobSucceeded)
}

func TestATemporarySnapshotIsNotTheTenants(t *testing.T) {
	t.Parallel()
	w := newShareBackupWorld(t)
	share := w.createShare(body{})
	w.run("", "share-snapshot create monday", body{"share": "orders"})
	leave := func() {
		_, err := w.storage.Snapshot(t.Context(), share, ident.Random().New(hcp.IDKindOf(backups.KindBackup)))
		w.must(err)
	}
	leave()
	w.must(w.files.RemoveLeftSnapshots(t.Context()))
	w.expectSnapshots(share, w.row(shares.KindSnapshot, "monday").ID)
	w.run("", "share-snapshot delete monday", nil)
	leave()
	w.expectOnlyForcedDelete(w.files.Guard, "share_not_empty")
	w.forceDelete(hcp.JobSucceeded)
	w.expectHas(share, false)
}

func TestSchedulesBackUpShares(t *testing.T) {
	t.Parallel()
	w := newShareBackupWorld(t)
	prod := body{"env": "prod"}
	share := w.createShare(body{"labels": prod})
	w.run("not_allowed", "backup-schedule create named", body{"share": "orders", "select_shares": true})
	w.run("", "backup-schedule create named", body{"share": "orders", "keep_last": 1})
	w.run("", "backup-schedule create selecting", body{"selector": prod, "select_shares": true, "keep_last": 1})
	w.run("", "backup-schedule create vms", body{"selector": prod})
	if _, err := w.service.RunNow(t.Context(), w.row(backups.KindSchedule, "vms").ID, "a", false); !backuptarget.HasReason(err, "no_source") {
		t.Errorf("a selector of VMs that matches a share: %v", err)
	}
	for _, name := range []string{"named", "selecting"} {
		id := w.row(backups.KindSchedule, name).ID
		first, second := w.runSchedule(id, "a"), w.runSchedule(id, "b")
		w.await("the retention has deleted the first backup", func() bool {
			_, err := w.service.RunSchedules(t.Context())
			w.must(err)
			return w.row(backups.KindBackup, first).ID == ""
		})
		if s := w.backup(second).Status; !s.Usable || s.ShareID != share {
			t.Errorf("the backup of %s is %+v", name, s)
		}
	}
	w.forceDelete(hcp.JobSucceeded)
	w.run("", "backup-schedule update named", body{"share": share, "keep_last": 2})
	for _, name := range []string{"named", "selecting"} {
		schedule, err := kind.Decode[backups.ScheduleSpec, backups.ScheduleStatus](w.row(backups.KindSchedule, name))
		w.must(err)
		found, err := backups.DiagnoseSchedule(t.Context(), schedule, kind.Sight{Store: w.Store})
		if len(found) != 1 || found[0].Reason != "no_source" {
			t.Errorf("without its share, %s has %+v: %v", name, found, err)
		}
	}
}

func (w *shareBackupWorld) runSchedule(id, key string) (backup string) {
	w.t.Helper()
	run, err := w.service.RunNow(w.t.Context(), id, key, false)
	if err != nil || len(run.Backups) != 1 {
		w.t.Fatalf("the run gives %+v: %v", run, err)
	}
	w.await("the backup has ended", func() bool { return w.Job(run.Backups[0].JobID).State.Final() })
	return run.Backups[0].Backup
}

func TestShareBackupsWaitForTheirFormat(t *testing.T) {
	t.Parallel()
	w := newShareBackupWorld(t)
	installation, record, err := persistence.ReadInstallation(t.Context(), w.Store)
	w.must(err)
	delete(installation.Formats, hcp.FormatShareBackups)
	w.put(record, installation)
	w.restore("upgrade_incomplete", "b")
	w.createShare(body{})
	w.run("upgrade_incomplete", "backup create b", body{"share": "orders"})
	w.run("upgrade_incomplete", "backup-schedule create s", body{"share": "orders"})
	w.run("upgrade_incomplete", "backup-schedule create s", body{"selector": body{"env": "prod"}, "select_shares": true})
}
