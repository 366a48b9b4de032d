package postgres_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// PG1: the store did not open behind PgBouncer in session mode.
func TestTwoProcessesBehindPgBouncer(t *testing.T) {
	pooler := shared.Server(t).StartPooler(t, "pool_mode = session", "default_pool_size = 32", "max_client_conn = 1000", "server_idle_timeout = 1")
	storetest.RunTogether(t, func(t *testing.T) [2]persistence.Store {
		url := pooler.URL(shared.Database(t))
		return [2]persistence.Store{open(t, url), open(t, url)}
	})
}

// PG1: with ignore_startup_parameters, the limits that free a frozen node's locks were silently dropped.
func TestSessionSettingsHoldBehindPgBouncer(t *testing.T) {
	t.Parallel()
	server := shared.Server(t)
	direct, err := server.Database()
	must(t, err)
	do(t, direct, `create schema "Own"`)
	pooler := server.StartPooler(t, "ignore_startup_parameters = statement_timeout,lock_timeout,idle_in_transaction_session_timeout,search_path")
	s := open(t, pooler.URL(direct)+`&search_path="Own"`)
	var got string
	must(t, s.DB.QueryRow(t.Context(), `select concat_ws(' ', current_schema(), current_setting('statement_timeout'),
		current_setting('lock_timeout'), current_setting('idle_in_transaction_session_timeout'))`).Scan(&got))
	if want := "Own 20s 4s 1500ms"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// PG1: without a session of its own, a node would lose its limits and locks.
func TestAPoolerThatSharesSessionsIsRefused(t *testing.T) {
	t.Parallel()
	for _, settings := range [][]string{{"pool_mode = transaction"}, {"pool_mode = statement"}, {"pool_mode = transaction", "server_round_robin = 1", "min_pool_size = 3"}} {
		url := shared.Server(t).StartPooler(t, settings...).URL(shared.Database(t))
		if e := openError(t, url, "store_unavailable"); !strings.Contains(e.Hint, "pool_mode = session") {
			t.Errorf("%q: %v", settings, e)
		}
	}
}

// PG1: PgBouncer's refusals have one error code, and were reported as an unreachable server.
func TestARefusalByPgBouncerIsQuoted(t *testing.T) {
	t.Parallel()
	url := shared.Server(t).StartPooler(t).URL(shared.Database(t))
	if e := openError(t, url+"&options=-cwork_mem%3D8MB", "store_unavailable"); !strings.Contains(e.Message, "unsupported startup parameter") {
		t.Error(e)
	}
}

// PG1: a pool that filled up after the store had opened was reported as a timeout, without a remedy.
func TestAFullPgBouncerPoolIsExplained(t *testing.T) {
	t.Parallel()
	url := shared.Server(t).StartPooler(t, "default_pool_size = 2").URL(shared.Database(t))
	s := open(t, url)
	for range 2 {
		c, err := pgx.Connect(t.Context(), url)
		must(t, err)
		defer func() { _ = c.Close(t.Context()) }()
		must(t, c.Ping(t.Context()))
	}
	var one int
	if err := s.DB.QueryRow(t.Context(), "select 1").Scan(&one); err == nil || !strings.Contains(hcp.AsError(err).Hint, "pool_size") {
		t.Errorf("got %v", err)
	}
}
