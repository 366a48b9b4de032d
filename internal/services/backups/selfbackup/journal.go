package selfbackup

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// journalFolder has each file of the journal under its name and size, such as NAME@512, so that a node with a shorter
// version never replaces a longer one.
const journalFolder = "revocations"

// currentNote has the last time at which a node found its whole journal on the target.
const currentNote = "current"

// confirmEvery is how often a node whose journal has not changed renews that note.
const confirmEvery = time.Minute

// mirrored is what this process has last copied.
type mirrored struct {
	place string
	sizes map[string]int64
	at    time.Duration
}

// mirror copies a directory of files that only grow to a folder on the target.
type mirror struct {
	folder, dir string
	// owns selects the files to copy, which then also leave the target when they leave the directory. If it is nil, all are
	// copied and none is removed.
	owns func(name string) bool

	last  mirrored
	fault atomic.Pointer[string]
}

// MirrorJournal copies the growth of the node's journal to the target that has the last copy. A node that cannot write
// its journal does nothing, because it would confirm a copy that lacks revocations.
func (k *Keeper) MirrorJournal(ctx context.Context) error {
	faults, err := revocation.ReadFaults(ctx, k.Store)
	if err != nil || slices.ContainsFunc(faults, func(f revocation.Fault) bool { return f.Node == k.Config.Node }) {
		return err
	}
	return k.runMirror(ctx, &k.journal)
}

func (k *Keeper) runMirror(ctx context.Context, m *mirror) error {
	stored, _, err := readState(ctx, k.Store)
	if err != nil || stored.Copy.Name == "" {
		return err
	}
	s, err := k.look(ctx)
	if err != nil {
		return err
	}
	if !s.isObserving && s.target != nil && s.target.ID == s.Copy.Target {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		err = k.send(ctx, s, m)
	}
	fault := describe(err)
	m.fault.Store(&fault)
	return err
}

func (k *Keeper) send(ctx context.Context, s situation, m *mirror) error {
	sizes, err := fileSizes(m.dir)
	if err != nil {
		return err
	}
	maps.DeleteFunc(sizes, func(name string, _ int64) bool { return m.owns != nil && !m.owns(name) })
	place := s.Copy.Place + s.Copy.Name // A new copy may be in a new archive.
	isCurrent := m.last.place == place && k.Clock.Mono()-m.last.at < confirmEvery && len(sizes) == len(m.last.sizes)
	for name, size := range sizes {
		sent, wasSent := m.last.sizes[name]
		isCurrent = isCurrent && wasSent && sent == size
	}
	if isCurrent {
		return nil
	}
	a, err := k.archive(ctx, s.Copy.Target)
	if err != nil {
		return err
	}
	if exists, err := a.Exists(ctx); err != nil || !exists { // Notes in a bucket would keep the leader from creating it again.
		return cmp.Or(err, errors.New("the target has lost HCP's backups"))
	}
	notes := a.SealedNotes(m.folder)
	versions, err := listVersions(ctx, notes)
	for name, size := range sizes {
		if err == nil && size > longest(versions[name]) {
			err = sendFile(ctx, notes, filepath.Join(m.dir, name), versions[name])
		}
	}
	if err == nil && m.owns != nil {
		err = m.removeReplaced(ctx, notes, sizes, versions)
	}
	if err == nil {
		err = notes.Write(ctx, currentNote, []byte(s.now.Format(time.RFC3339)))
	}
	if err == nil {
		m.last = mirrored{place: place, sizes: sizes, at: k.Clock.Mono()}
	}
	return err
}

func fileSizes(dir string) (map[string]int64, error) {
	entries, err := os.ReadDir(dir)
	sizes := map[string]int64{}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			sizes[e.Name()] = info.Size()
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return sizes, err
}

func versionName(file string, size int64) string { return file + "@" + strconv.FormatInt(size, 10) }

// listVersions returns the sizes in which the target has each file.
func listVersions(ctx context.Context, notes backuptarget.Notes) (map[string][]int64, error) {
	names, err := notes.List(ctx)
	versions := map[string][]int64{}
	for _, name := range names {
		file, digits, _ := strings.Cut(name, "@")
		if size, err := strconv.ParseInt(digits, 10, 64); err == nil && filepath.IsLocal(file) {
			versions[file] = append(versions[file], size)
		}
	}
	return versions, err
}

// longest is -1 without any size, because even an empty file tells of missing entries.
func longest(sizes []int64) int64 {
	n := int64(-1)
	for _, size := range sizes {
		n = max(n, size)
	}
	return n
}

func sendFile(ctx context.Context, notes backuptarget.Notes, path string, shorter []int64) error {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) { // It has expired meanwhile.
		return nil
	} else if err != nil || int64(len(content)) <= longest(shorter) {
		return err
	}
	if err := notes.Write(ctx, versionName(filepath.Base(path), int64(len(content))), content); err != nil {
		return err
	}
	for _, size := range shorter {
		err = cmp.Or(err, notes.Remove(ctx, versionName(filepath.Base(path), size)))
	}
	return err
}
