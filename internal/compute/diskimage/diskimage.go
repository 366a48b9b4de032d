// Package diskimage converts between a raw disk and the files of hypervisors while they are transferred, which qemu-img
// cannot do. It reads VHDX and stream-optimized VMDK, and writes those and qcow2. Start reading at File and Decode.
package diskimage

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	sectorBytes = 512
	// partBytes is the most that one visit gets. It is a quarter of the largest pipe, so that its ends rarely wait.
	partBytes = 256 << 10
)

// ErrUnsupported is the cause of the errors for a file that is damaged, or that only qemu-img can convert.
var ErrUnsupported = errors.New("the file cannot be converted while it is transferred")

func unsupported(why string) error { return fmt.Errorf("%w: %s", ErrUnsupported, why) }

var errChanged = errors.New("the disk has changed while it was read")

// File is an image that is produced from start to end. Each Write reads the disk again.
type File struct {
	Size  int64
	Write func(io.Writer) error
}

// Blank is an empty image of the disk's size from qemu-img create. Its tables are filled in, and the data follows it.
type Blank interface {
	io.ReaderAt
	io.WriterAt
}

// Decode visits every byte of the disk in a raw file or a stream-optimized VMDK.
func Decode(l drivers.DiskLayer, visit func(offset int64, data []byte) error) error {
	switch l.Format {
	case hcp.FormatVMDK:
		return readVMDK(l.Content, visit)
	case hcp.FormatRaw:
		w := &partWriter{visit: visit}
		_, err := io.CopyBuffer(w, struct{ io.Reader }{l.Content}, make([]byte, partBytes))
		if err == nil && l.Size != 0 && w.at != l.Size {
			err = fmt.Errorf("received %d of %d bytes", w.at, l.Size)
		}
		return err
	}
	return unsupported("its format is " + string(l.Format))
}

// partWriter visits what is written to it.
type partWriter struct {
	visit     func(int64, []byte) error
	at        int64
	hasFailed bool
}

func (w *partWriter) Write(p []byte) (int, error) {
	if err := w.visit(w.at, p); err != nil {
		w.hasFailed = true
		return 0, err
	}
	w.at += int64(len(p))
	return len(p), nil
}

var zeros [partBytes]byte

func writeZeros(w io.Writer, n int64) (err error) {
	for ; n > 0 && err == nil; n -= partBytes {
		_, err = w.Write(zeros[:min(n, partBytes)])
	}
	return err
}

func isZero(p []byte) bool { return bytes.Count(p, []byte{0}) == len(p) }

func divideUp(a, b int64) int64 { return (a + b - 1) / b }

// eachBlock visits a disk that is read without gaps in blocks of one size. It fills the last one with zeros.
func eachBlock(disk drivers.DiskParts, size int, visit func(index int64, block []byte) error) error {
	var index int64
	block := make([]byte, 0, size)
	flush := func() error {
		clear(block[len(block):size])
		index, block = index+1, block[:0]
		return visit(index-1, block[:size])
	}
	err := disk(func(_ int64, data []byte) (err error) {
		for len(data) > 0 && err == nil {
			n := min(len(data), size-len(block))
			block, data = append(block, data[:n]...), data[n:]
			if len(block) == size {
				err = flush()
			}
		}
		return err
	})
	if err == nil && len(block) > 0 {
		return flush()
	}
	return err
}
