package vsphere

import (
	"cmp"
	"context"
	"slices"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// This file has the privileges that a probe checks. A test compares them with docs/operators/vsphere-account.md.

const (
	fileManagement = "Datastore.FileManagement"
	importVApp     = "VApp.Import"
	encryptVM      = "Cryptographer.Encrypt"
	decryptVM      = "Cryptographer.Decrypt"
)

// entities are objects of the inventory.
type entities = []types.ManagedObjectReference

// need is a set of privileges on each of some objects.
type need struct {
	on         entities
	privileges []string
	// capabilities are absent without one of the privileges. If there are none, the privileges are required.
	capabilities []hcp.Capability
	// isAny says that one of the objects is enough.
	isAny bool
}

func prefixed(prefix string, names ...string) (privileges []string) {
	for _, name := range names {
		privileges = append(privileges, prefix+"."+name)
	}
	return privileges
}

// requiredNeeds returns what the basic operations on VMs need.
func (d *Driver) requiredNeeds(s *site, at home) []need {
	onFolder := slices.Concat(
		prefixed("VirtualMachine", "Inventory.CreateFromExisting", "Inventory.Delete", "Provisioning.DeployTemplate"),
		prefixed("VirtualMachine.Config", "AddNewDisk", "AddExistingDisk", "AddRemoveDevice", "AdvancedConfig", "Annotation", "CPUCount",
			"Memory", "DiskExtend", "EditDevice", "RemoveDisk", "Rename", "Settings"),
		prefixed("VirtualMachine.Interact", "PowerOn", "PowerOff"))
	if d.opts.isPerProject {
		onFolder = append(onFolder, "Folder.Create")
	}
	onPool := []string{"Resource.AssignVMToPool"}
	if d.opts.hasProjectPools {
		onPool = append(onPool, "Resource.CreatePool")
	}
	var networks entities
	for _, n := range s.networksNamed(at, d.opts.network) {
		networks = append(networks, n.Self)
	}
	return []need{
		{on: entities{at.folder}, privileges: onFolder},
		{on: d.configuredPool(s, at), privileges: onPool},
		{on: s.datastoresNamed(at, d.opts.datastore), privileges: prefixed("Datastore", "AllocateSpace", "Browse")},
		{on: networks, privileges: []string{"Network.Assign"}},
	}
}

// optionalNeeds returns what the capabilities need.
func (d *Driver) optionalNeeds(s *site, at home) []need {
	on := func(objects entities, privileges []string, capabilities ...hcp.Capability) need {
		return need{on: objects, privileges: privileges, capabilities: capabilities}
	}
	folder, vm := entities{at.folder}, func(names ...string) []string { return prefixed("VirtualMachine", names...) }
	imports := []hcp.Capability{hcp.CapImageImport, hcp.CapDiskImport, hcp.CapVolumeTransfer}
	var cluster entities
	if s.ha[at.compute.Self] {
		cluster = entities{at.compute.Self}
	}
	return append(d.datastoreNeeds(s, at),
		on(entities{at.datacenter.Self}, []string{fileManagement}, hcp.CapISO, hcp.CapVolumeTransfer),
		on(cluster, []string{"Host.Inventory.EditCluster"}, hcp.CapDiskExport, hcp.CapDiskImport),
		on(at.compute.Host, []string{"Host.Config.AutoStart"}, hcp.CapDiskExport, hcp.CapDiskImport),
		on(d.configuredPool(s, at), []string{importVApp}, imports...),
		on(folder, []string{importVApp}, imports...),
		on(folder, vm("Provisioning.MarkAsTemplate"), hcp.CapImageImport),
		on(folder, vm("Inventory.Create"), hcp.CapDiskImport, hcp.CapClone, hcp.CapISO, hcp.CapVolumeTransfer),
		on(folder, vm("Provisioning.Clone"), hcp.CapClone),
		on(folder, []string{"VApp.Export"}, hcp.CapDiskExport, hcp.CapLiveExport),
		on(folder, vm("State.CreateSnapshot"), hcp.CapSnapshot, hcp.CapLiveExport),
		on(folder, vm("State.RemoveSnapshot"), hcp.CapLiveExport),
		on(folder, vm("Interact.ConsoleInteract"), hcp.CapConsole),
		on(folder, vm("Interact.Suspend"), hcp.CapSuspend),
		on(folder, vm("Interact.DeviceConnection"), hcp.CapNICs, hcp.CapISO),
		on(folder, vm("Interact.SetCDMedia", "Interact.AnswerQuestion"), hcp.CapISO),
		on(folder, prefixed("Resource", "HotMigrate", "ColdMigrate", "QueryVMotion"), hcp.CapMigrate, hcp.CapMigrateDisk),
		on(folder, vm("Config.UpgradeVirtualHardware"), hcp.CapSecureBoot, hcp.CapTPM),
		on(folder, prefixed("Cryptographer", "Access", "AddDisk", "Clone", "Decrypt", "Encrypt", "EncryptNew", "Migrate"), hcp.CapTPM),
		on(folder, vm("Config.Resource"), hcp.CapGPU),
	)
}

// datastoreNeeds returns what each capability needs on the datastores that it would use now.
func (d *Driver) datastoreNeeds(s *site, at home) []need {
	disks := s.datastoresNamed(at, d.opts.datastore)
	if name, err := s.roomiest(at); d.opts.datastore == "" && err == nil {
		disks = s.datastoresNamed(at, name)
	}
	or := func(option string) entities {
		if option == "" {
			return disks
		}
		return s.datastoresNamed(at, option)
	}
	files := []string{"Datastore.AllocateSpace", "Datastore.Browse", fileManagement}
	volumes := need{on: or(d.opts.volumes), privileges: files,
		capabilities: []hcp.Capability{hcp.CapDisks, hcp.CapVolumeTransfer, hcp.CapMigrateVolumes}}
	logs := need{on: disks, privileges: files[1:], capabilities: []hcp.Capability{hcp.CapBootLog}}
	// Without an option, these files go beside their VM, which is on the datastore of its template.
	if cmp.Or(d.opts.volumes, d.opts.datastore) == "" {
		volumes.on, volumes.isAny = at.compute.Datastore, true
	}
	if d.opts.datastore == "" {
		logs.on, logs.isAny = at.compute.Datastore, true
	}
	return []need{
		volumes, logs,
		{on: disks, privileges: files[:1], capabilities: []hcp.Capability{hcp.CapImageImport}},
		{on: disks, privileges: files, capabilities: []hcp.Capability{hcp.CapDiskImport, hcp.CapClone}},
		{on: or(d.opts.isos), privileges: files, capabilities: []hcp.Capability{hcp.CapISO}},
	}
}

// configuredPool is empty if the option names no pool, which the check reports by itself.
func (d *Driver) configuredPool(s *site, at home) entities {
	if pool, err := s.pool(at, d.opts, ""); err == nil {
		return entities{pool}
	}
	return nil
}

// datastoresNamed returns a datastore of the cluster, or the members of a datastore cluster.
func (s *site) datastoresNamed(at home, name string) (found entities) {
	for _, ds := range slices.DeleteFunc(s.datastoresOf(at.compute), func(ds mo.Datastore) bool { return name == "" || !s.isIn(ds, name) }) {
		found = append(found, ds.Self)
	}
	return found
}

// checkPrivileges returns which required privileges are missing, and why each capability that lacks one is absent.
func (d *Driver) checkPrivileges(ctx context.Context, s *site, at home) (required []string, absent map[hcp.Capability]string, err error) {
	needs := append(d.requiredNeeds(s, at), d.optionalNeeds(s, at)...)
	denied, err := d.readDenied(ctx, needs...)
	if err != nil {
		return nil, nil, err
	}
	absent = map[hcp.Capability]string{}
	for _, n := range needs {
		for _, lack := range denied.describe(s, n) {
			if len(n.capabilities) == 0 {
				required = append(required, lack)
			}
			for _, c := range n.capabilities {
				if absent[c] == "" {
					absent[c] = "the account lacks " + lack
				} else {
					absent[c] += ", and " + lack
				}
			}
		}
	}
	return required, absent, nil
}
