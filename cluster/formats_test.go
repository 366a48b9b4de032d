package cluster

import (
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// fleet starts and stops nodes of different releases on a real store.
type fleet struct {
	*testing.T
	store persistence.Store
}

func (f fleet) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fleet) deps(node string, formats ...hcp.Format) FormatSwitchDeps {
	return FormatSwitchDeps{Store: f.store, Clock: clock.Real(), NewID: ident.Random().New, Log: slog.New(slog.DiscardHandler),
		InstallationID: "of" + node, Node: node, Formats: formats}
}

// join is all that a release without formats does.
func (f fleet) join(node string) int64 {
	f.Helper()
	incarnation, err := f.store.Join(f.Context(), persistence.Joining{Node: node})
	f.must(err)
	return incarnation
}

func (f fleet) leave(node string) {
	f.Helper()
	members, err := f.store.ListMembers(f.Context())
	f.must(err)
	m := members[slices.IndexFunc(members, func(m persistence.Member) bool { return m.Node == node })]
	_, err = f.store.MarkGone(f.Context(), persistence.Gone{Node: node, Incarnation: m.Incarnation, Why: persistence.GoneLeft})
	f.must(err)
}

// start runs a node until it has synced once, and returns what syncs it again.
func (f fleet) start(deps FormatSwitchDeps) (sync func()) {
	f.Helper()
	s, err := AdmitFormats(f.Context(), deps)
	f.must(err)
	incarnation := f.join(deps.Node)
	sync = func() { f.must(s.Sync(f.Context(), incarnation)) }
	sync()
	return sync
}

func (f fleet) stored() (hcp.Installation, int64) {
	f.Helper()
	inst, record, err := persistence.ReadInstallation(f.Context(), f.store)
	f.must(err)
	return inst, record.Version
}

func (f fleet) expect(format hcp.Format, want bool, when string) {
	f.Helper()
	if inst, _ := f.stored(); inst.FormatEnabled(format) != want {
		f.Fatalf("%s, %s is enabled: %v", when, format, !want)
	}
}

func TestFormatSwitch(t *testing.T) {
	rules := map[string]func(fleet){
		"AFreshInstallationHasEveryFormatAndKeepsItsID": func(f fleet) {
			sync := f.start(f.deps("a", hcp.Formats()...))
			f.start(f.deps("b", hcp.Formats()...))
			inst, version := f.stored()
			if len(inst.Formats) != len(hcp.Formats()) || inst.ID != "ofa" || inst.LegacyMarkersUntil != "" {
				f.Errorf("%+v", inst)
			}
			sync()
			if _, later := f.stored(); later != version {
				f.Error("a sync without news rewrote the record")
			}
		},
		"AnOldNodeCountsWhileItIsDownOrDowngraded": func(f fleet) {
			f.join("b")
			f.join("c")
			sync := f.start(f.deps("a", "x"))
			f.leave("b")
			f.start(f.deps("b", "x"))
			f.leave("c")
			sync()
			f.expect("x", false, "while c is down for its upgrade")
			f.leave("b")
			f.join("b")
			f.start(f.deps("c", "x"))
			f.expect("x", false, "after b was downgraded")
			f.leave("b")
			f.start(f.deps("b", "x"))
			f.expect("x", true, "after the upgrade")
		},
		"ARetiredNodeCountsUntilItsRowIsPurged": func(f fleet) {
			f.start(f.deps("b"))
			f.leave("b")
			sync := f.start(f.deps("a", "x"))
			f.expect("x", false, "before the purge")
			_, err := f.store.PurgeMembers(f.Context(), -time.Minute)
			f.must(err)
			sync()
			f.expect("x", true, "after the purge")
		},
		"ASingleNodeIgnoresItsFormerNames": func(f fleet) {
			f.start(f.deps("b"))
			f.leave("b")
			deps := f.deps("a", "x")
			deps.IsAlone = true
			f.start(deps)
			f.expect("x", true, "on the only node")
		},
		"OneNodeCanHoldFormatsButNotDisableThem": func(f fleet) {
			f.start(f.deps("a", "x"))
			f.leave("a")
			held := f.deps("a", "x", "y")
			held.Hold = true
			f.start(held)
			f.start(f.deps("b", "x", "y"))
			f.expect("x", true, "during the hold")
			f.expect("y", false, "during the hold")
			f.leave("a")
			f.start(f.deps("a", "x", "y"))
			f.expect("y", true, "after the hold")
		},
		"ANodeWithoutAnEnabledFormatIsRefused": func(f fleet) {
			f.start(f.deps("a", "x", "y"))
			if _, err := AdmitFormats(f.Context(), f.deps("b", "x")); err == nil || hcp.AsError(err).Reason != "format_unsupported" {
				f.Errorf("the admission gave %v", err)
			}
		},
		"AdmissionAndEnablingExcludeEachOther": func(f fleet) {
			s, err := AdmitFormats(f.Context(), f.deps("a", "x"))
			f.must(err)
			var refused error
			var admission sync.WaitGroup
			incarnation := f.join("a")
			admission.Go(func() { _, refused = AdmitFormats(f.Context(), f.deps("b")) })
			f.must(s.Sync(f.Context(), incarnation))
			admission.Wait()
			f.expect("x", refused != nil, "after the race")
		},
	}
	var shared pgtest.Shared
	t.Cleanup(func() { _ = shared.Close() })
	for engine, open := range map[string]func(*testing.T) (persistence.Store, error){
		"SQLite": func(t *testing.T) (persistence.Store, error) {
			path := sqlitetest.Seed(t, filepath.Join(t.TempDir(), "hcp.db"))
			return sqlite.Open(t.Context(), sqlite.Config{Path: path, Now: clock.Real().Now, NoSync: true})
		},
		"PostgreSQL": func(t *testing.T) (persistence.Store, error) {
			return postgres.Open(t.Context(), postgres.Config{URL: shared.Database(t), Now: clock.Real().Now})
		},
	} {
		for name, rule := range rules {
			t.Run(engine+"/"+name, func(t *testing.T) {
				store, err := open(t)
				f := fleet{t, store}
				f.must(err)
				defer func() { _ = store.Close() }()
				rule(f)
			})
		}
	}
}
