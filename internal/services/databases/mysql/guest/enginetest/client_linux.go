package enginetest

import (
	"context"
	"database/sql"
	"fmt"

	driver "github.com/go-sql-driver/mysql"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
)

// Session is one connection, which is never opened again.
type Session struct {
	*sql.Conn
	pool *sql.DB
}

// Connect logs in with go-sql-driver/mysql.
func Connect(ctx context.Context, l membertest.Login) (membertest.Client, error) {
	config := driver.NewConfig()
	config.Net, config.Addr, config.DBName = "tcp", fmt.Sprint(l.Host, ":", mysql.Port), contract.DefaultDatabase
	config.User, config.Passwd, config.TLS, config.DialFunc, config.Logger = l.User, l.Password, l.TLS, l.Dial, &driver.NopLogger{}
	connector, err := driver.NewConnector(config)
	if err != nil {
		return nil, err
	}
	s := Session{pool: sql.OpenDB(connector)}
	if s.Conn, err = s.pool.Conn(ctx); err != nil {
		_ = s.pool.Close()
		return nil, err
	}
	return s, nil
}

// Exec discards the result.
func (s Session) Exec(ctx context.Context, statement string, args ...any) error {
	_, err := s.ExecContext(ctx, statement, args...)
	return err
}

// Prepare implements membertest.Client.
func (s Session) Prepare(ctx context.Context) error {
	return s.Exec(ctx, "CREATE TABLE IF NOT EXISTS ledger (n int PRIMARY KEY)")
}

// Insert implements membertest.Client.
func (s Session) Insert(ctx context.Context, n int) error {
	return s.Exec(ctx, "INSERT INTO ledger VALUES (?)", n)
}

// Rows implements membertest.Client.
func (s Session) Rows(ctx context.Context) (all []int, _ error) {
	rows, err := s.QueryContext(ctx, "SELECT n FROM ledger")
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

// Close implements membertest.Client.
func (s Session) Close() {
	_ = s.Conn.Close()
	_ = s.pool.Close()
}
