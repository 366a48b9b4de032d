package revocation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// world is a store with the journal of one node.
type world struct {
	*Journal
	t      *testing.T
	offset time.Duration
}

type shiftedClock struct {
	clock.Clock
	offset *time.Duration
}

func (c shiftedClock) Now() time.Time { return c.Clock.Now().Add(*c.offset) }

func (c shiftedClock) Mono() time.Duration { return c.Clock.Mono() + *c.offset }

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) newStore(records ...persistence.RecordChange) persistence.Store {
	store, err := sqlite.Open(w.t.Context(), sqlite.Config{Path: sqlitetest.Seed(w.t, filepath.Join(w.t.TempDir(), "hcp.db")), NoSync: true})
	w.must(err)
	w.t.Cleanup(func() { _ = store.Close() })
	w.must(store.Commit(w.t.Context(), persistence.Commit{Records: records}))
	return store
}

func newWorld(t *testing.T) *world {
	w := &world{t: t}
	installation := hcp.Installation{Formats: map[hcp.Format]time.Time{hcp.FormatRevocationJournal: {}}}
	w.Journal = w.start(w.newStore(region.Put(persistence.RecordInstallation, "installation", 0, installation)), t.TempDir())
	return w
}

func (w *world) start(store persistence.Store, dir string) *Journal {
	j := New(Config{
		Store: store, Sources: AccessSources(), Dir: dir, Key: []byte("key"), Node: filepath.Base(dir),
		Clock: shiftedClock{clock.Real(), &w.offset}, NewID: ident.Random().New, Log: slog.New(slog.DiscardHandler),
	})
	w.must(j.Start(w.t.Context()))
	return j
}

func (w *world) restart() { w.Journal = w.start(w.Store, w.Dir) }

// backUp returns what starts the node on a copy of the present store. An empty reason is a restore that nothing else notices.
func (w *world) backUp() (restore func(reason string)) {
	var records []persistence.RecordChange
	for _, kind := range append(region.SharedKinds(), recordEntry, recordHead, persistence.RecordInstallation, region.RecordState) {
		listed, err := w.Store.ListRecords(w.t.Context(), kind, "")
		w.must(err)
		for _, r := range listed {
			r.Version = 0
			records = append(records, persistence.RecordChange{Record: r})
		}
	}
	return func(reason string) {
		all := slices.Clone(records)
		if reason != "" {
			observe := hcp.Observe("frz_1", reason, w.Clock.Now())
			observe.StoreOnly = reason == "backup"
			freeze := region.Put(persistence.RecordFreeze, "frz_1", 0, observe)
			freeze.Name = "observe"
			all = append(all, freeze)
		}
		w.Journal = w.start(w.newStore(all...), w.Dir)
	}
}

// put stores a record through a journal, or deletes it if the body is nil.
func (w *world) put(j *Journal, kind persistence.RecordKind, id string, body any) error {
	old, _, err := readRecord(w.t.Context(), j.Store, kind, id)
	change := region.Put(kind, id, old.Version, body)
	change.Delete = body == nil
	return errors.Join(err, j.Commit(w.t.Context(), persistence.Commit{Records: []persistence.RecordChange{change}}))
}

func (w *world) setGroup(members ...string) {
	w.must(w.put(w.Journal, persistence.RecordGroup, "grp", hcp.Group{Name: "night", Members: members}))
}

func read[T any](w *world, kind persistence.RecordKind) []T {
	all, err := persistence.ReadRecords[T](w.t.Context(), w.Store, kind, "")
	w.must(err)
	return all
}

func (w *world) expectGroup(want ...string) {
	w.t.Helper()
	if got := read[hcp.Group](w, persistence.RecordGroup)[0].Members; !slices.Equal(got, want) {
		w.t.Errorf("the group has %q, want %q", got, want)
	}
}

const covered = "was replayed"

func (w *world) expectCoverage(reason string) {
	w.t.Helper()
	coverage, err := selfservice.ReadCoverage(w.t.Context(), w.Store)
	w.must(err)
	withheld, err := selfservice.ReadWithheld(w.t.Context(), w.Store)
	w.must(err)
	if !strings.Contains(coverage.Reason, reason) || withheld.IsUncovered() == (reason == covered) {
		w.t.Errorf("the coverage is %+v, want %q", coverage, reason)
	}
}

// paths returns the files in the order of their creation, while there are fewer than ten entries.
func (w *world) paths() []string {
	paths, err := filepath.Glob(filepath.Join(w.Dir, "*"))
	w.must(err)
	return paths
}

func (w *world) edit(file int, change func([]byte) []byte) {
	text, err := os.ReadFile(w.paths()[file])
	w.must(err)
	w.must(os.WriteFile(w.paths()[file], change(text), 0o600))
}

func TestAReplayOnlyNarrows(t *testing.T) {
	w := newWorld(t)
	put := func(kind persistence.RecordKind, id string, body any) { w.must(w.put(w.Journal, kind, id, body)) }
	soon := w.Clock.Now().UTC().Add(time.Hour)
	w.setGroup("left", "returned", "stayed")
	put(persistence.RecordRole, "role", hcp.CustomRole{Name: "r", Actions: []string{"vm.get", "vm.delete"}})
	put(persistence.RecordBinding, "1", hcp.RoleBinding{Subject: "removed"})
	put(persistence.RecordBinding, "2", hcp.RoleBinding{Subject: "granted again"})
	put(persistence.RecordSubject, "a", hcp.Subject{Name: "enabled later", Disabled: true})
	put(persistence.RecordSubject, "b", hcp.Subject{Name: "sa:gone", Kind: hcp.SubjectServiceAccount})
	restore := w.backUp()
	w.setGroup("stayed")
	w.setGroup("returned", "stayed", "new")
	put(persistence.RecordRole, "role", hcp.CustomRole{Name: "r", Actions: []string{"vm.get", "vm.start"}})
	put(persistence.RecordBinding, "1", nil)
	put(persistence.RecordBinding, "2", nil)
	put(persistence.RecordBinding, "3", hcp.RoleBinding{Subject: "granted again", ExpiresAt: &soon})
	put(persistence.RecordSubject, "a", hcp.Subject{Name: "enabled later"})
	put(persistence.RecordSubject, "b", nil)
	tokens := []hcp.RevokedToken{{Sum: "s", Until: soon}}
	put(persistence.RecordSubject, "c", hcp.Subject{Name: "signed out", TokensFrom: soon, Revoked: tokens})

	restore("backup")
	w.expectCoverage(covered)
	w.expectGroup("returned", "stayed")
	if got := read[hcp.CustomRole](w, persistence.RecordRole)[0].Actions; !slices.Equal(got, []string{"vm.get"}) {
		t.Errorf("the role has %q", got)
	}
	if got := read[hcp.RoleBinding](w, persistence.RecordBinding); len(got) != 1 || got[0].ExpiresAt == nil || !got[0].ExpiresAt.Equal(soon) {
		t.Errorf("the bindings are %+v", got)
	}
	got := read[hcp.Subject](w, persistence.RecordSubject)
	if len(got) != 2 || !got[0].Disabled || !got[1].TokensFrom.Equal(soon) || len(got[1].Revoked) != 1 {
		t.Errorf("the subjects are %+v", got)
	}

	w.setGroup("left")
	w.restart()
	w.expectGroup("left")
}

func TestTheJournalIsTrustedOnlyIfItIsWhole(t *testing.T) {
	remove := func(files ...int) func(*world) {
		return func(w *world) {
			paths := w.paths()
			for _, i := range files {
				w.must(os.Remove(paths[i]))
			}
		}
	}
	for name, c := range map[string]struct {
		harm           func(*world)
		cause, outcome string
	}{
		"whole":             {remove(), "backup", covered},
		"unnoticed restore": {remove(), "", covered},
		"old file removed":  {remove(0), "backup", covered},
		"no later entries":  {remove(2, 3), "backup", covered},
		"rolled back too":   {remove(2, 3), "marked", "rolled back together"},
		"missing":           {remove(0, 1, 2, 3), "backup", "no revocation journal"},
		"older than backup": {remove(1, 2, 3), "backup", "ends before"},
		"began later":       {remove(0, 1, 2), "backup", "gap"},
		"gap":               {remove(2), "backup", "gap"},
		"failed write":      {func(w *world) { w.edit(3, func([]byte) []byte { return nil }) }, "backup", "gap"},
		"torn":              {func(w *world) { w.edit(2, func(b []byte) []byte { return append(b, "0a1b {"...) }) }, "backup", covered},
		"changed": {func(w *world) {
			w.edit(3, func(b []byte) []byte { return bytes.Replace(b, []byte("member/b"), []byte("member/c"), 1) })
		}, "backup", "damaged"},
		"another installation": {func(w *world) {
			w.must(os.WriteFile(filepath.Join(w.Dir, "0123456789ab-9999999999999-1-x.log"), []byte("other\n"), 0o600))
		}, "backup", covered},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.restart()
			w.setGroup("a", "b")
			restore := w.backUp()
			w.restart()
			w.setGroup("b")
			w.restart()
			w.setGroup()
			c.harm(w)
			for range 2 { // What the first restore adds to the journal must not close a gap.
				restore(c.cause)
				w.restart()
				w.expectCoverage(c.outcome)
				if c.outcome != covered { // The second restore may give another reason.
					c.outcome = "journal"
				}
			}
		})
	}
}

func TestEveryNodeGetsTheRevocationsOfAll(t *testing.T) {
	w := newWorld(t)
	other := w.start(w.Store, t.TempDir())
	restore := w.backUp()
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			name, node := fmt.Sprint("user", i), []*Journal{w.Journal, other}[i%2]
			if err := w.put(node, persistence.RecordSubject, name, hcp.Subject{Name: name, Disabled: true}); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	w.must(w.Sync(t.Context()))
	restore("backup")
	w.expectCoverage(covered)
	if got := read[hcp.Subject](w, persistence.RecordSubject); len(got) != 20 {
		t.Errorf("%d users are disabled, want 20", len(got))
	}
}

func TestANodeThatStartsLaterReplaysWhatTheFirstLacked(t *testing.T) {
	w := newWorld(t)
	w.setGroup("a", "b")
	restore := w.backUp()
	other := w.start(w.Store, t.TempDir())
	w.must(w.put(other, persistence.RecordGroup, "grp", hcp.Group{Name: "night", Members: []string{"b"}}))
	restore("backup")
	w.start(w.Store, other.Dir)
	w.expectGroup("b")

	w.setGroup("a", "b")
	w.start(w.Store, other.Dir)
	w.expectGroup("a", "b")
}

func TestTheFilesStayFewAndOldEntriesGo(t *testing.T) {
	w := newWorld(t)
	w.setGroup("a", "b")
	restoreOld := w.backUp()
	for range 2 * maxFiles {
		w.restart()
	}
	w.must(w.Sync(t.Context()))
	w.offset = keepFor + markEvery
	w.must(w.Sync(t.Context()))
	if stored := read[entry](w, recordEntry); len(stored) < 2*maxFiles {
		t.Errorf("one jump of the clock has left %d entries", len(stored))
	}
	w.must(w.Sync(t.Context()))
	w.offset += markEvery
	w.must(w.Sync(t.Context()))
	restore := w.backUp()
	w.setGroup("b")
	if stored := read[entry](w, recordEntry); len(stored) != 3 {
		t.Errorf("the store has %d entries, want 3", len(stored))
	}
	for range 2 * maxFiles {
		w.restart()
	}
	for i, path := range w.paths() {
		if i > maxFiles || !regexp.MustCompile(`^[a-z0-9.-]+$`).MatchString(filepath.Base(path)) {
			t.Errorf("file %d is %s", i, path)
		}
	}
	restore("backup")
	w.expectCoverage(covered)
	w.expectGroup("b")
	restoreOld("backup")
	w.expectCoverage("gap")
}

func TestAStartRepairsDamagedFiles(t *testing.T) {
	w := newWorld(t)
	w.setGroup("a", "b")
	restore := w.backUp()
	w.setGroup("b")
	w.edit(0, bytes.ToUpper)
	w.restart()
	restore("backup")
	w.expectCoverage(covered)
	w.expectGroup("b")
}

type acceptingStore struct{ persistence.Store }

func (acceptingStore) Commit(context.Context, persistence.Commit) error { return nil }

func TestAnOrdinaryCommitAllocatesNothing(t *testing.T) {
	j, ctx := New(Config{Store: acceptingStore{}, Sources: AccessSources()}), t.Context()
	c := persistence.Commit{VM: &hcp.VM{}, Records: []persistence.RecordChange{region.Put(persistence.RecordBulk, "b", 0, "")}}
	if n := testing.AllocsPerRun(100, func() { _ = j.Commit(ctx, c) }); n > 0 {
		t.Errorf("a commit allocates %v times", n)
	}
}
