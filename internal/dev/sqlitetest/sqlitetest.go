// Package sqlitetest gives tests an empty SQLite store without running the migrations
// each time: it migrates one template per test process and copies it.
//
// Tests of opening, migrating or flushing a store call sqlite.Open themselves.
package sqlitetest

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// template returns the content of a migrated, empty database file.
var template = sync.OnceValues(func() ([]byte, error) {
	dir, err := os.MkdirTemp("", "hcp-template-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path := filepath.Join(dir, "hcp.db")
	store, err := sqlite.Open(context.Background(), sqlite.Config{Path: path, NoSync: true})
	if err != nil {
		return nil, err
	}
	if err := store.Close(); err != nil {
		return nil, err
	}
	return os.ReadFile(path)
})

// Seed writes a migrated, empty database to path and returns path. A database that is
// already there is kept, so a test that restarts its server can call Seed again.
func Seed(tb testing.TB, path string) string {
	tb.Helper()
	if _, err := os.Stat(path); err == nil {
		return path
	}
	content, err := template()
	if err != nil {
		tb.Fatalf("create the template database: %v", err)
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		tb.Fatal(err)
	}
	return path
}

// Path returns the path of a migrated, empty database in a temporary folder of the test.
func Path(tb testing.TB) string {
	tb.Helper()
	return Seed(tb, filepath.Join(tb.TempDir(), "hcp.db"))
}
