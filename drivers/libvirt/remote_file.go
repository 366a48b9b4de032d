package libvirt

import (
	"context"
	"errors"
	"io"
	"sync"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/qcow2"
)

// fileReader reads ranges of a host's volumes over a connection of its own, one at a time.
type fileReader struct {
	session *session

	mu   sync.Mutex
	free []byte // This is the part of the caller's buffer that the download has yet to fill.
}

func openFileReader(ctx context.Context, h *host) (*fileReader, error) {
	r := &fileReader{}
	s, err := h.dialStream(ctx, r)
	r.session = s
	return r, err
}

func (r *fileReader) close() { r.session.close() }

// Write takes the content of a download. It never fails, because that would look like a lost connection.
func (r *fileReader) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free = r.free[copy(r.free, p):]
	return len(p), nil
}

// expect replaces the buffer, and returns how much of the previous one was not filled.
func (r *fileReader) expect(p []byte) (missing int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	missing, r.free = len(r.free), p
	return missing
}

func (r *fileReader) read(ctx context.Context, vol golibvirt.StorageVol, p []byte, offset int64) error {
	r.expect(p)
	err := r.session.use(ctx, func(lv *golibvirt.Libvirt) error {
		return lv.StorageVolDownload(vol, io.Discard, uint64(offset), uint64(len(p)), 0)
	})
	if missing := r.expect(nil); err == nil && missing > 0 {
		err = &errLink{err: io.ErrUnexpectedEOF}
	}
	return fail(err, opRead)
}

// image opens a layer, which can be read until ctx ends.
func (r *fileReader) image(ctx context.Context, l diskLayer) (*qcow2.Image, error) {
	file := readerAtFunc(func(p []byte, offset int64) (int, error) {
		n := int(min(int64(len(p)), max(0, l.size-offset)))
		if n > 0 { // A length of 0 would download the whole file.
			if err := r.read(ctx, l.vol, p[:n], offset); err != nil {
				return 0, err
			}
		}
		if n < len(p) {
			return n, io.EOF
		}
		return n, nil
	})
	if l.format == hcp.FormatRaw {
		return qcow2.Raw(file, l.size), nil
	}
	return qcow2.Open(file)
}

type readerAtFunc func(p []byte, offset int64) (int, error)

func (f readerAtFunc) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

// inspect passes the image of a qcow2 layer to look. It does nothing for one that only QEMU can read.
func (l diskLayer) inspect(ctx context.Context, look func(*qcow2.Image) error) error {
	r, err := openFileReader(ctx, l.host)
	if err != nil {
		return err
	}
	defer r.close()
	img, err := r.image(ctx, l)
	if err == nil {
		err = look(img)
	}
	if errors.Is(err, qcow2.ErrUnsupported) {
		return nil
	}
	return err
}
