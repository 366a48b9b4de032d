package proxmox

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// diskID identifies a disk by its slot and either a serial number or a volume ID. A volume
// ID is never enough alone, because a migration or a restore hands out the same IDs again
// in slot order. An ID with only a slot matches no disk.
type diskID struct {
	slot, serial, volume string
}

// String returns the entry of the disk record: SLOT@SERIAL or SLOT:VOLUME.
func (id diskID) String() string {
	if id.serial != "" {
		return id.slot + "@" + id.serial
	}
	return id.slot + ":" + id.volume
}

func parseDiskID(entry string) diskID {
	slot, volume, hasVolume := strings.Cut(entry, ":")
	if hasVolume {
		return diskID{slot: slot, volume: volume}
	}
	slot, serial, _ := strings.Cut(entry, "@")
	return diskID{slot: slot, serial: serial}
}

// find returns the attached disk with this identity. A copy of a disk keeps the serial
// number, so a serial number that occurs twice identifies neither disk.
func (c config) find(id diskID) (disk, bool) {
	matches := slices.DeleteFunc(c.disks(), func(d disk) bool {
		if id.serial != "" {
			return d.serial != id.serial
		}
		return d.key != id.slot || d.volume != id.volume
	})
	if len(matches) != 1 || matches[0].key != id.slot {
		return disk{}, false
	}
	return matches[0], true
}

// identifyByVolume returns identities that need no change to the disks.
func identifyByVolume(disks []disk) (ids []diskID) {
	for _, d := range disks {
		ids = append(ids, diskID{slot: d.key, volume: d.volume})
	}
	return ids
}

// assignSerials returns the identities of a new machine's disks and the drive options that
// set their serial numbers. A serial number from the template stays, because the guest may
// rely on it, but it identifies nothing: every clone of the template has the same one.
func (c config) assignSerials(vm hcp.VMID) (ids []diskID, params url.Values) {
	params = url.Values{}
	for _, d := range c.systemDisks() {
		serial := diskSerial(vm, d.key)
		id := diskID{slot: d.key, serial: serial}
		switch {
		case d.serial == serial:
		case d.serial != "", strings.HasPrefix(d.volume, "/"): // Only root may write a drive that is given by its path.
			id = diskID{slot: d.key, volume: d.volume}
		default:
			params.Set(d.key, string(c[d.key])+",serial="+serial)
		}
		ids = append(ids, id)
	}
	return ids, params
}

// diskSerial returns a serial number of 20 bytes, the most that Proxmox allows.
func diskSerial(vm hcp.VMID, slot string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s", vm, slot))
	return fmt.Sprintf("hcp-%x", sum[:8])
}
