package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

func TestARestartUnderLoadLosesNothingAndIsShort(t *testing.T) {
	server := pgtest.Start(t, pgtest.Options{})
	rawURL, err := server.Database()
	must(t, err)
	a, b := open(t, rawURL), open(t, rawURL)
	must(t, a.Commit(t.Context(), storetest.LoadRoom()))
	l := startLoad(32, a, b)
	member, err := a.Join(t.Context(), persistence.Joining{Node: "n1", TTL: time.Minute})
	must(t, err)
	for round, how := range []struct {
		name string
		stop func() error
	}{{"restart", server.Stop}, {"crash", server.Kill}, {"restart", server.Stop}, {"crash", server.Kill}} {
		var down time.Duration
		gap := l.outage(t, func() error {
			began := l.clock.Mono()
			err := errors.Join(how.stop(), server.Start())
			down = l.clock.Mono() - began
			return err
		})
		t.Logf("%s %d: PostgreSQL was away for %s, nothing was acknowledged for %s", how.name, round, down.Round(time.Millisecond), gap.Round(time.Millisecond))
		testenv.CheckSpeed(t, "the outage after a "+how.name, gap, down+2*time.Second)
		must(t, eventually(t, func() error { return a.Renew(t.Context(), "n1", member, true, time.Minute) }))
	}
	l.end()
	l.check(t)
}

func TestACutNetworkEndsInTimeAndIsOverWhenRepaired(t *testing.T) {
	t.Parallel()
	rawURL := shared.Database(t)
	p := newProxy(t, shared.Server(t).Addr())
	s := open(t, p.url(t, rawURL))
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	ids := ident.Random()
	c := storetest.CreateCommit(ids)
	must(t, s.Commit(t.Context(), c))
	member, err := s.Join(t.Context(), persistence.Joining{Node: "n1", TTL: time.Minute})
	must(t, err)
	mono := clock.Real().Mono
	within := func(what string, limit time.Duration, fn func(ctx context.Context) error) {
		t.Helper()
		began := mono()
		err := fn(t.Context())
		// The network stays cut until every call has returned, so each ends by its own limit.
		if !hcp.IsCode(err, hcp.CodeUnavailable) && !errors.Is(err, persistence.ErrUnknownOutcome) {
			t.Errorf("%s: %v, want UNAVAILABLE or an unknown outcome", what, err)
		}
		testenv.CheckSpeed(t, what, mono()-began, limit)
	}
	p.stall()
	var wg sync.WaitGroup
	wg.Go(func() {
		within("commit", 9*time.Second, func(ctx context.Context) error { return s.Commit(ctx, storetest.CreateCommit(ids)) })
	})
	for range 2 {
		within("renew", 1500*time.Millisecond, func(ctx context.Context) error { return s.Renew(ctx, "n1", member, true, time.Minute) })
		within("list", 1500*time.Millisecond, func(ctx context.Context) error { _, err := s.ListMembers(ctx); return err })
	}
	for range 20 { // as many reads as would empty the pool
		wg.Go(func() {
			within("read", 5*time.Second, func(ctx context.Context) error {
				ctx, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				_, err := s.LoadVM(ctx, hcp.VMID(c.Actor.ID))
				return err
			})
		})
	}
	wg.Wait()
	p.flow()
	began := mono()
	for what, fn := range map[string]func() error{
		"read":   func() error { _, err := s.LoadVM(t.Context(), hcp.VMID(c.Actor.ID)); return err },
		"commit": func() error { return s.Commit(t.Context(), storetest.CreateCommit(ids)) },
		"renew":  func() error { return s.Renew(t.Context(), "n1", member, true, time.Minute) },
	} {
		must(t, eventually(t, fn))
		testenv.CheckSpeed(t, what+" after the repair", mono()-began, 2*time.Second)
	}
	checkBooks(t, s, nil)
}

func TestABusyPoolSaysSoAndHoldsNobodyElseUp(t *testing.T) {
	t.Parallel()
	rawURL := shared.Database(t)
	s := open(t, rawURL)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	// A reader that does not read on keeps its connection.
	release := make(chan struct{})
	var wg sync.WaitGroup
	held := make(chan struct{}, 16)
	for range 8 {
		wg.Go(func() {
			err := s.Reads.DB.Snapshot(context.Background(), func(sqlstore.Querier) error {
				held <- struct{}{}
				<-release
				return nil
			})
			// The server ends a transaction that waits for its client.
			if err != nil && !hcp.IsCode(err, hcp.CodeUnavailable) {
				t.Error(err)
			}
		})
	}
	for range 8 {
		<-held
	}
	member, err := s.Join(t.Context(), persistence.Joining{Node: "n1", TTL: time.Minute})
	must(t, err)
	must(t, s.Renew(t.Context(), "n1", member, true, time.Minute))
	must(t, s.Commit(t.Context(), storetest.CreateCommit(ident.Random())))
	_, err = s.LoadVM(t.Context(), "vm_x")
	if e := hcp.AsError(err); e.Reason != "pool_exhausted" || !strings.Contains(e.Hint, "pg_stat_activity") {
		t.Errorf("got %v", err)
	}
	close(release)
	wg.Wait()
	must(t, eventually(t, func() error { _, err := s.LastPosition(t.Context()); return err }))
}

// A busy node can pause between two reads for longer than a commit may.
func TestASnapshotOutlastsTheIdleLimitOfACommit(t *testing.T) {
	t.Parallel()
	s := open(t, shared.Database(t))
	limit := func(q sqlstore.Querier) (value string, err error) {
		err = q.QueryRow(t.Context(), "show idle_in_transaction_session_timeout").Scan(&value)
		return value, err
	}
	var inside string
	must(t, s.Reads.DB.Snapshot(t.Context(), func(q sqlstore.Querier) (err error) {
		wait(t, 2*time.Second)
		inside, err = limit(q)
		return err
	}))
	// The small writes use the same connections.
	if after, err := limit(s.Reads.DB); inside != "20s" || after != "1500ms" {
		t.Errorf("the limit is %s in the snapshot and %s after it: %v", inside, after, err)
	}
}

func TestAServerWithoutRoomForMoreConnectionsIsNamed(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, pgtest.Options{Settings: map[string]string{"max_connections": "5", "superuser_reserved_connections": "0", "max_wal_senders": "0"}})
	rawURL, err := server.Database()
	must(t, err)
	s := open(t, rawURL)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	var wg sync.WaitGroup
	seen := make(chan error, 64)
	for range 16 {
		wg.Go(func() {
			err := s.Reads.DB.Snapshot(t.Context(), func(q sqlstore.Querier) error {
				_, err := q.Exec(t.Context(), "select pg_sleep(0.2)")
				return err
			})
			seen <- err
		})
	}
	wg.Wait()
	close(seen)
	named := 0
	for err := range seen {
		if err == nil {
			continue
		}
		if e := hcp.AsError(err); e.Reason != "pool_exhausted" || !strings.Contains(e.Hint, "max_connections") {
			t.Errorf("got %v", err)
		}
		named++
	}
	if named == 0 {
		t.Error("nobody heard of it")
	}
	if e := openWhileFull(t, rawURL, s); e != "" && e != "pool_exhausted" {
		t.Errorf("a node that starts meanwhile hears %s", e)
	}
}

// openWhileFull opens a second store while the first uses every connection.
func openWhileFull(t *testing.T, rawURL string, s *postgres.Store) string {
	t.Helper()
	var reason string
	var once sync.Once
	err := s.Reads.DB.Snapshot(t.Context(), func(sqlstore.Querier) error {
		once.Do(func() {
			second, err := postgres.Open(t.Context(), postgres.Config{URL: rawURL})
			if err == nil {
				_ = second.Close()
				return
			}
			reason = hcp.AsError(err).Reason
		})
		return nil
	})
	if err != nil {
		return fmt.Sprint(hcp.AsError(err).Reason)
	}
	return reason
}
