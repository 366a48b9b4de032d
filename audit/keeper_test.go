package audit_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"database/sql"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/audit"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// still is a clock that tests move.
type still struct {
	clock.Clock
	mu  sync.Mutex
	now time.Time
}

func (s *still) Now() time.Time { s.mu.Lock(); defer s.mu.Unlock(); return s.now }
func (s *still) pass(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = s.now.Add(d)
}

type world struct {
	t     *testing.T
	store *fault.Store
	clock *still
	deps  audit.Deps
	logs  *bytes.Buffer
}

// newWorld has a keeper that only works when it is asked to.
func newWorld(t *testing.T) (*world, *audit.Keeper) {
	t.Helper()
	dir := t.TempDir()
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Seed(t, filepath.Join(dir, "hcp.db")), NoSync: true})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	must(t, store.SignNotes(t.Context(), []byte("a key that is not in the database")))
	w := &world{t: t, store: fault.Wrap(store), clock: &still{Clock: clock.Real(), now: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}, logs: &bytes.Buffer{}}
	w.deps = audit.Deps{Store: w.store, Key: ed25519.NewKeyFromSeed(make([]byte, 32)), Clock: w.clock, NewID: ident.Random().New,
		Log: slog.New(slog.NewTextHandler(w.logs, nil)), IsMine: func() bool { return false }, Heads: filepath.Join(dir, "heads.jsonl")}
	return w, w.keeper(w.deps)
}

func (w *world) keeper(d audit.Deps) *audit.Keeper {
	k := audit.Start(d)
	w.t.Cleanup(k.Stop)
	return k
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) append(n int) {
	w.t.Helper()
	for range n {
		must(w.t, w.store.Commit(context.Background(), persistence.Commit{Audit: []hcp.AuditRecord{{ID: hcp.AuditID(w.deps.NewID(hcp.KindAudit)), Kind: hcp.AuditCall,
			Time: w.clock.Now(), Actor: "alice", Action: "vm.create", Result: "ok"}}}))
	}
}

// verify walks the chain with the heads of the file.
func (w *world) verify() (int64, *hcp.AuditFault) {
	w.t.Helper()
	var heads []hcp.AuditHead
	b, err := os.ReadFile(w.deps.Heads)
	must(w.t, err)
	for line := range bytes.Lines(b) {
		var h hcp.AuditHead
		if json.Unmarshal(line, &h) == nil {
			heads = append(heads, h)
		}
	}
	span, err := w.store.AuditSpan(context.Background())
	must(w.t, err)
	if span.Unsealed+span.Strays > 0 {
		w.t.Errorf("%d rows have no seal, %d nobody knows of", span.Unsealed, span.Strays)
	}
	v, bad := hcp.NewAuditVerifier("", span.Cut, heads)
	if bad != nil {
		return 0, bad
	}
	seals, err := w.store.AuditSeals(context.Background(), 0, 1<<20)
	must(w.t, err)
	for _, s := range seals {
		if bad := v.Next(s); bad != nil {
			return v.Rows, bad
		}
	}
	return v.Rows, v.End()
}

func (w *world) good(rows int64) {
	w.t.Helper()
	if n, bad := w.verify(); bad != nil || n != rows {
		w.t.Errorf("%d rows are good, want %d; %+v", n, rows, bad)
	}
}

// A sealer that died between its seal and the answer, or before the seal, forked the
// chain or left rows out.
func TestADeathInTheMiddleOfSealingLeavesOneChain(t *testing.T) {
	w, k := newWorld(t)
	for _, when := range []fault.When{fault.Before, fault.After} {
		w.append(5)
		w.store.Add(fault.Rule{Method: "SealAudit", Nth: 1, When: when, Err: errors.New("the process dies here")})
		if err := k.Seal(t.Context()); err == nil {
			t.Fatal("the fault did not strike")
		}
		w.store.Clear()
		w.append(5)
		must(t, w.keeper(w.deps).Seal(t.Context())) // the next one
	}
	w.good(20)
}

// While the log changes hands two nodes take themselves for its keeper.
func TestManySealersMakeOneChain(t *testing.T) {
	w, first := newWorld(t)
	other := w.deps
	other.Heads += ".other"
	second := w.keeper(other)
	var all sync.WaitGroup
	for _, k := range []*audit.Keeper{first, second, first, second} {
		all.Go(func() {
			for range 20 {
				w.append(3)
				if err := k.Seal(context.Background()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	must(t, first.Seal(t.Context()))
	w.append(1)
	must(t, first.Seal(t.Context()))
	w.good(4*20*3 + 1)
}

func TestRetentionSaysWhatItDroppedAndIsFinishedAfterADeath(t *testing.T) {
	w, _ := newWorld(t)
	w.deps.Keep = 24 * time.Hour
	k := w.keeper(w.deps)
	for range 3 {
		w.append(4)
		must(t, k.Seal(t.Context()))
		w.clock.pass(10 * time.Hour)
	}
	w.store.Add(fault.Rule{Method: "CutAudit", Nth: 1, When: fault.After, Err: errors.New("the process dies here")})
	if err := k.Purge(t.Context()); err == nil {
		t.Fatal("the fault did not strike")
	}
	w.store.Clear()
	must(t, k.Purge(t.Context()))
	must(t, k.Seal(t.Context()))
	w.good(8)
	w.clock.pass(10 * time.Hour)
	must(t, k.Purge(t.Context()))
	must(t, k.Seal(t.Context()))
	w.good(5)
	rows, err := w.store.ListAudit(t.Context(), persistence.AuditFilter{Kind: hcp.AuditSystem, Page: persistence.Page{Limit: 10}})
	if err != nil || len(rows) != 1 || rows[0].Count != 4 {
		t.Errorf("the log says of its purge: %+v, %v", rows, err)
	}
}

func TestACallWhoseProcessDiedGetsItsRowOnce(t *testing.T) {
	w, k := newWorld(t)
	open := func(id hcp.RequestID) hcp.OpenCall {
		return hcp.OpenCall{Until: w.clock.Now().Add(time.Minute), Record: hcp.AuditRecord{ID: hcp.AuditID(w.deps.NewID(hcp.KindAudit)), Kind: hcp.AuditCall,
			Time: w.clock.Now(), Actor: "alice", Action: "vm.create", Result: hcp.AuditUnknown, RequestID: id}}
	}
	lost, done := open("req_lost"), open("req_done")
	must(t, w.store.Commit(t.Context(), persistence.Commit{Opened: []hcp.OpenCall{lost, done}}))
	accepted := done.Record
	accepted.ID, accepted.Result = hcp.AuditID(w.deps.NewID(hcp.KindAudit)), "accepted" // the owner has written its row
	must(t, w.store.Commit(t.Context(), persistence.Commit{Audit: []hcp.AuditRecord{accepted}}))
	must(t, k.Sweep(t.Context()))
	count := func() (results []string) {
		rows, err := w.store.ListAudit(t.Context(), persistence.AuditFilter{Page: persistence.Page{Limit: 10}})
		must(t, err)
		for _, r := range rows {
			results = append(results, string(r.RequestID)+" "+r.Result)
		}
		return results
	}
	if got := count(); len(got) != 1 {
		t.Fatalf("it was closed too early: %v", got)
	}
	w.clock.pass(time.Hour)
	must(t, k.Sweep(t.Context()))
	must(t, k.Sweep(t.Context()))
	if got := count(); len(got) != 2 {
		t.Errorf("the rows are %v", got)
	}
}

// A store that was put back to an older state went on as if nothing had happened.
func TestAKeeperNoticesThatTheLogIsAnother(t *testing.T) {
	w, k := newWorld(t)
	w.append(3)
	must(t, k.Seal(t.Context()))
	other, _ := newWorld(t)
	other.append(2)
	other.deps.Heads, other.deps.IsMine = w.deps.Heads, func() bool { return true }
	audit.Start(other.deps).Stop()
	aside, err := filepath.Glob(w.deps.Heads + ".lost-*")
	if err != nil || len(aside) != 1 {
		t.Fatalf("the old heads are not put aside: %v, %v\n%s", aside, err, other.logs)
	}
	_, err = other.store.Publish(t.Context(), 10)
	must(t, err)
	events, _, err := other.store.EventsAfter(t.Context(), persistence.EventFilter{}, 0, 10)
	if err != nil || len(events) != 1 || events[0].Type != hcp.EventSecurityAlert {
		t.Errorf("operators are told %+v, %v", events, err)
	}
	other.good(2)
}

// One note that could not be read stopped the sealing of all rows for good, and
// nothing but a line in the log told of it.
func TestANoteThatNoCommitWroteDoesNotStopTheSealing(t *testing.T) {
	w, k := newWorld(t)
	db := w.tamper()
	notes := []string{`('a', 'rubbish')`, `('b', '')`, `('c', '12 vm_x')`, `('d', '12 ' || char(10))`, `(null, '1 x')`, `(x'61', '1 x')`, `('zz', x'ff00')`}
	_, err := db.ExecContext(t.Context(), `insert into audit_unsealed (id, marks) values `+strings.Join(notes, ", "))
	must(t, err)
	w.append(3)
	must(t, k.Seal(t.Context()))
	span, err := w.store.AuditSpan(t.Context())
	must(t, err)
	if want := (persistence.AuditSpan{Rows: 3, Spoiled: int64(len(notes))}); span != want {
		t.Errorf("the log has %+v, want %+v", span, want)
	}
	w.good(3)
}

// tamper is the database for who may write there and has no key.
func (w *world) tamper() *sql.DB {
	w.t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(filepath.Dir(w.deps.Heads), "hcp.db"))
	must(w.t, err)
	w.t.Cleanup(func() { must(w.t, db.Close()) })
	return db
}

// Who could write to the database changed a row in the second before its seal, or put one
// in that nobody had caused, and HCP sealed what it found.
func TestWhatIsForgedBeforeTheSealIsFound(t *testing.T) {
	for name, c := range map[string]struct {
		forge string
		kind  string // of the fault that the chain shows
		span  persistence.AuditSpan
	}{
		"a row is changed": {`update audit set actor = 'bob', body = replace(body, 'alice', 'bob')`, "row_changed", persistence.AuditSpan{Rows: 1}},
		"a row is deleted": {`delete from audit`, "row_missing", persistence.AuditSpan{}},
		"a row is invented with its note": {`insert into audit select time, replace(id, 'aud_', 'aud_0'), kind, actor, action, project, request_id, body from audit;
			insert into audit_unsealed select replace(id, 'aud_', 'aud_0'), replace(marks, 'aud_', 'aud_0') from audit_unsealed`, "", persistence.AuditSpan{Rows: 2, Strays: 1, Spoiled: 1}},
		"a note loses its proof": {`update audit_unsealed set marks = substr(marks, 1, instr(marks, char(10)) - 1)`, "", persistence.AuditSpan{Rows: 1, Strays: 1, Spoiled: 1}},
	} {
		w, k := newWorld(t)
		w.append(1)
		_, err := w.tamper().ExecContext(t.Context(), c.forge)
		must(t, err)
		must(t, k.Seal(t.Context()))
		span, err := w.store.AuditSpan(t.Context())
		if err != nil || span != c.span {
			t.Errorf("%s: the log has %+v, %v; want %+v", name, span, err, c.span)
		}
		seals, err := w.store.AuditSeals(t.Context(), 0, 10)
		must(t, err)
		v, bad := hcp.NewAuditVerifier(hcp.SealAudit(hcp.AuditHead{}, nil, w.clock.Now(), w.deps.Key).PublicKey, nil, nil)
		for _, s := range seals {
			if bad == nil {
				bad = v.Next(s)
			}
		}
		if bad != nil && bad.Kind != c.kind || bad == nil && c.kind != "" {
			t.Errorf("%s: the chain shows %+v, want %s", name, bad, c.kind)
		}
	}
}

// A note that was sealed already was put back: its rows counted twice, and as many that
// nobody had caused stayed hidden.
func TestANoteIsSealedOnce(t *testing.T) {
	w, k := newWorld(t)
	w.append(1)
	db := w.tamper()
	_, err := db.ExecContext(t.Context(), `create table copy as select id, marks from audit_unsealed`)
	must(t, err)
	must(t, k.Seal(t.Context()))
	w.clock.pass(time.Hour)
	w.append(1)
	must(t, k.Seal(t.Context()))
	_, err = db.ExecContext(t.Context(), `insert into audit_unsealed (id, marks) select id, marks from copy`)
	must(t, err)
	must(t, k.Seal(t.Context()))
	if span, err := w.store.AuditSpan(t.Context()); err != nil || span != (persistence.AuditSpan{Rows: 2, Spoiled: 1}) {
		t.Errorf("the log has %+v, %v", span, err)
	}
	w.good(2)
}
