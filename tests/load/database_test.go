package load

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
)

// database is a private PostgreSQL server with one database.
type database struct {
	server *pgtest.Server
	url    string
	conn   *pgx.Conn
	pid    int
	// traffic stays zero unless countTraffic was called.
	traffic traffic
}

// startDatabase starts a server with PostgreSQL's default settings. autovacuum is "on" or "off".
func startDatabase(t testing.TB, autovacuum string) *database {
	t.Helper()
	settings := map[string]string{"shared_buffers": "128MB", "max_connections": "100", "autovacuum": autovacuum}
	d := &database{server: pgtest.Start(t, pgtest.Options{Settings: settings})}
	var err error
	d.url, err = d.server.Database()
	check(t, err)
	d.conn, err = pgx.Connect(t.Context(), d.url)
	check(t, err)
	t.Cleanup(func() { _ = d.conn.Close(context.Background()) })
	d.pid, _ = processStat(int(d.conn.PgConn().PID()))
	return d
}

func (d *database) number(t testing.TB, query string) (n float64) {
	t.Helper()
	check(t, d.conn.QueryRow(t.Context(), query).Scan(&n))
	return n
}

// logged returns the numbers of published events and of sealed audit rows.
func (d *database) logged(t testing.TB) (events, auditRows float64) {
	t.Helper()
	return d.number(t, "select value::bigint from meta where name = 'last_position'"),
		d.number(t, "select coalesce(max(total), 0) from audit_seals")
}

// sqlite runs a script on the node's SQLite file and returns its output.
func (w *world) sqlite(t testing.TB, script string) string {
	t.Helper()
	testenv.NeedTools(t, "sqlite3")
	cmd := exec.Command("sqlite3", "-bail", filepath.Join(w.dir, "data", "hcp.db"))
	cmd.Stdin = strings.NewReader(".timeout 30000\n" + script)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("sqlite3: %v: %s", err, out)
	}
	return strings.TrimSpace(string(out))
}
