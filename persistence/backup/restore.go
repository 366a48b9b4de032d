package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/migrations"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Restore fills the stage with the backup at path and proves that the file is whole.
// What was filled is marked as a restored store, on which HCP only observes; Fresh,
// Freeze and Now of opening are the caller's.
func Restore(ctx context.Context, path string, into Stage, opening sqlstore.Opening) (m Manifest, err error) {
	r, err := open(path)
	if err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	newest, err := migrations.Newest()
	if err != nil {
		return m, err
	}
	if r.Schema > newest {
		return m, hcp.Errorf(hcp.CodeUnavailable, "schema_newer", "the backup was created by a newer release, %s (schema %d; this release supports %d)", r.Release, r.Schema, newest).
			WithHint("use that release or a newer one")
	}
	err = into.Fill(ctx, r.Schema, func(f Filler) error {
		for _, t := range r.Tables {
			if err := r.fill(ctx, f, t); err != nil {
				return err
			}
		}
		if _, err := r.parts(ctx, Destination{}); err != nil {
			return err
		}
		if m, err = r.finish(); err != nil {
			return err
		}
		// It differs from every identity that an engine gives.
		opening.Identity, opening.IsStoreOnly = "restored", true
		opening.Restored = "the database was restored from the backup of " + r.TakenAt.Format("2006-01-02 15:04:05 MST")
		return sqlstore.SettleGeneration(ctx, f, opening)
	})
	return m, err
}

func (r *reader) fill(ctx context.Context, f Filler, t Table) error {
	isKnown := func(known sqlstore.Table) bool { return known.Name == t.Name && !known.IsPassing }
	if !slices.ContainsFunc(sqlstore.Tables(), isKnown) || slices.ContainsFunc(t.Columns, func(c sqlstore.Column) bool { return !isName(c.Name) }) {
		return damaged(fmt.Sprintf("it contains an unknown table %.40q", t.Name), nil)
	}
	// The migrations put rows into tables that are empty.
	if _, err := f.Exec(ctx, `delete from `+t.Name); err != nil {
		return err
	}
	return f.Insert(ctx, t.Name, t.Columns, r.rowsOf(t.Name, t))
}

// isName keeps what a forged backup says out of statements.
func isName(s string) bool {
	return s != "" && !slices.ContainsFunc([]rune(s), func(c rune) bool { return c != '_' && (c < 'a' || c > 'z') && (c < '0' || c > '9') })
}
