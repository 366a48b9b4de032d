package selfbackup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// calendar is a clock whose days a test lets pass.
type calendar struct {
	clock.Clock
	passed time.Duration
}

func (c *calendar) Now() time.Time      { return noon.Add(c.passed) }
func (c *calendar) Mono() time.Duration { return c.passed }

// world is a keeper on a real store, whose disk has space for a number of backups.
type world struct {
	*Keeper
	t        *testing.T
	time     *calendar
	key      *secrets.KeyFile
	capacity int

	annexFault error
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func newWorld(t *testing.T) *world {
	w, data := &world{t: t, time: &calendar{Clock: clock.Real()}, capacity: 100}, t.TempDir()
	database := filepath.Join(data, "hcp.db")
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: database, NoSync: true})
	w.must(err)
	t.Cleanup(func() { _ = store.Close() })
	w.key, err = secrets.OpenKeyFile(filepath.Join(data, "hcp.key"), true)
	w.must(err)
	keys, err := secrets.OpenEnvelope(t.Context(), store, w.key, nil, nil)
	w.must(err)
	providers := &backend.Registry{
		Store: store, Sealer: keys, Clock: clock.Real(), Drivers: map[string]backend.Driver{"backup-folder": backuptarget.FolderDriver()},
		Seed: func(context.Context) ([]byte, error) { return []byte("seed"), nil },
	}
	w.Keeper = New(Deps{
		Config: config.Config{Data: data, Node: "n1"}, Installation: "one", Store: store, Sealer: keys, Clock: w.time,
		Vault: &backuptarget.Vault{Providers: providers}, Log: slog.New(slog.DiscardHandler), JournalDir: filepath.Join(data, "revocations"),
		Write: func(ctx context.Context, file, _ string, withAnnexes bool) error {
			if withAnnexes && w.annexFault != nil {
				return w.annexFault
			}
			from, err := sqlite.OwnSource(database)
			w.must(err)
			_, err = backup.Create(ctx, from, file, "1.2.3", w.time.Now(), backup.Contents{})
			return errors.Join(err, from.Close())
		},
		FreeSpace: func(string) (Space, error) {
			if present, _ := w.present(); len(present) >= w.capacity {
				return Space{}, nil
			}
			return Space{Free: 1 << 40}, nil
		},
	})
	w.policy = policy{interval: day, keep: 2}
	return w
}

func (w *world) put(kind persistence.RecordKind, id, parent string, value any) {
	body, err := json.Marshal(value)
	w.must(err)
	record := persistence.Record{Kind: kind, ID: id, Name: id, Parent: parent, Body: body}
	w.must(w.Store.Commit(w.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: record}}}))
}

// nextDay lets a day pass, and runs the leader's step.
func (w *world) nextDay() error {
	w.time.passed += day
	return errors.Join(w.BackUp(w.t.Context()), w.Copy(w.t.Context()))
}

func (w *world) expectLocal(days ...int) {
	w.t.Helper()
	var want []string
	for _, d := range days {
		want = append(want, nameAt(noon.Add(time.Duration(d)*day)))
	}
	if present, err := w.present(); err != nil || !slices.Equal(present, want) {
		w.t.Fatalf("the node has %v, want %v: %v", present, want, err)
	}
}

func (w *world) reports(reason string) bool {
	list, err := w.OwnBackupAttention(w.t.Context())
	w.must(err)
	text, _ := json.Marshal(list)
	return bytes.Contains(text, []byte(reason))
}

func (w *world) unlock(ctx context.Context, ring secrets.Ring) (persistence.Sealer, error) {
	return secrets.OpenEnvelope(ctx, ring, w.key, nil, nil)
}

func TestTheLastGoodBackupSurvivesAFullDiskAndObserveMode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for range 3 {
		w.must(w.nextDay())
	}
	w.expectLocal(2, 3)

	w.capacity = 1
	if err := w.nextDay(); hcp.AsError(err).Reason != reasonDiskFull || !w.reports("hcp_backup_failing") {
		t.Errorf("a full disk gives %v, and the status must report it", err)
	}
	w.expectLocal(3)

	w.capacity = 100
	w.must(w.nextDay())
	w.expectLocal(3, 5)
	if w.reports("hcp_backup_failing") {
		t.Error("the status still reports the failure")
	}

	w.annexFault = errors.New("the file is malformed")
	w.must(w.nextDay())
	w.expectLocal(3, 5, 6)
	if !w.reports("lacks the messages") {
		t.Error("the status does not report the backup without messages")
	}

	w.put(persistence.RecordFreeze, "f1", "", hcp.Observe("f1", "restored", noon))
	w.must(w.nextDay())
	w.expectLocal(3, 5, 6)
}

func TestARotationOnAnotherNodeNeedsANewExport(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.must(NoteExport(w.Config.Data, w.key.ID()))
	if w.reports("master_key_not_exported") {
		t.Error("the export does not count")
	}
	otherKey, err := secrets.OpenKeyFile(filepath.Join(w.Config.Data, "hcp.key"), false)
	w.must(err)
	other, err := secrets.OpenEnvelope(t.Context(), w.Store, otherKey, nil, nil)
	w.must(err)
	_, err = other.Rotate(t.Context())
	w.must(err)
	if !w.reports("master_key_not_exported") {
		t.Error("the export of the former key still counts")
	}
}

func TestATargetHasTheRecentBackupsAndTheJournal(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "restic")
	w, nas := newWorld(t), filepath.Join(t.TempDir(), "nas")
	w.policy.keep = 1
	w.must(errors.Join(os.Mkdir(nas, 0o700), os.Mkdir(w.JournalDir, 0o700)))
	target := backend.Provider{ID: "t1", Name: "nas", Service: backuptarget.Service, Driver: "backup-folder", Endpoint: nas}
	w.put(persistence.RecordProvider, target.ID, string(target.Service), target)
	journal := func(content string) error {
		w.must(os.WriteFile(filepath.Join(w.JournalDir, "a.log"), []byte(content), 0o600))
		return w.MirrorJournal(t.Context())
	}
	w.must(w.nextDay())
	w.must(journal("first\n"))

	t.Log("The empty mount point of a lost mount is no target.")
	w.must(errors.Join(os.Rename(nas, nas+"-away"), os.Mkdir(nas, 0o700)))
	copyErr, journalErr := w.nextDay(), journal("first\nsecond\n")
	written, _ := os.ReadDir(nas)
	if copyErr == nil || journalErr == nil || len(written) > 0 || !w.reports("hcp_backup_copy_failing") || !w.reports("revocations_not") {
		t.Fatalf("the copy gives %v and the journal %v, and they have written %v", copyErr, journalErr, written)
	}
	w.must(errors.Join(os.Remove(nas), os.Rename(nas+"-away", nas)))
	w.must(w.nextDay())
	w.must(journal("first\nsecond\n"))
	w.must(journal("first\n")) // as after a rollback of the node's disk
	if w.reports("failing") || w.reports("revocations_not") {
		t.Error("the status still reports a failure")
	}

	site, err := backuptarget.OpenSite(backend.Config{Endpoint: nas, Clock: clock.Real()})
	w.must(err)
	all, err := List(t.Context(), site, w.unlock)
	if err != nil || len(all) != 1 || all[0].Name != nameAt(w.time.Now()) {
		t.Fatalf("the target has %v: %v", all, err)
	}
	if snapshots, _ := fs.Glob(os.DirFS(nas), "*/snapshots/*"); len(snapshots) != 1 {
		t.Errorf("retention has left the snapshots %v", snapshots)
	}
	if j, err := all[0].Journal(t.Context()); err != nil || string(j.Files["a.log"]) != "first\nsecond\n" {
		t.Errorf("the target's journal is %q: %v", j.Files, err)
	}
}
