//go:build linux

package enginetest_test

import (
	"context"
	"database/sql"
	"fmt"

	driver "github.com/go-sql-driver/mysql"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
)

// session is one connection, which is never opened again.
type session struct {
	pool *sql.DB
	conn *sql.Conn
}

func connect(ctx context.Context, l membertest.Login) (membertest.Client, error) {
	config := driver.NewConfig()
	config.Net, config.Addr, config.DBName = "tcp", fmt.Sprint(l.Host, ":", mysql.Port), contract.DefaultDatabase
	config.User, config.Passwd, config.TLS, config.DialFunc, config.Logger = l.User, l.Password, l.TLS, l.Dial, &driver.NopLogger{}
	connector, err := driver.NewConnector(config)
	if err != nil {
		return nil, err
	}
	s := session{pool: sql.OpenDB(connector)}
	if s.conn, err = s.pool.Conn(ctx); err != nil {
		_ = s.pool.Close()
		return nil, err
	}
	return s, nil
}

func (s session) exec(ctx context.Context, statement string, args ...any) error {
	_, err := s.conn.ExecContext(ctx, statement, args...)
	return err
}

func (s session) Prepare(ctx context.Context) error {
	return s.exec(ctx, "CREATE TABLE IF NOT EXISTS ledger (n int PRIMARY KEY)")
}

func (s session) Insert(ctx context.Context, n int) error {
	return s.exec(ctx, "INSERT INTO ledger VALUES (?)", n)
}

func (s session) Rows(ctx context.Context) (all []int, _ error) {
	rows, err := s.conn.QueryContext(ctx, "SELECT n FROM ledger")
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		all = append(all, 0)
		if err := rows.Scan(&all[len(all)-1]); err != nil {
			return nil, err
		}
	}
	return all, rows.Err()
}

func (s session) Close() {
	_ = s.conn.Close()
	_ = s.pool.Close()
}

// try runs statements in one session of admin, up to the first error.
func try(g *membertest.Group, statements ...string) error {
	return g.As(membertest.Login{}, func(c membertest.Client, ctx context.Context) error {
		for _, statement := range statements {
			if err := c.(session).exec(ctx, statement); err != nil {
				return fmt.Errorf("%s: %w", statement, err)
			}
		}
		return nil
	})
}

func run(g *membertest.Group, statements ...string) {
	g.T.Helper()
	membertest.Must(g.T, try(g, statements...))
}

// value returns the result of a query, or its error as a text.
func value(g *membertest.Group, query string) (result string) {
	err := g.As(membertest.Login{}, func(c membertest.Client, ctx context.Context) error {
		return c.(session).conn.QueryRowContext(ctx, query).Scan(&result)
	})
	if err != nil {
		return err.Error()
	}
	return result
}

func wantValue(g *membertest.Group, query, want string) {
	g.T.Helper()
	if got := value(g, query); got != want {
		g.T.Errorf("%s gives %q, want %q", query, got, want)
	}
}
