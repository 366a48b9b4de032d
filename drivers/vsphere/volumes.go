package vsphere

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// volumesIn is the folder of data volumes on each datastore; below it each VM has one of its own.
const volumesIn = "hcp-volumes"

var errNotAttached = hcp.Errorf(hcp.CodeConflict, "not_attached", "the volume is not attached").WithHint("attach it first")

var errInSnapshot = hcp.Errorf(hcp.CodeConflict, "in_snapshot", "the volume is used by a snapshot of the VM").
	WithHint("delete the snapshot first")

// A volume is whose its path says: [datastore] hcp-volumes/<vm>/<name>.vmdk. It is attached
// as an independent disk: snapshots of the machine neither hold its data nor grow a
// chain of files that would have to come along when it is detached.
func volumePath(datastore string, vm hcp.VMID, name string) string {
	return volumeDirectory(datastore, vm) + "/" + name + ".vmdk"
}

func volumeDirectory(datastore string, vm hcp.VMID) string {
	return "[" + datastore + "] " + volumesIn + "/" + string(vm)
}

// volume is one as it was found.
type volume struct {
	vm        hcp.VMID // The home, which need not be the VM that uses the volume.
	name      string
	file      string
	bytes     int64
	datastore mo.Datastore       // only of one that is not attached
	disk      *types.VirtualDisk // nil: not attached
	copies    []volume           // Set by holding: the places where it has a copyDirectory.
}

// volumesOf are the files of data volumes among disks, of any VM.
func volumesOf(disks []*types.VirtualDisk) (files []string) {
	for _, disk := range disks {
		for _, link := range chainOf(disk) {
			if v, is := volumeIn(link.File); is {
				files = append(files, v.file)
			}
		}
	}
	return files
}

// Volumes lists the VM's own, and the other disks of the machine but the boot disk.
func (d *Driver) Volumes(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) (out []drivers.Volume, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.locate(ctx, ref)
	if err != nil {
		return nil, err
	}
	if m != nil && m.marker() != vm {
		m = nil // a stranger has the id: ours left what lies on the datastores
	}
	q, _, err := d.volumes(ctx, vm, m)
	if err != nil {
		return nil, err
	}
	for _, v := range q.found {
		out = append(out, drivers.Volume{Name: v.name, SizeGiB: gibOf(v.bytes), IsAttached: v.disk != nil && m.key(exportKey) != v.name,
			IsOurs: true, Storage: datastoreIn(v.file)})
	}
	records, _ := drivers.VolumeRecords(ctx)
	for _, r := range records {
		if v := volumeNamed(q.copies, r.Name); r.IsUnwanted && v.name != "" && !q.has(r) { // A partial copy has no size yet.
			out = append(out, drivers.Volume{Name: v.name, SizeGiB: 1, IsOurs: true, Storage: v.datastore.Name})
		}
	}
	if m == nil || m.Config == nil {
		return out, nil
	}
	boot := m.bootDisk()
	for _, disk := range disksOf(m.Config.Hardware.Device) {
		if v, ok := volumeIn(fileOf(disk)); disk != boot && (!ok || !v.belongsTo(ctx, vm)) {
			out = append(out, drivers.Volume{Name: fileOf(disk), SizeGiB: gibOf(bytesOf(disk)), IsAttached: true})
		}
	}
	slices.SortFunc(out, func(a, b drivers.Volume) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// holding finds the machine and the volume of a verb; the volume's name is empty when
// there is none.
func (d *Driver) holding(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, mayBeGone bool) (m *machine, v volume, at home, bounded context.Context, end func(), err error) {
	m, ctx, end, err = d.begin(ctx, ref)
	if err != nil {
		return nil, v, at, nil, nil, err
	}
	isStrange := m != nil && m.isWhole() && m.marker() != tok.VM
	switch {
	case m == nil && !mayBeGone:
		err = hcp.NotFound("VM on the hypervisor")
	case m != nil && !(isStrange && mayBeGone): // what ours left is still ours, and the stranger may use it
		if err = m.mustBe(tok.VM); err == nil && power(m.Runtime) == hcp.PowerSuspended {
			err = suspended
		}
	}
	var q *volumeSearch
	if err == nil {
		q, at, err = d.volumes(ctx, tok.VM, m)
		err = surelyNot(err)
	}
	if err == nil && m != nil && !isStrange && slices.ContainsFunc(disksOf(m.Config.Hardware.Device), func(disk *types.VirtualDisk) bool { return fileOf(disk) == name }) {
		err = foreign() // it was named as only the disks of others are
	}
	if err != nil {
		end()
		return nil, v, at, nil, nil, err
	}
	v = volumeNamed(q.found, name)
	v.copies = slices.DeleteFunc(q.copies, func(c volume) bool { return c.name != name })
	return m, v, at, ctx, end, nil
}

// CreateVolume makes an empty disk beside the machine.
func (d *Driver) CreateVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	m, v, at, ctx, end, err := d.holding(ctx, tok, ref, name, false)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if v.name != "" {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	s, err := d.site(ctx)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	for _, h := range s.hostsOf(at.compute) {
		if h.Name == m.host && isUp(h) {
			at.host = &h
		}
	}
	var ds mo.Datastore
	if want := cmp.Or(d.opts.volumes, d.opts.datastore); want != "" {
		if ds, err = s.store(at, "volume_datastore", want, gib); err != nil {
			return drivers.Task{}, err
		}
	} else {
		ds, _ = s.homeDatastore(m.VirtualMachine)
	}
	if ds.Name == "" {
		return drivers.Task{}, badSite("volume_datastore", "the VM's datastore is unknown; specify one")
	}
	s.give(ds, gib)
	return d.createDisk(ctx, at, volumePath(ds.Name, drivers.VolumeHome(ctx, tok.VM, name), name), gib)
}

// createDisk starts creating an empty thin disk.
func (d *Driver) createDisk(ctx context.Context, at home, file string, gib int) (drivers.Task, error) {
	content, err := d.content(ctx)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	dc := at.datacenter.Self
	if err := d.makeDirectoryOf(ctx, at, file); err != nil {
		return drivers.Task{}, err
	}
	res, err := methods.CreateVirtualDisk_Task(ctx, d.api.changes, &types.CreateVirtualDisk_Task{This: *content.VirtualDiskManager, Name: file, Datacenter: &dc,
		Spec: &types.FileBackedVirtualDiskSpec{VirtualDiskSpec: types.VirtualDiskSpec{DiskType: string(types.VirtualDiskTypeThin), AdapterType: string(types.VirtualDiskAdapterTypeLsiLogic)},
			CapacityKb: int64(gib) << 20}})
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	return promised(res.Returnval, nil, opTaskOther)
}

// makeDirectoryOf creates the directory of a file unless it exists.
func (d *Driver) makeDirectoryOf(ctx context.Context, at home, file string) error {
	_, err := methods.MakeDirectory(ctx, d.api.changes, &types.MakeDirectory{This: *d.api.session.about().FileManager,
		Name: path.Dir(file), Datacenter: &at.datacenter.Self, CreateParentDirectories: new(true)})
	if e := classify(err, opChange); e != nil && e.Reason != exists.Reason {
		return e
	}
	return nil
}

// AttachVolume puts it at the first free place of the boot disk's controller.
func (d *Driver) AttachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	m, v, at, ctx, end, err := d.holding(ctx, tok, ref, name, false)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch {
	case v.name == "":
		return drivers.Task{}, hcp.NotFound("volume")
	case v.disk != nil:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	if err := d.checkReach(ctx, m, v); err != nil {
		return drivers.Task{}, err
	}
	if err := d.checkDetached(ctx, v); err != nil {
		return drivers.Task{}, err
	}
	change, err := m.attachment(v)
	if err != nil {
		return drivers.Task{}, err
	}
	if err := d.setDiskUUID(ctx, at, v.file, diskUUID(name)); err != nil {
		return drivers.Task{}, err
	}
	if m.key(serialsKey) == "" { // an adopted machine: it counts from its next start
		change.ExtraConfig = []types.BaseOptionValue{showsSerials()}
	}
	return d.edit(ctx, m, change, opTaskOther)
}

// attachment returns the change that attaches a volume to a free slot.
func (m *machine) attachment(v volume) (types.VirtualMachineConfigSpec, error) {
	controller, unit, ok := m.freePlace()
	if !ok {
		return types.VirtualMachineConfigSpec{}, hcp.Errorf(hcp.CodeConflict, "too_many_disks", "the VM has no free slot for another disk")
	}
	disk := &types.VirtualDisk{VirtualDevice: types.VirtualDevice{Key: -1, ControllerKey: controller, UnitNumber: &unit,
		Backing: &types.VirtualDiskFlatVer2BackingInfo{VirtualDeviceFileBackingInfo: types.VirtualDeviceFileBackingInfo{FileName: v.file, Datastore: &v.datastore.Self},
			DiskMode: string(types.VirtualDiskModeIndependent_persistent)}}}
	return types.VirtualMachineConfigSpec{DeviceChange: []types.BaseVirtualDeviceConfigSpec{
		&types.VirtualDeviceConfigSpec{Operation: types.VirtualDeviceConfigSpecOperationAdd, Device: disk}}}, nil
}

// freePlace is beside the boot disk; a SCSI controller keeps place 7 for itself.
func (m *machine) freePlace() (controller, unit int32, ok bool) {
	boot := m.bootDisk()
	if boot == nil {
		return 0, 0, false
	}
	taken := map[int32]bool{7: true}
	for _, dev := range m.Config.Hardware.Device {
		if v := dev.GetVirtualDevice(); v.ControllerKey == boot.ControllerKey && v.UnitNumber != nil {
			taken[*v.UnitNumber] = true
		}
	}
	for n := range int32(16) {
		if !taken[n] {
			return boot.ControllerKey, n, true
		}
	}
	return 0, 0, false
}

// DetachVolume takes it off and keeps its file.
func (d *Driver) DetachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	m, v, _, ctx, end, err := d.holding(ctx, tok, ref, name, false)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if v.disk == nil {
		return drivers.Finished(drivers.NoteAlreadyDetached), nil
	}
	return d.edit(ctx, m, m.without(v.isOn), opTaskOther) // An earlier release could attach it twice on vSAN.
}

// GrowVolume makes an attached volume larger.
func (d *Driver) GrowVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	m, v, _, ctx, end, err := d.holding(ctx, tok, ref, name, false)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch {
	case v.name == "":
		return drivers.Task{}, hcp.NotFound("volume")
	case v.disk == nil:
		return drivers.Task{}, errNotAttached
	}
	return d.growDisk(ctx, m, v.disk, gib)
}

// DeleteVolume destroys the file, unless a machine has it, whosever that is, or a snapshot of
// the VM's own needs it. The vCenter would destroy it under one that is off.
func (d *Driver) DeleteVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	m, v, at, ctx, end, err := d.holding(ctx, tok, ref, name, true)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if err := d.destroyStagingVM(ctx, volume{vm: drivers.VolumeHome(ctx, tok.VM, name), name: name}.stagingID()); err != nil {
		return drivers.Task{}, err
	}
	for _, partial := range v.copies {
		if err := d.removeCopy(ctx, at, partial); err != nil {
			return drivers.Task{}, err
		}
	}
	switch {
	case v.name == "":
		for _, partial := range v.copies {
			d.removeHome(ctx, partial)
		}
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	case v.disk != nil && m.marker() == tok.VM:
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "attached", "the volume is attached").WithHint("detach it first")
	}
	if err := d.checkDetached(ctx, v); err != nil {
		return drivers.Task{}, err
	}
	if m != nil {
		shots, err := d.shots(ctx, m)
		if err != nil {
			return drivers.Task{}, surelyNot(err)
		}
		for _, s := range shots {
			if slices.ContainsFunc(disksOf(s.config.Hardware.Device), v.isOn) {
				return drivers.Task{}, errInSnapshot
			}
		}
	}
	task, err := d.deleteDisk(ctx, at, v.file)
	if err != nil || !v.hasOwnHome() {
		return promised(task, err, opTaskOther)
	}
	if err := d.settled(ctx, task); err != nil {
		return drivers.Task{}, err
	}
	d.removeHome(ctx, v)
	return drivers.Finished(""), nil
}

// deleteDisk starts deleting a virtual disk with its extents.
func (d *Driver) deleteDisk(ctx context.Context, at home, file string) (task types.ManagedObjectReference, err error) {
	res, err := methods.DeleteVirtualDisk_Task(ctx, d.api.changes,
		&types.DeleteVirtualDisk_Task{This: *d.api.session.about().VirtualDiskManager, Name: file, Datacenter: &at.datacenter.Self})
	if err != nil {
		return task, fail(err, opChange)
	}
	return res.Returnval, nil
}
