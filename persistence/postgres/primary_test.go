package postgres_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// pair is a primary and its synchronous standby, each behind a proxy that can freeze it.
type pair struct {
	old, next     *pgtest.Server
	toOld, toNext *proxy
	url           string // of the database on old
}

func startPair(t *testing.T) *pair {
	t.Helper()
	// A server accepts standbys only on an address other than the default.
	options := pgtest.Options{Host: "127.0.0.2", Settings: map[string]string{"fsync": "off"}}
	p := &pair{old: pgtest.Start(t, options)}
	var err error
	p.url, err = p.old.Database()
	must(t, err)
	must(t, migrated(t.Context(), p.url))
	p.next, err = p.old.Standby(options)
	must(t, err)
	t.Cleanup(func() { must(t, p.next.Close()) })
	p.toOld, p.toNext = newProxy(t, p.old.Addr()), newProxy(t, p.next.Addr())
	return p
}

// urlOf lists several proxies in place of the host of a URL.
func urlOf(t *testing.T, raw string, order ...*proxy) string {
	t.Helper()
	u, err := url.Parse(raw)
	must(t, err)
	var hosts []string
	for _, p := range order {
		hosts = append(hosts, p.l.Addr().String())
	}
	u.Host, u.RawQuery = strings.Join(hosts, ","), "sslmode=disable&target_session_attrs=read-write"
	return u.String()
}

// splitBrain promotes the standby, and lets the former primary acknowledge writes on its own.
func (p *pair) splitBrain(t *testing.T) {
	t.Helper()
	must(t, p.next.Promote())
	must(t, p.old.Do(t.Context(), "postgres", "alter system reset synchronous_standby_names", "select pg_reload_conf()"))
	must(t, p.next.Do(t.Context(), databaseOf(t, p.url), "create table only_on_successor ()"))
}

// use makes a call on each kind of connection.
func use(t *testing.T, s *postgres.Store) error {
	_, listing := s.ListMembers(t.Context())
	_, purging := s.PurgeMembers(t.Context(), 0)
	if err := errors.Join(listing, purging); err != nil {
		return err
	}
	_, reading := s.Generation(t.Context())
	return errors.Join(reading, s.CheckWritable(t.Context()), s.Commit(t.Context(), secretCommit()))
}

func readsSuccessor(t *testing.T, q sqlstore.Querier) error {
	var rows int64
	return q.QueryRow(t.Context(), "select count(*) from only_on_successor").Scan(&rows)
}

// logBuffer collects the log of a store.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

func (b *logBuffer) has(text string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !strings.Contains(b.text.String(), text) {
		return fmt.Errorf("the log lacks %q:\n%s", text, &b.text)
	}
	return nil
}

// The frozen primary never thaws, so only a store that passes it over can succeed.
func TestAFrozenPrimaryIsLeftInEveryOrderOfHosts(t *testing.T) {
	p := startPair(t)
	other, err := p.old.Standby(pgtest.Options{Host: "127.0.0.2"})
	must(t, err)
	t.Cleanup(func() { must(t, other.Close()) })
	a, b, c := p.toOld, p.toNext, newProxy(t, other.Addr())
	var stores []*postgres.Store
	for _, order := range [][]*proxy{{a, b, c}, {a, c, b}, {b, a, c}, {b, c, a}, {c, a, b}, {c, b, a}} {
		s := open(t, urlOf(t, p.url, order...))
		must(t, eventually(t, func() error { return use(t, s) }))
		stores = append(stores, s)
	}
	a.stall()
	must(t, p.next.Promote())
	var all sync.WaitGroup
	for i, s := range stores {
		all.Go(func() {
			if err := eventually(t, func() error { return use(t, s) }); err != nil {
				t.Errorf("order %d: %v", i, err)
			}
		})
	}
	all.Wait()
}

func TestAFailoverEndsWhatWaitsForTheFormerPrimary(t *testing.T) {
	p := startPair(t)
	s := open(t, urlOf(t, p.url, p.toOld, p.toNext))
	must(t, eventually(t, func() error { return use(t, s) }))
	p.toNext.stall()          // A probe could otherwise lead the commit to the successor.
	must(t, p.next.Promote()) // The former primary now waits for a standby that has left.
	committed := make(chan error, 1)
	s.Submit(secretCommit(), func(err error) { committed <- err })
	must(t, eventually(t, func() error {
		return p.old.Do(t.Context(), "postgres", "select 1 / count(*) from pg_stat_activity where wait_event = 'SyncRep'")
	}))
	p.toOld.stall()
	p.toNext.flow()
	read := make(chan error, 1)
	go func() { // It has no deadline, and takes a pooled connection to the frozen server.
		_, err := s.Schema(t.Context())
		read <- err
	}()
	must(t, eventually(t, func() error { _, err := s.ListMembers(t.Context()); return err }))
	must(t, eventually(t, func() error {
		if len(read) == 0 || len(committed) == 0 {
			return errors.New("a call still waits for the frozen server")
		}
		return nil
	}))
	if err := <-committed; !errors.Is(err, persistence.ErrUnknownOutcome) {
		t.Errorf("the interrupted commit returned %v; want an unknown outcome", err)
	}
}

func TestAThawedPrimaryIsNotUsedAgain(t *testing.T) {
	p := startPair(t)
	log := &logBuffer{}
	config := postgres.Config{URL: urlOf(t, p.url, p.toOld, p.toNext), Log: slog.New(slog.NewTextHandler(log, nil))}
	config.AllowAsynchronous = true // The successor has no standby.
	s, err := postgres.Open(t.Context(), config)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	must(t, eventually(t, func() error { return use(t, s) }))
	p.toOld.stall()
	p.splitBrain(t)
	must(t, eventually(t, func() error { return use(t, s) }))
	must(t, log.has("the PostgreSQL primary has changed"))

	p.toOld.flow()
	must(t, readsSuccessor(t, s.DB))
	must(t, p.next.Stop())
	must(t, eventually(t, func() error {
		if _, err := s.ListMembers(t.Context()); err == nil {
			t.Fatal("the store went back to the former primary")
		}
		return log.has("ignoring a former PostgreSQL primary")
	}))
	if err := s.Commit(t.Context(), secretCommit()); err == nil {
		t.Error("the former primary took a commit")
	}
	must(t, p.next.Start())
	must(t, eventually(t, func() error { return errors.Join(use(t, s), readsSuccessor(t, s.DB)) }))
}

// Patroni rewinds a standby that somebody has promoted by hand.
func TestAPromotionThatIsUndoneLeadsBackToThePrimary(t *testing.T) {
	p := startPair(t)
	p.splitBrain(t)
	s := open(t, urlOf(t, p.url, p.toOld, p.toNext))
	must(t, readsSuccessor(t, s.DB))

	address, err := netip.ParseAddrPort(p.next.Addr())
	must(t, err)
	must(t, p.next.Stop())
	rewound, err := p.old.Standby(pgtest.Options{Host: address.Addr().String(), Port: int(address.Port())})
	must(t, err)
	t.Cleanup(func() { must(t, rewound.Close()) })
	must(t, eventually(t, func() error { return use(t, s) }))
}

func TestOpenBackupAndRestoreChooseTheNewerOfTwoPrimaries(t *testing.T) {
	p := startPair(t)
	p.splitBrain(t)
	both := urlOf(t, p.url, p.toOld, p.toNext)
	must(t, readsSuccessor(t, open(t, both).DB))

	source, err := postgres.NewSource(t.Context(), both)
	must(t, err)
	must(t, source.Snapshot(t.Context(), func(q sqlstore.Querier) error { return readsSuccessor(t, q) }))
	must(t, source.Close())

	stage, err := postgres.NewStage(t.Context(), both, true)
	must(t, err)
	must(t, p.next.Do(t.Context(), databaseOf(t, p.url), "select 'hcp_restoring'::regnamespace"))
	must(t, stage.Close())
}

func TestOnlyABackupCanUseAStandby(t *testing.T) {
	p := startPair(t)
	must(t, p.old.Stop())
	both := urlOf(t, p.url, p.toOld, p.toNext)
	if _, err := postgres.Open(t.Context(), postgres.Config{URL: both}); err == nil || hcp.AsError(err).Reason != "store_read_only" {
		t.Errorf("Open without a primary returned %v; want store_read_only", err)
	}
	source, err := postgres.NewSource(t.Context(), strings.Replace(both, "read-write", "standby", 1))
	must(t, err)
	must(t, source.Close())
}

// Two poolers in front of one server have the same timeline.
func TestAFrozenPathToThePrimaryIsLeftForAnother(t *testing.T) {
	direct, address := shared.Database(t), shared.Server(t).Addr()
	first, second := newProxy(t, address), newProxy(t, address)
	s := open(t, urlOf(t, direct, first, second))
	for _, path := range [][2]*proxy{{first, second}, {second, first}} {
		path[0].stall()
		path[1].flow()
		must(t, eventually(t, func() error { return use(t, s) }))
	}
}
