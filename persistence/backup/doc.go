// Package backup copies a store into one file and back, whichever engine it is on. It
// may not know an engine: one hands it a Source to read from and a Stage to fill.
//
// The file is one zstd frame (so that zstdcat shows what is in it), followed by a frame
// that zstd skips, with the SHA-256 of all before it. Inside stand a head that describes
// the tables, their rows, and how many there were. Values are what the schema holds, byte
// for byte, and not pages of an engine: a backup of SQLite fills PostgreSQL, and one of an
// older release is brought up to date by the migrations behind it. In format 2, annexes
// and image files stand between the rows and their counts.
//
// Start reading at Create, then Restore.
package backup

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Source is a store to copy, also one that a running hcpd has.
type Source interface {
	// Snapshot shows one moment for as long as fn runs, without holding up who writes.
	Snapshot(ctx context.Context, fn func(sqlstore.Querier) error) error
	// ColumnsQuery lists name and type of the columns of the table $1.
	ColumnsQuery() string
	// TablesQuery lists the names of all tables.
	TablesQuery() string
	HasAnnex(ctx context.Context, name string) (bool, error)
	// SnapshotAnnex is Snapshot for an annex that exists.
	SnapshotAnnex(ctx context.Context, name string, fn func(sqlstore.Querier) error) error
	Engine() string
	Close() error
}

// Stage is a place beside a store where its successor is made. Whoever makes one says
// whether a store that is there may be replaced; if not, it is refused with reason
// store_not_empty.
type Stage interface {
	// Fill makes the schema of that version and runs fn in one transaction.
	Fill(ctx context.Context, schema int64, fn func(Filler) error) error
	// Open opens what was filled, brought up to date.
	Open(ctx context.Context) (persistence.Store, error)
	// Swap puts what was filled, closed again, in the place of the store, in one moment
	// that a crash cannot split. What was there is kept where aside says, "": nothing
	// was. A store that a running hcpd has is refused.
	Swap(ctx context.Context, now time.Time) (aside string, err error)
	// Close removes what was not swapped.
	Close() error
}

// Filler writes rows into a stage.
type Filler interface {
	sqlstore.Querier
	// Insert appends rows until next returns io.EOF.
	Insert(ctx context.Context, table string, columns []sqlstore.Column, next func() ([]any, error)) error
}

// Head describes a backup.
type Head struct {
	Format     int       `json:"format"`
	Release    string    `json:"release"` // of HCP that made it
	Engine     string    `json:"engine"`
	Schema     int64     `json:"schema"`
	Generation string    `json:"generation"`
	Position   int64     `json:"position"` // of the last event
	TakenAt    time.Time `json:"taken_at"`
	Tables     []Table   `json:"tables"`
	// Images are the files that the store refers to, whether the backup includes them or not.
	Images []Image `json:"images,omitempty"`
}

// HasParts reports whether the backup can have annexes or image files.
func (h Head) HasParts() bool { return h.Format >= formatWithParts }

// Table is one table in a backup, in the order of its rows.
type Table struct {
	Name    string            `json:"name"`
	Columns []sqlstore.Column `json:"columns"`
}

// Manifest is what is known of a backup that was written, or read, to its end.
type Manifest struct {
	Head
	Rows   map[string]int64 `json:"rows"`
	SHA256 string           `json:"sha256"`
	Bytes  int64            `json:"bytes"`
	// Included are those of Images that the backup has intact.
	Included []Image `json:"included,omitempty"`
}

// Total counts the rows of all tables.
func (m Manifest) Total() (n int64) {
	for _, rows := range m.Rows {
		n += rows
	}
	return n
}

func unreadableImage(dir string, err error) error {
	return hcp.Errorf(hcp.CodeUnavailable, "unreadable", "an image file in %s cannot be read", dir).
		WithHint("run the command as the user of hcpd, or leave the files out with --without-images").WithCause(err)
}

func damaged(text string, err error) *hcp.Error {
	return hcp.Errorf(hcp.CodeVerificationFailed, "backup_damaged", "the backup is corrupt: %s", text).
		WithHint("use another copy of it, or an earlier backup").WithCause(err)
}
