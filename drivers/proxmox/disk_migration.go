package proxmox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.DiskMigrator = (*Driver)(nil)

// migratingDrives returns the drives outside the pool that are deleted with the VM. The boot disk comes first.
func (m *machine) migratingDrives(pool string) (drives []disk) {
	for _, id := range m.conf.ownedDisks() {
		if one, isAttached := m.conf.find(id); isAttached {
			drives = append(drives, one)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(m.conf)) {
		p := parseProperties(string(m.conf[key]))
		if volume := volumeOf(p); isFirmwareState(key) || diskKey.MatchString(key) && isCloudInitDrive(volume) {
			drives = append(drives, disk{key: key, volume: volume, bytes: sizeOf(p.get("size"))})
		}
	}
	return slices.DeleteFunc(drives, func(one disk) bool { return one.storage() == pool || !m.isOwnerOf(one.volume) })
}

func isFirmwareState(key string) bool { return key == "efidisk0" || key == "tpmstate0" }

// isOwnerOf reports whether Proxmox destroys the volume with the machine.
func (m *machine) isOwnerOf(volume string) bool {
	return !strings.HasPrefix(volume, "/") && isNamedAfter(volume, m.id)
}

// CheckDiskMigration implements drivers.DiskMigrator.
func (d *Driver) CheckDiskMigration(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, pool string) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.own(ctx, vm, ref)
	if err != nil {
		return err
	}
	next, err := d.planDriveMove(ctx, m, pool)
	if err == nil && next == nil {
		return drivers.AlreadyInPool()
	}
	return err
}

// MigrateDisks implements drivers.DiskMigrator with one move_disk task for each drive.
func (d *Driver) MigrateDisks(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, pool string) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if t, isRunning, err := d.finishDriveMove(ctx, m, tok.VM); isRunning || err != nil {
		return promised(t.upid, opTaskMoveDrive), err
	}
	next, err := d.planDriveMove(ctx, m, pool)
	switch {
	case err != nil:
		return drivers.Task{}, surelyNot(err)
	case next == nil:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	if next.existing, err = d.volumesNamedAfter(ctx, m, next.pool); err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if err := d.update(ctx, m, tok.VM, func(c config) url.Values { return c.withNote(noteMoving, next.String()) }); err != nil {
		return drivers.Task{}, err
	}
	if m.conf.volumeIn(next.key) != next.source {
		return drivers.Task{}, busy.WithCause(fmt.Errorf("drive %s of VM %s has just been changed", next.key, m.id))
	}
	params := url.Values{
		"disk":    {next.key},
		"storage": {next.pool},
		"format":  {string(next.format)},
		"delete":  {"1"},
		"digest":  {string(m.conf["digest"])}, // A request that arrives after the note is gone fails.
	}
	return d.task(ctx, http.MethodPost, m.path("move_disk"), params, opTaskMoveDrive)
}

// AbortDiskMigration implements drivers.DiskMigrator. It waits for a task that is not safe to stop.
func (d *Driver) AbortDiskMigration(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, _ string) (drivers.Task, error) {
	m, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	return d.abortDriveMove(ctx, m, tok.VM)
}

// planDriveMove checks the whole migration, and returns its next step, or nil if all drives are in the pool.
func (d *Driver) planDriveMove(ctx context.Context, m *machine, pool string) (*driveMove, error) {
	list, err := d.resources(ctx, "storage")
	if err != nil {
		return nil, fail(err, opRead)
	}
	pool = cmp.Or(pool, d.opts.storage)
	if pool == "" {
		return nil, drivers.CannotMigrate(errors.New("the storage class names no storage for this cluster, and the option storage is not set"))
	}
	if err := checkPool(list, pool); err != nil {
		return nil, err
	}
	if boot, err := m.conf.diskToGrow(); err != nil || !slices.Contains(m.conf.ownedVolumes(), boot.volume) || !m.isOwnerOf(boot.volume) {
		return nil, drivers.CannotMigrate(fmt.Errorf("VM %s has no boot disk that HCP owns; see docs/operators/disk-ownership.md", m.id))
	}
	drives := m.migratingDrives(pool)
	if len(drives) == 0 {
		return nil, nil
	}
	blockers, err := d.driveMoveBlockers(ctx, m, list, pool, drives)
	if err != nil {
		return nil, err
	}
	if len(blockers) > 0 {
		return nil, drivers.CannotMigrate(errors.New(strings.Join(blockers, "; ")))
	}
	var bytes int64
	for _, one := range drives {
		bytes += one.bytes
	}
	if _, err := d.bestStorage(ctx, []string{m.node}, pool, gibOf(bytes)); hcp.IsCode(err, hcp.CodeNoCapacity) {
		return nil, noRoom.WithHint("choose another storage class, or ask the operator to add storage").WithCause(hcp.AsError(err).Err)
	} else if err != nil {
		return nil, err
	}
	// By default, a raw disk stays raw, and then has no snapshots on file storage.
	extension, err := d.imageExtension(ctx, list, pool, m.node)
	if isCloudInitDrive(drives[0].volume) {
		extension = ""
	}
	return &driveMove{key: drives[0].key, source: drives[0].volume, node: m.node, pool: pool, format: formatOf(extension)}, err
}

// driveMoveBlockers follows move_vm_disk and clone_disk in qemu-server, and adds what they would allow and break.
func (d *Driver) driveMoveBlockers(ctx context.Context, m *machine, list []resource, pool string, drives []disk) (found []string, _ error) {
	s, errState := d.state(ctx, m)
	snapshots, errSnapshots := d.snapshots(ctx, m)
	replicas, errReplicas := d.replicationTargets(ctx, list)
	next, errPending := d.withPending(ctx, m)
	if err := cmp.Or(errState, errSnapshots, errReplicas, errPending); err != nil {
		return nil, err
	}
	add := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	if target, isThere := storageOn(list, pool, m.node); !isThere {
		add("node %s does not have the storage %s (choose another storage class)", m.node, pool)
	} else if err := checkStaysProtected(s, target); err != nil {
		add("%v", err)
	}
	if m.conf["lock"] == "suspended" {
		add("the VM is suspended to disk (resume or stop it)")
	} else if m.conf.isLocked() {
		add("%s", m.lockedBy())
	}
	for _, t := range snapshots {
		if exportForm.MatchString(t.Name) {
			add("a backup is reading the snapshot %s (wait for it to end)", t.Name)
		} else if t.Name != youAreHere {
			add("the snapshot %s cannot move with the disks (delete it)", t.Name)
		}
	}
	if targets := replicas[word(m.id)]; len(targets) > 0 {
		add("the VM is replicated to %s (remove its replication jobs)", joinNames(targets))
	}
	for _, one := range drives {
		if one.key == "tpmstate0" && s.Status == "running" {
			add("Proxmox VE cannot move the TPM state of a running VM (stop the VM)")
		}
		if next[one.key] != m.conf[one.key] { // The pending value would go on naming the deleted source.
			add("the drive %s has a pending change (stop the VM, or revert the change)", one.key)
		}
	}
	return found, nil
}
