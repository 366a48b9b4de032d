package vsphere

import (
	"context"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Delete destroys the machine with the disks that it was made with. The vCenter would
// destroy every disk that is attached, or that a snapshot needs: data volumes and
// disks that people added are taken off first.
func (d *Driver) Delete(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.begin(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	if err := m.mustBe(tok.VM); err != nil {
		return drivers.Task{}, err
	}
	switch power(m.Runtime) {
	case hcp.PowerStopped:
	case hcp.PowerUnknown:
		return drivers.Task{}, m.unreachable()
	default:
		return drivers.Task{}, notStopped
	}
	if err := d.removeStagingVM(ctx, m); err != nil {
		return drivers.Task{}, err
	}
	if m, err = d.spare(ctx, m); err != nil {
		return drivers.Task{}, err
	}
	d.deleteBootLog(ctx, m)
	res, err := methods.Destroy_Task(ctx, d.api.changes, &types.Destroy_Task{This: m.Self})
	if _, isGone := faultIn(err).(*types.ManagedObjectNotFound); isGone {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, disk := range slices.DeleteFunc(disksOf(m.Config.Hardware.Device), m.keptFilter()) { // m may still show those.
		d.destroyed[res.Returnval.Value] = append(d.destroyed[res.Returnval.Value], m.baseOf(disk).File)
	}
	return promised(res.Returnval, nil, opTaskDelete)
}

// reportLeftovers reports the disks that a finished destroy or relocation did not remove. vCenter
// skips a file that is locked or on an offline datastore, and the task still succeeds.
func (d *Driver) reportLeftovers(ctx context.Context, files []string) {
	if len(files) == 0 {
		return
	}
	s, at, err := d.placeOf(ctx, drivers.Spec{})
	if err != nil {
		d.log.WarnContext(ctx, "could not check that vCenter has deleted the disks", "disks", files, "error", err)
		return
	}
	var left []string
	for _, ds := range s.datastoresOf(at.compute) {
		for _, file := range files {
			if datastoreIn(file) != ds.Name {
				continue
			}
			found, err := d.diskFiles(ctx, ds, strings.TrimSuffix(directoryOf(file), "/"))
			if _, isThere := found[file]; isThere || drivers.IsLocal(err) {
				left = append(left, file)
			} else if err != nil {
				d.log.WarnContext(ctx, "could not check that vCenter has deleted the disks", "disks", file, "error", err)
			}
		}
	}
	_ = drivers.ReportKeptDisks(ctx, left) // The task has ended, so there is nothing left to hold back.
}

// spare takes off what must outlive the machine, and first the snapshots that need it.
func (d *Driver) spare(ctx context.Context, m *machine) (*machine, error) {
	isKept := m.keptFilter()
	shots, err := d.shots(ctx, m)
	if err != nil {
		return nil, surelyNot(err)
	}
	if err := drivers.ReportKeptDisks(ctx, m.keptFiles(ctx, shots, isKept)); err != nil {
		return nil, err
	}
	isConsolidated := false
	for _, s := range shots {
		if !slices.ContainsFunc(disksOf(s.config.Hardware.Device), isKept) {
			continue
		}
		consolidate := true
		res, err := methods.RemoveAllSnapshots_Task(ctx, d.api.changes, &types.RemoveAllSnapshots_Task{This: m.Self, Consolidate: &consolidate})
		if err != nil {
			return nil, fail(err, opChange)
		}
		if err := d.settled(ctx, res.Returnval); err != nil {
			return nil, err
		}
		isConsolidated = true
		break
	}
	if !isConsolidated && !slices.ContainsFunc(disksOf(m.Config.Hardware.Device), isKept) {
		return m, nil
	}
	if m, err = d.locate(ctx, hcp.ProviderRef{ID: m.Config.InstanceUuid}); err != nil || m == nil {
		return nil, busy.WithCause(err)
	}
	// Removing the snapshots can change which files the disks use.
	if !slices.ContainsFunc(disksOf(m.Config.Hardware.Device), isKept) {
		return m, nil
	}
	if err := drivers.ReportKeptDisks(ctx, m.keptFiles(ctx, nil, isKept)); err != nil {
		return nil, err
	}
	return m, d.detach(ctx, m, isKept)
}

// without returns the change that takes disks off the machine and leaves their files.
func (m *machine) without(which func(*types.VirtualDisk) bool) (c types.VirtualMachineConfigSpec) {
	for _, disk := range disksOf(m.Config.Hardware.Device) {
		if which(disk) {
			c.DeviceChange = append(c.DeviceChange, &types.VirtualDeviceConfigSpec{Operation: types.VirtualDeviceConfigSpecOperationRemove, Device: disk})
		}
	}
	return c
}

// detach takes disks off the machine and waits until that is done.
func (d *Driver) detach(ctx context.Context, m *machine, which func(*types.VirtualDisk) bool) error {
	task, err := d.edit(ctx, m, m.without(which), opTaskConfigure)
	if err != nil || task.Done {
		return err
	}
	return d.settled(ctx, taskRef(task.Ref.ID))
}

// settled waits for a task that comes before the one that was asked for. When it does not
// end in time the next try finds it at work: of what was asked nothing was done.
func (d *Driver) settled(ctx context.Context, task types.ManagedObjectReference) error {
	_, err := d.result(ctx, task, opTaskOther)
	if hcp.IsCode(err, hcp.CodeOutcomeUnknown) {
		return busy.WithCause(err)
	}
	return err
}
