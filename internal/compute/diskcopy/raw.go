package diskcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskimage"
)

// askingRaw asks the source for its raw disk if the copy can stream that.
func (t *transfer) askingRaw(ctx context.Context) context.Context {
	canStream := t.Format == hcp.FormatRaw || t.Store == nil
	if t.Raw == nil || t.ConvertGuest || !canStream {
		return ctx
	}
	return drivers.WithRawRead(ctx, *t.Raw)
}

func (t *transfer) streamRaw(ctx context.Context, disk drivers.RawDisk) (string, error) {
	if disk.Size > t.size() {
		return "", tooLarge()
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

func tooLarge() error { return invalidDisk("it is larger than its recorded size") }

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
			if offset != at {
				return interrupted(fmt.Errorf("received bytes at %d instead of %d", offset, at))
			}
			at += int64(len(data))
			if at > t.size() {
				return tooLarge()
			}
			return visit(offset, data)
		})
		if err == nil && (at == 0 || disk.Size != 0 && at != disk.Size) {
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
	image, release, err := t.imageOf(ctx, disk)
	if err != nil {
		return "", interrupted(err)
	}
	defer release()
	file := &streamedFile{size: image.Size, produce: image.Write, spoolPath: filepath.Join(t.dir, "disk")}
	defer file.close()
	content := watchedFile{cancelableFile{ctx, file}, file.size, t.monitor, whole}
	err = t.To.WriteDisk(ctx, t.Token, t.ToRef, t.Volume, drivers.DiskFile{Format: t.Format, Size: file.size, Passphrase: t.passphrase,
		Content: content, SHA256: file.checksum})
	if err != nil {
		return "", cmp.Or(file.failure(), err) // The driver takes a failure of the source for one of its own.
	}
	if sha := file.checksum(); sha != "" {
		return sha, nil
	}
	return "", interrupted(errors.Join(file.failure(), ctx.Err()))
}

// imageOf lays the disk out in the target's format. The image can be written until release is called.
func (t *transfer) imageOf(ctx context.Context, source drivers.RawDisk) (image diskimage.File, release func(), err error) {
	disk := drivers.RawDisk{Size: t.size(), Read: t.padded(source), Holes: source.Holes}
	if rest := disk.Size - source.Size; disk.Holes != nil && rest > 0 {
		disk.Holes = append(slices.Clip(disk.Holes), drivers.DiskRange{Offset: source.Size, Length: rest})
	}
	if t.Format == hcp.FormatRaw {
		return diskimage.File{Size: disk.Size, Write: func(w io.Writer) error { return disk.Read(writingTo(w)) }}, func() {}, nil
	}
	if t.Format == hcp.FormatQCOW2 {
		image, err = diskimage.QCOW2(disk)
		return image, func() {}, err
	}
	blank, size, err := t.openBlank(ctx)
	if err != nil {
		return image, nil, err
	}
	release = func() { _ = blank.Close() }
	if t.Format == hcp.FormatVHDX {
		image, err = diskimage.VHDX(blank, size, disk)
	} else {
		image, err = diskimage.VMDK(blank, disk.Read)
	}
	if err != nil {
		release()
	}
	return image, release, err
}

// openBlank has qemu-img write the headers and the empty tables of the target's file.
func (t *transfer) openBlank(ctx context.Context) (_ *os.File, size int64, _ error) {
	blank := layer{"blank", t.Format}
	if err := t.create(ctx, blank); err != nil {
		return nil, 0, err
	}
	path := filepath.Join(t.dir, blank.name)
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, scratchError(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, 0, scratchError(err)
	}
	return f, info.Size(), nil
}
