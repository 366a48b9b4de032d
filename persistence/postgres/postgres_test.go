package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// shared is the server of most tests; each has a database of its own. It runs without fsync so
// that a busy disk cannot exceed the store's time limits, which are as short as one second.
var shared = pgtest.Shared{Options: pgtest.Options{Settings: map[string]string{"fsync": "off"}}, Template: migrated}

// durable is the server of benchmarks, which measure the disk too.
var durable = pgtest.Shared{Template: migrated}

func migrated(ctx context.Context, url string) error {
	s, err := postgres.Open(ctx, postgres.Config{URL: url})
	if err != nil {
		return err
	}
	return s.Close()
}

func TestMain(m *testing.M) {
	if url := os.Getenv(victimEnv); url != "" {
		fmt.Fprintln(os.Stderr, commitUntilKilled(url))
		os.Exit(1)
	}
	code := m.Run()
	if err := errors.Join(shared.Close(), durable.Close(), goleak.Find()); err != nil { // a closed store leaves no goroutine
		fmt.Fprintln(os.Stderr, err)
		code = max(code, 1)
	}
	os.Exit(code)
}

func TestContract(t *testing.T) {
	storetest.Run(t, func(t *testing.T) persistence.Store { return open(t, shared.Database(t)) })
}

// open allows an asynchronous standby, because many tests list one server twice or promote the only standby.
func open(t testing.TB, url string) *postgres.Store {
	t.Helper()
	s, err := postgres.Open(context.Background(), postgres.Config{URL: url, AllowAsynchronous: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func TestTwoProcessesOnOneDatabase(t *testing.T) {
	storetest.RunTogether(t, func(t *testing.T) [2]persistence.Store {
		url := shared.Database(t)
		return [2]persistence.Store{open(t, url), openTuned(t, url)}
	})
}
