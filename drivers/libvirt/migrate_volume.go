package libvirt

import (
	"context"
	"fmt"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.VolumeMigrator = (*Driver)(nil)

func cannotMigrateDisk(format string, args ...any) error {
	return drivers.CannotMigrate(fmt.Errorf(format, args...))
}

func errRBDMigration() error {
	return cannotMigrateDisk("HCP does not migrate disks to or from Ceph RBD pools; choose a file pool for a disk that is a file, " +
		"or copy the data to a new volume in the guest")
}

// copyingHost returns the host that copies a volume from a storage to a pool: that of the VM, if there is one.
func (d *Driver) copyingHost(ctx context.Context, near *host, from, pool string) (*host, error) {
	if isRBD(from) || d.isRBDPool(pool) {
		return nil, errRBDMigration()
	}
	hostName, sourcePool := splitStorage(from)
	if near == nil || near.name == hostName {
		return d.host(hostName)
	}
	_, err := call(ctx, near, func(lv *golibvirt.Libvirt) (golibvirt.StoragePool, error) {
		return lv.StoragePoolLookupByName(sourcePool)
	})
	if isCode(err, codeNoPool) {
		return nil, errPoolNotShared(from, near)
	}
	return near, fail(err, opRead)
}

func errPoolNotShared(storage string, h *host) error {
	return cannotMigrateDisk("host %s cannot access storage %s; migrate the VM to the volume's host first", h.name, storage)
}

// CopyVolumeTo implements drivers.VolumeMigrator for two file pools.
func (d *Driver) CopyVolumeTo(ctx context.Context, tok drivers.Token, name, from, to string) (drivers.Task, error) {
	if err := checkName(name); err != nil {
		return drivers.Task{}, err
	}
	if isRBD(from) || isRBD(to) {
		return drivers.Task{}, errRBDMigration()
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	release, err := d.turn(ctx, string(tok.VM))
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	source, err := d.volumeIn(ctx, from, tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	if source == nil {
		return drivers.Task{}, hcp.NotFound("volume")
	}
	switch copied, err := d.volumeIn(ctx, to, tok.VM, name); {
	case err != nil:
		return drivers.Task{}, err
	case copied != nil && copied.path == source.path:
		return drivers.Task{}, cannotMigrateDisk("the storages %s and %s are one directory; choose another storage class", from, to)
	case copied != nil:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	pool, err := d.prepareVolumeCopy(ctx, source, to)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	source.host.owners.add(tok.VM)
	return d.copyFileVolume(ctx, source, pool, source.vol.Name)
}

// volumeIn returns the volume if exactly this storage has all of it.
func (d *Driver) volumeIn(ctx context.Context, storage string, home hcp.VMID, name string) (*stored, error) {
	hostName, pool := splitStorage(storage)
	h, err := d.host(hostName)
	if err != nil {
		return nil, err
	}
	scan, err := d.storedAt(withRecord(ctx, drivers.VolumeRecord{Name: name, Storage: storage, IsUnwanted: true}), h, home)
	if err == nil {
		err = scan.poolErr(pool)
	}
	if err != nil {
		return nil, surelyNot(fail(err, opRead))
	}
	return first(scan.found, func(v stored) bool { return v.name == name && v.pool.Name == pool && !v.isPartial }), nil
}

// prepareVolumeCopy returns the target pool, and changes source to the same file as the host of that pool sees it.
func (d *Driver) prepareVolumeCopy(ctx context.Context, source *stored, to string) (pool golibvirt.StoragePool, _ error) {
	hostName, poolName := splitStorage(to)
	h, err := d.host(hostName)
	if err != nil {
		return pool, err
	}
	if err := d.mustBeFree(ctx, source.home, source); err != nil {
		return pool, err
	}
	if h != source.host {
		dirs := sharedDirs{vm: source.home, a: source.host, b: h}
		isShared, err := dirs.isShared(ctx, source.path)
		if err != nil {
			return pool, err
		}
		if !isShared {
			return pool, errPoolNotShared(source.storage(), h)
		}
		source.host = h
		if err := d.mustBeFree(ctx, source.home, source); err != nil {
			return pool, err
		}
	}
	disk, err := d.copyableDisk(ctx, h, block{name: source.path, format: volumeFormat(source.path)})
	if err != nil {
		return pool, err
	}
	source.vol = disk.vol
	return d.diskPool(ctx, h, poolName)
}
