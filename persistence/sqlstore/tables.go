package sqlstore

import (
	"context"
	"database/sql"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Table is one table of the schema.
type Table struct {
	Name string
	// Age is a query for the time of the oldest row by an index; "": it grows with what
	// exists, not with time.
	Age string
	// Due counts the rows from before $1 by an index, for retention.
	Due     string
	IsAudit bool // is kept as long as the audit log
	// IsPassing: who is here now. It means nothing in another store, so no backup has it.
	IsPassing bool
}

// Tables are all of the schema but the migrations' own; a test of persistence/backup compares.
func Tables() []Table {
	return []Table{
		{Name: "meta"}, {Name: "vms"}, {Name: "vm_labels"},
		{Name: "jobs", Age: `select created_at from jobs order by created_at, id limit 1`, Due: `select count(*) from jobs where created_at < $1`},
		{Name: "events", Age: `select time from events order by n limit 1`,
			// As a purge does: positions have no holes, and times go up with them.
			Due: `select coalesce((select pos from events where pos is not null and time >= $1 order by pos limit 1), (select max(pos) from events) + 1, 0)
				- coalesce((select min(pos) from events), 0)`},
		{Name: "audit", Age: `select time from audit order by time, id limit 1`, Due: `select count(*) from audit where time < $1`, IsAudit: true},
		{Name: "audit_unsealed"},
		{Name: "audit_seals", Age: `select at from audit_seals order by at limit 1`, IsAudit: true},
		{Name: "audit_open"}, {Name: "quota_counters"}, {Name: "quota_holds"}, {Name: "capacity"}, {Name: "capacity_claims"},
		{Name: "idempotency"}, {Name: "records"}, {Name: "clusters"}, {Name: "reachability"}, {Name: "observed"}, {Name: "secrets"},
		{Name: "ring_keys"}, {Name: "members", IsPassing: true}, {Name: "policy_hits"}, {Name: "group_members"}, {Name: "network_addresses"},
		{Name: "resources"}, {Name: "edges"}, {Name: "claims"}, {Name: "deliveries"},
		{Name: "usage_open"}, {Name: "usage_intervals", Age: `select end_at from usage_intervals order by end_at limit 1`},
	}
}

// ColumnKind is what a column holds, on every engine.
type ColumnKind string

const (
	ColumnText  ColumnKind = "text"
	ColumnInt   ColumnKind = "int"
	ColumnBytes ColumnKind = "bytes"
)

// Column is one column of a table.
type Column struct {
	Name string     `json:"name"`
	Kind ColumnKind `json:"kind"`
}

// Columns asks a database what a table is made of, by the engine's query with the
// table as its argument; none: there is no such table.
func Columns(ctx context.Context, q Querier, query, table string) ([]Column, error) {
	rows, err := q.Query(ctx, query, table)
	return collect(rows, err, func(rows Rows) (Column, error) {
		var c Column
		var declared string
		err := rows.Scan(&c.Name, &declared)
		switch strings.ToLower(declared) {
		case "text":
			c.Kind = ColumnText
		case "bytea":
			c.Kind = ColumnBytes
		case "bigint", "smallint", "integer":
			c.Kind = ColumnInt
		default:
			return c, hcp.Errorf(hcp.CodeInternal, "unknown_column", "column %s of %s has the unsupported type %s", c.Name, table, declared)
		}
		return c, err
	})
}

// Cells is room for one row: a *string, *sql.Null of int64 or *[]byte a column.
func Cells(columns []Column) []any {
	cells := make([]any, len(columns))
	for i, c := range columns {
		switch c.Kind {
		case ColumnText:
			cells[i] = new(string)
		case ColumnInt:
			cells[i] = new(sql.Null[int64])
		default:
			cells[i] = new([]byte)
		}
	}
	return cells
}

// Names joins the columns for a statement.
func Names(columns []Column) string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.Name
	}
	return strings.Join(names, ", ")
}

// Schema is the newest migration that the database has.
func Schema(ctx context.Context, q Querier) (version int64, err error) {
	err = q.QueryRow(ctx, `select max(version_id) from goose_db_version`).Scan(&version)
	return version, err
}

// GenerationOf is the history that the database belongs to.
func GenerationOf(ctx context.Context, q Querier) (string, error) {
	return meta(ctx, q, metaGeneration)
}
