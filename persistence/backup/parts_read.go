package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Destination says where the annexes and image files of a backup go. Those without a place are only checked.
type Destination struct {
	Host      annex.Host
	Annexes   []annex.Schema
	ImagesDir string
}

// Unpacked is the result of Unpack.
type Unpacked struct {
	Manifest
	// Restored are the annexes that were filled, and Kept those that the store already had.
	Restored, Kept []string
}

// ReadHead describes a backup without checking it.
func ReadHead(path string) (Head, error) {
	r, err := open(path)
	if err != nil {
		return Head{}, err
	}
	return r.Head, r.close()
}

// Unpack restores what a backup has besides the store. It writes while it reads, so Restore must have proved that the
// file is whole.
func Unpack(ctx context.Context, path string, to Destination) (u Unpacked, err error) {
	r, err := open(path)
	if err != nil {
		return u, err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	for _, t := range r.Tables {
		if err := skipRows(ctx, r.rowsOf(t.Name, t)); err != nil {
			return u, err
		}
	}
	if u, err = r.parts(ctx, to); err != nil {
		return u, err
	}
	u.Manifest, err = r.finish()
	return u, err
}

// rowsOf returns the function that reads the rows of a table, and counts them under a name.
func (r *reader) rowsOf(name string, t Table) func() ([]any, error) {
	cells, counted := make([]any, len(t.Columns)), Table{Name: name, Columns: t.Columns}
	return func() ([]any, error) { return r.row(counted, cells) }
}

func skipRows(ctx context.Context, next func() ([]any, error)) error {
	for ctx.Err() == nil {
		if _, err := next(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (r *reader) parts(ctx context.Context, to Destination) (u Unpacked, _ error) {
	if !r.HasParts() {
		return u, nil
	}
	for {
		var p part
		raw, err := r.value()
		if err == nil && raw == nil {
			return u, nil
		} else if err == nil {
			err = json.Unmarshal(raw, &p)
		}
		switch {
		case err != nil:
			return u, damaged("it cannot be read", noEOF(err))
		case p.Annex != "":
			err = r.annex(ctx, p, to, &u)
		default:
			err = r.image(ctx, p, to.ImagesDir)
		}
		if err != nil {
			return u, err
		}
	}
}

func (r *reader) annex(ctx context.Context, p part, to Destination, u *Unpacked) (err error) {
	isForged := func(t Table) bool {
		return !isName(t.Name) || len(t.Columns) == 0 || slices.ContainsFunc(t.Columns, func(c sqlstore.Column) bool { return !isName(c.Name) })
	}
	if !isName(p.Annex) || p.Version < 0 || slices.ContainsFunc(p.Tables, isForged) {
		return damaged(fmt.Sprintf("it contains an unknown database %.40q", p.Annex), nil)
	}
	var restore *annex.Restore
	if i := slices.IndexFunc(to.Annexes, func(s annex.Schema) bool { return s.Name == p.Annex }); i >= 0 {
		if restore, err = annex.BeginRestore(ctx, to.Host, to.Annexes[i], p.Version); err != nil {
			return err
		}
		if restore == nil {
			u.Kept = append(u.Kept, p.Annex)
		} else {
			u.Restored = append(u.Restored, p.Annex)
			defer func() { err = errors.Join(err, restore.Close()) }()
		}
	}
	for _, t := range p.Tables {
		next := r.rowsOf(p.counted(t), t)
		if restore == nil {
			err = skipRows(ctx, next)
		} else {
			err = restore.Fill(t.Name, t.Columns, next)
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// image passes over a file that was already damaged when the backup was created.
func (r *reader) image(ctx context.Context, p part, dir string) (err error) {
	i := slices.IndexFunc(r.Images, func(image Image) bool { return image.Name == p.Image })
	if i < 0 {
		return damaged(fmt.Sprintf("it contains an unknown file %.40q", p.Image), nil)
	}
	if dir == "" {
		err = CopyImage(ctx, io.Discard, &chunkReader{from: r}, r.Images[i])
	} else {
		err = WriteImage(ctx, dir, r.Images[i], &chunkReader{from: r})
	}
	if err == nil {
		r.included = append(r.included, r.Images[i])
	} else if errors.Is(err, ErrImageDamaged) {
		return nil
	}
	return err
}

type chunkReader struct {
	from *reader
	rest []byte
}

func (c *chunkReader) Read(p []byte) (_ int, err error) {
	if len(c.rest) == 0 {
		if c.rest, err = c.from.value(); err != nil {
			return 0, damaged("an image file in it cannot be read", noEOF(err))
		} else if c.rest == nil {
			return 0, io.EOF
		}
	}
	n := copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}
