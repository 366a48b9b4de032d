package libvirt

import (
	"bufio"
	"bytes"
	"context"
	"io"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/drivers"
)

// chunkBytes is the smallest hole that an upload keeps. Each hole costs a connection and a refresh of the pool.
const chunkBytes = 8 << 20

func uploadAt(ctx context.Context, h *host, vol golibvirt.StorageVol, offset uint64, content io.Reader) error {
	return patiently(ctx, func() error { // A busy pool refuses before it reads anything.
		return h.stream(ctx, func(lv *golibvirt.Libvirt) error {
			if err := drivers.MaySend(ctx); err != nil {
				return err
			}
			return lv.StorageVolUpload(vol, content, offset, 0, 0)
		})
	})
}

// uploadSparse writes a raw file that already has its size. It skips the chunks of zeros, except for those whose offsets
// are in overwrite.
func uploadSparse(ctx context.Context, h *host, vol golibvirt.StorageVol, content io.Reader, overwrite map[uint64]bool) error {
	c := newChunks(content, overwrite)
	for {
		if err := c.skipHole(); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if err := uploadAt(ctx, h, vol, c.offset, c); err != nil {
			return err
		}
	}
}

// chunksWithData returns the offsets of the chunks that are not all zeros.
func chunksWithData(content io.Reader) (map[uint64]bool, error) {
	offsets, c := map[uint64]bool{}, newChunks(content, nil)
	for {
		if err := c.skipHole(); err == io.EOF {
			return offsets, nil
		} else if err != nil {
			return nil, err
		}
		offsets[c.offset] = true
		c.skipChunk()
	}
}

// chunks reads its content from one hole to the next.
type chunks struct {
	content *bufio.Reader
	wanted  map[uint64]bool // These chunks are no holes, even if they have only zeros.
	offset  uint64
	unread  int // How much of the current chunk is in the buffer.
}

func newChunks(content io.Reader, wanted map[uint64]bool) *chunks {
	return &chunks{content: bufio.NewReaderSize(content, chunkBytes), wanted: wanted}
}

// peek buffers the next chunk. It returns io.EOF if there is none.
func (c *chunks) peek() (size int, isHole bool, err error) {
	chunk, err := c.content.Peek(chunkBytes)
	if err == io.EOF && len(chunk) > 0 {
		err = nil
	}
	return len(chunk), !c.wanted[c.offset] && bytes.Count(chunk, []byte{0}) == len(chunk), err
}

func (c *chunks) skipChunk() {
	n, _ := c.content.Discard(c.unread) // It is in the buffer.
	c.offset, c.unread = c.offset+uint64(n), 0
}

// skipHole moves to the next chunk that is not a hole.
func (c *chunks) skipHole() (err error) {
	for {
		var isHole bool
		if c.unread, isHole, err = c.peek(); err != nil || !isHole {
			return err
		}
		c.skipChunk()
	}
}

// Read returns io.EOF at the next hole.
func (c *chunks) Read(p []byte) (int, error) {
	if c.unread == 0 {
		size, isHole, err := c.peek()
		if err != nil {
			return 0, err
		}
		if isHole {
			return 0, io.EOF
		}
		c.unread = size
	}
	n, err := c.content.Read(p[:min(len(p), c.unread)])
	c.offset, c.unread = c.offset+uint64(n), c.unread-n
	return n, err
}
