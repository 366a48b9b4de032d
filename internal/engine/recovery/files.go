package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Directory is the log's directory within the data directory.
const Directory = "recovery"

const (
	// A file is copied to the backup target as a whole whenever it grows, so those that take new entries stay small.
	appendedSize  = 256 << 10
	compactedSize = 4 << 20
	// frameSize bounds the entries of a frame, and of one read of the store.
	frameSize = 256
)

// files is a node's copy of the log: a set of entries in no order. A file is named INSTALLATION-NODE-DIRECTORY-RANDOM.log.
// Only the process that has created a file appends to it, and never again after a failed write.
type files struct {
	codec
	dir       string
	checkRoom func() error
	// installation begins the names of this installation's files, and own those that this node has written here.
	installation, own string

	current string
	size    int
}

func shortHash(parts ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, parts...))
	return fmt.Sprintf("%x-", sum[:5])
}

func randomPart() string { return strings.ToLower(rand.Text()[:10]) }

// openFiles continues under the name that the node's files have. In an empty directory it takes a new one, so that it never
// replaces the files that a lost server of the same name has left on the backup target.
func openFiles(cfg Config) (f *files, err error) {
	f = &files{dir: cfg.Dir, checkRoom: cfg.CheckRoom, installation: shortHash("installation", cfg.Key)}
	node := f.installation + shortHash(cfg.Node)
	f.own = node + randomPart() + "-"
	names, _ := f.names() // The first sweep reports that.
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, node) && len(name) > len(f.own) }); i >= 0 {
		f.own = names[i][:len(f.own)]
	}
	f.codec, err = newCodec(cfg.Key)
	return f, err
}

func (f *files) names() (names []string, _ error) {
	listed, err := os.ReadDir(f.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, file := range listed {
		if strings.HasPrefix(file.Name(), f.installation) && strings.HasSuffix(file.Name(), ".log") {
			names = append(names, file.Name())
		}
	}
	return names, err
}

// append writes and flushes one frame.
func (f *files) append(entries []entry, maxSize int) error {
	if err := f.checkRoom(); err != nil {
		return err
	}
	path, flags := f.current, 0
	if path == "" || f.size >= maxSize {
		if err := os.MkdirAll(f.dir, 0o700); err != nil {
			return err
		}
		path, flags, f.size = filepath.Join(f.dir, f.own+randomPart()+".log"), os.O_CREATE|os.O_EXCL, 0
	}
	f.current = ""
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|flags, 0o600)
	if err != nil {
		return err
	}
	n, err := file.Write(f.encode(entries))
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil && flags != 0 {
		err = errors.Join(syncDirectory(f.dir), syncDirectory(filepath.Dir(f.dir)))
	}
	if err == nil {
		f.current, f.size = path, f.size+n
	}
	return err
}

func syncDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// index is what the files have.
type index struct {
	latest map[string]head
	// behind has the entry of a restored row that is older than the latest one, so that it is not logged again and again.
	behind  map[string]head
	names   []string
	damaged []string
	entries int
	size    int
}

func (f *files) readIndex(ctx context.Context) (x index, err error) {
	x.latest, x.behind = map[string]head{}, map[string]head{}
	if x.names, err = f.names(); err != nil {
		return x, err
	}
	for _, name := range x.names {
		text, err := os.ReadFile(filepath.Join(f.dir, name))
		frames, isDamaged := f.decode(text)
		x.size += len(text)
		if isDamaged || err != nil {
			x.damaged = append(x.damaged, name)
		}
		for _, frame := range frames {
			x.add(frame.heads)
		}
		if ctx.Err() != nil {
			return x, ctx.Err()
		}
	}
	return x, nil
}

func (x *index) add(heads []head) {
	x.entries += len(heads)
	for _, h := range heads {
		winner, has := x.latest[h.ID]
		loser := h
		if !has || h.replaces(winner) {
			winner, loser = h, winner
		}
		x.latest[h.ID] = winner
		if loser.Epoch != winner.Epoch && loser.At > max(winner.At, x.behind[h.ID].At) {
			x.behind[h.ID] = loser
		} else if x.behind[h.ID].At <= winner.At {
			delete(x.behind, h.ID)
		}
	}
}

// visit passes the entries with the wanted heads in batches, each once. It empties wanted.
func (f *files) visit(ctx context.Context, x index, wanted map[string]head, take func([]entry) error) error {
	keep := func(h head) bool {
		isWanted := wanted[h.ID] == h
		if isWanted {
			delete(wanted, h.ID)
		}
		return isWanted
	}
	var pending []entry
	for i := 0; i < len(x.names) && len(wanted) > 0; i++ {
		text, err := os.ReadFile(filepath.Join(f.dir, x.names[i]))
		if err != nil && !slices.Contains(x.damaged, x.names[i]) {
			return err
		}
		frames, _ := f.decode(text)
		for _, frame := range frames {
			entries, err := f.entriesOf(frame, keep)
			pending = append(pending, entries...)
			if err == nil && len(pending) >= frameSize {
				pending, err = nil, take(pending)
			}
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
		}
	}
	if len(pending) == 0 {
		return nil
	}
	return take(pending)
}

// A tombstone only has to outlast the stale copies of its row, which a node that is down or a lost server's files on the
// target have. Without it, a restore lists something as lost that no longer exists.
const (
	keepTombstones = 90 * 24 * time.Hour
	maxTombstones  = 100_000
)

// isBloated reports whether a compaction would shrink the files notably.
func (x index) isBloated() bool {
	const spareEntries, spareFiles = 1000, 32
	return x.entries > len(x.latest)*3/2+len(x.behind)+spareEntries || len(x.latest)-x.live() > 2*maxTombstones ||
		len(x.names) > x.size/appendedSize+spareFiles || len(x.damaged) > 0
}

func (x index) live() (n int) {
	for _, h := range x.latest {
		if !h.IsGone {
			n++
		}
	}
	return n
}

// compact replaces the files of the index with ones that have only the latest entries. It removes them only once those
// are flushed.
func (f *files) compact(ctx context.Context, x index, now time.Time) error {
	wanted := map[string]head{}
	var tombstones []head
	for id, h := range x.latest {
		if !h.IsGone {
			wanted[id] = h
		} else if now.Sub(h.time()) < keepTombstones {
			tombstones = append(tombstones, h)
		}
	}
	slices.SortFunc(tombstones, func(a, b head) int { return cmp.Compare(b.At, a.At) })
	for _, h := range tombstones[:min(len(tombstones), maxTombstones)] {
		wanted[h.ID] = h
	}
	var written []string
	f.current = ""
	err := f.visit(ctx, x, wanted, func(entries []entry) error {
		err := f.append(entries, compactedSize)
		written = append(written, filepath.Base(f.current))
		return err
	})
	f.current = ""
	obsolete := x.names
	if err != nil { // The disk may be full, so the copies must go.
		obsolete = slices.DeleteFunc(slices.Compact(written), func(name string) bool { return name == "." })
	}
	for _, name := range obsolete {
		err = errors.Join(err, os.Remove(filepath.Join(f.dir, name)))
	}
	return err
}
