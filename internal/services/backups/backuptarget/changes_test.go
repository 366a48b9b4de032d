package backuptarget

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// changing is a small disk with its latest backup.
type changing struct {
	t       *testing.T
	r       resticRepository
	content []byte
	dirty   []drivers.DiskRange
	latest  hcp.BackupDisk
}

// newChanging stores a disk whose second quarter has zeros.
func newChanging(t *testing.T, r resticRepository) *changing {
	c := &changing{t: t, r: r, content: random(24)}
	clear(c.content[6<<20 : 12<<20])
	whole := c.stream()
	whole.Changes = nil
	must(t, c.save("first", whole))
	return c
}

func (c *changing) change(offset int, data []byte) {
	c.dirty = append(c.dirty, drivers.DiskRange{Offset: int64(offset), Length: int64(copy(c.content[offset:], data))})
}

func (c *changing) stream() diskcopy.Stream {
	return diskcopy.Stream{Size: int64(len(c.content)), Since: c.latest.Point,
		Send: func(w io.Writer) error {
			_, err := w.Write(c.content)
			return err
		},
		Changes: func(visit func(int64, []byte) error) error {
			for _, r := range c.dirty {
				if err := visit(r.Offset, c.content[r.Offset:][:r.Length]); err != nil {
					return err
				}
			}
			return nil
		}}
}

func (c *changing) save(backup string, content diskcopy.Stream) error {
	disk := hcp.BackupDisk{Name: "boot", Point: "at-" + backup, Parent: hcp.BackupParent{Snapshot: c.latest.Snapshot, Point: c.latest.Point}}
	saved, err := saveDisk(c.t.Context(), c.r, hcp.Backup{ID: backup}, disk, content)
	if err == nil {
		c.latest, c.dirty = saved, nil
	}
	return err
}

func (c *changing) isRestored() {
	c.t.Helper()
	var read bytes.Buffer
	_, err := c.r.restic.Dump(c.t.Context(), c.latest.Snapshot, diskFile, &read)
	if must(c.t, err); !bytes.Equal(read.Bytes(), c.content) {
		c.t.Fatal("restic restores another content")
	}
}

// storesChanges leaves the repository as it found it.
func storesChanges(t *testing.T, r resticRepository) {
	c := newChanging(t, r)
	c.change(0, []byte("start"))
	c.change(2<<20+rand.N(1<<20), make([]byte, 2<<20))
	c.change(8<<20+rand.N(1<<20), random(1))
	c.change(len(c.content)-3, []byte("end"))
	must(t, c.save("second", c.stream()))
	if c.latest.ReadBytes != 3<<20+8 || c.latest.AddedBytes < 1<<20 {
		t.Errorf("the changes are stored as %+v", c.latest)
	}
	var zeros int64
	for _, hole := range r.Holes(t.Context(), c.latest) {
		if slices.Max(c.content[hole.Offset:][:hole.Length]) != 0 {
			t.Errorf("the hole %+v has data", hole)
		}
		zeros += hole.Length
	}
	if zeros < 3<<20 {
		t.Errorf("the holes have only %d bytes", zeros)
	}
	must(t, r.Forget(t.Context(), "first"))
	must(t, r.Check(t.Context()))
	c.isRestored()
	must(t, r.Forget(t.Context(), "second"))
}

func folderRepository(t *testing.T) resticRepository {
	t.Parallel()
	_, r := open(t, FolderDriver(), backend.Config{Endpoint: t.TempDir()})
	must(t, r.Create(t.Context()))
	return r
}

func TestABackupOfChangesOutlivesItsParent(t *testing.T) { storesChanges(t, folderRepository(t)) }

func TestChangesNeedAWholeParent(t *testing.T) {
	c := newChanging(t, folderRepository(t))
	isRead := func(when string, want int) {
		t.Helper()
		if must(t, c.save(when, c.stream())); c.latest.ReadBytes != int64(want) {
			t.Fatalf("%s: %d bytes were read instead of %d", when, c.latest.ReadBytes, want)
		}
	}
	onlyChanges := func() diskcopy.Stream {
		content := c.stream()
		content.Send = nil
		return content
	}
	isRead("unchanged", 0)
	for range 5 {
		read := 0
		for at := rand.N(1 << 20); at < len(c.content)-4<<20; at += rand.N(4 << 20) {
			data := [][]byte{random(1)[:1+rand.N(1<<20)], make([]byte, 1+rand.N(3<<20)), random(3)}[rand.N(3)]
			c.change(at, data)
			at, read = at+len(data), read+len(data)
		}
		isRead("random", read)
		c.isRestored()
	}
	must(t, c.r.Check(t.Context()))

	t.Log("A source that breaks off leaves no snapshot, and holds the lock until then.")
	broken, failure := onlyChanges(), hcp.Errorf(hcp.CodeUnavailable, "broken", "it broke off")
	locks := filepath.Join(c.r.restic.Location, "locks", "*")
	broken.Changes = func(visit func(int64, []byte) error) error {
		if held, _ := filepath.Glob(locks); len(held) != 1 {
			t.Errorf("the repository has the locks %v", held)
		}
		return errors.Join(visit(0, random(20)), failure)
	}
	fails(t, c.save("broken", broken), "broken")
	ids, err := c.r.restic.Snapshots(t.Context(), tag("backup", "broken"))
	if held, _ := filepath.Glob(locks); err != nil || len(ids)+len(held) > 0 {
		t.Errorf("it left %v and %v: %v", ids, held, err)
	}

	c.latest.Point = "another"
	isRead("another point", len(c.content))
	c.content = append(c.content, 1)
	isRead("grown", len(c.content))
	must(t, c.r.Forget(t.Context(), "grown"))
	fails(t, c.save("deleted", onlyChanges()), ReasonNoParent)
	isRead("deleted", len(c.content))
	c.isRestored()

	t.Log("A parent that lacks a pack is damage, even if no change needs that pack.")
	before := c.packs()
	c.change(20<<20, random(3))
	isRead("last", 3<<20)
	c.removePacksSince(before)
	disk := hcp.BackupDisk{Parent: hcp.BackupParent{Snapshot: c.latest.Snapshot, Point: c.latest.Point}}
	_, err = c.r.Save(t.Context(), hcp.Backup{ID: "damaged"}, disk, onlyChanges())
	fails(t, err, ReasonDamaged)
	fails(t, c.save("damaged", onlyChanges()), ReasonNoParent)
}

func TestATruncatedPackOfTheParentIsDamage(t *testing.T) {
	c := newChanging(t, folderRepository(t))
	for _, pack := range c.packs() {
		if info, err := os.Stat(pack); err == nil && info.Size() > 1<<20 {
			must(t, errors.Join(os.Chmod(pack, 0o600), os.Truncate(pack, info.Size()*3/4)))
		}
	}
	disk := hcp.BackupDisk{Parent: hcp.BackupParent{Snapshot: c.latest.Snapshot, Point: c.latest.Point}}
	_, err := c.r.Save(t.Context(), hcp.Backup{ID: "truncated"}, disk, c.stream())
	fails(t, err, ReasonDamaged)
}

func (c *changing) packs() []string {
	packs, _ := filepath.Glob(filepath.Join(c.r.restic.Location, "data", "*", strings.Repeat("?", 64)))
	return packs
}

// removePacksSince removes the new packs with data, and reports whether there were any.
func (c *changing) removePacksSince(before []string) (isAny bool) {
	for _, pack := range c.packs() {
		if info, err := os.Stat(pack); err == nil && info.Size() > 1<<20 && !slices.Contains(before, pack) {
			must(c.t, os.Remove(pack))
			isAny = true
		}
	}
	return isAny
}

func TestAPruneThatIgnoresTheLockLeavesNoSnapshot(t *testing.T) {
	c := newChanging(t, folderRepository(t))
	before, content := c.packs(), c.stream()
	content.Send, content.Changes = nil, func(visit func(int64, []byte) error) error {
		err := visit(0, random(24))
		for err == nil && !c.removePacksSince(before) { // The first pack is written in the background.
			err = visit(24<<20, nil)
		}
		return err
	}
	fails(t, c.save("pruned", content), ReasonNoParent)
	if ids, err := c.r.restic.Snapshots(t.Context(), tag("backup", "pruned")); err != nil || len(ids) > 0 {
		t.Errorf("the repository has the snapshots %v: %v", ids, err)
	}
}
