package annex

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Schema describes an annex that belongs in HCP's backups.
type Schema struct {
	Name string
	// Migrations are as in Config.
	Migrations [][]string
}

// IdentityTable has the annex's ID, version and mark. A restore fills it last.
const IdentityTable = "annex"

// unfinishedID is the ID of an annex until its restore is complete.
const unfinishedID = "restoring"

// The limits of one statement and of one transaction of a restore.
const (
	rowsPerStatement = 32
	rowsPerBatch     = 4096
	bytesPerBatch    = 8 << 20
)

// Restore fills an annex that no process has open.
type Restore struct{ backend Backend }

// BeginRestore creates an annex with that version of its schema. It returns nil if the store already has the annex, whose
// data is then newer than any backup. It takes over one that an interrupted restore has left.
func BeginRestore(ctx context.Context, host Host, schema Schema, version int) (*Restore, error) {
	if version > len(schema.Migrations) {
		return nil, errNewer(schema.Name)
	}
	backend, err := host.OpenAnnex(ctx, schema.Name)
	if err != nil {
		return nil, err
	}
	isUnused := false
	err = backend.Transact([]string{"schema"}, func(ctx context.Context, q Querier) error {
		if err := identify(ctx, q, unfinishedID); err != nil {
			return err
		}
		var m Mark
		err := q.QueryRow(ctx, `select id, marks from annex`).Scan(&m.ID, &m.Count)
		isUnused = m == Mark{ID: unfinishedID}
		if err != nil || !isUnused {
			return err
		}
		return migrate(ctx, q, schema.Name, schema.Migrations[:version])
	})
	if err != nil || !isUnused {
		return nil, errors.Join(err, backend.Close())
	}
	return &Restore{backend}, nil
}

// Fill replaces the rows of a table with those that next returns before io.EOF. The caller has checked the names.
func (r *Restore) Fill(table string, columns []sqlstore.Column, next func() ([]any, error)) error {
	for isFirst, isLast := true, false; !isLast; isFirst = false {
		values, err := readBatch(next)
		isLast = errors.Is(err, io.EOF)
		if err != nil && !isLast {
			return err
		}
		err = r.backend.Transact([]string{"schema"}, func(ctx context.Context, q Querier) error {
			if isFirst {
				if _, err := q.Exec(ctx, `delete from `+table); err != nil {
					return err
				}
			}
			return insert(ctx, q, table, columns, values)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Close ends the restore, whether it is complete or not.
func (r *Restore) Close() error { return r.backend.Close() }

// readBatch returns the values of several rows, one row after the other.
func readBatch(next func() ([]any, error)) (values []any, _ error) {
	for rows, size := 0, 0; rows < rowsPerBatch && size < bytesPerBatch; rows++ {
		row, err := next()
		if err != nil {
			return values, err
		}
		for _, value := range row {
			text, _ := value.(string)
			size += len(text)
		}
		values = append(values, row...)
	}
	return values, nil
}

func insert(ctx context.Context, q Querier, table string, columns []sqlstore.Column, values []any) error {
	width := len(columns)
	for len(values) > 0 {
		n := min(len(values), rowsPerStatement*width)
		var places strings.Builder
		for i := range n {
			if i > 0 && i%width == 0 {
				places.WriteString("), (")
			} else if i > 0 {
				places.WriteString(", ")
			}
			places.WriteString("$" + strconv.Itoa(i+1))
		}
		statement := fmt.Sprintf(`insert into %s (%s) values (%s)`, table, sqlstore.Names(columns), places.String())
		if _, err := q.Exec(ctx, statement, values[:n]...); err != nil {
			return err
		}
		values = values[n:]
	}
	return nil
}
