package splice

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/restic/chunker"
)

type snapshot struct {
	Time     time.Time `json:"time"`
	Parent   id        `json:"parent,omitzero"`
	Tree     id        `json:"tree"`
	Paths    []string  `json:"paths"`
	Hostname string    `json:"hostname,omitempty"`
	Username string    `json:"username,omitempty"`
	Tags     []string  `json:"tags,omitempty"`
}

type tree struct {
	Nodes []node `json:"nodes"`
}

type node struct {
	Name    string    `json:"name"`
	Type    string    `json:"type"`
	Mode    uint32    `json:"mode,omitempty"`
	MTime   time.Time `json:"mtime"`
	ATime   time.Time `json:"atime"`
	CTime   time.Time `json:"ctime"`
	UID     uint32    `json:"uid"`
	GID     uint32    `json:"gid"`
	Size    int64     `json:"size"`
	Content []id      `json:"content"`
}

// storedFile is the only file of a snapshot.
type storedFile struct {
	id       id // of the snapshot
	snapshot snapshot
	node     node
	blobs    map[id]location
}

// packs returns, for each pack with a blob of the file, where the last of those ends.
func (f *storedFile) packs() map[id]int64 {
	packs := map[id]int64{}
	for _, l := range f.blobs {
		packs[*l.pack] = max(packs[*l.pack], int64(l.Offset)+int64(l.Length))
	}
	return packs
}

// openFile takes a snapshot's ID or the start of one.
func (r *Repository) openFile(ctx context.Context, prefix string) (*storedFile, error) {
	r.Unlock(ctx)
	if r.unlockErr != nil {
		return nil, r.unlockErr
	}
	ids, err := r.list(ctx, "snapshots")
	if err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(i id) bool { return !strings.HasPrefix(i.String(), prefix) })
	if len(ids) != 1 {
		return nil, fmt.Errorf("%w: %d snapshots have the ID %q", ErrUnsuitable, len(ids), prefix)
	}
	f := &storedFile{id: ids[0], blobs: map[id]location{}}
	if err := r.readJSON(ctx, "snapshots/"+f.id.String(), &f.snapshot); err != nil {
		return nil, err
	}
	if f.node, err = r.onlyNode(ctx, f.snapshot.Tree); err != nil {
		return nil, err
	}
	for _, blob := range f.node.Content {
		f.blobs[blob] = location{}
	}
	if err := r.locate(ctx, dataBlob, f.blobs); err != nil {
		return nil, err
	}
	var size int64
	for _, blob := range f.node.Content {
		size += f.blobs[blob].size()
	}
	if size != f.node.Size {
		return nil, fmt.Errorf("%w: the blobs of the snapshot %s have %d of %d bytes", ErrDamaged, f.id, size, f.node.Size)
	}
	return f, nil
}

func (r *Repository) onlyNode(ctx context.Context, root id) (node, error) {
	blobs := map[id]location{root: {}}
	if err := r.locate(ctx, treeBlob, blobs); err != nil {
		return node{}, err
	}
	content, err := r.load(ctx, blobs[root])
	if err == nil {
		err = checkHash(root, content)
	}
	if err != nil {
		return node{}, err
	}
	var t tree
	if json.Unmarshal(content, &t) != nil || len(t.Nodes) != 1 || t.Nodes[0].Type != "file" {
		return node{}, fmt.Errorf("%w: it has more than a file", ErrUnsuitable)
	}
	return t.Nodes[0], nil
}

// Zeros visits the runs of zeros in a snapshot's only file that fill whole blobs, without reading its data. Zeros always
// end a blob at the least size, so a run of them consists of one blob that is repeated.
func (r *Repository) Zeros(ctx context.Context, snapshot string, visit func(offset, length int64)) error {
	f, err := r.openFile(ctx, snapshot)
	if err != nil {
		return err
	}
	zeros := id(sha256.Sum256(make([]byte, chunker.MinSize)))
	var start, end int64
	for _, blob := range f.node.Content {
		size := f.blobs[blob].size()
		if blob != zeros {
			if start < end {
				visit(start, end-start)
			}
			start = end + size
		}
		end += size
	}
	if start < end {
		visit(start, end-start)
	}
	return nil
}
