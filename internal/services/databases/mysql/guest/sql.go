package guest

import (
	"context"
	"database/sql"
	"net"
	"slices"
	"strconv"

	driver "github.com/go-sql-driver/mysql"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// row has the values of the columns as texts. NULL is empty.
type row map[string]string

func (r row) number(column string) int64 {
	n, _ := strconv.ParseInt(r[column], 10, 64)
	return n
}

// open does not connect yet.
func open(network, address, user string, adjust ...func(*driver.Config)) *sql.DB {
	config := driver.NewConfig()
	config.Net, config.Addr, config.User = network, address, user
	config.InterpolateParams = true // Most administrative statements cannot be prepared.
	config.Logger = &driver.NopLogger{}
	for _, change := range adjust {
		change(config)
	}
	connector, _ := driver.NewConnector(config) // Only settings that are not used here can be invalid.
	return sql.OpenDB(connector)
}

// withoutTimeLimit exempts the agent from a tenant's parameter.
func withoutTimeLimit(c *driver.Config) { c.Params = map[string]string{"max_execution_time": "0"} }

// openPeer uses the account for replication.
func (e *engine) openPeer(s *member.Spec, name string) *sql.DB {
	var address string
	if i := slices.IndexFunc(s.Peers, func(p protocol.Peer) bool { return p.Name == name }); i >= 0 {
		address = s.Peers[i].Address
	}
	return open("tcp", net.JoinHostPort(address, serverPort), peerUser, withoutTimeLimit, func(c *driver.Config) {
		c.DialFunc, c.TLS = e.dial, s.ClientTLS.Clone()
	})
}

func query(ctx context.Context, db *sql.DB, statement string, args ...any) ([]row, error) {
	rows, err := db.QueryContext(ctx, statement, args...)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	var all []row
	values, targets := make([]sql.NullString, len(columns)), make([]any, len(columns))
	for i := range values {
		targets[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return nil, err
		}
		r := row{}
		for i, column := range columns {
			r[column] = values[i].String
		}
		all = append(all, r)
	}
	return all, rows.Err()
}

// queryRow returns nil if there is no row.
func queryRow(ctx context.Context, db *sql.DB, statement string, args ...any) (row, error) {
	rows, err := query(ctx, db, statement, args...)
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0], err
}

// queryGTIDs reads a global variable.
func queryGTIDs(ctx context.Context, db *sql.DB, variable string) (gtidSet, error) {
	r, err := queryRow(ctx, db, "SELECT @@global."+variable+" AS gtids")
	if err != nil {
		return nil, err
	}
	return parseGTIDs(r["gtids"])
}

// execute stops at the first error.
func execute(ctx context.Context, db *sql.DB, statements ...string) error {
	for _, statement := range statements {
		if _, err := db.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}
