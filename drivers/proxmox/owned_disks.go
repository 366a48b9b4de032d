package proxmox

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A line of the description records the disks that are deleted with the VM:
//
//	hcp-disks: vm_0193... volumes=scsi0@hcp-5d41402abc4b2a76,scsi1:local-lvm:vm-100-disk-1
//
// Each entry is a diskID, and the boot disk comes first.
// Proxmox chooses the volume names, so the call that creates the machine writes count=N
// instead, and Configure replaces it. The line names the VM because earlier releases leave
// it in place when they change the marker.
var (
	diskRecordLine = regexp.MustCompile(`(?m)^hcp-disks: (\S+) (count|volumes)=(.*?)[ \t]*(\n|$)`)
	unusedKey      = regexp.MustCompile(`^unused\d+$`)
)

var errBootDiskReplaced = hcp.Errorf(hcp.CodeConflict, "disk_not_owned", "the boot disk that HCP recorded for the VM is no longer attached to it").
	WithHint("ask the operator to attach the original disk, or to unmanage the VM and adopt it again")

// diskRecord returns the value of the given form of the line, if the line is this VM's.
func (c config) diskRecord(form string) (value string, ok bool) {
	for _, m := range diskRecordLine.FindAllStringSubmatch(string(c["description"]), -1) {
		if hcp.VMID(m[1]) == c.marker() && m[2] == form {
			return m[3], true
		}
	}
	return "", false
}

func (c config) recordedDisks() (ids []diskID, ok bool) {
	value, ok := c.diskRecord("volumes")
	for entry := range strings.FieldsFuncSeq(value, func(r rune) bool { return r == ',' }) {
		ids = append(ids, c.followMove(parseDiskID(entry)))
	}
	return ids, ok
}

func withoutDiskRecord(description string) string {
	return strings.TrimRight(diskRecordLine.ReplaceAllString(description, ""), "\n")
}

func withDiskCount(description string, vm hcp.VMID, n int) string {
	return fmt.Sprintf("%s\nhcp-disks: %s count=%d", description, vm, n)
}

// withDiskRecord returns the description with these disks recorded as the VM's own.
func withDiskRecord(description string, vm hcp.VMID, ids []diskID) string {
	var entries []string
	for _, id := range ids {
		entries = append(entries, id.String())
	}
	return fmt.Sprintf("%s\nhcp-disks: %s volumes=%s", withoutDiskRecord(description), vm, strings.Join(entries, ","))
}

// needsDiskRecord reports whether Configure has yet to record the disks of a new machine.
// It does not record them if their number has changed since the machine was created.
func (c config) needsDiskRecord() bool {
	if _, isRecorded := c.recordedDisks(); isRecorded {
		return false
	}
	count, hasCount := c.diskRecord("count")
	return !hasCount || count == strconv.Itoa(len(c.systemDisks()))
}

// systemDisks returns the attached disks that are not HCP data volumes, the boot disk first.
func (c config) systemDisks() []disk {
	disks := slices.DeleteFunc(c.disks(), func(d disk) bool { return isDataVolume(d.volume) })
	if boot, err := c.bootDisk(); err == nil {
		if i := slices.Index(disks, boot); i > 0 {
			disks[0], disks[i] = disks[i], disks[0]
		}
	}
	return disks
}

// referencedDisks returns the attached and the unused disks, except HCP's data volumes for
// this VM and the unused entries that borrowed ones leave. EFI, TPM and cloud-init volumes are
// part of the machine and are not listed.
func (c config) referencedDisks() []disk {
	list := c.disks()
	for _, key := range slices.Sorted(maps.Keys(c)) {
		if volume := volumeOf(parseProperties(string(c[key]))); unusedKey.MatchString(key) && !strings.Contains(volume, placeholderName) {
			list = append(list, disk{key: key, volume: volume})
		}
	}
	return slices.DeleteFunc(list, func(d disk) bool {
		return volumeName(d.volume, c.marker()) != "" || isDataVolume(d.volume) && unusedKey.MatchString(d.key)
	})
}

// ownedDisks returns the identities of the disks that are deleted with the machine. Of a
// recorded disk that is missing or ambiguous, only the slot remains.
//
// Without a record, the disks are the VM's only if there are as many as it was created with
// and none is unused. A marker from an earlier release has no count and is taken to mean one
// disk. The name of a linked clone proves nothing, because a volume that is reassigned from
// another VM keeps its base and takes this VMID.
func (c config) ownedDisks() []diskID {
	if ids, ok := c.recordedDisks(); ok {
		for i, id := range ids {
			if _, isAttached := c.find(id); !isAttached {
				ids[i] = diskID{slot: id.slot}
			}
		}
		return ids
	}
	count, hasCount := c.diskRecord("count")
	if !hasCount {
		count = "1"
	}
	disks := c.systemDisks()
	hasUnused := slices.ContainsFunc(c.referencedDisks(), func(d disk) bool { return unusedKey.MatchString(d.key) })
	if hasUnused || count != strconv.Itoa(len(disks)) {
		return nil
	}
	return identifyByVolume(disks)
}

// ownedVolumes returns the present volume IDs of the disks that are deleted with the machine.
func (c config) ownedVolumes() (volumes []string) {
	for _, id := range c.ownedDisks() {
		if d, isAttached := c.find(id); isAttached {
			volumes = append(volumes, d.volume)
		}
	}
	return volumes
}

// diskToGrow returns the recorded boot disk. If that cannot be identified, as after a change
// of its volume ID, it returns the disk in the same slot, provided that the machine boots from it.
func (c config) diskToGrow() (disk, error) {
	recorded, _ := c.recordedDisks()
	if len(recorded) > 0 {
		if d, isAttached := c.find(recorded[0]); isAttached {
			return d, nil
		}
	}
	boot, err := c.bootDisk()
	switch {
	case err != nil:
		return disk{}, noDisk(err)
	case len(recorded) > 0 && boot.key != recorded[0].slot:
		return disk{}, errBootDiskReplaced
	}
	return boot, nil
}
