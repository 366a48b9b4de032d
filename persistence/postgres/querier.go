package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// session is what pgx offers on a connection and in a transaction.
type session interface {
	Exec(ctx context.Context, query string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, query string, args ...any) (pgx.Rows, error)
}

// querier is a session in the words of sqlstore.
type querier struct{ s session }

var _ sqlstore.Querier = querier{}

func (q querier) Exec(ctx context.Context, query string, args ...any) (int64, error) {
	tag, err := q.s.Exec(ctx, query, plain(args)...)
	return tag.RowsAffected(), engineError(err)
}

func (q querier) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	rows, err := q.s.Query(ctx, query, plain(args)...)
	if err != nil {
		return nil, engineError(err)
	}
	return &resultRows{rows: rows}, nil
}

func (q querier) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	rows, err := q.Query(ctx, query, args...)
	return oneRow{rows, err}
}

type oneRow struct {
	rows sqlstore.Rows
	err  error
}

func (r oneRow) Scan(dest ...any) error {
	if r.err != nil {
		return r.err
	}
	defer r.rows.Close()
	if !r.rows.Next() {
		if err := r.rows.Err(); err != nil {
			return err
		}
		return sqlstore.ErrNoRows
	}
	if err := r.rows.Scan(dest...); err != nil {
		return err
	}
	for r.rows.Next() {
	} // an error may come after the row
	return r.rows.Err()
}

type resultRows struct {
	rows pgx.Rows
	dest []any
	ints []int64
}

func (r *resultRows) Next() bool   { return r.rows.Next() }
func (r *resultRows) Err() error   { return engineError(r.rows.Err()) }
func (r *resultRows) Close() error { r.rows.Close(); return nil }

// Scan reads a *bool from a number: the schema has no booleans.
func (r *resultRows) Scan(dest ...any) error {
	r.dest = append(r.dest[:0], dest...)
	if len(r.ints) < len(dest) {
		r.ints = make([]int64, len(dest))
	}
	for i, d := range dest {
		if _, isBool := d.(*bool); isBool {
			r.dest[i] = &r.ints[i]
		}
	}
	if err := r.rows.Scan(r.dest...); err != nil {
		return engineError(err)
	}
	for i, d := range dest {
		if b, isBool := d.(*bool); isBool {
			*b = r.ints[i] != 0
		}
	}
	return nil
}

// plain turns arguments into what every codec takes.
func plain(args []any) []any {
	out := make([]any, len(args))
	for i, a := range args {
		out[i] = a
		switch v := a.(type) {
		case nil, int64, int, []byte, []int64, []string, sql.Null[int64]:
			continue
		case string:
			if s := storable(v); len(s) != len(v) {
				out[i] = s
			}
			continue
		}
		v := reflect.ValueOf(a)
		switch v.Kind() {
		case reflect.String:
			out[i] = storable(v.String())
		case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
			out[i] = v.Int()
		}
	}
	return out
}

// storable writes out, byte by byte, what PostgreSQL's texts cannot hold: NUL and
// broken UTF-8. It is the same for what is written and what is looked for, so that
// no rubbish in a request is an error of the store.
func storable(s string) string {
	if utf8.ValidString(s) && strings.IndexByte(s, 0) < 0 {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		if r == 0 || r == utf8.RuneError && size == 1 {
			fmt.Fprintf(&b, "\uFFFD%02x", s[i])
		} else {
			b.WriteString(s[i : i+size])
		}
		i += size
	}
	return b.String()
}

// isCut tells the ends of a connection that are no net.Error.
func isCut(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, pgconn.ErrConnClosed)
}
