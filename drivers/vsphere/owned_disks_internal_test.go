package vsphere

import (
	"slices"
	"testing"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// diskChain builds a disk from its files, the newest delta first.
func diskChain(uuid string, files ...string) *types.VirtualDisk {
	var backing *types.VirtualDiskFlatVer2BackingInfo
	for _, file := range slices.Backward(files) {
		backing = &types.VirtualDiskFlatVer2BackingInfo{Uuid: uuid, Parent: backing}
		backing.FileName = file
	}
	return &types.VirtualDisk{VirtualDevice: types.VirtualDevice{Backing: backing}}
}

// The simulator has neither delta files nor storage migration, so these cases use the API's types directly.
func TestOwnershipFollowsADiskThroughRenames(t *testing.T) {
	const vm, other = hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"), hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6072")
	plain, linked := diskChain("u", "[a] web/web.vmdk"), diskChain("u", "[a] web/web-000001.vmdk", "[a] tpl/tpl.vmdk")
	for name, c := range map[string]struct {
		recordOf      hcp.VMID
		recorded, now *types.VirtualDisk
		datastore     string
		isOwned       bool
	}{
		"snapshot taken":             {vm, plain, diskChain("u", "[a] web/web-000002.vmdk", "[a] web/web-000001.vmdk", "[a] web/web.vmdk"), "a", true},
		"snapshot removed":           {vm, diskChain("u", "[a] web/web-000001.vmdk", "[a] web/web.vmdk"), plain, "a", true},
		"storage migration":          {vm, plain, diskChain("u", "[b] web/web_2.vmdk"), "b", true},
		"migration with a new UUID":  {vm, plain, diskChain("v", "[b] web/web.vmdk"), "b", false},
		"disk of a sibling clone":    {vm, plain, diskChain("u", "[a] db/db.vmdk"), "a", false},
		"copy in the same directory": {vm, plain, diskChain("u", "[a] web/copy.vmdk"), "a", false},
		"linked clone":               {vm, linked, linked, "a", true},
		"sibling linked clone":       {vm, linked, diskChain("u", "[a] db/db-000001.vmdk", "[a] tpl/tpl.vmdk"), "a", false},
		"no UUID, same file":         {vm, diskChain("", "[a] web/web.vmdk"), diskChain("", "[a] web/web.vmdk"), "a", true},
		"no UUID, another file":      {vm, diskChain("", "[a] web/web.vmdk"), diskChain("", "[b] web/web.vmdk"), "b", false},
		"no record, original disk":   {other, plain, plain, "a", true},
		"no record, replaced disk":   {other, plain, diskChain("v", "[a] web/web_1.vmdk"), "a", false},
		"record of another VM":       {other, diskChain("u", "[a] db/db.vmdk"), diskChain("u", "[a] db/db.vmdk"), "a", false},
	} {
		var m machine
		m.Config = &types.VirtualMachineConfigInfo{
			Files:       types.VirtualMachineFileInfo{VmPathName: "[" + c.datastore + "] web/web.vmx"},
			Hardware:    types.VirtualHardware{Device: []types.BaseVirtualDevice{c.now}},
			ExtraConfig: append(markerKeys(vm, "prj_1", 1), recordOption(c.recordOf, []diskID{identify(c.recorded)})),
		}
		if got := slices.Contains(m.ownedDisks(), identify(c.now)); got != c.isOwned {
			t.Errorf("%s: owned is %t, want %t", name, got, c.isOwned)
		}
	}
}
