package splice

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	packBytes = 16 << 20
	// blobsPerIndex keeps a file of the index below the 8 MiB that the format allows.
	blobsPerIndex = 20_000
	// blobsPerPack is reached first if the blobs compress well.
	blobsPerPack = 5_000

	// These start the entries of a pack's header.
	compressedData = 2
	compressedTree = 3
)

// packer stores the blobs that are new. add is safe for concurrent use.
type packer struct {
	repository *Repository
	encoder    *zstd.Encoder
	existing   map[id]location

	mu         sync.Mutex
	isAdded    map[id]bool
	addedBytes int64
	open       pack
	written    []indexedPack
}

type pack struct {
	content []byte
	blobs   []indexedBlob
}

func newPacker(r *Repository, existing map[id]location) (*packer, error) {
	// Like restic, it needs no checksum, because every blob is authenticated.
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderCRC(false), zstd.WithWindowSize(512<<10), zstd.WithEncoderConcurrency(workers))
	return &packer{repository: r, encoder: encoder, existing: existing, isAdded: map[id]bool{}}, err
}

func (p *packer) add(ctx context.Context, blobType string, content []byte) (id, error) {
	blob := id(sha256.Sum256(content))
	if blobType == dataBlob && !p.claim(blob, len(content)) {
		return blob, nil
	}
	sealed := p.repository.key.seal(nil, p.encoder.EncodeAll(content, make([]byte, 0, len(content))))
	return blob, p.write(ctx, p.put(indexedBlob{blob, blobType, extent{Uncompressed: uint32(len(content))}}, sealed))
}

// claim reports whether the caller has to store the blob.
func (p *packer) claim(blob id, size int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, exists := p.existing[blob]; exists || p.isAdded[blob] {
		return false
	}
	p.isAdded[blob] = true
	p.addedBytes += int64(size)
	return true
}

// put returns the pack if the blob has filled it.
func (p *packer) put(b indexedBlob, sealed []byte) (full pack) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open.content == nil {
		p.open.content = make([]byte, 0, packBytes+packBytes/4)
	}
	b.Offset, b.Length = uint32(len(p.open.content)), uint32(len(sealed))
	p.open = pack{append(p.open.content, sealed...), append(p.open.blobs, b)}
	if len(p.open.content) >= packBytes || len(p.open.blobs) >= blobsPerPack {
		full, p.open = p.open, pack{}
	}
	return full
}

// flush ends the open pack. A pack must not have both types of blobs.
func (p *packer) flush(ctx context.Context) error {
	p.mu.Lock()
	last := p.open
	p.open = pack{}
	p.mu.Unlock()
	return p.write(ctx, last)
}

func (p *packer) write(ctx context.Context, full pack) error {
	if len(full.blobs) == 0 {
		return nil
	}
	var header []byte
	for _, b := range full.blobs {
		entryType := byte(compressedData)
		if b.Type == treeBlob {
			entryType = compressedTree
		}
		header = binary.LittleEndian.AppendUint32(append(header, entryType), b.Length)
		header = append(binary.LittleEndian.AppendUint32(header, b.Uncompressed), b.ID[:]...)
	}
	content := binary.LittleEndian.AppendUint32(p.repository.key.seal(full.content, header), uint32(len(header)+sealBytes))
	name := id(sha256.Sum256(content))
	if err := p.repository.files.Write(ctx, packFile(name), content); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.written = append(p.written, indexedPack{name, full.blobs})
	return nil
}

// finish adds the packs to the index. Until then, a prune would remove them.
func (p *packer) finish(ctx context.Context) error {
	err := p.flush(ctx)
	for packs := p.written; len(packs) > 0 && err == nil; {
		n := 0
		for blobs := 0; n < len(packs) && blobs < blobsPerIndex; n++ {
			blobs += len(packs[n].Blobs)
		}
		_, err = p.repository.writeJSON(ctx, "index", indexFile{packs[:n]})
		packs = packs[n:]
	}
	return err
}
