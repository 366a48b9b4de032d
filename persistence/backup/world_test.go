package backup_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

var shared pgtest.Shared

func TestMain(m *testing.M) {
	code := m.Run()
	if err := shared.Close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = max(code, 1)
	}
	os.Exit(code)
}

// place is where a store is, or will be.
type place struct {
	open   func(t *testing.T) persistence.Store
	source func(t *testing.T) backup.Source
	stage  func(mayReplace bool) (backup.Stage, error)
	leave  func(t *testing.T) // what a killed restore does
	exec   func(t *testing.T, statements string)
}

func made[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

var engines = map[string]func(t *testing.T) place{
	"sqlite": func(t *testing.T) place {
		path := filepath.Join(t.TempDir(), "hcp.db")
		return place{
			open: func(t *testing.T) persistence.Store {
				return made[*sqlite.Store](t)(sqlite.Open(t.Context(), sqlite.Config{Path: path}))
			},
			source: func(t *testing.T) backup.Source { return made[sqlite.Source](t)(sqlite.NewSource(path)) },
			stage: func(mayReplace bool) (backup.Stage, error) {
				s, err := sqlite.NewStage(path, mayReplace)
				if err != nil {
					return nil, err
				}
				return s, nil
			},
			exec: func(t *testing.T, statements string) {
				db := made[*sql.DB](t)(sql.Open("sqlite", path))
				defer closed(t, db)
				made[sql.Result](t)(db.ExecContext(t.Context(), statements))
			},
			leave: func(t *testing.T) {
				dir := filepath.Join(filepath.Dir(path), "restoring")
				if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "hcp.db"), []byte("half"), 0o600)); err != nil {
					t.Fatal(err)
				}
			},
		}
	},
	"postgres": func(t *testing.T) place {
		url := shared.Database(t)
		exec := func(t *testing.T, statements string) {
			c := made[*pgx.Conn](t)(pgx.Connect(t.Context(), url))
			defer func() { _ = c.Close(context.Background()) }()
			if _, err := c.Exec(t.Context(), statements); err != nil {
				t.Fatal(err)
			}
		}
		return place{
			open: func(t *testing.T) persistence.Store {
				return made[*postgres.Store](t)(postgres.Open(t.Context(), postgres.Config{URL: url}))
			},
			source: func(t *testing.T) backup.Source {
				return made[*postgres.Source](t)(postgres.NewSource(t.Context(), url))
			},
			stage: func(mayReplace bool) (backup.Stage, error) {
				s, err := postgres.NewStage(context.Background(), url, mayReplace)
				if err != nil {
					return nil, err
				}
				return s, nil
			},
			exec:  exec,
			leave: func(t *testing.T) { exec(t, `create schema hcp_restoring; create table hcp_restoring.vms (half text)`) },
		}
	},
}

func everyEngine(t *testing.T, test func(t *testing.T, at func(*testing.T) place)) {
	for name, at := range engines {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, at)
		})
	}
}

// fill accepts n VMs, some with what is hard to write down.
func fill(t *testing.T, s persistence.Store, n int) {
	t.Helper()
	ids := ident.Random()
	if err := s.Commit(t.Context(), storetest.LoadRoom()); err != nil {
		t.Fatal(err)
	}
	for i := range n {
		c := storetest.CreateCommit(ids)
		c.VM.Description = "é \n\" 世界 " + strings.Repeat("x", i%3*70000)
		if err := s.Commit(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	for {
		n, err := s.Publish(t.Context(), 1000)
		if err != nil {
			t.Fatal(err)
		}
		if n == 0 {
			return
		}
	}
}

func closed(t *testing.T, c io.Closer) {
	t.Helper()
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}

func create(t *testing.T, from place) (string, backup.Manifest) {
	t.Helper()
	source := from.source(t)
	defer closed(t, source)
	path := filepath.Join(t.TempDir(), "b")
	return path, made[backup.Manifest](t)(backup.Create(t.Context(), source, path, "1.2.3", clock.Real().Now(), backup.Contents{}))
}

func opening() sqlstore.Opening {
	ids := ident.Random()
	return sqlstore.Opening{Fresh: ids.New(hcp.KindCommand), Freeze: hcp.FreezeID(ids.New(hcp.KindFreeze)), Now: clock.Real().Now()}
}

// restore does all that `hcpd backup restore` does but for the key.
func restore(t *testing.T, path string, into place, mayReplace bool) (aside string, err error) {
	t.Helper()
	stage, err := into.stage(mayReplace)
	if err != nil {
		return "", err
	}
	defer closed(t, stage)
	if _, err := backup.Restore(t.Context(), path, stage, opening()); err != nil {
		return "", err
	}
	store, err := stage.Open(t.Context())
	if err != nil {
		return "", err
	}
	if err := store.Close(); err != nil {
		return "", err
	}
	return stage.Swap(t.Context(), clock.Real().Now())
}
