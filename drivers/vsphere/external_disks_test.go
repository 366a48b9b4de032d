package vsphere_test

import (
	"testing"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// An adoption recorded a multi-writer disk, and the delete destroyed it.
func TestDeleteKeepsADiskThatWasSharedAtAdoption(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	a := l.asAdmin(l.made())
	file := a.addDisk(0, "")
	setSharing := func(mode types.VirtualDiskSharing) {
		disk := a.devices().SelectByType(&types.VirtualDisk{})[1].(*types.VirtualDisk)
		disk.Backing.(*types.VirtualDiskFlatVer2BackingInfo).Sharing = string(mode)
		a.change(disk, types.VirtualDeviceConfigSpecOperationEdit, "")
	}
	setSharing(types.VirtualDiskSharingSharingMultiWriter)
	spec := l.spec()
	spec.Name = a.spec.Name
	a.markAs(spec)
	setSharing(types.VirtualDiskSharingSharingNone)
	a.deleteKeeps(file)
}
