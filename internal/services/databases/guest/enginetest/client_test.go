//go:build linux

package enginetest_test

import (
	"context"
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

type client struct {
	*pgx.Conn
	t *testing.T
}

// connect logs in as admin at the primary endpoint, except as a connection string says otherwise.
func (g *group) connect(overrides string) (client, error) {
	const defaults = "host=" + agenttest.PrimaryAddress + " port=5432 user=admin dbname=app sslmode=verify-full "
	options, err := pgx.ParseConfig(defaults + overrides)
	must(g.T, err)
	options.Password, options.DialFunc, options.ConnectTimeout = password, g.Dial, 20*time.Second
	options.DefaultQueryExecMode = pgx.QueryExecModeExec
	if options.TLSConfig != nil {
		options.TLSConfig.RootCAs = g.roots()
	}
	conn, err := pgx.ConnectConfig(g.T.Context(), options)
	c := client{conn, g.T}
	if err == nil {
		g.T.Cleanup(c.close)
	}
	return c, err
}

func (g *group) roots() *x509.CertPool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(g.PEM))
	return roots
}

func (g *group) login(overrides string) client {
	g.T.Helper()
	c, err := g.connect(overrides)
	must(g.T, err)
	return c
}

func (g *group) admin() client {
	g.T.Helper()
	return g.login("")
}

func (g *group) wantRefused(overrides, cause string) {
	g.T.Helper()
	if _, err := g.connect(overrides); err == nil || !strings.Contains(err.Error(), cause) {
		g.T.Errorf("logging in with %q: got %v, want %q", overrides, err, cause)
	}
}

func (c client) close() { _ = c.Close(context.Background()) }

func (c client) try(statement string, args ...any) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	_, err := c.Exec(ctx, statement, args...)
	return err
}

func (c client) run(statement string) {
	c.t.Helper()
	must(c.t, c.try(statement))
}

func (c client) wantError(statement, cause string) {
	c.t.Helper()
	if err := c.try(statement); err == nil || !strings.Contains(err.Error(), cause) {
		c.t.Errorf("%s: got %v, want %q", statement, err, cause)
	}
}

func get[T any](c client, expression string) (value T) {
	c.t.Helper()
	must(c.t, c.QueryRow(c.t.Context(), "SELECT "+expression).Scan(&value))
	return value
}

func (c client) want(condition string) {
	c.t.Helper()
	if !get[bool](c, condition) {
		c.t.Errorf("%s is false", condition)
	}
}

// write reconnects as an application would, until 50 more commits are acknowledged.
func (g *group) write() {
	g.T.Helper()
	goal := len(g.Acknowledged) + 50
	g.Eventually("commits to succeed", func() bool {
		c, err := g.connect("")
		if err != nil {
			return false
		}
		defer c.close()
		for len(g.Acknowledged) < goal {
			g.LastRow++
			if c.try(`INSERT INTO ledger VALUES ($1)`, g.LastRow) != nil {
				return false
			}
			g.Acknowledged = append(g.Acknowledged, g.LastRow)
		}
		return true
	})
}

// checkLedger requires every acknowledged row, and no later one.
func (g *group) checkLedger() {
	g.T.Helper()
	c := g.admin()
	defer c.close()
	rows := get[[]int](c, `array_agg(n) FROM ledger`)
	for _, n := range g.Acknowledged {
		if !slices.Contains(rows, n) {
			g.T.Fatalf("row %d was acknowledged and is lost", n)
		}
	}
	if got, want := slices.Max(rows), slices.Max(g.Acknowledged); got != want {
		g.T.Fatalf("the last row is %d, want %d", got, want)
	}
}
