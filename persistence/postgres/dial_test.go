package postgres

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
)

func TestOnlyADialThatTimesOutIsRepeated(t *testing.T) {
	_, timeout := (&net.Dialer{Deadline: time.Unix(1, 0)}).Dial("tcp", "127.0.0.1:0")
	refusal := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for name, results := range map[string][]error{
		"success":      {nil},
		"refusal":      {refusal},
		"one timeout":  {timeout, nil},
		"two timeouts": {timeout, timeout},
	} {
		dials := 0
		_, err := dialTwice(func(context.Context, string, string) (net.Conn, error) {
			dials++
			return nil, results[min(dials, len(results))-1]
		})(t.Context(), "tcp", "db:5432")
		if want := results[len(results)-1]; dials != len(results) || !errors.Is(err, want) {
			t.Errorf("%s: got %v after %d dials; want %v after %d", name, err, dials, want, len(results))
		}
	}
}

func TestACommitWithoutAStandbyStaysInvisibleWhenItsClientGivesUp(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server := pgtest.Start(t, pgtest.Options{Settings: map[string]string{"synchronous_standby_names": "absent", "fsync": "off"}})
	cfg, err := parse(server.URL("postgres"))
	check(err)
	c, err := connectWithoutCancel(t.Context(), cfg)
	check(err)
	_, err = c.Exec(t.Context(), "begin; create table unreplicated ()")
	check(err)
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	result := make(chan error, 1)
	go func() { result <- commit(ctx, c) }()
	const isWaiting = "select 1 / count(*) from pg_stat_activity where wait_event = 'SyncRep'"
	bound, cancel := context.WithTimeout(t.Context(), 6*startLimit)
	defer cancel()
	for server.Do(bound, "postgres", isWaiting) != nil {
		check(bound.Err())
	}
	giveUp()
	if err := <-result; !errors.Is(err, persistence.ErrUnknownOutcome) {
		t.Fatalf("the commit returned %v; want an unknown outcome", err)
	}
	discard(c)
	<-c.PgConn().CleanupDone() // A cancel request has been served by now.
	check(server.Do(t.Context(), "postgres", isWaiting, "select 1 / (to_regclass('unreplicated') is null)::int"))
}
