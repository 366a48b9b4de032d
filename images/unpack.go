package images

import (
	"cmp"
	"context"
	"io"
	"os"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

// unpackedDisk is the file that HCP keeps in place of the published one.
type unpackedDisk struct {
	artefact
	content
	firmware hcp.Firmware
}

// unpack finishes the import of a file that was received and verified, but is not yet a
// disk that clusters accept. The published file stays until the record says that the image
// is active, so a restart simply repeats the work.
func (k *Keeper) unpack(ctx context.Context, id hcp.ImageID) {
	i, err := k.get(ctx, id)
	if err != nil || !i.File.IsUnpacking() {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	k.ended.Go(func() {
		k.keepAlive(ctx, id)
		cancel()
	})
	select {
	case k.unpacking <- struct{}{}:
		defer func() { <-k.unpacking }()
	case <-ctx.Done():
		return
	}
	if _, err := os.Stat(k.path(id)); err == nil { // Without it, the store was restored and the unpacked disk is all there is.
		k.remove(id, k.derivedFiles(id)) // of an attempt that was killed
	}
	disk, err := k.unpackFile(ctx, i)
	if err != nil {
		if ctx.Err() == nil {
			k.fail(ctx, id, hcp.AsError(err))
		}
		return
	}
	err = k.advance(ctx, id, func(i *hcp.Image) {
		if i.File.DetectFirmware {
			i.Firmware = cmp.Or(disk.firmware, i.Firmware)
		}
		activate(i, disk.size, disk.content)
		i.File.SHA256 = disk.sum
	})
	if err != nil {
		k.deps.Log.Warn("cannot activate an unpacked image", "image", id, "err", err)
	}
}

// keepAlive postpones the expiry of an import. It returns when ctx is done, or when the
// image has been deleted or has failed.
func (k *Keeper) keepAlive(ctx context.Context, id hcp.ImageID) {
	patience := k.deps.Limits.Patience
	for {
		i, err := k.change(ctx, id, false, func(i *hcp.Image) error {
			now := k.deps.Clock.Now()
			if !i.File.IsUnpacking() || i.File.ExpiresAt.Sub(now) > patience/2 {
				return errSame
			}
			i.File.ExpiresAt = now.Add(patience)
			return nil
		})
		if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && !i.File.IsUnpacking() || !k.pause(ctx, min(lookEvery, patience/4)) {
			return
		}
	}
}

// unpackFile leaves either the finished disk or nothing beside the published file.
func (k *Keeper) unpackFile(ctx context.Context, i hcp.Image) (disk unpackedDisk, err error) {
	f, err := os.Open(k.path(i.ID))
	if err != nil {
		return disk, diskTrouble(err)
	}
	defer func(published *os.File) { _ = published.Close() }(f)
	size, limit := i.File.Size, cmp.Or(k.deps.Limits.Unpacked, k.deps.Limits.Size)
	if isContainer(f) {
		published := io.NewSectionReader(cancelableFile{ctx, f}, 0, size)
		if f, err = os.OpenFile(k.path(i.ID)+".extracted"+tempSuffix, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600); err != nil {
			return disk, diskTrouble(err)
		}
		defer func() { _, _ = f.Close(), os.Remove(f.Name()) }()
		out := &diskfile.SparseWriter{File: nodeFile{f}}
		if disk.firmware, err = extract(published, out, limit); err != nil {
			return disk, err
		}
		size = out.Size
		if err := f.Truncate(size); err != nil {
			return disk, diskTrouble(err)
		}
	}
	if disk.content, err = k.judge(ctx, i.ID, f, size, i.File.Format == hcp.FormatRaw); err != nil {
		return disk, err
	}
	if !isConvertedOnImport(disk.format) {
		disk.artefact, err = k.keepFile(ctx, i.ID, f.Name(), disk.format)
		return disk, err
	}
	disk.artefact, err = k.convert(ctx, i.ID, f.Name(), disk.format, hcp.FormatQCOW2, limit)
	disk.format = hcp.FormatQCOW2
	return disk, err
}
