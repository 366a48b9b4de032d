// Package disk finds a volume inside a guest, and tells whether it is safe to format. It never writes. Start reading at Find.
package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ErrMissing says that the guest does not see the disk.
var ErrMissing = errors.New("the volume is not attached")

// blankBytes at each end of a disk cover the signatures of file systems, partition tables, LVM, RAID and LUKS.
const blankBytes = 16 << 20

// IsBlank reports whether both ends of a disk are zeros. A missing signature would not be proof: damage looks the same.
func IsBlank(device string) (bool, error) {
	disk, err := os.Open(device)
	if err != nil {
		return false, err
	}
	defer func() { _ = disk.Close() }()
	size, err := disk.Seek(0, io.SeekEnd)
	if err != nil {
		return false, err
	}
	var block, zeros [64 << 10]byte
	for _, start := range []int64{0, size - blankBytes} {
		for at := start; at < start+blankBytes; at += int64(len(block)) {
			if _, err := disk.ReadAt(block[:], at); err != nil || block != zeros {
				return false, err
			}
		}
	}
	return true, nil
}

// Find returns the only disk with a serial number. That ends the disk's ID on libvirt, vSphere and Hyper-V.
// A SCSI disk on Proxmox VE can have its slot as its ID, so its serial number page counts too. A WWN overrules that,
// because the kernel keeps the page of a disk whose detach it has missed.
func Find(root, serial string) (string, error) {
	var found []string
	var hasWWN bool
	links, _ := filepath.Glob(filepath.Join(root, "dev/disk/by-id/*"))
	for _, link := range links {
		if device, err := filepath.EvalSymlinks(link); err == nil && strings.HasSuffix(link, serial) {
			found = append(found, device)
			hasWWN = hasWWN || strings.HasPrefix(filepath.Base(link), "wwn-")
		}
	}
	disks, _ := filepath.Glob(filepath.Join(root, "sys/block/sd*"))
	for _, disk := range disks {
		if page, _ := os.ReadFile(filepath.Join(disk, "device/vpd_pg80")); !hasWWN && strings.HasSuffix(string(page), serial) {
			found = append(found, filepath.Join(root, "dev", filepath.Base(disk)))
		}
	}
	switch len(slices.Compact(found)) {
	case 0:
		return "", ErrMissing
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("several disks have the serial number %s", serial)
}
