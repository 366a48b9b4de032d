package vsphere

import (
	"testing"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const backingsVM = hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071")

// markedMachine returns a machine with these disks and a marker without a record.
func markedMachine(disks ...*types.VirtualDisk) *machine {
	var m machine
	m.Config = &types.VirtualMachineConfigInfo{
		Files:       types.VirtualMachineFileInfo{VmPathName: "[a] web/web.vmx", SnapshotDirectory: "[b] work/"},
		ExtraConfig: markerKeys(backingsVM, "prj_1", len(disks)),
	}
	for i, disk := range disks {
		disk.Key, disk.UnitNumber = int32(2000+i), new(int32(i))
		m.Config.Hardware.Device = append(m.Config.Hardware.Device, disk)
	}
	return &m
}

// First-class disks, multi-writer disks and RDMs were deleted with a VM that had them at adoption.
func TestExternalDisksAreNeverOwned(t *testing.T) {
	const file = "[a] web/web_1.vmdk"
	firstClass, multiWriter := diskChain("x", file), diskChain("x", file)
	firstClass.VDiskId = &types.ID{Id: "f1"}
	multiWriter.Backing.(*types.VirtualDiskFlatVer2BackingInfo).Sharing = "sharingMultiWriter"
	mapping := &types.VirtualDiskRawDiskMappingVer1BackingInfo{Uuid: "x"}
	mapping.FileName = file
	for name, external := range map[string]*types.VirtualDisk{
		"first-class disk": firstClass, "multi-writer disk": multiWriter, "RDM": {VirtualDevice: types.VirtualDevice{Backing: mapping}},
	} {
		own := diskChain("u", "[a] web/web.vmdk")
		for _, disks := range [][]*types.VirtualDisk{{own, external}, {external, own}} {
			m := markedMachine(disks...)
			if isKept := m.keptFilter(); isKept(own) || !isKept(external) {
				t.Errorf("%s: without a record the VM owns %v, want only its own disk", name, m.ownedDisks())
			}
			m.Config.ExtraConfig = append(m.Config.ExtraConfig, m.recordAttached(backingsVM))
			if r, _ := m.record(); len(r.Disks) != 1 || r.Disks[0] != identify(own) {
				t.Errorf("%s: the adoption recorded %v, want only the VM's own disk", name, r.Disks)
			}
			if boot, isReplaced := m.findBootDisk(); boot != disks[0] || isReplaced {
				t.Errorf("%s: a resize would not grow the first disk", name)
			}
		}
		m := markedMachine(external)
		m.Config.ExtraConfig = append(m.Config.ExtraConfig, recordOption(backingsVM, []diskID{identify(external)}))
		if !m.keptFilter()(external) {
			t.Errorf("%s: a disk that became external after it was recorded is deleted", name)
		}
	}
}

// A snapshot with its delta file in the working directory hid the recorded base, so the disk leaked.
func TestOwnershipFollowsDeltaFilesInTheWorkingDirectory(t *testing.T) {
	const base, first, second = "[a] web/web.vmdk", "[b] work/web-000001.vmdk", "[b] work/web-000002.vmdk"
	for name, c := range map[string]struct {
		adopted, now []string
		isOwned      bool
	}{
		"two snapshots":                       {[]string{base}, []string{second, first, base}, true},
		"adopted with a snapshot":             {[]string{first, base}, []string{second, first, base}, true},
		"adopted with a snapshot, reverted":   {[]string{first, base}, []string{second, base}, true},
		"a linked clone of the recorded disk": {[]string{base}, []string{"[a] db/db-000001.vmdk", base}, false},
	} {
		disk := diskChain("u", c.now...)
		m := markedMachine(disk)
		m.Config.ExtraConfig = append(m.Config.ExtraConfig, markedMachine(diskChain("u", c.adopted...)).recordAttached(backingsVM))
		if isOwned := !m.keptFilter()(disk); isOwned != c.isOwned {
			t.Errorf("%s: owned is %t, want %t", name, isOwned, c.isOwned)
		}
		if _, isReplaced := m.findBootDisk(); isReplaced == c.isOwned {
			t.Errorf("%s: the boot disk counts as replaced: %t", name, isReplaced)
		}
		if c.isOwned && m.keptFilter()(diskChain("u", base)) {
			t.Errorf("%s: the base file, which the oldest snapshot refers to, is reported as kept", name)
		}
	}
}
