package diskcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// askingRaw asks the source for its raw disk if the copy can stream that.
func (t *transfer) askingRaw(ctx context.Context) context.Context {
	canStream := t.Format == hcp.FormatRaw || t.Format == hcp.FormatQCOW2 && t.Store == nil
	if t.Raw == nil || t.ConvertGuest || !canStream {
		return ctx
	}
	return drivers.WithRawRead(ctx, *t.Raw)
}

func (t *transfer) streamRaw(ctx context.Context, disk drivers.RawDisk) (string, error) {
	if disk.Size > t.size() {
		return "", invalidDisk("it is larger than its recorded size")
	}
	if t.Store == nil {
		return t.sendRaw(ctx, disk)
	}
	content := Stream{Size: t.size(), TempDir: t.dir, Passphrase: t.passphrase, Point: disk.Point, Since: disk.Since}
	if disk.Read != nil {
		content.Send = func(w io.Writer) error { return t.reporting(t.padded(disk))(writingTo(w)) }
	}
	if disk.Changes != nil {
		content.Changes = t.reporting(t.watched(disk.Changes))
	}
	return t.Store(ctx, content)
}

func writingTo(w io.Writer) func(int64, []byte) error {
	return func(_ int64, data []byte) error {
		_, err := w.Write(data)
		return err
	}
}

// watched lets the monitor end a copy that stalls. It returns the errors of visit unchanged, and others as *hcp.Error.
func (t *transfer) watched(parts drivers.DiskParts) drivers.DiskParts {
	return func(visit func(int64, []byte) error) error {
		var visitErr error
		t.monitor.streaming()
		defer t.monitor.idle()
		err := parts(func(offset int64, data []byte) error {
			t.monitor.live.Moved()
			t.monitor.setStreaming(t.Store == nil) // A store has its own limit.
			defer t.monitor.streaming()
			visitErr = visit(offset, data)
			return visitErr
		})
		if visitErr != nil || err == nil {
			return visitErr
		}
		return interrupted(err)
	}
}

func (t *transfer) reporting(parts drivers.DiskParts) drivers.DiskParts {
	return func(visit func(int64, []byte) error) error {
		return parts(func(offset int64, data []byte) error {
			t.monitor.report(whole, offset+int64(len(data)), t.size())
			return visit(offset, data)
		})
	}
}

// padded visits every byte of the disk, and then the zeros that round it up to its recorded size.
func (t *transfer) padded(disk drivers.RawDisk) drivers.DiskParts {
	return func(visit func(int64, []byte) error) error {
		var at int64
		err := t.watched(disk.Read)(func(offset int64, data []byte) error {
			if offset != at || at+int64(len(data)) > disk.Size {
				return interrupted(fmt.Errorf("received %d bytes at %d instead of %d, of %d", len(data), offset, at, disk.Size))
			}
			at += int64(len(data))
			return visit(offset, data)
		})
		if err == nil && at != disk.Size {
			err = interrupted(fmt.Errorf("received %d of %d bytes", at, disk.Size))
		}
		for zeros := make([]byte, sendSize); at < t.size() && err == nil; at += sendSize {
			err = visit(at, zeros[:min(sendSize, t.size()-at)])
		}
		return err
	}
}

// sendRaw produces the target's file while the target reads it.
func (t *transfer) sendRaw(ctx context.Context, disk drivers.RawDisk) (string, error) {
	parts := t.padded(disk)
	file := &streamedFile{size: t.size(), produce: func(w io.Writer) error { return parts(writingTo(w)) }}
	if t.Format == hcp.FormatQCOW2 {
		used, err := t.usedClusters(disk)
		if err != nil {
			return "", err
		}
		image := newQCOW2(t.size(), used)
		file = &streamedFile{size: image.fileBytes(), produce: func(w io.Writer) error { return image.write(w, parts) }}
	}
	file.spoolPath = filepath.Join(t.dir, "disk")
	defer file.close()
	content := watchedFile{cancelableFile{ctx, file}, file.size, t.monitor, whole}
	err := t.To.WriteDisk(ctx, t.Token, t.ToRef, t.Volume, drivers.DiskFile{Format: t.Format, Size: file.size, Passphrase: t.passphrase,
		Content: content, SHA256: file.checksum})
	if err != nil {
		return "", cmp.Or(file.failure(), err) // The driver takes a failure of the source for one of its own.
	}
	if sha := file.checksum(); sha != "" {
		return sha, nil
	}
	return "", interrupted(errors.Join(file.failure(), ctx.Err()))
}

// usedClusters reads the disk once more unless its holes are known, because the tables of an image precede its data.
func (t *transfer) usedClusters(disk drivers.RawDisk) (clusterSet, error) {
	used := newClusterSet(t.size())
	if disk.Holes == nil {
		return used, t.watched(disk.Read)(func(offset int64, data []byte) error {
			return eachCluster(offset, data, func(cluster int64, part []byte) error {
				if cluster < clustersIn(t.size()) && !isZero(part) {
					used.add(cluster)
				}
				return nil
			})
		})
	}
	var at int64
	for _, hole := range append(disk.Holes, drivers.DiskRange{Offset: disk.Size}) {
		for cluster := at / clusterBytes; at < hole.Offset && cluster < clustersIn(hole.Offset); cluster++ {
			used.add(cluster)
		}
		at = hole.Offset + hole.Length
	}
	return used, nil
}
