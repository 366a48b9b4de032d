package postgres_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
)

// CV12: a URL with several hosts was accepted although commits waited for no standby, so a failover lost accepted requests.
func TestSeveralHostsNeedASynchronousStandbyOrConsent(t *testing.T) {
	direct, address := shared.Database(t), shared.Server(t).Addr()
	both := urlOf(t, direct, newProxy(t, address), newProxy(t, address))
	s, err := postgres.Open(t.Context(), postgres.Config{URL: both})
	if err == nil {
		must(t, s.Close())
	}
	if err == nil || hcp.AsError(err).Reason != "store_asynchronous" {
		t.Fatalf("Open returned %v; want store_asynchronous", err)
	}
	expectRisk(t, open(t, both), true, true)
	expectRisk(t, open(t, direct), false, true)
}

func expectRisk(t *testing.T, s *postgres.Store, wantLoss, wantAllowed bool) {
	t.Helper()
	must(t, eventually(t, func() error {
		canLose, isAllowed, err := s.FailoverRisk(t.Context())
		if err == nil && (canLose != wantLoss || isAllowed != wantAllowed) {
			return fmt.Errorf("the risk is %t and %t, want %t and %t", canLose, isAllowed, wantLoss, wantAllowed)
		}
		return err
	}))
}

// CV12: nothing noticed when a primary stopped waiting for its standby.
func TestAStandbyThatBecomesAsynchronousIsNoticed(t *testing.T) {
	p := startPair(t)
	s, err := postgres.Open(t.Context(), postgres.Config{URL: urlOf(t, p.url, p.toOld, p.toNext)})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	expectRisk(t, s, false, false)
	must(t, p.old.Do(t.Context(), "postgres", "alter system reset synchronous_standby_names", "select pg_reload_conf()"))
	expectRisk(t, s, true, false)
}

// CV12: a primary that had stopped waiting for its standby acknowledged requests and messages that a failover would lose.
func TestNothingIsAcceptedWhileCommitsWaitForNoStandby(t *testing.T) {
	p := startPair(t)
	both := urlOf(t, p.url, p.toOld, p.toNext)
	s, err := postgres.Open(t.Context(), postgres.Config{URL: both})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	messages, err := s.OpenAnnex(t.Context(), "messages")
	must(t, err)
	t.Cleanup(func() { must(t, messages.Close()) })
	expect := func(want string) {
		t.Helper()
		must(t, eventually(t, func() error {
			sendErr := messages.Transact([]string{"queue"}, func(context.Context, annex.Querier) error { return nil })
			for _, err := range []error{s.Commit(t.Context(), secretCommit()), sendErr} {
				if err == nil && want != "" || err != nil && hcp.AsError(err).Reason != want {
					return fmt.Errorf("a write returns %v, want the reason %q", err, want)
				}
			}
			return nil
		}))
	}
	expect("")
	must(t, p.old.Do(t.Context(), "postgres", "alter system reset synchronous_standby_names", "select pg_reload_conf()"))
	expect("store_asynchronous")
	must(t, open(t, both).Commit(t.Context(), secretCommit())) // This one has the operator's consent.
	must(t, p.old.Do(t.Context(), "postgres", "alter system set synchronous_standby_names = '*'", "select pg_reload_conf()"))
	expect("")
}

// A primary whose standby was gone finished no commit, and nothing said so.
func TestCommitsThatWaitForAStandbyAreNoticed(t *testing.T) {
	server := pgtest.Start(t, pgtest.Options{})
	url, err := server.Database()
	must(t, err)
	s := open(t, url)
	var commits sync.WaitGroup
	defer commits.Wait()
	for _, standby := range []string{"lost", ""} {
		must(t, server.Do(t.Context(), "postgres", "alter system set synchronous_standby_names = '"+standby+"'", "select pg_reload_conf()"))
		must(t, eventually(t, func() error {
			commits.Go(func() { _ = s.Commit(t.Context(), secretCommit()) }) // Its outcome may be unknown.
			wait, err := s.StandbyWait(t.Context())
			if err == nil && (wait > 0) != (standby != "") {
				return fmt.Errorf("with the standby %q, commits wait for %s", standby, wait)
			}
			return err
		}))
	}
}

// CV12: with synchronous_commit=local, commits passed the synchronous standby by.
func TestCommitsWaitForTheStandbyWhateverTheDefault(t *testing.T) {
	p := startPair(t)
	must(t, p.old.Do(t.Context(), "postgres", "alter database "+databaseOf(t, p.url)+" set synchronous_commit = local"))
	s := open(t, urlOf(t, p.url, p.toOld, p.toNext))
	var level string
	must(t, s.DB.QueryRow(t.Context(), "select current_setting('synchronous_commit')").Scan(&level))
	if level != "on" {
		t.Errorf("synchronous_commit is %s, want on", level)
	}
}
