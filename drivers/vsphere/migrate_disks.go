package vsphere

import (
	"context"
	"slices"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.DiskMigrator = (*Driver)(nil)

// CheckDiskMigration plans the Storage vMotion and has vCenter's provisioning checker test it.
func (d *Driver) CheckDiskMigration(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, pool string) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.readOurs(ctx, vm, ref)
	if err != nil {
		return err
	}
	spec, err := d.planDiskMigration(ctx, m, pool)
	if err == nil && spec == nil {
		return drivers.AlreadyInPool()
	}
	return err
}

// MigrateDisks relocates the VM's directory and its own disks in one task, which also deletes their sources.
func (d *Driver) MigrateDisks(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, pool string) (drivers.Task, error) {
	m, ctx, end, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m.migration != "" {
		return promised(taskRef(m.migration), nil, opTaskMigrateDisks)
	}
	spec, err := d.planDiskMigration(ctx, m, pool)
	switch {
	case err != nil:
		return drivers.Task{}, surelyNot(err)
	case spec == nil:
		return d.finishDiskMigration(ctx, m, drivers.NoteAlreadyThere)
	case m.foreignTask != "":
		return drivers.Task{}, busy.WithCause(errText("blocked by " + m.foreignTask))
	}
	// Only a record of the present paths lets findRecorded recognize the disks under their new names.
	if _, isRecorded := m.record(); !isRecorded {
		return d.editRecord(ctx, m, m.recordAttached(tok.VM))
	}
	if record, moved := m.currentRecord(); len(moved) > 0 {
		return d.editRecord(ctx, m, record.option())
	}
	if port := m.bootLogPort(); port != nil && power(m.Runtime) == hcp.PowerStopped {
		return d.removeBootLog(ctx, m, port)
	}
	res, err := methods.RelocateVM_Task(context.WithValue(ctx, types.ID{}, tok.String()), d.api.changes,
		&types.RelocateVM_Task{This: m.Self, Spec: *spec})
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	return promised(res.Returnval, nil, opTaskMigrateDisks)
}

// AbortDiskMigration cancels the task, after which vCenter removes its partial copy.
func (d *Driver) AbortDiskMigration(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, _ string) (drivers.Task, error) {
	m, ctx, end, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m.migration != "" {
		return d.cancelMigration(ctx, m)
	}
	return d.finishDiskMigration(ctx, m, drivers.NoteAlreadyAbsent)
}

// finishDiskMigration records the new paths and restores the boot log. It returns the note if nothing is left to do.
func (d *Driver) finishDiskMigration(ctx context.Context, m *machine, note string) (drivers.Task, error) {
	if record, moved := m.currentRecord(); len(moved) > 0 {
		d.reportLeftovers(ctx, moved)
		return d.editRecord(ctx, m, record.option())
	}
	return d.reattach(ctx, m, note)
}

// planDiskMigration returns the request for RelocateVM, or nil if the VM's directory and its own disks are in the pool.
func (d *Driver) planDiskMigration(ctx context.Context, m *machine, pool string) (*types.VirtualMachineRelocateSpec, error) {
	r, err := d.newRelocation(ctx, m, m.host)
	var spec *types.VirtualMachineRelocateSpec
	if err == nil {
		spec, err = r.storageSpec(pool)
	}
	if err == nil && spec != nil {
		err = r.checkStorageSpec(ctx, *spec)
	}
	if hcp.IsCode(err, hcp.CodeConflict) && hcp.AsError(err).Reason == drivers.ReasonCannotMigrate { // Its message is about a host.
		return nil, drivers.CannotMigrate(hcp.AsError(err).Err)
	}
	return spec, err
}

// storageSpec sends the VM's own disks to the datastore of its directory, where findRecorded recognizes them. All other
// disks are pinned, because they would follow the configuration file.
func (r relocation) storageSpec(pool string) (*types.VirtualMachineRelocateSpec, error) {
	pool, err := r.diskPool(pool)
	if err != nil {
		return nil, err
	}
	isKept := r.m.keptFilter()
	if boot, isReplaced := r.m.findBootDisk(); boot == nil || isReplaced || isKept(boot) {
		return nil, cannotMigrate("HCP does not own the VM's boot disk, because it was replaced or is shared; migrate it in vCenter")
	}
	home, _, err := r.datastoreOf(r.m.Config.Files.VmPathName)
	if err != nil {
		return nil, err
	}
	var spec types.VirtualMachineRelocateSpec
	var moving []*types.VirtualDisk
	for _, disk := range disksOf(r.m.devices()) {
		switch ds, _, err := r.datastoreOf(fileOf(disk)); {
		case err != nil:
			return nil, err
		case isKept(disk) || r.site.isIn(ds, pool):
			spec.Disk = append(spec.Disk, pinDisk(disk, ds))
		case !r.m.hasOwnUUID(disk):
			return nil, cannotMigrate("%s has no UUID of its own, so HCP would not recognize it under its new name; "+
				"detach the other disk with that UUID, or set a new one with vmkfstools -J setuuid", fileOf(disk))
		default:
			moving = append(moving, disk)
		}
	}
	if r.site.isIn(home, pool) {
		if len(moving) == 0 {
			return nil, nil
		}
		pool = home.Name // The directory stays on its member of a datastore cluster.
	}
	if !slices.ContainsFunc(r.site.datastoresNamed(r.at, pool), func(ref types.ManagedObjectReference) bool {
		return slices.Contains(r.at.host.Datastore, ref)
	}) {
		return nil, cannotMigrate("host %s has not mounted %s; migrate the VM to a host that has", r.at.host.Name, pool)
	}
	_, gib := sumOf(moving)
	if home, err = r.site.store(r.at, "datastore", pool, gib); err != nil {
		return nil, err
	}
	spec.Datastore = &home.Self
	for _, disk := range moving {
		spec.Disk = append(spec.Disk, relocateDisk(disk, home))
	}
	return &spec, nil
}

// diskPool returns the name of the datastore or datastore cluster that a pool stands for.
func (r relocation) diskPool(pool string) (string, error) {
	switch {
	case pool != "":
		return pool, r.site.checkPool(r.at, pool)
	case r.d.opts.datastore != "":
		return r.d.opts.datastore, r.site.checkPool(r.at, r.d.opts.datastore)
	}
	// The choice for new VMs depends on the free space, which the migration changes. It would never end.
	return "", cannotMigrate("the storage class names no datastore; give it a pool, or set the cluster option datastore")
}

// hasOwnUUID reports whether findRecorded can tell the disk from the VM's others without its path.
func (m *machine) hasOwnUUID(disk *types.VirtualDisk) bool {
	uuid := m.baseOf(disk).UUID
	return uuid != "" && len(slices.DeleteFunc(m.systemDisks(), func(id diskID) bool { return id.UUID != uuid })) == 1
}

// checkStorageSpec refuses snapshots, because a locator cannot pin a disk that only a snapshot has, and because a revert
// would bring back the record of the old paths.
func (r relocation) checkStorageSpec(ctx context.Context, spec types.VirtualMachineRelocateSpec) error {
	snapshots, err := r.d.shots(ctx, r.m)
	switch {
	case err != nil:
		return err
	case slices.ContainsFunc(snapshots, shot.isExport):
		return cannotMigrate("a backup is reading the VM's disks; wait until it has ended")
	case len(snapshots) > 0:
		return cannotMigrate("the VM has the snapshot %q; delete its snapshots first", snapshots[0].Name)
	case r.m.Runtime.Question != nil:
		return cannotMigrate("the VM is blocked by %s", describeQuestion(r.m.Runtime.Question))
	}
	space := need{on: entities{*spec.Datastore}, privileges: []string{"Datastore.AllocateSpace"}}
	for _, disk := range spec.Disk {
		space.on = union(space.on, entities{disk.Datastore})
	}
	denied, err := r.d.readDenied(ctx, space)
	if err != nil {
		return err
	}
	if lacks := denied.describe(r.site, space); len(lacks) > 0 {
		return cannotMigrate("the account lacks %s", listed(lacks))
	}
	return r.checkCompatibility(ctx, spec)
}
