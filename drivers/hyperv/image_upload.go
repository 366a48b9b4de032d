package hyperv

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// A segment is verified as a whole, by a call that is short whatever the size of the image.
	// It is also the unit in which an upload resumes, and all that an import keeps in memory.
	segmentBytes = 16 << 20
	// A chunk is what one call writes.
	chunkBytes = 1 << 20

	segmentTries = 3
	retryPause   = 200 * time.Millisecond
)

// upload is the temporary file of an image on one host.
type upload struct {
	host *host
	path string
	// dirtyBytes is how far the file may have been written. Beyond that, it needs no zeros.
	dirtyBytes int64
	// err takes the host out of the import.
	err error
}

// uploader is an io.Writer that sends an image to several hosts, one segment at a time.
type uploader struct {
	d       *Driver
	ctx     context.Context
	uploads []*upload
	// isOptional is set if some host has the image, so that the import succeeds without the uploads.
	isOptional bool

	offset   int64
	buffer   []byte
	deflater *flate.Writer
}

// segment is a part of the image. Its chunks are compressed when the first host needs them.
type segment struct {
	offset int64
	data   []byte
	sum    [sha256.Size]byte
	isLast bool
	chunks func() []chunk
}

type chunk struct {
	offset   int64
	deflated []byte
	isZero   bool
}

func (w *uploader) Write(p []byte) (int, error) {
	for part := p; len(part) > 0; {
		if len(w.buffer) == segmentBytes {
			if err := w.flush(false); err != nil {
				return 0, err
			}
		}
		if w.buffer == nil {
			w.buffer = make([]byte, 0, segmentBytes)
		}
		n := min(len(part), segmentBytes-len(w.buffer))
		w.buffer, part = append(w.buffer, part[:n]...), part[n:]
	}
	return len(p), nil
}

// flush sends the buffer to every host that is still part of the import.
func (w *uploader) flush(isLast bool) error {
	s := segment{offset: w.offset, data: w.buffer, sum: sha256.Sum256(w.buffer), isLast: isLast, chunks: sync.OnceValue(w.compress)}
	err := w.each(func(u *upload) error { return w.d.sendSegment(w.ctx, u, s) })
	w.offset, w.buffer = w.offset+int64(len(w.buffer)), w.buffer[:0]
	return err
}

// each runs a step for the remaining uploads in parallel. It fails if no host can get the image any more.
func (w *uploader) each(step func(*upload) error) error {
	var wg sync.WaitGroup
	for _, u := range w.uploads {
		if u.err == nil {
			wg.Go(func() { u.err = step(u) })
		}
	}
	wg.Wait()
	var first error
	for _, u := range w.uploads {
		if u.err == nil || w.isOptional && w.ctx.Err() == nil {
			return nil
		}
		first = cmp.Or(first, u.err)
	}
	return first
}

func (w *uploader) compress() (chunks []chunk) {
	if w.deflater == nil {
		w.deflater, _ = flate.NewWriter(nil, flate.BestSpeed) // It fails only for an invalid level.
	}
	offset := w.offset
	for data := range slices.Chunk(w.buffer, chunkBytes) {
		var out bytes.Buffer
		w.deflater.Reset(&out)
		_, _ = w.deflater.Write(data) // A bytes.Buffer does not fail.
		_ = w.deflater.Close()
		chunks = append(chunks, chunk{offset: offset, deflated: out.Bytes(), isZero: bytes.Count(data, []byte{0}) == len(data)})
		offset += int64(len(data))
	}
	return chunks
}

// sendSegment repeats a failed attempt, because every write can be repeated.
func (d *Driver) sendSegment(ctx context.Context, u *upload, s segment) error {
	for try := 1; ; try++ {
		err := d.writeSegment(ctx, u, s)
		if err == nil || try == segmentTries {
			return err
		}
		if code := hcp.AsError(err).Code; code == hcp.CodeNotFound {
			return errBusy.WithCause(fmt.Errorf("another import has taken over the upload: %w", err))
		} else if code == hcp.CodeNoCapacity || !sleep(ctx, retryPause) {
			return err
		}
	}
}

func (d *Driver) writeSegment(ctx context.Context, u *upload, s segment) error {
	dirty, end := u.dirtyBytes, s.offset+int64(len(s.data))
	if dirty >= end && !s.isLast {
		if matches, err := d.hasSegment(ctx, u, s); matches || err != nil {
			return err
		}
	}
	u.dirtyBytes = max(dirty, end)
	chunks := s.chunks()
	for i, c := range chunks {
		// The final chunk is always written, so that no call makes NTFS fill in more than a segment.
		isFinal := i == len(chunks)-1
		if c.isZero && c.offset >= dirty && !isFinal {
			continue
		}
		p := params{"path": u.path, "offset": c.offset, "data": c.deflated, "isLast": isFinal && s.isLast}
		if err := d.change(ctx, u.host, "write-image", p, nil); err != nil {
			return err
		}
	}
	matches, err := d.hasSegment(ctx, u, s)
	if err == nil && !matches {
		return hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "the hypervisor did not store the image correctly").
			WithCause(fmt.Errorf("%s on %s has another checksum at offset %d", u.path, u.host.name, s.offset))
	}
	return err
}

func (d *Driver) hasSegment(ctx context.Context, u *upload, s segment) (bool, error) {
	var out struct{ Sum []byte }
	err := d.read(ctx, u.host, "hash-image", params{"path": u.path, "offset": s.offset, "length": len(s.data)}, &out)
	return bytes.Equal(out.Sum, s.sum[:]), err
}
