package postgres_test

import (
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/postgres"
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
