package vsphere

import (
	"context"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/rawread"
)

// exportPrefix starts the name of the temporary snapshot of an export.
const exportPrefix = "hcp-export-"

var errEncrypted = hcp.Errorf(hcp.CodeFeatureNotSupported, "encrypted", "this cluster cannot export the disks of a VM that is encrypted or has a TPM")

func (s shot) isExport() bool { return strings.HasPrefix(s.Name, exportPrefix) }

// withoutExports returns the snapshots as they will be when the temporary ones are deleted.
func withoutExports(list []shot) []shot {
	for i := range slices.Backward(list) { // Children come after their parents.
		list[i].isCurrent = list[i].isCurrent || slices.ContainsFunc(list[i+1:], func(s shot) bool {
			isChild := slices.ContainsFunc(list[i].ChildSnapshotList, func(c types.VirtualMachineSnapshotTree) bool { return c.Snapshot == s.Snapshot })
			return isChild && s.isCurrent && s.isExport()
		})
	}
	return slices.DeleteFunc(list, shot.isExport)
}

// BeginExport takes a temporary snapshot without memory, which is quiesced if VMware Tools cooperates.
func (d *Driver) BeginExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export) (drivers.ExportTask, error) {
	var isQuiesced bool
	task, err := d.onExports(ctx, tok, ref, func(ctx context.Context, m *machine, exports []shot) (drivers.Task, error) {
		name := exportPrefix + e.Name
		for i, s := range exports {
			if s.Name != name || i > 0 {
				return d.removeSnapshot(ctx, s)
			}
		}
		if len(exports) > 0 {
			isQuiesced = exports[0].Quiesced
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		}
		if err := d.checkExport(ctx, m, e); err != nil {
			return drivers.Task{}, err
		}
		op := opTaskOther
		if d.shouldQuiesce(m) {
			op = opTaskTryQuiesce
		}
		res, err := methods.CreateSnapshot_Task(ctx, d.api.changes, &types.CreateSnapshot_Task{This: m.Self, Name: name,
			Description: "HCP is backing up the VM, and deletes this snapshot afterwards.", Quiesce: op == opTaskTryQuiesce})
		if err != nil {
			return drivers.Task{}, fail(err, opChange)
		}
		return promised(res.Returnval, nil, op)
	})
	return drivers.ExportTask{Task: task, IsQuiesced: isQuiesced}, err
}

// checkExport fails unless a snapshot would freeze every disk of the export.
func (d *Driver) checkExport(ctx context.Context, m *machine, e drivers.Export) error {
	mustStop := func(why string) error {
		return hcp.Errorf(hcp.CodeConflict, notStopped.Reason, "this cluster cannot back up a running VM that %s", why).WithHint("stop the VM first")
	}
	isPassthrough := func(device types.BaseVirtualDevice) bool {
		p, is := device.(*types.VirtualPCIPassthrough)
		if is {
			_, isVGPU := p.Backing.(*types.VirtualPCIPassthroughVmiopBackingInfo)
			return !isVGPU
		}
		return false
	}
	switch {
	case m.Config.KeyId != nil:
		return errEncrypted
	case power(m.Runtime) == hcp.PowerSuspended:
		return suspended
	case power(m.Runtime) == hcp.PowerPaused:
		return m.needsAnswer()
	case slices.ContainsFunc(m.devices(), isPassthrough):
		return mustStop("has a GPU or another PCI device")
	}
	for _, name := range e.Volumes {
		v, err := d.diskNamed(ctx, m, name)
		switch {
		case err != nil:
			return err
		case v.disk == nil:
			return errNotAttached
		case name != drivers.BootDisk: // Snapshots leave out independent disks, and ESXi locks them while the VM runs.
			return mustStop("has attached data volumes")
		case !isInSnapshots(v.disk):
			return mustStop("has a boot disk that snapshots do not include")
		}
	}
	return nil
}

func isInSnapshots(disk *types.VirtualDisk) bool {
	mode := ""
	switch b := disk.Backing.(type) {
	case *types.VirtualDiskFlatVer2BackingInfo:
		mode = b.DiskMode
	case *types.VirtualDiskSeSparseBackingInfo:
		mode = b.DiskMode
	case *types.VirtualDiskSparseVer2BackingInfo:
		mode = b.DiskMode
	}
	return !isExternal(disk) && !strings.HasPrefix(mode, "independent")
}

// onExports passes the VM's temporary snapshots to do. If a task is changing its snapshots, it returns that task instead,
// because the snapshot tree does not show whether a creation or a consolidation has ended.
func (d *Driver) onExports(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, do func(context.Context, *machine, []shot) (drivers.Task, error)) (drivers.Task, error) {
	m, ctx, end, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m.snapshotTask != "" {
		return promised(taskRef(m.snapshotTask), nil, opTaskAwait)
	}
	list, err := d.shots(ctx, m)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	return do(ctx, m, slices.DeleteFunc(list, func(s shot) bool { return !s.isExport() }))
}

// isSnapshotTask matches tasks such as VirtualMachine.createSnapshot, vm.Snapshot.remove and VirtualMachine.consolidateDisks.
func isSnapshotTask(t types.TaskInfo) bool {
	id := strings.ToLower(t.DescriptionId)
	return strings.Contains(id, "snapshot") || strings.Contains(id, "consolidate")
}

// ReadExport downloads the boot disk through a lease on the snapshot. The host merges its chain into one stream-optimized VMDK.
func (d *Driver) ReadExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export, volume string, receive func(drivers.DiskLayer) error) error {
	return rawread.Deliver(ctx, receive, func(receive rawread.Receiver) error {
		lease, slot, err := d.leaseExport(ctx, tok, ref, e, volume)
		if err != nil {
			return err
		}
		return d.useLease(ctx, lease, func(info *types.HttpNfcLeaseInfo) error { return d.download(ctx, info, slot, receive) })
	})
}

// leaseExport returns the lease, and how the disk's key in it ends.
func (d *Driver) leaseExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export, name string) (lease types.ManagedObjectReference, slot string, err error) {
	m, ctx, end, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return lease, "", err
	}
	defer end()
	list, err := d.shots(ctx, m)
	if err != nil {
		return lease, "", surelyNot(err)
	}
	s, exists, err := named(list, exportPrefix+e.Name)
	if err != nil || !exists {
		return lease, "", drivers.ExportLost().WithCause(err)
	}
	v, err := d.diskNamed(ctx, m, name)
	if err != nil {
		return lease, "", err
	}
	var frozen machine
	frozen.Config = &s.config
	for _, disk := range disksOf(frozen.devices()) {
		if v.disk != nil && disk.Key == v.disk.Key && isInSnapshots(disk) {
			slot = frozen.leaseSlot(disk)
		}
	}
	if slot == "" {
		return lease, "", drivers.ExportLost().WithCause(errText("the snapshot does not include " + v.file))
	}
	res, err := methods.ExportSnapshot(ctx, d.api.changes, &types.ExportSnapshot{This: s.Snapshot})
	if _, isGone := faultIn(err).(*types.ManagedObjectNotFound); isGone {
		return lease, "", drivers.ExportLost()
	}
	if err != nil {
		return lease, "", fail(err, opChange)
	}
	return res.Returnval, slot, nil
}

// EndExport deletes the snapshot. That can succeed without merging the delta disks, which are then consolidated.
func (d *Driver) EndExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export) (drivers.Task, error) {
	return d.onExports(ctx, tok, ref, func(ctx context.Context, m *machine, exports []shot) (drivers.Task, error) {
		if i := slices.IndexFunc(exports, func(s shot) bool { return s.Name == exportPrefix+e.Name }); i >= 0 {
			return d.removeSnapshot(ctx, exports[i])
		}
		if !m.Runtime.ConsolidationNeeded {
			return drivers.Finished(drivers.NoteAlreadyAbsent), nil
		}
		res, err := methods.ConsolidateVMDisks_Task(ctx, d.api.changes, &types.ConsolidateVMDisks_Task{This: m.Self})
		if err != nil {
			return drivers.Task{}, fail(err, opChange)
		}
		return promised(res.Returnval, nil, opTaskOther)
	})
}
