package libvirt

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
)

// diskMigrationPlan lists the disks that are not in the pool yet.
type diskMigrationPlan struct {
	pool  golibvirt.StoragePool
	dir   string
	disks []block
	size  uint64 // Of their files and backing files.
}

// target is the path of the disk's copy, which is always a qcow2 file.
func (p diskMigrationPlan) target(b block) string {
	return path.Join(p.dir, strings.TrimSuffix(path.Base(b.file), ".qcow2")+".qcow2")
}

// CheckDiskMigration implements drivers.DiskMigrator.
func (d *Driver) CheckDiskMigration(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, pool string) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	p, err := d.ours(ctx, ref, vm)
	if err != nil {
		return err
	}
	if p == nil {
		return hcp.NotFound("VM on the hypervisor")
	}
	m, err := d.look(ctx, p)
	if err != nil || m.diskCopy != nil { // MigrateDisks first ends the earlier copy.
		return fail(err, opRead)
	}
	plan, err := d.planDiskMigration(ctx, m, orDefault(pool, d.opts.pool))
	if err == nil && len(plan.disks) == 0 {
		return drivers.AlreadyInPool()
	}
	return fail(err, opRead)
}

func (d *Driver) planDiskMigration(ctx context.Context, m *machine, pool string) (plan diskMigrationPlan, err error) {
	boot, hasBoot := m.bootDisk()
	if !hasBoot || !m.owns(boot.name) {
		return plan, cannotMigrateDisk("the VM does not write to the boot disk that HCP recorded; " +
			"merge its external snapshot with \"virsh blockcommit --active --pivot\", or unmanage the VM and adopt it again")
	}
	if d.isRBDPool(pool) {
		if current, err := d.volumePool(ctx, m); err != nil || current == pool {
			return plan, err
		}
		return plan, errRBDMigration()
	}
	if plan.pool, err = d.diskPool(ctx, m.host, pool); err != nil {
		return plan, unusablePool(pool, []error{err})
	}
	// A pool cannot be refreshed while it copies a file. Its last state is then good enough for a check.
	err = run(ctx, m.host, func(lv *golibvirt.Libvirt) error { return lv.StoragePoolRefresh(plan.pool, 0) })
	if err != nil && libvirtCode(err) == 0 {
		return plan, err
	}
	var def libvirtxml.StoragePool
	raw, err := call(ctx, m.host, func(lv *golibvirt.Libvirt) (string, error) { return lv.StoragePoolGetXMLDesc(plan.pool, 0) })
	if err == nil {
		err = def.Unmarshal(raw)
	}
	if err != nil {
		return plan, err
	}
	plan.dir = path.Clean(def.Target.Path)
	plan.disks = slices.DeleteFunc(m.systemDisks(), func(b block) bool { return !m.owns(b.name) || path.Dir(b.file) == plan.dir })
	if len(plan.disks) == 0 {
		return plan, nil
	}
	if err := m.mustAllowDiskMigration(ctx); err != nil {
		return plan, err
	}
	if err := d.checkMigratedDisks(ctx, m, &plan); err != nil {
		return plan, err
	}
	if def.Available != nil && def.Available.Value < plan.size {
		return plan, rbd.Full(fmt.Errorf("pool %s has %d MiB free, and the disks need %d MiB", pool, def.Available.Value>>20, plan.size>>20))
	}
	return plan, nil
}

func (m *machine) mustAllowDiskMigration(ctx context.Context) error {
	export, err := readExportRecord(ctx, m.place)
	if err != nil {
		return err
	}
	snapshots, err := call(ctx, m.host, func(lv *golibvirt.Libvirt) (int32, error) { return lv.DomainSnapshotNum(m.dom, 0) })
	if err != nil {
		return err
	}
	checkpoints, err := call(ctx, m.host, func(lv *golibvirt.Libvirt) (int32, error) {
		_, count, err := lv.DomainListAllCheckpoints(m.dom, 0, 0)
		return count, err
	})
	if err != nil && libvirtCode(err) == 0 {
		return err
	}
	isDefined, err := isPersistent(ctx, m.place)
	own, _ := drivers.CopyOf(ctx)
	switch {
	case err != nil:
		return err
	case !isDefined:
		return cannotMigrateDisk("domain %s is transient; define it first", m.dom.Name)
	case m.mustRest() != nil:
		return cannotMigrateDisk("the VM is suspended; resume or stop it first")
	case isCrashed(m.state, m.reason) || m.state == statePaused && m.reason == pausedIOError:
		return cannotMigrateDisk("the guest has crashed or is paused on an I/O error; resume or stop it first")
	case snapshots > 0:
		return cannotMigrateDisk("the VM has snapshots, which a copy of its disk would lose; delete them first")
	case checkpoints > 0:
		return cannotMigrateDisk("domain %s has checkpoints; delete them with \"virsh checkpoint-delete\" first", m.dom.Name)
	case export != nil:
		return cannotMigrateDisk("a backup is reading the VM's disks; wait until it has ended")
	case m.migration != nil:
		return cannotMigrateDisk("the VM's migration to host %s has not ended; wait for it, or repeat it", m.migration.Target)
	case own.IsOneOfTwo || own.HasTwin:
		return cannotMigrateDisk("the VM is being moved to another cluster; confirm or roll back the move first")
	}
	return m.mustBeIdle(ctx)
}

// checkMigratedDisks also adds up their sizes.
func (d *Driver) checkMigratedDisks(ctx context.Context, m *machine, plan *diskMigrationPlan) error {
	current, err := m.definition(ctx, liveXML)
	if err != nil {
		return err
	}
	users, _ := d.diskUsers(ctx, m.dom.UUID) // As for a delete, a host that is down is skipped.
	for i, b := range plan.disks {
		disk, target := diskAt(current, b.target), plan.target(b)
		switch {
		case isRBD(b.file):
			return errRBDMigration()
		case b.file == "" || b.shared:
			return cannotMigrateDisk("disk %s is shared, read-only or not given as a file; detach it first", b.name)
		case disk == nil || blockOf(*disk).file != b.file:
			return cannotMigrateDisk("disk %s of the running VM differs from its definition; stop the VM first", b.target)
		case disk.Encryption != nil || disk.Source.Encryption != nil:
			return cannotMigrateDisk("disk %s is encrypted, and its copy would not be; copy it with \"virsh blockcopy\" instead", b.name)
		case disk.Mirror != nil:
			return cannotMigrateDisk("disk %s has a block job; wait for it, or cancel it with \"virsh blockjob --abort\"", b.target)
		case users[b.file] != "":
			return cannotMigrateDisk("%s also uses %s; detach it there first", users[b.file], b.file)
		case m.mark.Record == nil && !isFileOf(m.mark.ID, b.file):
			return cannotMigrateDisk("an earlier HCP version adopted the VM without recording its disks; unmanage it and adopt it again")
		case slices.ContainsFunc(plan.disks[:i], func(other block) bool { return plan.target(other) == target }):
			return cannotMigrateDisk("two disks of the VM would both be copied to %s; detach one of them first", target)
		}
		if _, exists, err := findVolume(ctx, m.host, plan.pool, path.Base(target)); err != nil {
			return err
		} else if exists {
			return errTargetExists(target)
		}
		layers, err := d.layersOf(ctx, m.host, b)
		if err != nil && hcp.AsError(err).Reason == errUnreadableDisk.Reason {
			return cannotMigrateDisk("%w; every file of the disk must be a raw or qcow2 volume of a storage pool", hcp.AsError(err).Err)
		} else if err != nil {
			return err
		}
		for _, l := range layers {
			plan.size += uint64(l.size)
		}
	}
	return nil
}

func errTargetExists(file string) error {
	return cannotMigrateDisk("the file %s already exists; if both pools show one directory, choose another storage class, "+
		"and otherwise delete the file if it is stale", file)
}

// diskAt returns the disk with this target, or nil.
func diskAt(dom *libvirtxml.Domain, target string) *libvirtxml.DomainDisk {
	for i, disk := range dom.Devices.Disks {
		if disk.Target != nil && disk.Target.Dev == target {
			return &dom.Devices.Disks[i]
		}
	}
	return nil
}
