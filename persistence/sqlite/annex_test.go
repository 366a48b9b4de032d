package sqlite

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/annex"
)

func TestAnAnnexFlushesALogOfLargePages(t *testing.T) {
	s := &Store{path: filepath.Join(t.TempDir(), "hcp.db")}
	a, err := s.OpenAnnex(t.Context(), "trial")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	var got string
	err = a.Transact(nil, func(ctx context.Context, q annex.Querier) error {
		return q.QueryRow(ctx, `select concat_ws(' ', journal_mode, synchronous, page_size)
			from pragma_journal_mode(), pragma_synchronous(), pragma_page_size()`).Scan(&got)
	})
	if want := "wal 2 8192"; err != nil || got != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestAnAnnexWhoseLogIsRemovedRefusesWritesAndKeepsItsData(t *testing.T) {
	s := &Store{path: filepath.Join(t.TempDir(), "hcp.db")}
	openAndRun := func(statement string) annex.Backend {
		a, err := s.OpenAnnex(t.Context(), "trial")
		if err == nil {
			err = a.Transact(nil, func(ctx context.Context, q annex.Querier) error {
				_, err := q.Exec(ctx, statement)
				return err
			})
		}
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	a := openAndRun(`create table kept (x)`)
	if err := os.Remove(annexPath(s.path, "trial") + "-wal"); err != nil {
		t.Fatal(err)
	}
	if err := a.Transact(nil, func(context.Context, annex.Querier) error { return nil }); err == nil {
		t.Error("a write to a removed log is acknowledged")
	}
	_ = a.Close()
	_ = openAndRun(`select * from kept`).Close()
}

func TestAGrowingAnnexDoesNotKeepTheCachesOfOtherConnections(t *testing.T) {
	ctx := t.Context()
	s := &Store{path: filepath.Join(t.TempDir(), "hcp.db"), noSync: true}
	const addPages = `insert into pages with recursive n (i) as (values (1) union all select i + 1 from n where i < $1)
		select zeroblob(4000) from n`
	run := func(q annex.Querier, statement string, args ...any) {
		if _, err := q.Exec(ctx, statement, args...); err != nil {
			t.Fatal(err)
		}
	}
	other, err := connect(ctx, dsn(s.path, false, true))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = other.Close() }()
	run(other, `create table pages (x)`)
	run(other, addPages, 3000)
	a, err := s.OpenAnnex(ctx, "trial")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	for range 30 {
		err := a.Transact(nil, func(_ context.Context, q annex.Querier) error {
			run(q, `create table if not exists pages (x)`)
			run(q, addPages, 200)
			return nil
		})
		if used := a.(*annexFile).cacheBytes(); err != nil || used > maxAnnexCache {
			t.Fatalf("the cache has %d bytes after a transaction that returned %v", used, err)
		}
	}
}
