package backup_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// Each engine's backup fills each engine, and what it then has is what was there.
func TestABackupFillsEveryEngine(t *testing.T) {
	t.Parallel()
	for fromName, from := range engines {
		for toName, to := range engines {
			t.Run(fromName+" to "+toName, func(t *testing.T) {
				t.Parallel()
				a, b := from(t), to(t)
				s := a.open(t)
				fill(t, s, 9)
				parent, child := addResources(t, s)
				usage := addUsage(t, s)
				path, m := create(t, a) // while the store is open
				closed(t, s)
				if m.Rows["vms"] != 9 || m.Rows["events"] != 27 || m.Position != 27 || m.Release != "1.2.3" || m.Schema == 0 || m.Generation == "" {
					t.Errorf("manifest %+v", m)
				}
				made[string](t)(restore(t, path, b, false))
				back, _ := create(t, b)
				want, have := made[map[string]string](t)(backup.Digests(path)), made[map[string]string](t)(backup.Digests(back))
				for table, digest := range want {
					// What a restored store is marked with.
					if table != "meta" && table != "records" && have[table] != digest {
						t.Errorf("%s was %s and is %s", table, digest, have[table])
					}
				}
				s = b.open(t)
				defer closed(t, s)
				checkResources(t, s, parent, child)
				checkUsage(t, s, usage)
				if generation := made[string](t)(s.Generation(t.Context())); generation == m.Generation {
					t.Error("the restored store goes on with the history of the old one")
				}
				freezes := made[[]persistence.Record](t)(s.ListRecords(t.Context(), persistence.RecordFreeze, ""))
				if len(freezes) != 1 || !strings.Contains(string(freezes[0].Body), `"store_only":true`) {
					t.Errorf("HCP does not only observe: %+v", freezes)
				}
				fill(t, s, 1) // numbers and positions go on
			})
		}
	}
}

// A migration that adds a table must not leave it out of every backup.
func TestEveryTableIsInABackup(t *testing.T) {
	t.Parallel()
	everyEngine(t, func(t *testing.T, at func(*testing.T) place) {
		from := at(t)
		s := from.open(t)
		fill(t, s, 3)
		known := map[string]bool{"goose_db_version": true, "sqlite_sequence": true}
		for _, table := range sqlstore.Tables() {
			known[table.Name] = true
		}
		source := from.source(t)
		defer closed(t, source)
		query := `select name from sqlite_master where type = 'table'`
		if source.Engine() != "sqlite" {
			query = `select tablename::text from pg_tables where schemaname = current_schema()`
		}
		if err := source.Snapshot(t.Context(), func(q sqlstore.Querier) error {
			rows, err := q.Query(t.Context(), query)
			if err != nil {
				return err
			}
			defer rows.Close()
			n := 0
			for ; rows.Next(); n++ {
				var name string
				if err := rows.Scan(&name); err != nil {
					return err
				}
				if !known[name] {
					t.Errorf("the table %s is missing in sqlstore.Tables", name)
				}
			}
			if n < 20 {
				t.Errorf("the schema has %d tables", n)
			}
			return rows.Err()
		}); err != nil {
			t.Fatal(err)
		}

		// The same list is what the store is measured by.
		size := made[persistence.StoreSize](t)(s.Sizes(t.Context(), persistence.Retention{History: clock.Real().Now().Add(time.Hour), Audit: clock.Real().Now()}))
		closed(t, s)
		of := map[string]persistence.TableSize{}
		for _, table := range size.Tables {
			of[table.Name] = table
		}
		if len(of) != len(sqlstore.Tables()) || size.Bytes == 0 || of["events"].Due != 9 || of["jobs"].Due != 3 || of["audit"].Due != 3 || of["jobs"].Oldest.IsZero() || of["jobs"].Bytes == 0 {
			t.Errorf("the sizes are %+v", size)
		}
	})
}

func TestNothingIsReplacedUnasked(t *testing.T) {
	t.Parallel()
	everyEngine(t, func(t *testing.T, at func(*testing.T) place) {
		old := at(t)
		s := old.open(t)
		fill(t, s, 2)
		path, m := create(t, old)
		fill(t, s, 1)
		if _, err := s.Join(t.Context(), persistence.Joining{Node: "n1", TTL: 3e11}); err != nil {
			t.Fatal(err)
		}
		refused := func(mayReplace bool, reason string) {
			t.Helper()
			if _, err := restore(t, path, old, mayReplace); reasonOf(err) != reason {
				t.Errorf("the restore says %v, want %s", err, reason)
			}
		}
		refused(true, "database_in_use")
		if _, err := s.MarkGone(t.Context(), persistence.Gone{Node: "n1", Incarnation: made[[]persistence.Member](t)(s.ListMembers(t.Context()))[0].Incarnation, Why: persistence.GoneLeft}); err != nil {
			t.Fatal(err)
		}
		closed(t, s)
		refused(false, "store_not_empty")
		if aside := made[string](t)(restore(t, path, old, true)); aside == "" {
			t.Error("nobody says where the old store is")
		}
		_, now := create(t, old)
		if now.Rows["vms"] != 2 || now.Rows["events"] != m.Rows["events"] {
			t.Errorf("after the restore there are %v", now.Rows)
		}
	})
}

func TestTwoRestoresAtOnceAreOne(t *testing.T) {
	t.Parallel()
	everyEngine(t, func(t *testing.T, at func(*testing.T) place) {
		to := at(t)
		first := made[backup.Stage](t)(to.stage(false))
		if _, err := to.stage(false); reasonOf(err) != "database_in_use" && reasonOf(err) != "store_restoring" {
			t.Errorf("a second restore says %v", err)
		}
		closed(t, first)
		closed(t, made[backup.Stage](t)(to.stage(false)))
	})
}

func reasonOf(err error) string {
	if e, ok := errors.AsType[*hcp.Error](err); ok {
		return e.Reason
	}
	return ""
}

// One flipped bit anywhere, or a cut anywhere, is noticed, and then nothing is restored.
func TestADamagedBackupIsNotRestored(t *testing.T) {
	t.Parallel()
	from := engines["sqlite"](t)
	s := from.open(t)
	fill(t, s, 1)
	closed(t, s)
	path, _ := create(t, from)
	whole := made[[]byte](t)(os.ReadFile(path))
	damaged := filepath.Join(t.TempDir(), "damaged")
	judge := func(what string, content []byte) {
		t.Helper()
		if err := os.WriteFile(damaged, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := backup.Digests(damaged); reasonOf(err) != "backup_damaged" && reasonOf(err) != "not_a_backup" {
			t.Errorf("%s: %v", what, err)
		}
	}
	for at := 0; at < len(whole); at += 1 + len(whole)/150 {
		flipped := append([]byte(nil), whole...)
		flipped[at] ^= 1 << (at % 8)
		judge(fmt.Sprintf("a bit at %d", at), flipped)
		judge(fmt.Sprintf("a cut at %d", at), whole[:at])
	}
	judge("something behind it", append(whole[:len(whole):len(whole)], 0))

	to := engines["sqlite"](t)
	if _, err := restore(t, damaged, to, false); reasonOf(err) != "backup_damaged" {
		t.Error(err)
	}
	made[string](t)(restore(t, path, to, false)) // the place was left empty
}

// What a restore that was killed has left is in nobody's way.
func TestAKilledRestoreLeavesTheStoreAsItWas(t *testing.T) {
	t.Parallel()
	everyEngine(t, func(t *testing.T, at func(*testing.T) place) {
		old := at(t)
		s := old.open(t)
		fill(t, s, 2)
		closed(t, s)
		path, _ := create(t, old)
		old.leave(t)
		s = old.open(t)
		fill(t, s, 1)
		closed(t, s)
		if _, m := create(t, old); m.Rows["vms"] != 3 {
			t.Errorf("there are %d VMs", m.Rows["vms"])
		}
		made[string](t)(restore(t, path, old, true))
	})
}

// A disk that fills up left half a backup with the name of a whole one.
func TestAFullDiskLeavesNoHalfBackup(t *testing.T) {
	dir := t.TempDir()
	err := backup.WriteWhole(filepath.Join(dir, "b"), func(w io.Writer) error {
		_, err := w.Write(make([]byte, 1000))
		return errors.Join(err, &os.PathError{Op: "write", Path: "b", Err: syscall.ENOSPC})
	})
	if reasonOf(err) != "disk_full" {
		t.Error(err)
	}
	if left := made[[]os.DirEntry](t)(os.ReadDir(dir)); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// A backup is one moment, however much is written meanwhile: no VM without its job.
func TestABackupUnderLoadIsOneMoment(t *testing.T) {
	t.Parallel()
	everyEngine(t, func(t *testing.T, at func(*testing.T) place) {
		from := at(t)
		s := from.open(t)
		fill(t, s, 1)
		var writers sync.WaitGroup
		stop := make(chan struct{})
		for range 4 {
			writers.Go(func() {
				for ids := ident.Random(); ; {
					select {
					case <-stop:
						return
					default:
						if err := s.Commit(t.Context(), storetest.CreateCommit(ids)); err != nil {
							t.Error(err)
							return
						}
					}
				}
			})
		}
		for range 5 {
			_, m := create(t, from)
			if n := m.Rows["vms"]; n == 0 || m.Rows["jobs"] != n || m.Rows["events"] != 3*n || m.Rows["audit"] != n || m.Rows["idempotency"] != n {
				t.Errorf("not one moment: %v", m.Rows)
			}
		}
		close(stop)
		writers.Wait()
		closed(t, s)
	})
}

// Each backup that was killed left a hidden file of its size, for good.
func TestABackupRemovesWhatAKilledOneLeftAndNoLivingOnes(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, ".hcp-backup.part-1"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	write := func(w io.Writer) error { _, err := io.WriteString(w, "whole"); return err }
	err := backup.WriteWhole(filepath.Join(dir, "slow"), func(w io.Writer) error {
		return errors.Join(write(w), backup.WriteWhole(filepath.Join(dir, "quick"), write))
	})
	if left, _ := os.ReadDir(dir); err != nil || len(left) != 2 {
		t.Errorf("there are %v: %v", left, err)
	}
}
