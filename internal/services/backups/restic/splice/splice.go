package splice

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/restic/chunker"
	"golang.org/x/sync/errgroup"
)

// workers is how many blobs are hashed, compressed and stored at once.
const workers = 4

// Request describes the new snapshot.
type Request struct {
	// Parent is the ID of a snapshot with one file, or the start of that. It must have ParentTag, and the file Size bytes.
	Parent, ParentTag string
	Size              int64
	// Changes visits ranges of the file in ascending order. Its error is returned unchanged.
	Changes func(visit func(offset int64, data []byte) error) error
	Tags    []string
	Time    time.Time
}

// Result describes the stored snapshot.
type Result struct {
	Snapshot   string
	AddedBytes int64 // before compression
	ReadBytes  int64 // from Changes
}

// Splice needs a lock of the repository. It writes the packs, then their index, and then the snapshot, so an interruption
// leaves only data that a prune removes, and a temporary file of Files.Write.
func (r *Repository) Splice(ctx context.Context, req Request) (none Result, _ error) {
	parent, err := r.openFile(ctx, req.Parent)
	if err != nil {
		return none, err
	}
	if parent.node.Size != req.Size || !slices.Contains(parent.snapshot.Tags, req.ParentTag) {
		return none, fmt.Errorf("%w: it has another size, or lacks the tag %s", ErrUnsuitable, req.ParentTag)
	}
	if err := r.checkPacks(ctx, parent.packs()); err != nil {
		return none, err
	}
	packs, err := newPacker(r, parent.blobs)
	if err != nil {
		return none, err
	}
	s := newSplicer(ctx, parent, packs)
	file := parent.node
	if file.Content, err = s.run(req.Changes); err != nil {
		return none, err
	}
	file.MTime, file.ATime, file.CTime = req.Time, req.Time, req.Time
	stored := parent.snapshot
	stored.Time, stored.Parent, stored.Tags = req.Time, parent.id, req.Tags
	if stored.Tree, err = storeTree(ctx, packs, file); err != nil {
		return none, err
	}
	if err := r.checkNotPruned(ctx, parent, packs); err != nil {
		return none, err
	}
	name, err := r.writeJSON(ctx, "snapshots", stored)
	return Result{name.String(), packs.addedBytes, s.readBytes}, err
}

// checkNotPruned notices a prune that has run because the lock had expired, as it does while the node is suspended.
func (r *Repository) checkNotPruned(ctx context.Context, parent *storedFile, packs *packer) error {
	needed := parent.packs()
	for _, pack := range packs.written {
		needed[pack.ID] = 0
	}
	return r.checkPacks(ctx, needed)
}

func storeTree(ctx context.Context, packs *packer, file node) (root id, _ error) {
	content, err := json.Marshal(tree{[]node{file}})
	if err == nil {
		err = packs.flush(ctx)
	}
	if err == nil {
		root, err = packs.add(ctx, treeBlob, append(content, '\n'))
	}
	if err == nil {
		err = packs.finish(ctx)
	}
	return root, err
}

// splicer walks through the file. It keeps each blob of the parent that no change touches. The rest it cuts into blobs
// as restic would, so that a later backup of the whole file finds most of them.
type splicer struct {
	ctx    context.Context
	tasks  *errgroup.Group
	parent *storedFile
	packs  *packer

	at     int64  // The file is complete up to here.
	next   int    // This blob of the parent has that position.
	start  int64  // It starts here.
	loaded []byte // It has this content, if that was needed.

	chunker   *chunker.BaseChunker
	chunk     []byte
	content   []*id // The tasks fill in the new blobs.
	readBytes int64
}

func newSplicer(ctx context.Context, parent *storedFile, packs *packer) *splicer {
	s := &splicer{parent: parent, packs: packs, chunker: chunker.NewBase(packs.repository.polynomial)}
	s.tasks, s.ctx = errgroup.WithContext(ctx)
	s.tasks.SetLimit(workers)
	return s
}

func (s *splicer) run(changes func(func(int64, []byte) error) error) ([]id, error) {
	err := changes(s.replace)
	if err == nil {
		err = s.keepUntil(s.parent.node.Size)
	}
	if err == nil {
		s.cut()
	}
	if err := cmp.Or(s.tasks.Wait(), err); err != nil {
		return nil, err
	}
	content := make([]id, len(s.content))
	for i, blob := range s.content {
		content[i] = *blob
	}
	return content, nil
}

func (s *splicer) replace(offset int64, data []byte) error {
	end := offset + int64(len(data))
	if offset < s.at || end > s.parent.node.Size {
		return fmt.Errorf("%w: the change at %d is out of order or past the end", ErrUnsuitable, offset)
	}
	if err := s.keepUntil(offset); err != nil {
		return err
	}
	s.write(data)
	s.moveTo(end)
	s.readBytes += int64(len(data))
	return s.ctx.Err()
}

func (s *splicer) keepUntil(offset int64) error {
	for s.at < offset {
		blob := &s.parent.node.Content[s.next]
		end := min(offset, s.blobEnd())
		if s.at == s.start && end == s.blobEnd() {
			s.cut()
			s.content = append(s.content, blob)
		} else {
			if err := s.load(*blob); err != nil {
				return err
			}
			s.write(s.loaded[s.at-s.start : end-s.start])
		}
		s.moveTo(end)
	}
	return nil
}

func (s *splicer) blobEnd() int64 {
	return s.start + s.parent.blobs[s.parent.node.Content[s.next]].size()
}

func (s *splicer) moveTo(offset int64) {
	for s.at = offset; s.next < len(s.parent.node.Content) && s.blobEnd() <= s.at; s.next++ {
		s.start, s.loaded = s.blobEnd(), nil
	}
}

func (s *splicer) load(blob id) error {
	if s.loaded != nil {
		return nil
	}
	content, err := s.packs.repository.load(s.ctx, s.parent.blobs[blob])
	if err == nil {
		s.loaded = content
		s.tasks.Go(func() error { return checkHash(blob, content) })
	}
	return err
}

func (s *splicer) write(data []byte) {
	for len(data) > 0 {
		n := s.chunker.NextSplitPoint(data)
		if n < 0 {
			s.chunk = append(s.chunk, data...)
			return
		}
		s.chunk, data = append(s.chunk, data[:n]...), data[n:]
		s.cut()
	}
}

// cut ends the blob that is being written, if there is one.
func (s *splicer) cut() {
	if len(s.chunk) == 0 {
		return
	}
	blob, chunk := new(id), slices.Clone(s.chunk)
	s.content, s.chunk = append(s.content, blob), s.chunk[:0]
	s.chunker.Reset(s.packs.repository.polynomial)
	s.tasks.Go(func() (err error) {
		*blob, err = s.packs.add(s.ctx, dataBlob, chunk)
		return err
	})
}
