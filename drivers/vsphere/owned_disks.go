package vsphere

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp"
)

const (
	// ownedDisksKey holds a diskRecord as JSON.
	ownedDisksKey = "hcp.owned_disks"
	// disksKey holds the number of disks that the machine had when it was cloned or
	// adopted. Earlier releases write and read only this key.
	disksKey = "hcp.disks"
)

var errBootDiskReplaced = hcp.Errorf(hcp.CodeConflict, "disk_not_owned", "the boot disk that HCP recorded for the VM is no longer attached to it").
	WithHint("ask the operator to attach the original disk, or to unmanage the VM and adopt it again")

// diskRecord lists the disks that are deleted with a VM, the boot disk first. It names the
// VM because clones inherit the key and earlier releases do not remove it with the marker.
type diskRecord struct {
	VM    hcp.VMID `json:"vm"`
	Disks []diskID `json:"disks"`
}

// diskID identifies a disk. Neither field is enough alone: clones of a template can share
// a UUID, and a file name changes in a storage migration and can be reused.
type diskID struct {
	UUID string `json:"uuid,omitempty"`
	File string `json:"file"`
}

// identify returns an identity that snapshots do not change. It follows the chain of delta
// files to the oldest one in the same directory. A parent in another directory is the base
// of a linked clone, which other machines share.
func identify(disk *types.VirtualDisk) diskID {
	id, parent := describeBacking(disk.Backing)
	id.File = cmp.Or(id.File, fmt.Sprintf("device %d", disk.Key))
	for parent != nil {
		var below diskID
		if below, parent = describeBacking(parent); directoryOf(below.File) != directoryOf(id.File) {
			break
		}
		id = diskID{UUID: cmp.Or(below.UUID, id.UUID), File: below.File}
	}
	id.UUID = strings.ToLower(id.UUID)
	return id
}

func describeBacking(backing types.BaseVirtualDeviceBackingInfo) (id diskID, parent types.BaseVirtualDeviceBackingInfo) {
	switch b := backing.(type) {
	case *types.VirtualDiskFlatVer2BackingInfo:
		return diskID{b.Uuid, b.FileName}, backingOrNil(b.Parent)
	case *types.VirtualDiskSeSparseBackingInfo:
		return diskID{b.Uuid, b.FileName}, backingOrNil(b.Parent)
	case *types.VirtualDiskSparseVer2BackingInfo:
		return diskID{b.Uuid, b.FileName}, backingOrNil(b.Parent)
	case *types.VirtualDiskRawDiskMappingVer1BackingInfo:
		return diskID{b.Uuid, b.FileName}, backingOrNil(b.Parent)
	case types.BaseVirtualDeviceFileBackingInfo:
		return diskID{File: b.GetVirtualDeviceFileBackingInfo().FileName}, nil
	}
	return diskID{}, nil
}

// backingOrNil keeps a nil pointer from becoming a non-nil interface value.
func backingOrNil[B interface {
	comparable
	types.BaseVirtualDeviceBackingInfo
}](backing B) types.BaseVirtualDeviceBackingInfo {
	var none B
	if backing == none {
		return nil
	}
	return backing
}

// directoryOf returns "[datastore] folder/" for a datastore path.
func directoryOf(file string) string { return file[:strings.LastIndexAny(file, "/]")+1] }

// systemDisks returns the attached disks that are not HCP data volumes, in slot order.
func (m *machine) systemDisks() (ids []diskID) {
	for _, disk := range disksOf(m.Config.Hardware.Device) {
		id := identify(disk)
		if _, isVolume := volumeIn(id.File); !isVolume {
			ids = append(ids, id)
		}
	}
	return ids
}

// recordOption returns the configuration key that records the disks as the VM's own.
func recordOption(vm hcp.VMID, disks []diskID) types.BaseOptionValue {
	value, _ := json.Marshal(diskRecord{VM: vm, Disks: disks}) // Strings always marshal.
	return &types.OptionValue{Key: ownedDisksKey, Value: string(value)}
}

// recordedDisks reads the record; ok is false if it is missing, malformed or another VM's.
func (m *machine) recordedDisks() (disks []diskID, ok bool) {
	var r diskRecord
	if json.Unmarshal([]byte(m.key(ownedDisksKey)), &r) != nil || r.VM != m.marker() {
		return nil, false
	}
	return r.Disks, true
}

// findRecorded returns the present identity of a recorded disk, if it is attached. A disk
// counts as migrated if it alone has the UUID and has moved into the machine's directory.
func (m *machine) findRecorded(recorded diskID) (diskID, bool) {
	attached := m.systemDisks()
	if slices.Contains(attached, recorded) {
		return recorded, true
	}
	same := slices.DeleteFunc(attached, func(id diskID) bool { return id.UUID == "" || id.UUID != recorded.UUID })
	if len(same) == 1 && m.isInHomeDirectory(same[0]) && directoryOf(same[0].File) != directoryOf(recorded.File) {
		return same[0], true
	}
	return diskID{}, false
}

func (m *machine) isInHomeDirectory(id diskID) bool {
	return directoryOf(id.File) == directoryOf(m.Config.Files.VmPathName)
}

// ownedDisks returns the attached disks that are deleted with the machine.
func (m *machine) ownedDisks() (owned []diskID) {
	recorded, ok := m.recordedDisks()
	if !ok {
		return m.unrecordedDisks()
	}
	for _, r := range recorded {
		if id, isAttached := m.findRecorded(r); isAttached {
			owned = append(owned, id)
		}
	}
	return owned
}

// unrecordedDisks decides ownership for a machine without a record: one that an earlier
// release marked, or a clone that was not configured yet. It returns all system disks if
// nothing suggests that one was added, removed or replaced, and none otherwise.
func (m *machine) unrecordedDisks() []diskID {
	disks, ok := m.clonedDisks()
	if !ok {
		return nil
	}
	if m.key(seedKey) == "" && notedIn(m.Config.Annotation) == string(m.marker()) {
		return disks // The clone is not configured, and its file names follow the template's.
	}
	// vSphere names disks vm.vmdk, vm_1.vmdk and so on. A gap points to a replaced disk.
	stem := strings.TrimSuffix(m.Config.Files.VmPathName, path.Ext(m.Config.Files.VmPathName))
	for n := range disks {
		file := stem + ".vmdk"
		if n > 0 {
			file = fmt.Sprintf("%s_%d.vmdk", stem, n)
		}
		if !slices.ContainsFunc(disks, func(id diskID) bool { return id.File == file }) {
			return nil
		}
	}
	return disks
}

// clonedDisks returns the system disks; ok is true if they look as they do after a clone:
// their number is the one in the marker, and all are in the machine's directory.
func (m *machine) clonedDisks() (disks []diskID, ok bool) {
	disks = m.systemDisks()
	want, err := strconv.Atoi(m.key(disksKey))
	switch {
	case m.key(markerKey) == "": // The clone did not receive its keys.
		want = len(disks)
	case err != nil:
		want = 1
	}
	return disks, len(disks) == want && !slices.ContainsFunc(disks, func(id diskID) bool { return !m.isInHomeDirectory(id) })
}

// recordClone returns the key that records the disks of a new clone. It returns nothing if
// they are recorded already, or if somebody has changed them since the clone.
func (m *machine) recordClone(vm hcp.VMID) []types.BaseOptionValue {
	if _, isRecorded := m.recordedDisks(); isRecorded {
		return nil
	}
	disks, ok := m.clonedDisks()
	if !ok {
		return nil
	}
	return []types.BaseOptionValue{recordOption(vm, disks)}
}

// findBootDisk returns the recorded boot disk, or else the first system disk. isReplaced is
// true if a boot disk is recorded but not attached.
func (m *machine) findBootDisk() (boot *types.VirtualDisk, isReplaced bool) {
	candidates := m.systemDisks()
	if recorded, _ := m.recordedDisks(); len(recorded) > 0 {
		id, isAttached := m.findRecorded(recorded[0])
		if isReplaced = !isAttached; isAttached {
			candidates = []diskID{id}
		}
	}
	for _, disk := range disksOf(m.Config.Hardware.Device) {
		if slices.Contains(candidates, identify(disk)) {
			return disk, isReplaced
		}
	}
	return nil, isReplaced
}

// keptFiles returns the files of the disks that outlive the machine, including disks that
// only a snapshot refers to, but not the VM's data volumes.
func (m *machine) keptFiles(shots []shot, isKept func(*types.VirtualDisk) bool) (files []string) {
	disks := disksOf(m.Config.Hardware.Device)
	for _, s := range shots {
		disks = append(disks, disksOf(s.config.Hardware.Device)...)
	}
	for _, disk := range disks {
		file := identify(disk).File
		if v, isVolume := volumeIn(file); isKept(disk) && (!isVolume || v.vm != m.marker()) {
			files = append(files, file)
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}
