package splice

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
)

// The types of blobs.
const (
	dataBlob = "data"
	treeBlob = "tree"
)

type indexFile struct {
	Packs []indexedPack `json:"packs"`
}

type indexedPack struct {
	ID    id            `json:"id"`
	Blobs []indexedBlob `json:"blobs"`
}

type indexedBlob struct {
	ID   id     `json:"id"`
	Type string `json:"type"`
	extent
}

// extent is where a pack has a blob.
type extent struct {
	Offset       uint32 `json:"offset"`
	Length       uint32 `json:"length"`
	Uncompressed uint32 `json:"uncompressed_length,omitempty"` // 0 unless it is compressed
}

// size is that of the blob's content.
func (e extent) size() int64 {
	if e.Uncompressed != 0 {
		return int64(e.Uncompressed)
	}
	return int64(e.Length) - sealBytes
}

// location is zero for a blob that has not been found.
type location struct {
	pack *id
	extent
}

func packFolder(pack id) string { return "data/" + pack.String()[:2] }
func packFile(pack id) string   { return path.Join(packFolder(pack), pack.String()) }

// locate fills in the blobs of a type. It keeps one file of the index in memory at a time.
func (r *Repository) locate(ctx context.Context, blobType string, blobs map[id]location) error {
	names, err := r.list(ctx, "index")
	missing := len(blobs)
	for i := 0; i < len(names) && missing > 0 && err == nil; i++ {
		var index indexFile
		index, err = r.readIndex(ctx, "index/"+names[i].String(), blobs)
		for _, pack := range index.Packs {
			name := new(pack.ID)
			for _, b := range pack.Blobs {
				if known, isWanted := blobs[b.ID]; isWanted && known.pack == nil && b.Type == blobType {
					blobs[b.ID] = location{name, b.extent}
					missing--
				}
			}
		}
	}
	if err == nil && missing > 0 {
		return fmt.Errorf("%w: the index lacks %d blobs", ErrDamaged, missing)
	}
	return err
}

// readIndex does not decode a file that lacks the only wanted blob.
func (r *Repository) readIndex(ctx context.Context, name string, wanted map[id]location) (index indexFile, _ error) {
	content, err := r.read(ctx, name)
	if err != nil {
		return index, err
	}
	if len(wanted) == 1 && !bytes.Contains(content, []byte(slices.Collect(maps.Keys(wanted))[0].String())) {
		return index, nil
	}
	err = decode(name, content, &index)
	return index, err
}

// checkPacks fails if the storage lacks a pack, or has less than the needed bytes of it. restic's own backups trust the index.
func (r *Repository) checkPacks(ctx context.Context, needed map[id]int64) error {
	folders := map[string]map[string]int64{}
	for pack, end := range needed {
		sizes, isListed := folders[packFolder(pack)]
		if !isListed {
			var err error
			if sizes, err = r.files.List(ctx, packFolder(pack)); err != nil {
				return err
			}
			folders[packFolder(pack)] = sizes
		}
		if size, exists := sizes[pack.String()]; !exists || size < end {
			return fmt.Errorf("%w: the pack %s is missing or too short", ErrDamaged, pack)
		}
	}
	return nil
}

// load returns the content of a blob, which it has authenticated but not hashed.
func (r *Repository) load(ctx context.Context, l location) ([]byte, error) {
	sealed := make([]byte, l.Length)
	err := r.files.ReadAt(ctx, packFile(*l.pack), sealed, int64(l.Offset))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var content []byte
	if err == nil {
		content, err = r.key.open(sealed)
	}
	if err == nil && l.Uncompressed != 0 {
		content, err = decompress(content, int(l.Uncompressed))
	}
	if err == nil && int64(len(content)) != l.size() {
		err = errors.New("it has the wrong size")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: a blob in the pack %s: %w", ErrDamaged, l.pack, err)
	}
	return content, nil
}

func checkHash(blob id, content []byte) error {
	if sha256.Sum256(content) != blob {
		return fmt.Errorf("%w: the blob %s has another hash", ErrDamaged, blob)
	}
	return nil
}
