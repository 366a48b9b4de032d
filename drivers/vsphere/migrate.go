package vsphere

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	// relocateTask is the description ID of the task of RelocateVM.
	relocateTask = "VirtualMachine.relocate"
	// moveDiskTask is that of MoveVirtualDisk.
	moveDiskTask = "VirtualDiskManager.moveVirtualDisk"
	// reattachKey lists the volumes that were detached from a stopped VM for its migration, separated by spaces.
	reattachKey = "hcp.migrating_volumes"
)

var errCannotMigrate = hcp.Errorf(hcp.CodeConflict, drivers.ReasonCannotMigrate, "the VM cannot be migrated to this host")

func cannotMigrate(format string, args ...any) error {
	return errCannotMigrate.WithCause(fmt.Errorf(format, args...))
}

// CheckMigration plans the migration and has vCenter's provisioning checker test it.
func (d *Driver) CheckMigration(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, host string) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.readOurs(ctx, vm, ref)
	if err != nil || m.host == host {
		return err
	}
	r, err := d.newRelocation(ctx, m, host)
	if err == nil {
		_, err = r.checkedSpec(ctx)
	}
	return err
}

// Migrate relocates the VM, and then the volumes that its new host cannot access. Those are detached meanwhile.
func (d *Driver) Migrate(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, host string) (drivers.Task, error) {
	m, ctx, end, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch {
	case m.migration != "":
		return promised(taskRef(m.migration), nil, opTaskMigrate)
	case m.host == host:
		return d.finishMigration(ctx, m, ref.Host, drivers.NoteAlreadyThere)
	case m.foreignTask != "":
		return drivers.Task{}, busy.WithCause(errText("blocked by " + m.foreignTask))
	}
	r, err := d.newRelocation(ctx, m, host)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	spec, err := r.checkedSpec(ctx)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if port := r.blockingPort(); port != nil {
		return d.removeBootLog(ctx, m, port)
	}
	if blocking := r.blockingVolumes(); len(blocking) > 0 {
		change := m.without(blocking[0].isOn)
		change.ExtraConfig = []types.BaseOptionValue{option(reattachKey, strings.TrimSpace(m.key(reattachKey)+" "+blocking[0].name))}
		return d.edit(ctx, m, change, opTaskOther)
	}
	res, err := methods.RelocateVM_Task(context.WithValue(ctx, types.ID{}, tok.String()), d.api.changes, &types.RelocateVM_Task{This: m.Self, Spec: spec})
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	return promised(res.Returnval, nil, opTaskMigrate)
}

// AbortMigration cancels the task, after which vCenter removes its partial copy. If the VM has arrived, its
// detached volumes still follow it.
func (d *Driver) AbortMigration(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, _ string) (drivers.Task, error) {
	m, ctx, end, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m.migration == "" {
		return d.finishMigration(ctx, m, ref.Host, drivers.NoteAlreadyAbsent)
	}
	return d.cancelMigration(ctx, m)
}

// cancelMigration asks vCenter to cancel the VM's relocation, and returns its task.
func (d *Driver) cancelMigration(ctx context.Context, m *machine) (drivers.Task, error) {
	_, err := methods.CancelTask(ctx, d.api.changes, &types.CancelTask{This: taskRef(m.migration)})
	if f := faultIn(err); f != nil && isA(f, "InvalidState", "NotSupported", "NoPermission", "ManagedObjectNotFound") {
		err = nil // It is too late to cancel, or not permitted, so the task runs to its end.
	}
	return promised(taskRef(m.migration), err, opTaskAwait)
}

// finishMigration starts the next step that follows a relocation, and returns the note if none is left.
func (d *Driver) finishMigration(ctx context.Context, m *machine, source, note string) (drivers.Task, error) {
	if record, moved := m.currentRecord(); len(moved) > 0 {
		return d.editRecord(ctx, m, record.option())
	}
	if source == m.host {
		return d.reattach(ctx, m, note)
	}
	r, err := d.newRelocation(ctx, m, m.host)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	running, err := d.runningDiskMove(ctx) // Before the search, whose result is outdated when that move ends.
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	stranded, err := r.strandedVolumes(ctx, source)
	switch {
	case err != nil:
		return drivers.Task{}, surelyNot(err)
	case len(stranded) == 0:
		return d.reattach(ctx, m, note)
	case running != "":
		return promised(taskRef(running), nil, opTaskAwait)
	}
	v := stranded[0]
	ds, err := r.volumeDestination(gibOf(v.bytes))
	if err != nil {
		return drivers.Task{}, err
	}
	file := volumePath(ds.Name, v.vm, v.name)
	if err := d.makeDirectoryOf(ctx, r.at, file); err != nil {
		return drivers.Task{}, err
	}
	task, err := d.moveDisk(ctx, r.at, v.file, file)
	return promised(task, err, opTaskOther)
}

// currentRecord returns the record with the paths that a relocation has given the disks, and their earlier paths.
func (m *machine) currentRecord() (record diskRecord, moved []string) {
	record, _ = m.record()
	for i, recorded := range record.Disks {
		if id, isAttached := m.findRecorded(recorded); isAttached && id != recorded {
			record.Disks[i], moved = id, append(moved, recorded.File)
		}
	}
	return record, moved
}

func (d *Driver) editRecord(ctx context.Context, m *machine, record types.BaseOptionValue) (drivers.Task, error) {
	return d.edit(ctx, m, types.VirtualMachineConfigSpec{ExtraConfig: []types.BaseOptionValue{record}}, opTaskOther)
}

// removeBootLog removes the log of a stopped VM with its port. reattach adds it again, in the VM's new directory.
func (d *Driver) removeBootLog(ctx context.Context, m *machine, port *types.VirtualSerialPort) (drivers.Task, error) {
	d.deleteBootLog(ctx, m)
	var change types.VirtualMachineConfigSpec
	changeDevices(&change, removeDevice, port)
	return d.edit(ctx, m, change, opTaskOther)
}

// runningDiskMove returns the ID of a running MoveVirtualDisk task of HCP's account, or "". A task does not name
// its disk, so any of them may be an earlier move of the same volume, whose copy a second move would overwrite.
func (d *Driver) runningDiskMove(ctx context.Context) (string, error) {
	tasks, err := d.recentTasks(ctx, *d.api.session.about().TaskManager)
	for _, t := range tasks {
		if isActive(t) && t.DescriptionId == moveDiskTask && strings.EqualFold(userOf(t), d.api.session.user()) {
			return t.Key, nil
		}
	}
	return "", err
}

// reattach restores the next serial port or volume that Migrate removed, and returns the note if none is left.
func (d *Driver) reattach(ctx context.Context, m *machine, note string) (drivers.Task, error) {
	var change types.VirtualMachineConfigSpec
	if m.key(bootLogKey) == string(m.marker()) && power(m.Runtime) == hcp.PowerStopped &&
		!slices.ContainsFunc(devicesOf[*types.VirtualSerialPort](m.devices()), isFirstPort) {
		m.addBootLog(&change)
		return d.edit(ctx, m, change, opTaskOther)
	}
	name, rest, _ := strings.Cut(m.key(reattachKey), " ")
	if name == "" {
		return drivers.Finished(note), nil
	}
	switch v, err := d.diskNamed(ctx, m, name); {
	case err != nil && !hcp.IsCode(err, hcp.CodeNotFound):
		return drivers.Task{}, err
	case err == nil && v.disk == nil:
		if change, err = m.attachment(v); err != nil {
			return drivers.Task{}, err
		}
	}
	change.ExtraConfig = []types.BaseOptionValue{option(reattachKey, rest)}
	return d.edit(ctx, m, change, opTaskOther)
}

// checkedSpec returns the request that migrates the VM, unless HCP or vCenter sees an obstacle.
func (r relocation) checkedSpec(ctx context.Context) (spec types.VirtualMachineRelocateSpec, err error) {
	host := r.at.host.Name
	switch target := *r.at.host; {
	case !isUp(target):
		return spec, cannotMigrate("host %s has the connection state %s", host, target.Runtime.ConnectionState)
	case !r.site.takesVMs(target):
		return spec, cannotMigrate("host %s takes no VMs, because %s", host, r.site.maintenance(target))
	}
	if spec, err = r.spec(ctx); err != nil {
		return spec, err
	}
	if err := r.checkDevices(); err != nil {
		return spec, err
	}
	if err := r.checkVolumes(ctx); err != nil {
		return spec, err
	}
	if spec.Datastore != nil {
		if err := r.checkSnapshots(ctx); err != nil {
			return spec, err
		}
	}
	return spec, r.checkCompatibility(ctx, spec)
}

// checkCompatibility has vCenter test a relocation.
func (r relocation) checkCompatibility(ctx context.Context, spec types.VirtualMachineRelocateSpec) error {
	d := r.d
	checker := d.api.session.about().VmProvisioningChecker
	if checker == nil {
		return cannotMigrate("vMotion requires vCenter")
	}
	res, err := methods.CheckRelocate_Task(ctx, d.api.reads, &types.CheckRelocate_Task{This: *checker, Vm: r.m.Self, Spec: spec})
	if err != nil {
		return fail(err, opRead)
	}
	result, err := d.result(ctx, res.Returnval, opTaskSearch)
	if err != nil {
		return surelyNot(err)
	}
	var problems []string
	checks, _ := result.(types.ArrayOfCheckResult)
	for _, check := range checks.CheckResult {
		for _, e := range check.Error {
			if e.Fault != nil && isA(e.Fault, "CannotAccessVmDevice") && r.blockingPort() != nil {
				continue // The check is repeated without the port.
			}
			problems = append(problems, (&taskError{fault: e.Fault, message: e.LocalizedMessage}).Error())
		}
	}
	if len(problems) > 0 {
		return cannotMigrate("vCenter's compatibility check failed: %s", strings.Join(problems, "; "))
	}
	return nil
}
