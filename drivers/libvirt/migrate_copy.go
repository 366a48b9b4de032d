package libvirt

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"slices"
	"strings"
	"sync/atomic"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// prepareTarget gives the target all that libvirt does not migrate, and the empty disks that QEMU then fills.
func (d *Driver) prepareTarget(ctx context.Context, p *migrationPlan, copied *atomic.Uint64) error {
	if err := d.prepareNetworks(ctx, p); err != nil {
		return err
	}
	for _, f := range slices.Backward(p.files) { // A base image comes after its overlay in the list.
		var err error
		switch {
		case !f.isCopied:
		case f.kind == fileImage:
			err = d.copyImage(ctx, p, f, copied)
		case f.mirror != "":
			err = d.createMirror(ctx, p, f)
		case !slices.Contains(p.paths, f.path) && isVolumeOf(ctx, p.mark.ID, f.path):
			err = d.copyDetachedVolume(ctx, p, f, copied)
		default:
			err = d.copyFile(ctx, p, f, copied)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recordCopies notes that prepareTarget has succeeded. The arrival of the domain does not prove that, because an
// administrator can migrate it after an interrupted copy.
func (d *Driver) recordCopies(ctx context.Context, p *migrationPlan, r migrationRecord) error {
	if err := ctx.Err(); err != nil || len(r.Files) == 0 {
		return err
	}
	for _, f := range p.files {
		switch {
		case !slices.Contains(r.Files, f.path):
		case f.mirror != "" || f.kind == fileNVRAM:
			r.Copies = append(r.Copies, copiedFile{Path: f.path})
		default:
			r.Copies = append(r.Copies, copiedFile{Path: f.path, Modified: f.modified})
		}
	}
	ctx, cancel := d.bounded(context.WithoutCancel(ctx)) // An abort waits for it, so that it cannot arrive after the cleanup.
	defer cancel()
	return writeMigrationRecord(ctx, p.place, &r)
}

func (d *Driver) prepareNetworks(ctx context.Context, p *migrationPlan) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	if p.isOn() {
		_ = d.armBootCounter(ctx, p.target) // It logs a failure.
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(p.networks))) {
		if _, err := ensureNetwork(ctx, p.target, name); err != nil {
			return err
		}
		_, onSource, err := dhcpOf(ctx, p.host, name)
		if err != nil && !isCode(err, codeNoNetwork) {
			return err
		}
		network, onTarget, err := dhcpOf(ctx, p.target, name)
		if err != nil {
			return err
		}
		for _, r := range reservationsOf(onSource, p.facts) {
			if onTarget.server == "" || slices.ContainsFunc(onTarget.hosts, func(other libvirtxml.NetworkDHCPHost) bool {
				return strings.EqualFold(other.MAC, r.MAC)
			}) {
				continue
			}
			if err := changeReservation(ctx, p.target, network, golibvirt.NetworkUpdateCommandAddLast, r.MAC, r.IP); err != nil {
				return err
			}
		}
	}
	return nil
}

// reservationsOf returns the DHCP reservations that HCP made for a VM. Those of an adopted VM are its owner's.
func reservationsOf(served dhcp, f facts) []libvirtxml.NetworkDHCPHost {
	return slices.DeleteFunc(slices.Clone(served.hosts), func(r libvirtxml.NetworkDHCPHost) bool {
		return f.mark.Adopted != "" || !slices.Contains(f.macs, strings.ToLower(r.MAC))
	})
}

func (d *Driver) createMirror(ctx context.Context, p *migrationPlan, f *migratedFile) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	capacity, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (uint64, error) {
		_, capacity, _, err := lv.DomainGetBlockInfo(p.dom, f.mirror, 0)
		return capacity, err
	})
	if err != nil {
		return err
	}
	if isEncrypted(f.path) {
		return createLike(ctx, diskLayer{host: p.host, vol: f.vol}, p.target, f.targetPool, f.vol.Name, guestBytes(f.path, capacity))
	}
	xml, err := volumeXML(f.vol.Name, f.format, capacity, f.backing)
	if err == nil {
		_, err = createVolume(ctx, p.target, f.targetPool, xml)
	}
	return err
}

func (d *Driver) copyImage(ctx context.Context, p *migrationPlan, f *migratedFile, copied *atomic.Uint64) error {
	release, err := d.turn(ctx, imagesTurn)
	if err != nil {
		return err
	}
	defer release()
	name := f.vol.Name
	if isWhole, err := d.dropPartialImage(ctx, &importTarget{host: p.target, pool: f.targetPool}, name); isWhole || err != nil {
		return err
	}
	if err := d.copyFile(ctx, p, f, copied); err != nil {
		return err
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	marks := []string{name + completeMark}
	// As on the source, only an image that this cluster imported may be pruned.
	if _, isOurs, err := volumeAt(ctx, p.host, d.reference(f.path)); err != nil {
		return err
	} else if isOurs {
		marks = slices.Insert(marks, 0, d.reference(name))
	}
	return d.markImage(ctx, p.target, f.targetPool, marks)
}

// copyDetachedVolume marks the copy until it is complete. An administrator can migrate the domain after an interrupted
// copy, and libvirt knows nothing of a detached volume.
func (d *Driver) copyDetachedVolume(ctx context.Context, p *migrationPlan, f *migratedFile, copied *atomic.Uint64) error {
	mark := []string{f.vol.Name + partialMark}
	if err := d.markImage(ctx, p.target, f.targetPool, mark); err != nil {
		return err
	}
	if err := d.copyFile(ctx, p, f, copied); err != nil {
		return err
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	return deleteNamed(ctx, p.target, f.targetPool, mark)
}

// copyFile streams a file that nobody writes to through this process. It does not lock the target's pool, which would
// block every create on that host for the whole copy.
func (d *Driver) copyFile(ctx context.Context, p *migrationPlan, f *migratedFile, copied *atomic.Uint64) error {
	xml, err := volumeXML(f.vol.Name, "raw", f.size, nil)
	if err != nil {
		return err
	}
	brief, cancel := d.bounded(ctx)
	vol, err := createVolume(brief, p.target, f.targetPool, xml)
	cancel()
	if err != nil {
		return err
	}
	if err := d.streamVolume(ctx, p.host, f.vol, p.target, vol, f.size, copied); err != nil {
		return err
	}
	brief, cancel = d.bounded(ctx)
	defer cancel()
	return refreshPool(brief, p.target, f.targetPool) // The pool detects the volume's real format.
}

var errCopyIncomplete = hcp.Errorf(hcp.CodeVerificationFailed, "copy_incomplete", "a disk was not copied completely")

// streamVolume fails if no data moves for as long as a call may last.
func (d *Driver) streamVolume(ctx context.Context, source *host, from golibvirt.StorageVol, target *host, to golibvirt.StorageVol,
	size uint64, copied *atomic.Uint64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, w := io.Pipe()
	defer func() { _ = r.Close() }()
	before, total := copied.Load(), 2*size // It is also read back.
	var verified atomic.Uint64
	moved := func() uint64 { return copied.Load() - before + verified.Load() }
	go func() {
		for last := uint64(0); waited(ctx, d.timeout); last = moved() {
			if now := moved(); now == last && now != size && now < total { // The target may take long to finish, and to sync.
				cancel()
			}
		}
	}()
	go func() {
		_ = w.CloseWithError(source.streamTo(ctx, w, func(lv *golibvirt.Libvirt) error { return lv.StorageVolDownload(from, io.Discard, 0, 0, 0) }))
	}()
	var err error
	sum := sha256.New()
	if content := io.TeeReader(countingReader{r, copied}, sum); isEncrypted(to.Name) { // It is a raw image, which is mostly holes.
		err = uploadSparse(ctx, target, to, content, nil)
	} else {
		err = uploadWhole(ctx, target, to, content)
	}
	if err != nil {
		return err
	}
	if sent := copied.Load() - before; sent != size {
		return errCopyIncomplete.WithCause(fmt.Errorf("volume %s has %d bytes, but %d were copied", from.Name, size, sent))
	}
	return confirmCopy(ctx, target, to, size, sum, &verified)
}

// confirmCopy reads an uploaded file back and syncs it, because its source may be deleted next. libvirt does not sync an
// upload, and can report success although a full pool has refused its last packets.
func confirmCopy(ctx context.Context, h *host, vol golibvirt.StorageVol, size uint64, sent hash.Hash, read *atomic.Uint64) error {
	written := sha256.New()
	if err := (diskLayer{host: h, vol: vol, size: int64(size)}).download(ctx, func(content io.Reader) error {
		_, err := io.Copy(written, countingReader{content, read})
		return err
	}); err != nil {
		return err
	}
	if !bytes.Equal(written.Sum(nil), sent.Sum(nil)) {
		return copyDiffers(vol)
	}
	return h.stream(ctx, func(lv *golibvirt.Libvirt) error { return syncThroughQEMU(lv, vol, "raw", size) })
}

func copyDiffers(vol golibvirt.StorageVol) error {
	return errCopyIncomplete.WithHint("ask the operator to check the free space of the storage").
		WithCause(fmt.Errorf("volume %s does not have what was written to it", vol.Name))
}

func uploadWhole(ctx context.Context, h *host, vol golibvirt.StorageVol, content io.Reader) error {
	return h.stream(ctx, func(lv *golibvirt.Libvirt) error {
		if err := drivers.MaySend(ctx); err != nil {
			return err
		}
		return lv.StorageVolUpload(vol, content, 0, 0, 0)
	})
}

type countingReader struct {
	io.Reader
	count *atomic.Uint64
}

func (c countingReader) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.count.Add(uint64(n))
	return n, err
}
