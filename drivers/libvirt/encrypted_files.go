package libvirt

import (
	"bytes"
	"context"
	"io"
	"sync/atomic"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// libvirt creates, copies and grows a LUKS file with qemu-img, for which it writes the passphrase to a file. A copy would
// also get a new header and take its full size. The driver therefore moves the bytes itself.

func (d *Driver) createEncryptedFile(ctx context.Context, h *host, pool golibvirt.StoragePool, file, keyID string,
	gib int) (drivers.Task, error) {
	switch isComplete, err := isCompleteFile(ctx, h, pool, file); {
	case err != nil:
		return drivers.Task{}, surelyNot(fail(err, opRead))
	case isComplete:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	return d.buildFile(ctx, h, pool, file, "create_volume", func(ctx context.Context) error {
		header, err := newHeader(ctx, keyID)
		if err != nil {
			return err
		}
		ctx, cancel := d.bounded(ctx)
		defer cancel()
		return createWithHeader(ctx, h, pool, file, header, uint64(gib)<<30)
	})
}

func (d *Driver) copyEncryptedFile(ctx context.Context, source *stored, pool golibvirt.StoragePool, file string) (drivers.Task, error) {
	h := source.host
	size, err := fileSize(ctx, h, source.vol)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	return d.buildFile(ctx, h, pool, file, "copy_volume", func(ctx context.Context) error {
		brief, cancel := d.bounded(ctx)
		defer cancel()
		vol, err := renewEmpty(brief, h, pool, file, "raw", uint64(size))
		if err != nil {
			return err
		}
		return d.streamVolume(ctx, h, source.vol, h, vol, uint64(size), new(atomic.Uint64))
	})
}

// buildFile runs fill as an errand, and marks the file as partial until that has succeeded.
func (d *Driver) buildFile(ctx context.Context, h *host, pool golibvirt.StoragePool, file, op string,
	fill func(context.Context) error) (drivers.Task, error) {
	mark := []string{file + partialMark}
	task, err := d.send(ctx, &place{host: h}, op, func(ctx context.Context, _ *golibvirt.Libvirt) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(d.done, cancel)()
		release, err := d.turn(ctx, "build "+pool.Name+"/"+file) // The errand of a call that was lost may still be at work.
		if err != nil {
			return err
		}
		defer release()
		before, cancelBefore := d.bounded(ctx)
		defer cancelBefore()
		if isComplete, err := isCompleteFile(before, h, pool, file); err != nil || isComplete {
			return err
		}
		if err := d.markImage(before, h, pool, mark); err != nil {
			return err
		}
		if err := fill(ctx); err != nil {
			return err
		}
		after, cancelAfter := d.bounded(ctx)
		defer cancelAfter()
		return deleteNamed(after, h, pool, mark)
	})
	return task, fail(err, opVolume)
}

func isCompleteFile(ctx context.Context, h *host, pool golibvirt.StoragePool, file string) (bool, error) {
	if _, exists, err := findVolume(ctx, h, pool, file); !exists {
		return false, err
	}
	_, isPartial, err := findVolume(ctx, h, pool, file+partialMark)
	return !isPartial, err
}

func renewEmpty(ctx context.Context, h *host, pool golibvirt.StoragePool, file, format string, size uint64) (golibvirt.StorageVol, error) {
	definition, err := volumeXML(file, format, size, nil)
	if err != nil {
		return golibvirt.StorageVol{}, err
	}
	return renew(ctx, h, pool, file, definition)
}

// createWithHeader makes an encrypted file without data, of which a guest sees size bytes.
func createWithHeader(ctx context.Context, h *host, pool golibvirt.StoragePool, file string, header []byte, size uint64) error {
	vol, err := renewEmpty(ctx, h, pool, file, "raw", imageBytes(file, size))
	if err != nil {
		return err
	}
	if err := uploadAt(ctx, h, vol, 0, bytes.NewReader(header)); err != nil {
		return err
	}
	written, err := diskLayer{host: h, vol: vol}.head(ctx, len(header))
	if err == nil && !bytes.Equal(written, header) {
		return copyDiffers(vol)
	}
	return err
}

// createLike makes the file into which QEMU copies an encrypted disk that is in use. With the header of the source, the
// copy gets the same ciphertext.
func createLike(ctx context.Context, source diskLayer, h *host, pool golibvirt.StoragePool, file string, size uint64) error {
	header, err := source.head(ctx, hcp.EncryptionHeaderBytes)
	if err != nil {
		return err
	}
	return createWithHeader(ctx, h, pool, file, header, size)
}

// growEncrypted writes the new last sector of a file that QEMU does not have open.
func growEncrypted(ctx context.Context, h *host, vol golibvirt.StorageVol, size uint64) error {
	const sectorBytes = 512
	return uploadAt(ctx, h, vol, imageBytes(vol.Name, size)-sectorBytes, bytes.NewReader(make([]byte, sectorBytes)))
}

// writeEncrypted replaces the content of an encrypted file. It writes zeros only where the file has data.
func (l diskLayer) writeEncrypted(ctx context.Context, file drivers.DiskFile) (err error) {
	if l.size, err = fileSize(ctx, l.host, l.vol); err != nil {
		return err
	}
	var hasData map[uint64]bool
	if err := l.download(ctx, func(content io.Reader) (err error) {
		hasData, err = chunksWithData(io.TeeReader(content, drivers.ReportingProgress(ctx, io.Discard)))
		return err
	}); err != nil {
		return err
	}
	if err := checkEncrypted(file); err != nil {
		return err
	}
	return uploadSparse(ctx, l.host, l.vol, io.NewSectionReader(file.Content, 0, file.Size), hasData)
}
