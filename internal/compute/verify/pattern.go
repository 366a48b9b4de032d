package verify

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

const (
	blockSize = 256 << 10
	blocks    = 4096
	// Every blockStride-th block has data, which includes the first and the last.
	blockStride = 1365
)

// pattern is the content of a disk of 1 GiB: four blocks of pseudorandom data, and zeros in between.
type pattern map[int64][]byte

// newPattern differs for each seed, so a disk that is mistaken for another does not pass.
func newPattern(seed string) pattern {
	p, random := pattern{}, rand.NewChaCha8(sha256.Sum256([]byte(seed)))
	for n := int64(0); n < blocks; n += blockStride {
		p[n] = make([]byte, blockSize)
		_, _ = random.Read(p[n]) // It never fails.
	}
	p[0][510], p[0][511] = 0, 0 // No firmware may boot it.
	return p
}

var zeros = make([]byte, blockSize)

// at returns the content from an offset to the end of its block.
func (p pattern) at(offset int64) []byte {
	if block, has := p[offset/blockSize]; has {
		return block[offset%blockSize:]
	}
	return zeros[offset%blockSize:]
}

// cursor reads a pattern, or compares it with what is written.
type cursor struct {
	pattern
	offset int64
}

func (c *cursor) Read(to []byte) (int, error) {
	if c.offset >= blocks*blockSize {
		return 0, io.EOF
	}
	n := copy(to, c.at(c.offset))
	c.offset += int64(n)
	return n, nil
}

// Write ignores what follows the pattern, because the new part of a grown disk need not be zero.
func (c *cursor) Write(got []byte) (int, error) {
	for rest := got; len(rest) > 0 && c.offset < blocks*blockSize; {
		want := c.at(c.offset)
		n := min(len(want), len(rest))
		if !bytes.Equal(rest[:n], want[:n]) {
			return 0, fmt.Errorf("the data differs from what was written, in MiB %d", c.offset>>20)
		}
		rest, c.offset = rest[n:], c.offset+int64(n)
	}
	return len(got), nil
}

// send converts a pattern to a format, and passes the file to write.
func (l *lab) send(ctx context.Context, p pattern, format hcp.ImageFormat, write diskcopy.WriteFunc) error {
	_, err := l.Copy(ctx, diskcopy.Request{
		From: diskcopy.ReadFunc(func(_ context.Context, receive func(drivers.DiskLayer) error) error {
			return receive(drivers.DiskLayer{Format: hcp.FormatRaw, Size: blocks * blockSize, Content: &cursor{pattern: p}})
		}),
		To: diskcopy.WriteFunc(func(ctx context.Context, file drivers.DiskFile) error {
			defer l.measure(&file.Size)()
			return write(ctx, file)
		}),
		SizeGiB: 1,
		Format:  format,
	}, func(int) {})
	return err
}

// measure adds a transfer to the rate of the running check.
func (l *lab) measure(bytes *int64) (end func()) {
	began := l.Clock.Mono()
	return func() { l.moved, l.moving = l.moved+*bytes, l.moving+l.Clock.Mono()-began }
}

// counter counts the bytes that are written to it.
type counter struct{ bytes int64 }

func (c *counter) Write(p []byte) (int, error) {
	c.bytes += int64(len(p))
	return len(p), nil
}

// compare reads a disk, which may have been grown to 2 GiB.
func (l *lab) compare(ctx context.Context, what string, p pattern, read diskcopy.ReadFunc) error {
	_, err := l.Copy(ctx, diskcopy.Request{
		From: diskcopy.ReadFunc(func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
			var received counter
			defer l.measure(&received.bytes)()
			return read(ctx, func(layer drivers.DiskLayer) error {
				layer.Content = io.TeeReader(layer.Content, &received)
				return receive(layer)
			})
		}),
		Store: func(_ context.Context, disk diskcopy.Stream) (string, error) {
			return "", disk.Send(&cursor{pattern: p})
		},
		SizeGiB: 2,
		Format:  hcp.FormatRaw,
	}, func(int) {})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

func diskName(name string) string {
	if name == drivers.BootDisk {
		return "the boot disk"
	}
	return "the volume"
}

// compareDisks reads the disks of a stopped machine that have a pattern.
func (l *lab) compareDisks(ctx context.Context, m *machine) error {
	reader, canRead := capable[drivers.DiskReader](l, hcp.CapDiskExport)
	if !canRead || len(m.patterns) == 0 {
		l.note = "the data was not compared, which needs disk_import and disk_export"
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(m.patterns)) {
		err := l.compare(ctx, diskName(name), m.patterns[name], func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
			return reader.ReadDisk(l.about(ctx, m), l.token(m.id), m.ref, name, receive)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
