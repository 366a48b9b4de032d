package backup_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
)

var notes = annex.Schema{Name: "notes", Migrations: [][]string{{`create table notes (n bigint primary key, body text not null)`}}}

func openNotes(s persistence.Store, schema annex.Schema) *annex.DB {
	newID := func() string { return ident.Random().New("annex") }
	return annex.New(annex.Config{Store: s, Name: schema.Name, Migrations: schema.Migrations, NewID: newID})
}

func writeNotes(t *testing.T, db *annex.DB, from, to int) {
	t.Helper()
	const insert = `insert into notes (n, body) with recursive c(n) as (select %d union all select n + 1 from c where n < %d)
		select n, 'é '' 世界 ' || n from c`
	err := db.Write(t.Context(), annex.Job{Run: func(ctx context.Context, q annex.Querier) error {
		_, err := q.Exec(ctx, fmt.Sprintf(insert, from, to))
		return err
	}})
	if err != nil {
		t.Fatal(err)
	}
}

func countNotes(t *testing.T, db *annex.DB) (n int64) {
	t.Helper()
	err := db.Read(t.Context(), func(q annex.Querier) error {
		return q.QueryRow(t.Context(), `select count(*) from notes where body = 'é '' 世界 ' || n`).Scan(&n)
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func createWith(t *testing.T, from place, with backup.Contents) (string, backup.Manifest) {
	t.Helper()
	source, path := from.source(t), filepath.Join(t.TempDir(), "b")
	defer closed(t, source)
	return path, made[backup.Manifest](t)(backup.Create(t.Context(), source, path, "1.2.3", clock.Real().Now(), with))
}

func TestAnAnnexIsRestoredIntoTheOtherEngineOnlyWhereItIsMissing(t *testing.T) {
	const rows = 4200 // more than one transaction of a restore takes
	for fromEngine, toEngine := range map[string]string{"sqlite": "postgres", "postgres": "sqlite"} {
		t.Run(fromEngine, func(t *testing.T) {
			t.Parallel()
			from, to, with := engines[fromEngine](t), engines[toEngine](t), backup.Contents{Annexes: []annex.Schema{notes}}
			original := from.open(t)
			defer closed(t, original)
			if _, m := createWith(t, from, with); m.Format != 1 {
				t.Errorf("a backup of only the store has format %d, which the previous release cannot restore", m.Format)
			}
			db := openNotes(original, notes)
			defer closed(t, db)
			writeNotes(t, db, 1, rows)
			mark := made[annex.Mark](t)(db.Advance(t.Context()))
			path, _ := createWith(t, from, with)

			made[string](t)(restore(t, path, to, false))
			restored := to.open(t)
			defer closed(t, restored)
			later := annex.Schema{Name: notes.Name, Migrations: append(slices.Clone(notes.Migrations), []string{`alter table notes add more text`})}
			destination := backup.Destination{Host: restored.(annex.Host), Annexes: []annex.Schema{later}}
			closed(t, made[*annex.Restore](t)(annex.BeginRestore(t.Context(), destination.Host, later, 1))) // as if it was killed
			if u := made[backup.Unpacked](t)(backup.Unpack(t.Context(), path, destination)); len(u.Restored) != 1 {
				t.Fatalf("the annex was not restored: %+v", u)
			}
			copied := openNotes(restored, later)
			if n, got := countNotes(t, copied), made[annex.Mark](t)(copied.Mark(t.Context())); n != rows || got != mark {
				t.Errorf("the copy has %d rows and the mark %v, want %d and %v", n, got, rows, mark)
			}
			writeNotes(t, copied, rows+1, rows+1)
			u := made[backup.Unpacked](t)(backup.Unpack(t.Context(), path, destination))
			if n := countNotes(t, copied); len(u.Kept) != 1 || n != rows+1 {
				t.Errorf("a second restore has left %d rows, and kept %v", n, u.Kept)
			}
			closed(t, copied)
		})
	}
}

func addImage(t *testing.T, s persistence.Store, dir, recorded, actual string) hcp.ImageID {
	t.Helper()
	i := hcp.Image{
		ID: hcp.ImageID(ident.Random().New(hcp.KindImage)), State: hcp.ImageActive, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(recorded))),
		File: &hcp.ImageFile{Node: "n1", Size: int64(len(recorded))},
	}
	record := persistence.Record{Kind: persistence.RecordImage, ID: string(i.ID), Body: made[[]byte](t)(json.Marshal(i))}
	err := s.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
	if actual != "" {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, string(i.ID)), []byte(actual), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return i.ID
}

func TestOnlyIntactImageFilesAreRestored(t *testing.T) {
	everyEngine(t, func(t *testing.T, at func(*testing.T) place) {
		from, dir, into := at(t), t.TempDir(), filepath.Join(t.TempDir(), "images")
		s := from.open(t)
		defer closed(t, s)
		disk := strings.Repeat("disk", 50_000) + strings.Repeat("\x00", 100_000)
		damaged, intact := addImage(t, s, dir, "right", "wrong"), addImage(t, s, dir, disk, disk)
		addImage(t, s, dir, "on another node", "")

		path, m := createWith(t, from, backup.Contents{ImagesDir: dir})
		if len(m.Images) != 3 || len(m.Included) != 1 || m.Included[0].Image != intact {
			t.Fatalf("the backup lists %v and includes %v", m.Images, m.Included)
		}
		made[string](t)(restore(t, path, at(t), false))
		made[backup.Unpacked](t)(backup.Unpack(t.Context(), path, backup.Destination{ImagesDir: into}))
		if got := made[[]byte](t)(os.ReadFile(filepath.Join(into, string(intact)))); string(got) != disk {
			t.Errorf("the restored file has %d other bytes", len(got))
		}
		if files := made[[]fs.DirEntry](t)(os.ReadDir(into)); len(files) != 1 {
			t.Errorf("the damaged file of %s has left something: %v", damaged, files)
		}
	})
}
