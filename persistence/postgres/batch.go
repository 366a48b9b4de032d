package postgres

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// batch is a statement with the arguments of each of its uses. Starting a statement costs PostgreSQL more than
// reading or writing a row, so several uses are sent as one statement with an array for each parameter.
type batch struct {
	query string
	uses  [][]any
	// answers has the result of each use of a read.
	answers []*answer
	// changed is told how many rows all uses of a write changed. It may be nil.
	changed func(rows int64)
}

func (b *batch) queue(to *pgx.Batch) {
	query, args := b.query, b.uses[0]
	if len(b.uses) > 1 {
		query, args = b.merged()
	}
	switch q := to.Queue(query, args...); {
	case b.answers != nil:
		q.Query(b.fill)
	case b.changed != nil:
		q.Exec(func(tag pgconn.CommandTag) error { b.changed(tag.RowsAffected()); return nil })
	}
}

// fill gives each use its rows. The last column of a merged read is the index of the use. Its type is text, which
// looks the same in the binary and the text protocol.
func (b *batch) fill(rows pgx.Rows) error {
	var all answer
	err := all.fill(rows)
	for _, row := range all.rows {
		a := b.answers[0]
		if len(b.answers) > 1 {
			use, err := strconv.Atoi(string(row[len(row)-1]))
			if err != nil {
				return err
			}
			a = b.answers[use]
		}
		a.fields, a.rows = all.fields, append(a.rows, row)
	}
	return err
}

// mergedQueries caches the text of merged statements. Only a fixed set of statements is merged.
var mergedQueries sync.Map

func (b *batch) merged() (query string, arrays []any) {
	types := make([]string, len(b.uses[0]))
	arrays = make([]any, len(types))
	for i, first := range b.uses[0] {
		switch first.(type) {
		case string:
			types[i], arrays[i] = "text", column(b.uses, i, func(v any) string { return v.(string) })
		case []byte:
			types[i], arrays[i] = "bytea", column(b.uses, i, func(v any) []byte { return v.([]byte) })
		default:
			types[i], arrays[i] = "bigint", column(b.uses, i, integer)
		}
	}
	cached, ok := mergedQueries.Load(b.query)
	if !ok {
		cached, _ = mergedQueries.LoadOrStore(b.query, mergeQuery(b.query, types))
	}
	return cached.(string), arrays
}

func column[T any](uses [][]any, i int, convert func(any) T) pgtype.FlatArray[T] {
	values := make([]T, len(uses))
	for row, args := range uses {
		values[row] = convert(args[i])
	}
	return values
}

// integer converts an int, an int64 or nil.
func integer(v any) pgtype.Int8 {
	if n, ok := v.(int); ok {
		return pgtype.Int8{Int64: int64(n), Valid: true}
	}
	n, ok := v.(int64)
	return pgtype.Int8{Int64: n, Valid: ok}
}

var parameter = regexp.MustCompile(`\$(\d+)`)

// mergeQuery rewrites a select or an insert of one row so that it runs for each element of its parameters.
func mergeQuery(query string, types []string) string {
	uses := func(array string) string {
		columns := make([]string, len(types))
		for i, t := range types {
			columns[i] = fmt.Sprintf("unnest("+array+") as p%[1]d", i+1, t)
		}
		return "select " + strings.Join(columns, ", ")
	}
	query = parameter.ReplaceAllString(query, "uses.p$1")
	if head, rest, isInsert := strings.Cut(query, "values ("); isInsert {
		row, tail, _ := strings.Cut(rest, ")")
		return head + "select " + row + " from (" + uses("$%d::%s[]") + ") as uses" + tail
	}
	// The subqueries hide the length of the arrays, for each of which PostgreSQL would otherwise plan again.
	// The offset keeps it from turning the lookups into a join, which might scan the table.
	return "select one.*, uses.i::text from (" + uses("(select $%d::%s[])") +
		", generate_series(0, (select cardinality($1::" + types[0] + "[]) - 1)) as i) as uses, " +
		"lateral (" + query + " offset 0) as one"
}

// tableOf returns the table that an insert, update or delete changes.
func tableOf(query string) string {
	for word := range strings.FieldsSeq(query) {
		switch word {
		case "insert", "into", "update", "delete", "from":
		default:
			return word
		}
	}
	return ""
}
