package libvirt

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var noDisk = hcp.Errorf(hcp.CodeConflict, "no_disk", "the VM has no boot disk")

// isBoot reports whether it is the disk that the machine starts from.
func (f facts) isBoot(b block) bool {
	boot, has := f.bootDisk()
	return has && boot.target == b.target
}

// bootDisk is the one that HCP made or recorded, else the first in the boot order, else the first
// that is no data volume.
func (f facts) bootDisk() (boot block, has bool) {
	if b, isAttached := f.recordedBootDisk(); isAttached {
		return b, true
	}
	for _, b := range f.blocks {
		if _, name := ourVolume(b.file); name != "" {
			continue
		}
		switch {
		case hcp.IsID(hcp.KindVM, strings.TrimSuffix(baseName(b.file), ".qcow2")):
			return b, true
		case !has, b.order > 0 && (boot.order == 0 || b.order < boot.order):
			boot, has = b, true
		}
	}
	return boot, has
}

// holds finds a volume among disks. A disk of somebody else is called by its target;
// to touch it is refused.
func holds(ctx context.Context, disks []block, vm hcp.VMID, name string) (block, bool, error) {
	vm = drivers.VolumeHome(ctx, vm, name)
	for _, b := range disks {
		of, _ := ourVolume(b.file)
		switch {
		case b.isVolume(vm, name):
			return b, true, nil
		case of != vm && b.target == name:
			return block{}, false, foreign()
		}
	}
	return block{}, false, nil
}

// disks are those of the definition and those of the running machine: somebody may
// have changed one of the two by hand, or a call was cut between them.
func (m *machine) disks(ctx context.Context) (defined, live []block, err error) {
	if m.isOn() {
		live, err = plugged(ctx, m.place)
	}
	return m.blocks, live, err
}

// buses that a disk can be put on, and how the guest's disks are called there.
var buses = map[string]string{"virtio": "vd", "scsi": "sd", "sata": "sd"}

// diskDevice describes a qcow2 file, a raw RBD image or an encrypted volume.
func diskDevice(b block) *libvirtxml.DomainDisk {
	disk := &libvirtxml.DomainDisk{
		Device: "disk",
		Driver: &libvirtxml.DomainDiskDriver{Name: "qemu", Type: "qcow2", Discard: "unmap"},
		Source: fileSource(b.file),
		Target: &libvirtxml.DomainDiskTarget{Dev: b.target, Bus: b.bus},
		Serial: b.serial,
	}
	if b.rbd != nil {
		disk.Driver.Type, disk.Source = "raw", b.rbd
	}
	if isEncrypted(b.file) {
		disk.Driver.Type, disk.Source = "raw", withSecretOf(b.file, *disk.Source)
	}
	return disk
}

// nextDisk places a data volume on the bus of the boot disk, for which the guest has a driver.
func (m *machine) nextDisk(used []block, b block, name string) (_ block, err error) {
	b.serial, b.bus = VolumeSerial(name), "virtio"
	if boot, has := m.bootDisk(); has && buses[boot.bus] != "" {
		b.bus = boot.bus
	}
	b.target, err = m.freeTarget(used, b.bus)
	return b, err
}

// freeTarget returns a name on the bus that neither these disks nor a CD-ROM drive has.
func (f facts) freeTarget(used []block, bus string) (string, error) {
	prefix, last := buses[bus], 'z'
	if bus == "ide" {
		prefix, last = "hd", 'd'
	}
	for letter := 'a'; letter <= last; letter++ {
		target := fmt.Sprintf("%s%c", prefix, letter)
		if !slices.ContainsFunc(used, func(o block) bool { return o.target == target }) && !slices.Contains(f.discs, target) {
			return target, nil
		}
	}
	return "", hcp.Errorf(hcp.CodeConflict, "too_many_disks", "the VM has no free slot for another disk")
}
