package libvirt

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/qcow2"
)

var (
	_ drivers.DiskReader = (*Driver)(nil)
	_ drivers.DiskWriter = (*Driver)(nil)
)

var errUnreadableDisk = hcp.Errorf(hcp.CodeConflict, "disk_unreadable", "a disk of the VM cannot be read through the hypervisor")

// diskLayer is one volume of a disk's backing chain.
type diskLayer struct {
	host   *host
	vol    golibvirt.StorageVol
	format hcp.ImageFormat
	size   int64    // of the file
	rbd    *rbdPool // If it is set, the layer is its image vol.Name, and host is nil.

	// These are as in drivers.RawDisk, for the top layer. If since is set, a file has only the changes unless isWhole is.
	point, since string
	isWhole      bool
	dirty        []qcow2.Range // the changes in a whole file
}

// ReadDisk implements drivers.DiskReader.
func (d *Driver) ReadDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, receive func(drivers.DiskLayer) error) error {
	layers, owner, err := d.stoppedDisk(ctx, tok, ref, volume)
	if err != nil {
		return err
	}
	if ask, _ := drivers.RawReadOf(ctx); ask.TracksChanges && owner != nil {
		return d.deliverTracked(ctx, owner, layers, ask.Since[volume], receive)
	}
	return deliver(ctx, layers, receive)
}

func deliver(ctx context.Context, layers []diskLayer, receive func(drivers.DiskLayer) error) error {
	if _, isAsked := drivers.RawReadOf(ctx); isAsked {
		if isDelivered, err := deliverRaw(ctx, layers, receive); isDelivered || err != nil {
			return err
		}
	}
	for _, l := range layers {
		passphrase, err := l.label(ctx)
		if err != nil {
			return err
		}
		if err := l.download(ctx, func(content io.Reader) error {
			return receive(drivers.DiskLayer{Format: l.format, Size: l.size, Content: content, Passphrase: passphrase})
		}); err != nil {
			return err
		}
	}
	return nil
}

// WriteDisk implements drivers.DiskWriter. libvirt cannot compute a checksum, so the volume is read back.
func (d *Driver) WriteDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, file drivers.DiskFile) error {
	m, brief, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return err
	}
	l, err := d.writableDisk(brief, m, volume)
	end()
	if err != nil {
		return err
	}
	defer m.host.facts.drop(m.dom.UUID)
	return l.upload(ctx, file)
}

// upload replaces the layer's content and verifies it.
func (l diskLayer) upload(ctx context.Context, file drivers.DiskFile) error {
	if l.rbd != nil {
		return l.writeRBD(ctx, file)
	}
	write := l.writePlain
	if isEncrypted(l.vol.Name) {
		write = l.writeEncrypted
	}
	if err := write(ctx, file); err != nil {
		return fail(err, opVolume)
	}
	l.size = file.Size
	return l.download(ctx, func(content io.Reader) error {
		sum := sha256.New()
		if _, err := io.CopyBuffer(drivers.ReportingProgress(ctx, sum), content, make([]byte, 1<<20)); err != nil {
			return err
		}
		if hex.EncodeToString(sum.Sum(nil)) != file.SHA256() {
			return drivers.ChecksumMismatch()
		}
		return nil
	})
}

func (l diskLayer) writePlain(ctx context.Context, file drivers.DiskFile) error {
	// The pool is not locked, because the VM's own volume concerns no other call and a lock would last for hours.
	return patiently(ctx, func() error {
		return l.host.stream(ctx, func(lv *golibvirt.Libvirt) error {
			if err := drivers.MaySend(ctx); err != nil {
				return err
			}
			return lv.StorageVolUpload(l.vol, io.NewSectionReader(file.Content, 0, file.Size), 0, uint64(file.Size), 0)
		})
	})
}

// attachedDisk returns the boot disk or a data volume of a stopped VM.
func (m *machine) attachedDisk(ctx context.Context, volume string) (b block, isAttached bool, err error) {
	if m.power != hcp.PowerStopped {
		return b, false, notStopped()
	}
	if volume != drivers.BootDisk {
		return holds(ctx, m.blocks, m.mark.ID, volume)
	}
	if b, isAttached = m.bootDisk(); !isAttached {
		err = noDisk
	}
	return b, isAttached, err
}

// ownDisk is attachedDisk for a disk that HCP may overwrite.
func (m *machine) ownDisk(ctx context.Context, volume string) (block, error) {
	b, isAttached, err := m.attachedDisk(ctx, volume)
	if err == nil && (!isAttached || !isVolumeOf(ctx, m.mark.ID, b.file) && !m.owns(b.file)) {
		err = hcp.NotFound("volume")
	}
	return b, err
}

func (d *Driver) writableDisk(ctx context.Context, m *machine, volume string) (diskLayer, error) {
	b, err := m.ownDisk(ctx, volume)
	if err != nil {
		return diskLayer{}, err
	}
	if isRBD(b.file) {
		p, err := d.rbdPoolOf(ctx, m.host, b)
		return diskLayer{rbd: p, vol: golibvirt.StorageVol{Name: rbdName(b.file)}}, err
	}
	vol, exists, err := volumeAt(ctx, m.host, b.file)
	if err == nil && !exists {
		err = orOfflinePool(ctx, m.host, b.file, hcp.NotFound("volume"))
	}
	if err != nil {
		return diskLayer{}, surelyNot(fail(err, opRead))
	}
	return diskLayer{host: m.host, vol: vol}, nil
}

// stoppedDisk also returns the VM if the disk is attached to it, and to no other.
func (d *Driver) stoppedDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string) ([]diskLayer, *machine, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return nil, nil, err
	}
	defer end()
	b, isAttached, err := m.attachedDisk(ctx, volume)
	if err != nil {
		return nil, nil, err
	}
	if isAttached {
		layers, err := d.layersOf(ctx, m.host, b)
		if b.shared {
			m = nil
		}
		return layers, m, fail(err, opRead)
	}
	v, err := d.volume(ctx, tok.VM, volume, ref, m)
	if err != nil {
		return nil, nil, err
	}
	if v == nil {
		return nil, nil, hcp.NotFound("volume")
	}
	if v.rbd != nil {
		layers, err := d.rbdLayer(ctx, v.rbd, rbdName(v.path))
		return layers, nil, err
	}
	layers, err := d.layersOf(ctx, v.host, block{name: v.path, format: volumeFormat(v.path)})
	return layers, nil, fail(err, opRead)
}

// layersOf returns a disk's backing chain, the base first. Each format comes from the domain or from the layer above.
// A pool's own opinion comes from the content, which the guest controls if the disk is raw.
func (d *Driver) layersOf(ctx context.Context, h *host, b block) (layers []diskLayer, err error) {
	if isRBD(b.file) {
		p, err := d.rbdPoolOf(ctx, h, b)
		if err != nil {
			return nil, err
		}
		return d.rbdLayer(ctx, p, rbdName(b.file))
	}
	unreadable := func(why string, args ...any) error {
		return errUnreadableDisk.WithCause(fmt.Errorf(why, args...))
	}
	for path, format := b.name, hcp.ImageFormat(b.format); len(layers) < maxChain; {
		if format != hcp.FormatRaw && format != hcp.FormatQCOW2 {
			return nil, unreadable("%s has the format %q, not raw or qcow2", path, format)
		}
		vol, exists, err := volumeAt(ctx, h, path)
		if err != nil {
			return nil, err
		}
		if !exists {
			return nil, orOfflinePool(ctx, h, path, unreadable("%s is not the path of a volume in a storage pool", path))
		}
		v, err := describeVolume(ctx, h, vol)
		if err != nil {
			return nil, err
		}
		size, err := fileSize(ctx, h, vol)
		if err != nil {
			return nil, err
		}
		layers = slices.Insert(layers, 0, diskLayer{host: h, vol: vol, format: format, size: size})
		below := v.BackingStore
		if format == hcp.FormatRaw || below == nil || below.Path == "" {
			if len(layers) <= len(b.backing) {
				return nil, unreadable("the domain gives %s a backing file that its storage pool does not list", path)
			}
			return layers, nil
		}
		if path, format = below.Path, ""; below.Format != nil {
			format = hcp.ImageFormat(below.Format.Type)
		}
	}
	return nil, unreadable("the backing chain of %s is too long", b.name)
}

// fileSize returns the present length of a volume's file.
func fileSize(ctx context.Context, h *host, vol golibvirt.StorageVol) (int64, error) {
	return call(ctx, h, func(lv *golibvirt.Libvirt) (int64, error) {
		_, _, physical, err := lv.StorageVolGetInfoFlags(vol, uint32(golibvirt.StorageVolGetPhysical))
		return int64(physical), err
	})
}

// orOfflinePool returns missing, unless the file's pool is inactive.
func orOfflinePool(ctx context.Context, h *host, file string, missing error) error {
	if pool, isActive, err := poolOfFile(ctx, h, file); err == nil && pool.Name != "" && !isActive {
		return drivers.StorageOffline(pool.Name, h.name, nil)
	}
	return missing
}

// download streams the layer to read, and fails unless read got all of it.
func (l diskLayer) download(ctx context.Context, read func(io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	content, out := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := fail(l.copyTo(ctx, &streamSink{to: out}), opRead)
		_ = out.CloseWithError(err)
		ended <- err
	}()
	defer cancel()
	err := read(content)
	_ = content.Close()
	if err != nil {
		cancel()
		<-ended
		return err
	}
	return <-ended
}

func (l diskLayer) copyTo(ctx context.Context, sink *streamSink) error {
	if l.rbd != nil {
		return l.rbd.Export(ctx, l.vol.Name, sink)
	}
	return l.host.streamTo(ctx, sink, func(lv *golibvirt.Libvirt) error {
		if err := lv.StorageVolDownload(l.vol, io.Discard, 0, uint64(l.size), 0); err != nil || sink.size == l.size {
			return err
		}
		return &errLink{err: io.ErrUnexpectedEOF}
	})
}

// streamSink counts a download. It never fails, because that would look like a lost connection.
type streamSink struct {
	to   io.Writer
	size int64
}

func (s *streamSink) Write(p []byte) (int, error) {
	_, _ = s.to.Write(p)
	s.size += int64(len(p))
	return len(p), nil
}
