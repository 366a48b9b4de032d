package postgres

import (
	"bytes"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// answer is a result set in memory. It does not depend on its connection.
type answer struct {
	fields []pgconn.FieldDescription
	rows   [][][]byte
}

func (a *answer) fill(rows pgx.Rows) error {
	if err := rows.Err(); err != nil {
		return err // The connection or an earlier statement has failed.
	}
	a.fields = slices.Clone(rows.FieldDescriptions())
	for rows.Next() {
		row := slices.Clone(rows.RawValues())
		for i, value := range row {
			row[i] = bytes.Clone(value)
		}
		a.rows = append(a.rows, row)
	}
	return rows.Err()
}

func (a *answer) read() *readRows { return &readRows{answer: a, at: -1} }

// integers returns the first column.
func (a *answer) integers() (values []int64, err error) {
	values = make([]int64, len(a.rows))
	for r := a.read(); err == nil && r.Next(); {
		err = r.Scan(&values[r.at])
	}
	return values, err
}

// typeMaps are pooled because a map is not safe for concurrent use.
var typeMaps = sync.Pool{New: func() any { return pgtype.NewMap() }}

// readRows iterates over an answer.
type readRows struct {
	*answer
	at int
}

func (r *readRows) Next() bool   { r.at++; return r.at < len(r.rows) }
func (r *readRows) Err() error   { return nil }
func (r *readRows) Close() error { return nil }

func (r *readRows) Scan(dest ...any) error {
	types := typeMaps.Get().(*pgtype.Map)
	defer typeMaps.Put(types)
	var n int64
	for i, d := range dest {
		b, isBool := d.(*bool)
		if isBool {
			d = &n
		}
		if err := types.Scan(r.fields[i].DataTypeOID, r.fields[i].Format, r.rows[r.at][i], d); err != nil {
			return engineError(err)
		}
		if isBool {
			*b = n != 0
		}
	}
	return nil
}
