package libvirt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
	"github.com/lotuscloud/hcp/drivers/nocloud"
)

// bootPool returns the pool for the disk of a new VM, as one of its two results. The disk depends on an image in the
// cluster's pool, so both must be file pools, or RBD pools of one Ceph cluster.
func (d *Driver) bootPool(ctx context.Context, h *host, spec drivers.Spec) (files golibvirt.StoragePool, p *rbdPool, err error) {
	name := d.poolName(spec)
	unsuitable := errUnsuitablePool.WithCause(fmt.Errorf("pool %s cannot use the images in the cluster's pool %s; "+
		"both must be file pools, or RBD pools with the same monitors", name, d.opts.pool))
	if d.isRBDPool(name) != d.isRBDPool(d.opts.pool) {
		return files, nil, unsuitable
	}
	if !d.isRBDPool(name) {
		files, err = d.diskPool(ctx, h, name)
		return files, nil, err
	}
	if p, err = d.rbdPoolOn(ctx, h, name); err != nil || name == d.opts.pool {
		return files, p, err
	}
	images, err := d.rbdPoolOn(ctx, h, d.opts.pool)
	if err == nil && !slices.Equal(images.Monitors, p.Monitors) {
		err = unsuitable
	}
	return files, p, err
}

// makeRBDDisks creates the boot disk and the seed. What an interrupted create left is replaced.
func (d *Driver) makeRBDDisks(ctx context.Context, w *works) error {
	p, disk, size := w.rbd, rbdName(diskName(ctx, w.spec.VM)), uint64(w.spec.DiskGiB)<<30
	iso, err := nocloud.ISO(w.spec)
	switch {
	case err != nil || size == 0:
	case w.img == nil:
		err = p.Create(ctx, disk, size, true)
	default:
		err = p.CloneBase(ctx, disk, strings.TrimPrefix(w.img.path, rbdPrefix), w.img.capacity, size)
	}
	if err != nil {
		return err
	}
	if size > 0 {
		w.disk = p.file(disk)
		d.rbdSizes.put(w.disk, size, d.now())
	}
	w.seed = p.file(seedName(ctx, w.spec.VM))
	return p.Import(ctx, seedName(ctx, w.spec.VM), bytes.NewReader(iso), nil)
}

// rewriteRBDSeed replaces the image, which a running machine must not have open meanwhile. drive is nil if it is off.
func (d *Driver) rewriteRBDSeed(ctx context.Context, m *machine, seed block, drive *libvirtxml.DomainDisk, iso []byte) error {
	p, err := d.rbdPoolOf(ctx, m.host, seed)
	if err != nil {
		return err
	}
	if drive != nil && blockOf(*drive).file != "" {
		if err := p.mustBeWritable(ctx, rbdName(seed.file)); err != nil {
			return err
		}
		if err := m.changeMedium(ctx, drive, nil, golibvirt.DomainDeviceModifyLive); err != nil {
			return err
		}
	}
	if err := p.Import(ctx, rbdName(seed.file), bytes.NewReader(iso), nil); err != nil || drive == nil {
		return fail(err, opVolume)
	}
	return m.changeMedium(ctx, drive, seed.rbd, golibvirt.DomainDeviceModifyLive)
}

// deleteRBDDisks removes the RBD images that go with a stopped machine, except for those in left. It runs while the
// definition still names their pools, and returns those that it had to keep.
func (d *Driver) deleteRBDDisks(ctx context.Context, p *place, f facts, left []string) (kept []string, err error) {
	var users map[string]string
	for _, b := range f.rbdDisks {
		if !f.owns(b.file) || slices.Contains(left, b.file) {
			continue
		}
		if users == nil {
			users, _ = d.diskUsers(ctx, p.dom.UUID) // Ceph protects an image that a VM on an unreachable host has open.
		}
		pool, err := d.rbdPoolOf(ctx, p.host, b)
		if isPoolMissing(err) || users[b.file] != "" || b.shared && !slices.Contains(f.seeds(), b.file) {
			kept = append(kept, b.file)
			continue
		}
		if err == nil {
			err = pool.Remove(ctx, rbdName(b.file))
		}
		if err != nil {
			return nil, err
		}
	}
	return kept, nil
}

// deleteUnattachedRBDDisks removes a disk and a seed that no definition names, as after an interrupted create. Like an
// inactive file pool, an offline pool other than the cluster's is skipped.
func (d *Driver) deleteUnattachedRBDDisks(ctx context.Context, vm hcp.VMID, left []string) (kept []string, err error) {
	if own, _ := drivers.CopyOf(ctx); own.SharesPool || !d.isRBDPool(d.opts.pool) {
		return nil, nil
	}
	for _, name := range d.opts.rbdPools {
		var names []string
		p, err := d.anyRBDPool(ctx, name)
		if err == nil {
			names, err = p.ListWithRemnants(ctx)
		}
		if err != nil && name == d.opts.pool {
			return nil, err
		}
		for _, image := range []string{rbdName(diskName(ctx, vm)), seedName(ctx, vm)} {
			if !slices.ContainsFunc(names, func(n string) bool { return rbd.FinalName(n) == image }) {
				continue
			}
			users, _ := d.diskUsers(ctx, golibvirt.UUID{})
			if users[p.file(image)] != "" || slices.Contains(left, p.file(image)) || !d.isOwnPool(ctx, name) {
				kept = append(kept, p.file(image))
			} else if err := p.Remove(ctx, image); err != nil {
				return nil, err
			}
		}
	}
	return kept, nil
}

// mustBeWritable fails where QEMU would hang as it opens the image: while Ceph is unreachable or the pool is full.
func (p *rbdPool) mustBeWritable(ctx context.Context, image string) error {
	err := p.Tag(ctx, image, "hcp.opened")
	switch {
	case errors.Is(err, rbd.ErrNotFound):
		return hcp.Errorf(hcp.CodeConflict, "precondition", "a disk of the VM is missing from its storage").WithCause(err)
	case hcp.IsCode(err, hcp.CodeOutcomeUnknown): // The tag does not matter.
		return drivers.StorageOffline(p.Storage, "", hcp.AsError(err).Err)
	}
	return err
}

// checkRBDBeforeStart tests each RBD pool that the machine writes to.
func (d *Driver) checkRBDBeforeStart(ctx context.Context, p *place) error {
	if len(d.opts.rbdPools) == 0 {
		return nil
	}
	f, err := d.factsOf(ctx, p.host, p.dom, fresh)
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	isTested := map[string]bool{}
	for _, b := range f.rbdDisks {
		pool, err := d.rbdPoolOf(ctx, p.host, b)
		if err == nil && !b.shared && !isTested[pool.Storage] {
			isTested[pool.Storage], err = true, pool.mustBeWritable(ctx, rbdName(b.file))
		}
		if err != nil && !isPoolMissing(err) { // QEMU does not need the pool.
			return err
		}
	}
	return nil
}

// checkRBDMigration verifies that the target can open the VM's RBD disks, which a migration does not copy.
func (d *Driver) checkRBDMigration(ctx context.Context, plan *migrationPlan) error {
	isTested := map[string]bool{}
	for _, b := range plan.rbdDisks {
		pool, err := d.rbdPoolOf(ctx, plan.target, b)
		if err == nil && b.secret() != nil {
			_, err = cephKey(ctx, plan.target, pool.Storage, b.secret())
		}
		if e := classify(err, opRead); e != nil && (e.Code == hcp.CodeConflict || e.Reason == drivers.ReasonStorageOffline) {
			plan.block("host %s cannot open the VM's RBD disks: %v", plan.target.name, rootCause(err))
			return nil
		}
		if err == nil && !isTested[pool.Storage] {
			isTested[pool.Storage] = true
			_, err = pool.Size(ctx, rbdName(b.file))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// growRBD lets QEMU resize the image of a running machine, so that the guest notices.
func (d *Driver) growRBD(ctx context.Context, m *machine, disk block, want uint64) (drivers.Task, error) {
	p, err := d.rbdPoolOf(ctx, m.host, disk)
	if err != nil {
		return drivers.Task{}, err
	}
	image := rbdName(disk.file)
	size, err := d.imageSize(ctx, p, image)
	have := guestBytes(image, size)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case want < have:
		return drivers.Task{}, shrink
	case want == have:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	if home, _ := ourVolume(disk.file); home != "" {
		if err := p.mustHaveRoom(ctx, have, want); err != nil {
			return drivers.Task{}, err
		}
	}
	defer m.host.facts.drop(m.dom.UUID)
	if !m.isOn() {
		err = p.Resize(ctx, image, imageBytes(image, want))
	} else if err = p.mustBeWritable(ctx, image); err == nil {
		err = run(ctx, m.host, func(lv *golibvirt.Libvirt) error {
			return lv.DomainBlockResize(m.dom, disk.target, want, golibvirt.DomainBlockResizeBytes)
		})
	}
	_, _ = d.imageSize(ctx, p, image) // Get shows the result, whatever it is.
	return drivers.Finished(""), fail(err, opChange)
}

// cloneRBD replaces a disk with a copy-on-write clone of another one.
func (d *Driver) cloneRBD(ctx context.Context, h *host, disk, source block) error {
	if !isRBD(disk.file) || strings.TrimSuffix(disk.file, rbdName(disk.file)) != strings.TrimSuffix(source.file, rbdName(source.file)) {
		return hcp.Errorf(hcp.CodeConflict, "out_of_reach", "the source VM is on other storage than the new VM").
			WithCause(fmt.Errorf("%s and %s are not in the same RBD pool", source.name, disk.name))
	}
	p, err := d.rbdPoolOf(ctx, h, disk)
	if err != nil {
		return err
	}
	return p.Copy(ctx, rbdName(disk.file), rbdName(source.file), true)
}

func (d *Driver) rbdLayer(ctx context.Context, p *rbdPool, image string) ([]diskLayer, error) {
	size, err := d.imageSize(ctx, p, image)
	if err != nil {
		return nil, err
	}
	return []diskLayer{{rbd: p, vol: golibvirt.StorageVol{Name: image}, format: hcp.FormatRaw, size: int64(size)}}, nil
}

func (l diskLayer) writeRBD(ctx context.Context, file drivers.DiskFile) error {
	if file.Format != hcp.FormatRaw {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "disk_format", "the disk's storage accepts only raw disk images")
	}
	if isEncrypted(l.vol.Name) {
		if err := checkEncrypted(file); err != nil {
			return err
		}
	}
	return fail(l.rbd.Import(ctx, l.vol.Name, io.NewSectionReader(file.Content, 0, file.Size), file.SHA256), opVolume)
}
