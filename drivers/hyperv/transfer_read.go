package hyperv

import (
	"bytes"
	"compress/flate"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskimage"
)

// readBytes is what one call reads, and all that an export keeps in memory.
const readBytes = 4 << 20

// ReadDisk delivers a disk as one VHDX. If qemu-img could not read the file itself, the host
// first converts it to a temporary dynamic VHDX.
func (d *Driver) ReadDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, receive func(drivers.DiskLayer) error) error {
	v, path, release, err := d.beginTransfer(ctx, tok.VM, ref, volume)
	if err != nil {
		return err
	}
	defer release()
	return d.sendDisk(ctx, v.host, path, v.dir(d.opts)+`\`+exportName, receive)
}

// sendDisk passes a disk that nothing writes to receive. merged is the path for a temporary copy.
func (d *Driver) sendDisk(ctx context.Context, h *host, path, merged string, receive func(drivers.DiskLayer) error) error {
	dir, name := splitPath(merged)
	if err := d.removeTemporaries(ctx, h, dir, name); err != nil {
		return err
	}
	disk, err := d.readDisk(ctx, h, path)
	if err != nil {
		return err
	}
	var r *download
	if disk.Parent == "" && hasSuffixFold(path, ".vhdx") {
		if r, err = d.download(ctx, h, path); err != nil {
			return err
		}
	}
	if r == nil || hasVHDXLog(r.pending) {
		defer func() {
			if err := d.removeTemporaries(ctx, h, dir, name); err != nil && ctx.Err() == nil {
				d.log.WarnContext(ctx, "failed to delete the temporary copy of a disk", "host", h.name, "path", merged, "error", err)
			}
		}()
		if err := d.writeDiskAndWait(ctx, h, newDisk{path: merged, source: path}); err != nil {
			return err
		}
		if r, err = d.download(ctx, h, merged); err != nil {
			return err
		}
	}
	if _, isAsked := drivers.RawReadOf(ctx); isAsked {
		raw, err := diskimage.OpenVHDX(r)
		if err != nil {
			return err
		}
		return receive(drivers.DiskLayer{Raw: &raw})
	}
	switch err := receive(drivers.DiskLayer{Format: hcp.FormatVHDX, Size: r.size, Content: r}); {
	case err != nil:
		return err
	case r.err != nil:
		return r.err
	case r.offset < r.size || len(r.pending) > 0:
		return errInterrupted.WithCause(fmt.Errorf("%s was not read to its end", r.path))
	}
	return nil
}

// hasVHDXLog reports whether the current header of a VHDX names a log, as it does after a crash
// of the host (MS-VHDX, section 2.2.2). qemu-img refuses to read such a file.
func hasVHDXLog(head []byte) bool {
	const first, second, sequence, logGUID = 64 << 10, 128 << 10, 8, 48
	if len(head) < 2*second {
		return false
	}
	header := head[first:]
	if binary.LittleEndian.Uint64(head[second+sequence:]) > binary.LittleEndian.Uint64(header[sequence:]) {
		header = head[second:]
	}
	return [16]byte(header[logGUID:]) != [16]byte{}
}

// download is an io.Reader and an io.ReaderAt of a file on a host. It checks every part against the host's hash,
// and fails if the file changes.
type download struct {
	d    *Driver
	ctx  context.Context
	host *host
	path string

	size     int64
	modified string
	// offset is the end of the last part, and pending is what Read has not returned of that part.
	offset          int64
	buffer, pending []byte
	err             error
}

// download reads the first part of the file.
func (d *Driver) download(ctx context.Context, h *host, path string) (*download, error) {
	r := &download{d: d, ctx: ctx, host: h, path: path, buffer: make([]byte, readBytes)}
	return r, r.next()
}

func (r *download) Read(p []byte) (int, error) {
	if len(r.pending) == 0 && r.err == nil {
		if r.offset == r.size {
			return 0, io.EOF
		}
		r.err = r.next()
	}
	n := copy(p, r.pending)
	r.pending = r.pending[n:]
	return n, r.err
}

func (r *download) next() error {
	n, err := r.fetch(r.buffer, r.offset)
	r.pending, r.offset = r.buffer[:n], r.offset+int64(n)
	return err
}

func (r *download) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) && err == nil {
		if offset+int64(n) >= r.size {
			return n, io.EOF
		}
		var got int
		got, err = r.fetch(p[n:min(len(p), n+readBytes)], offset+int64(n))
		n += got
	}
	return n, err
}

// fetch fills p up to the end of the file. It repeats a failed read, so that a dropped connection does not end a long transfer.
func (r *download) fetch(p []byte, offset int64) (int, error) {
	for try := 1; ; try++ {
		if n, err := r.readPart(p, offset); err == nil || try == segmentTries || !sleep(r.ctx, retryPause) {
			return n, err
		}
	}
}

func (r *download) readPart(p []byte, offset int64) (int, error) {
	var part struct {
		Size      int64
		Modified  string
		Data, Sum []byte
	}
	if err := r.d.read(r.ctx, r.host, "read-file", params{"path": r.path, "offset": offset, "length": len(p)}, &part); err != nil {
		return 0, err
	}
	if r.offset == 0 { // This is the first part.
		r.size, r.modified = max(part.Size, 0), part.Modified
	}
	if part.Size != r.size || part.Modified != r.modified {
		return 0, errNotStopped.WithCause(fmt.Errorf("%s on %s changed while it was read", r.path, r.host.name))
	}
	data := p[:min(int64(len(p)), r.size-offset)]
	_, err := io.ReadFull(flate.NewReader(bytes.NewReader(part.Data)), data)
	if sum := sha256.Sum256(data); err != nil || !bytes.Equal(sum[:], part.Sum) {
		return 0, drivers.ChecksumMismatch().WithCause(fmt.Errorf("%s on %s has another checksum at offset %d", r.path, r.host.name, offset))
	}
	return len(data), nil
}
