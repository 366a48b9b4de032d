package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Contents says what a backup has besides the store.
type Contents struct {
	Annexes []annex.Schema
	// ImagesDir has the image files to include. If it is empty, the backup only lists them.
	ImagesDir string
}

// part precedes an annex, whose tables follow as those of the store do, or an image file, which follows in chunks.
// An absent value ends the chunks, and another one the parts.
type part struct {
	Annex   string  `json:"annex,omitempty"`
	Version int     `json:"version,omitempty"`
	Tables  []Table `json:"tables,omitempty"`

	Image string `json:"image,omitempty"` // the name of one of Head.Images
}

const chunkSize = 1 << 16

// counted names a table of an annex in Manifest.Rows.
func (p part) counted(t Table) string { return p.Annex + "." + t.Name }

// existing returns the contents without the annexes that no node has used yet.
func (c Contents) existing(ctx context.Context, from Source) (Contents, error) {
	found := Contents{ImagesDir: c.ImagesDir}
	for _, schema := range c.Annexes {
		exists, err := from.HasAnnex(ctx, schema.Name)
		if err != nil {
			return found, err
		}
		if exists {
			found.Annexes = append(found.Annexes, schema)
		}
	}
	return found, nil
}

// formatOf is the oldest format that can hold the contents, so that the previous release can restore a backup from
// before an upgrade.
func (c Contents) formatOf(head Head) int {
	if len(c.Annexes) > 0 || c.ImagesDir != "" && len(head.Images) > 0 {
		return formatWithParts
	}
	return formatOfStore
}

// parts reads each annex after the store, so that it is never older than the store remembers.
func (w *writer) parts(ctx context.Context, from Source, with Contents, m *Manifest) error {
	for _, schema := range with.Annexes {
		err := from.SnapshotAnnex(ctx, schema.Name, func(q sqlstore.Querier) error { return w.annex(ctx, q, from, schema.Name, m) })
		if err != nil {
			return err
		}
	}
	if with.ImagesDir == "" {
		return w.bytes(nil)
	}
	for _, image := range m.Images {
		err := w.image(ctx, with.ImagesDir, image)
		if err == nil {
			m.Included = append(m.Included, image)
		} else if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrImageDamaged) {
			return err
		}
	}
	return w.bytes(nil)
}

func (w *writer) annex(ctx context.Context, q sqlstore.Querier, from Source, name string, m *Manifest) error {
	names, err := tableNames(ctx, q, from.TablesQuery())
	if err != nil || !slices.Contains(names, annex.IdentityTable) { // An operator may have created the empty schema.
		return err
	}
	p := part{Annex: name}
	if err := q.QueryRow(ctx, `select version from `+annex.IdentityTable).Scan(&p.Version); err != nil {
		return err
	}
	names = append(slices.DeleteFunc(names, func(n string) bool { return n == annex.IdentityTable }), annex.IdentityTable)
	for _, table := range names {
		columns, err := sqlstore.Columns(ctx, q, from.ColumnsQuery(), table)
		if err != nil {
			return err
		}
		p.Tables = append(p.Tables, Table{Name: table, Columns: columns})
	}
	if err := w.object(p); err != nil {
		return err
	}
	for _, t := range p.Tables {
		if m.Rows[p.counted(t)], err = w.table(ctx, q, t); err != nil {
			return err
		}
	}
	return nil
}

func tableNames(ctx context.Context, q sqlstore.Querier, query string) (names []string, err error) {
	rows, err := q.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var name string
		if err := rows.Scan(&name); err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, rows.Err()
}

// image leaves a damaged file in the backup, where its checksum rules it out.
func (w *writer) image(ctx context.Context, dir string, image Image) error {
	f, err := os.Open(filepath.Join(dir, image.Name))
	if errors.Is(err, fs.ErrNotExist) {
		return err
	} else if err != nil {
		return unreadableImage(dir, err)
	}
	defer func() { _ = f.Close() }()
	if err := w.object(part{Image: image.Name}); err != nil {
		return err
	}
	copied := CopyImage(ctx, chunkWriter{w}, f, image)
	if err := w.bytes(nil); err != nil {
		return err
	}
	if _, isOfFile := errors.AsType[*fs.PathError](copied); isOfFile {
		return unreadableImage(dir, copied)
	}
	return copied
}

type chunkWriter struct{ to *writer }

func (c chunkWriter) Write(p []byte) (int, error) { return len(p), c.to.bytes(p) }
