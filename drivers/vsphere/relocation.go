package vsphere

import (
	"cmp"
	"context"
	"slices"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// relocation decides which files of a VM must change datastores so that it can run on at.host.
type relocation struct {
	d    *Driver
	m    *machine
	site *site
	at   home
}

func (d *Driver) newRelocation(ctx context.Context, m *machine, host string) (relocation, error) {
	s, err := d.survey(ctx)
	if err != nil {
		return relocation{}, err
	}
	at, err := s.home(d.opts)
	if err != nil {
		return relocation{}, err
	}
	hosts := s.hostsOf(at.compute)
	i := slices.IndexFunc(hosts, func(h mo.HostSystem) bool { return h.Name == host })
	if i < 0 {
		return relocation{}, cannotMigrate("the cluster has no host %q", host)
	}
	at.host = &hosts[i]
	return relocation{d, m, s, at}, nil
}

// datastoreOf returns a file's datastore, and whether the file must leave it. A datastore that the target
// has mounted but cannot access is an outage, and no reason to move files.
func (r relocation) datastoreOf(file string) (ds mo.Datastore, mustLeave bool, err error) {
	all := r.site.datastoresOf(r.at.compute)
	i := slices.IndexFunc(all, func(ds mo.Datastore) bool { return ds.Name == datastoreIn(file) })
	switch {
	case i < 0:
		return ds, false, cannotMigrate("the datastore of %s is not visible to the account", file)
	case !all[i].Summary.Accessible:
		return ds, false, cannotMigrate("datastore %s is inaccessible", all[i].Name)
	case !slices.Contains(r.at.host.Datastore, all[i].Self):
		return all[i], true, nil
	case !canAccess(*r.at.host, all[i]):
		return ds, false, cannotMigrate("host %s has lost access to datastore %s", r.at.host.Name, all[i].Name)
	}
	return all[i], false, nil
}

// spec returns the request for RelocateVM. Disks that must move go to the VM's directory, where findRecorded
// recognizes them. All others are pinned, because they would follow the configuration file.
func (r relocation) spec(ctx context.Context) (types.VirtualMachineRelocateSpec, error) {
	spec := types.VirtualMachineRelocateSpec{Host: &r.at.host.Self}
	home, homeMoves, err := r.datastoreOf(r.m.Config.Files.VmPathName)
	if err != nil {
		return spec, err
	}
	var moving []*types.VirtualDisk
	for _, disk := range disksOf(r.m.Config.Hardware.Device) {
		ds, moves, err := r.diskDatastore(disk)
		switch v, isVolume := volumeIn(fileOf(disk)); {
		case err != nil:
			return spec, err
		case !moves:
			spec.Disk = append(spec.Disk, pinDisk(disk, ds))
		case isExternal(disk), isVolume && !v.belongsTo(ctx, r.m.marker()):
			return spec, cannotMigrate("host %s cannot access %s, which other VMs may use", r.at.host.Name, fileOf(disk))
		case isVolume && power(r.m.Runtime) != hcp.PowerStopped:
			return spec, cannotMigrate("volume %s is on datastore %s, which host %s cannot access, and Storage vMotion would rename it; "+
				"stop the VM or detach the volume", v.name, ds.Name, r.at.host.Name)
		default:
			moving = append(moving, disk)
		}
	}
	if !homeMoves && len(moving) == 0 {
		return types.VirtualMachineRelocateSpec{Host: spec.Host}, nil
	}
	if _, gib := sumOf(moving); homeMoves {
		if home, err = r.d.newDiskTarget(r.site, r.at, gib); err != nil {
			return spec, cannotMigrate("host %s has no datastore for the VM's files: %w", r.at.host.Name, err)
		}
	}
	spec.Datastore = &home.Self
	for _, disk := range moving {
		spec.Disk = append(spec.Disk, relocateDisk(disk, home))
	}
	return spec, nil
}

// pinDisk returns the locator that keeps a disk on its datastore.
func pinDisk(disk *types.VirtualDisk, ds mo.Datastore) types.VirtualMachineRelocateSpecDiskLocator {
	return types.VirtualMachineRelocateSpecDiskLocator{DiskId: disk.Key, Datastore: ds.Self,
		DiskMoveType: string(types.VirtualMachineRelocateDiskMoveOptionsMoveAllDiskBackingsAndAllowSharing)}
}

// relocateDisk returns the locator that moves a disk. A linked clone gets its own copy of its base disk.
func relocateDisk(disk *types.VirtualDisk, to mo.Datastore) types.VirtualMachineRelocateSpecDiskLocator {
	return types.VirtualMachineRelocateSpecDiskLocator{DiskId: disk.Key, Datastore: to.Self,
		DiskMoveType: string(types.VirtualMachineRelocateDiskMoveOptionsMoveAllDiskBackingsAndDisallowSharing)}
}

// diskDatastore is datastoreOf for a disk, which must move if any link of its chain must.
func (r relocation) diskDatastore(disk *types.VirtualDisk) (top mo.Datastore, mustLeave bool, err error) {
	for _, link := range slices.Backward(chainOf(disk)) {
		ds, leaves, err := r.datastoreOf(link.File)
		if err != nil {
			return top, false, err
		}
		top, mustLeave = ds, mustLeave || leaves
	}
	return top, mustLeave, nil
}

// blockingVolumes returns the attached volumes that must change datastores. A relocation would move them into
// the VM's directory, where their paths no longer identify them.
func (r relocation) blockingVolumes() (list []volume) {
	for _, disk := range disksOf(r.m.Config.Hardware.Device) {
		v, isVolume := volumeIn(fileOf(disk))
		if _, mustLeave, _ := r.datastoreOf(fileOf(disk)); isVolume && mustLeave { // spec reports the error.
			v.disk, v.bytes = disk, bytesOf(disk)
			list = append(list, v)
		}
	}
	return list
}

// blockingPort returns the serial port of the boot log if the target lacks its datastore. vSphere does not move the file.
func (r relocation) blockingPort() *types.VirtualSerialPort {
	if port := r.m.bootLogPort(); port != nil {
		if _, mustLeave, _ := r.datastoreOf(logIn(port)); mustLeave {
			return port
		}
	}
	return nil
}

// checkDevices refuses to separate the VM from a device of its host, its ISO or the log that it is writing.
func (r relocation) checkDevices() error {
	if ids := pciAddresses(r.m.devices()); len(ids) > 0 {
		return cannotMigrate("the VM has the PCI device %s of its host", ids[0])
	}
	if r.blockingPort() != nil && power(r.m.Runtime) != hcp.PowerStopped {
		return cannotMigrate("the VM writes its boot log to a datastore that host %s cannot access; stop the VM", r.at.host.Name)
	}
	for _, drive := range devicesOf[*types.VirtualCdrom](r.m.devices()) {
		if iso := isoIn(drive); datastoreIn(iso) != "" {
			if _, mustLeave, err := r.datastoreOf(iso); mustLeave || err != nil {
				return cannotMigrate("host %s cannot access the ISO %s; eject it", r.at.host.Name, iso)
			}
		}
	}
	return nil
}

// strandedVolumes returns the detached volumes on those datastores of the source host that the target lacks.
func (r relocation) strandedVolumes(ctx context.Context, source string) ([]volume, error) {
	q := newVolumeSearch(r.m.marker())
	var names []string
	for _, h := range r.site.hostsOf(r.at.compute) {
		for _, ref := range h.Datastore {
			if ds, ok := r.site.datastore(ref); ok && h.Name == source && !slices.Contains(r.at.host.Datastore, ref) {
				q.pending[ds.Name], names = ds, append(names, ds.Name)
			}
		}
	}
	if err := r.d.search(ctx, q, names); err != nil {
		return nil, err
	}
	if offline := q.anyOffline(names); offline != nil { // It may hold any volume that is not found elsewhere.
		elsewhere, _, err := r.d.volumes(ctx, q.vm, r.m)
		records, _ := drivers.VolumeRecords(ctx)
		if err != nil || slices.ContainsFunc(records, func(v drivers.VolumeRecord) bool { return !elsewhere.has(v) }) {
			return nil, cmp.Or(err, offline)
		}
	}
	// A file with the name of an attached volume is stale, and must not overwrite it.
	return slices.DeleteFunc(q.found, func(v volume) bool {
		return v.isLent(ctx) || slices.ContainsFunc(disksOf(r.m.Config.Hardware.Device), func(disk *types.VirtualDisk) bool {
			attached, _ := volumeIn(fileOf(disk))
			return attached.name == v.name
		})
	}), nil
}

// checkSnapshots refuses to move the VM's files while a snapshot has a volume that is detached now. A disk
// locator can pin only an attached disk, so vCenter would move that volume into the VM's directory.
func (r relocation) checkSnapshots(ctx context.Context) error {
	snapshots, err := r.d.shots(ctx, r.m)
	for _, s := range snapshots {
		for _, disk := range disksOf(s.config.Hardware.Device) {
			if v, isVolume := volumeIn(fileOf(disk)); isVolume && !slices.ContainsFunc(disksOf(r.m.Config.Hardware.Device), v.isOn) {
				return cannotMigrate("only a snapshot refers to volume %s, so it would move with the VM's files; "+
					"delete the snapshot or attach the volume", v.name)
			}
		}
	}
	return err
}

// checkVolumes refuses a migration after which the volumes could not follow the VM.
func (r relocation) checkVolumes(ctx context.Context) error {
	stranded, err := r.strandedVolumes(ctx, r.m.host)
	if drivers.IsLocal(err) {
		return cannotMigrate("a detached volume is unavailable: %w", err)
	}
	if stranded = append(stranded, r.blockingVolumes()...); err != nil || len(stranded) == 0 {
		return err
	}
	snapshots, err := r.d.shots(ctx, r.m)
	if err != nil {
		return err
	}
	gib := 0
	for _, v := range stranded {
		if slices.ContainsFunc(snapshots, func(s shot) bool { return slices.ContainsFunc(disksOf(s.config.Hardware.Device), v.isOn) }) {
			return cannotMigrate("volume %s must change datastores, but a snapshot refers to its path; delete the snapshot", v.name)
		}
		gib += gibOf(v.bytes)
	}
	if _, err = r.volumeDestination(gib); err != nil {
		return err
	}
	ds, _, _ := r.datastoreOf(stranded[0].file) // The search or spec has checked it.
	missing, err := r.d.missingPrivileges(ctx, ds.Self, fileManagement)
	if len(missing) > 0 {
		return cannotMigrate("moving the volumes needs %s on datastore %s", missing[0], ds.Name)
	}
	return err
}

func (r relocation) volumeDestination(gib int) (ds mo.Datastore, err error) {
	if ds, err = r.d.volumeDatastore(r.site, r.at, "", gib); err != nil {
		return ds, cannotMigrate("host %s has no datastore for the VM's volumes: %w", r.at.host.Name, err)
	}
	return ds, nil
}
