package proxmox

import (
	"maps"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const identityVM, siblingVM = hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"), hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6072")

// A clone copies serial numbers, so only one that is derived from this VM's ID and occurs once identifies a disk.
func TestSerialNumbersIdentifyOnlyOwnDisks(t *testing.T) {
	serial := diskSerial(identityVM, "scsi0")
	if len(serial) > 20 || serial == diskSerial(siblingVM, "scsi0") || serial == diskSerial(identityVM, "scsi1") {
		t.Fatalf("the serial number %q is too long or not unique", serial)
	}
	clone := config{"scsi0": "a:vm-100-disk-0,discard=on", "scsi1": "a:vm-100-disk-1,serial=data"}
	ids, params := clone.assignSerials(identityVM)
	if len(params) != 1 || params.Get("scsi0") != "a:vm-100-disk-0,discard=on,serial="+serial {
		t.Fatalf("got the drive options %v, want only a serial number added to scsi0", params)
	}
	clone["scsi0"] = word(params.Get("scsi0"))
	clone["description"] = word(withDiskRecord(markerLines(drivers.Spec{VM: identityVM}), identityVM, ids))
	own := word(",serial=" + serial)
	for name, test := range map[string]struct {
		change config
		want   []string
	}{
		"no change":                   {nil, []string{"a:vm-100-disk-0", "a:vm-100-disk-1"}},
		"a move to another storage":   {config{"scsi0": "b:vm-100-disk-0" + own}, []string{"b:vm-100-disk-0", "a:vm-100-disk-1"}},
		"a sibling's data disk":       {config{"scsi1": "a:vm-100-disk-2,serial=data"}, []string{"a:vm-100-disk-0"}},
		"a copy beside the boot disk": {config{"scsi2": "a:vm-100-disk-2" + own}, []string{"a:vm-100-disk-1"}},
		"only a copy in another slot": {config{"scsi0": "none", "scsi2": "a:vm-100-disk-2" + own}, []string{"a:vm-100-disk-1"}},
	} {
		c := maps.Clone(clone)
		maps.Copy(c, test.change)
		if got := c.ownedVolumes(); !slices.Equal(got, test.want) {
			t.Errorf("%s: the VM owns %q, want %q", name, got, test.want)
		}
		// A delete stores its decision, and is interrupted after it has detached scsi2.
		c["description"] = word(withDiskRecord(string(c["description"]), identityVM, c.ownedDisks()))
		delete(c, "scsi2")
		if got := c.ownedVolumes(); !slices.Equal(got, test.want) {
			t.Errorf("%s: on a retry the VM owns %q, want %q", name, got, test.want)
		}
	}
}

// A volume that is reassigned from another linked clone is named like one that the VM was cloned with.
func TestUnrecordedLinkedClonesAreAmbiguous(t *testing.T) {
	c := config{
		"description": word(markerLines(drivers.Spec{VM: identityVM})),
		"scsi0":       "a:base-9000-disk-0/vm-100-disk-0",
		"scsi1":       "a:base-9000-disk-1/vm-100-disk-1",
	}
	if got := c.ownedVolumes(); len(got) > 0 {
		t.Errorf("the VM owns %q, want no disk", got)
	}
}
