package ovsdb

import (
	"fmt"
	"maps"
	"time"
)

// Op is one operation of a transaction (RFC 7047, section 5.2).
type Op map[string]any

// Condition is a column, a function such as "==" or "includes", and a value.
type Condition [3]any

// Is selects one row, which the server finds without a scan.
func Is(id UUID) Condition { return Condition{"_uuid", "==", id} }

func op(name, table string, where []Condition, more Op) Op {
	o := Op{"op": name, "table": table, "where": append([]Condition{}, where...)}
	maps.Copy(o, more)
	return o
}

// Select reads columns. The server returns rows with the same values only once.
func Select(table string, columns []string, where ...Condition) Op {
	return op("select", table, where, Op{"columns": columns})
}

// Insert adds a row under the given UUID.
func Insert(table string, id UUID, row Row) Op {
	return Op{"op": "insert", "table": table, "uuid": string(id), "row": row}
}

// Update replaces columns.
func Update(table string, row Row, where ...Condition) Op {
	return op("update", table, where, Op{"row": row})
}

// Count returns the number of matching rows in Result.Count. It is an update that changes nothing.
func Count(table string, where ...Condition) Op { return Update(table, Row{}, where...) }

// Mutate changes a column in place. mutator is "insert" or "delete" for a set, or an operator such as "+=".
func Mutate(table, column, mutator string, value any, where ...Condition) Op {
	return op("mutate", table, where, Op{"mutations": [][3]any{{column, mutator, value}}})
}

// Delete removes rows.
func Delete(table string, where ...Condition) Op { return op("delete", table, where, nil) }

// Abort fails the transaction with Aborted.
func Abort() Op { return Op{"op": "abort"} }

// Unchanged fails the transaction with TimedOut unless a Select still returns these rows.
func Unchanged(query Op, rows []Row) Op { return wait(query, "==", rows, 0) }

// Await delays the transaction until a Select returns a row. After the timeout, it fails with TimedOut.
func Await(query Op, timeout time.Duration) Op { return wait(query, "!=", nil, timeout) }

func wait(query Op, until string, rows []Row, timeout time.Duration) Op {
	o := maps.Clone(query)
	maps.Copy(o, Op{"op": "wait", "until": until, "rows": append([]Row{}, rows...), "timeout": timeout.Milliseconds()})
	return o
}

// Result is the outcome of one operation.
type Result struct {
	Rows  []Row `json:"rows"`
	Count int   `json:"count"`
}

// Error is a server's refusal of a request or of an operation. A transaction that returns it has changed nothing.
type Error struct {
	Kind    string `json:"error"`
	Details string `json:"details"`
}

// Some kinds of Error.
const (
	TimedOut            = "timed out"
	Aborted             = "aborted"
	ConstraintViolation = "constraint violation"
	IntegrityViolation  = "referential integrity violation"
)

func (e *Error) Error() string {
	if e.Details == "" {
		return e.Kind
	}
	return fmt.Sprintf("%s: %s", e.Kind, e.Details)
}
