package proxmox

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp"
)

// A line of the description records the disks that are deleted with the VM:
//
//	hcp-disks: vm_0193... volumes=local-lvm:vm-100-disk-0,local-lvm:vm-100-disk-1
//
// The boot disk comes first. Proxmox chooses the volume names, so the call that creates
// the machine writes count=N instead, and Configure replaces it. The line names the VM
// because earlier releases leave it in place when they change the marker.
var (
	diskRecordLine = regexp.MustCompile(`(?m)^hcp-disks: (\S+) (count|volumes)=(.*?)[ \t]*(\n|$)`)
	unusedKey      = regexp.MustCompile(`^unused\d+$`)
)

// diskRecord returns the value of the given form of the line, if the line is this VM's.
func (c config) diskRecord(form string) (value string, ok bool) {
	for _, m := range diskRecordLine.FindAllStringSubmatch(string(c["description"]), -1) {
		if hcp.VMID(m[1]) == c.marker() && m[2] == form {
			return m[3], true
		}
	}
	return "", false
}

func (c config) recordedVolumes() (volumes []string, ok bool) {
	value, ok := c.diskRecord("volumes")
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' }), ok
}

func withoutDiskRecord(description string) string {
	return strings.TrimRight(diskRecordLine.ReplaceAllString(description, ""), "\n")
}

func withDiskCount(description string, vm hcp.VMID, n int) string {
	return fmt.Sprintf("%s\nhcp-disks: %s count=%d", description, vm, n)
}

// withDiskRecord returns the description with the attached system disks recorded as the VM's own.
func (c config) withDiskRecord(description string, vm hcp.VMID) string {
	volumes := c.systemVolumes()
	if boot, err := c.bootDisk(); err == nil {
		if i := slices.Index(volumes, boot.volume); i > 0 {
			volumes[0], volumes[i] = volumes[i], volumes[0]
		}
	}
	return fmt.Sprintf("%s\nhcp-disks: %s volumes=%s", withoutDiskRecord(description), vm, strings.Join(volumes, ","))
}

// needsDiskRecord reports whether Configure has yet to record the disks of a new machine.
// It does not record them if their number has changed since the machine was created.
func (c config) needsDiskRecord() bool {
	if _, isRecorded := c.recordedVolumes(); isRecorded {
		return false
	}
	count, hasCount := c.diskRecord("count")
	return !hasCount || count == strconv.Itoa(len(c.systemVolumes()))
}

// systemVolumes returns the attached disks that are not HCP data volumes.
func (c config) systemVolumes() (volumes []string) {
	for _, d := range c.disks() {
		if vm, _ := ourVolume(d.volume); vm == "" {
			volumes = append(volumes, d.volume)
		}
	}
	return volumes
}

// referencedDisks returns the attached and the unused disks, except HCP's data volumes for
// this VM. EFI, TPM and cloud-init volumes are part of the machine and are not listed.
func (c config) referencedDisks() []disk {
	list := c.disks()
	for _, key := range slices.Sorted(maps.Keys(c)) {
		if volume := volumeOf(parseProperties(string(c[key]))); unusedKey.MatchString(key) && !strings.Contains(volume, placeholderName) {
			list = append(list, disk{key: key, volume: volume})
		}
	}
	return slices.DeleteFunc(list, func(d disk) bool { vm, _ := ourVolume(d.volume); return vm != "" && vm == c.marker() })
}

// ownedVolumes returns the volumes that are deleted with the machine. Without a record,
// the disks are the VM's only if there are as many as it was created with and none is
// unused. A marker from an earlier release has no count and is taken to mean one disk.
func (c config) ownedVolumes() []string {
	if volumes, ok := c.recordedVolumes(); ok {
		return volumes
	}
	count, hasCount := c.diskRecord("count")
	if !hasCount {
		count = "1"
	}
	volumes := c.systemVolumes()
	hasUnused := slices.ContainsFunc(c.referencedDisks(), func(d disk) bool { return unusedKey.MatchString(d.key) })
	if hasUnused || count != strconv.Itoa(len(volumes)) {
		return nil
	}
	return volumes
}

// diskToGrow returns the recorded boot disk. If that is not attached, as after a move to
// another storage, it returns the disk that the machine boots from.
func (c config) diskToGrow() (disk, error) {
	if recorded, _ := c.recordedVolumes(); len(recorded) > 0 {
		for _, d := range c.disks() {
			if d.volume == recorded[0] {
				return d, nil
			}
		}
	}
	return c.bootDisk()
}
