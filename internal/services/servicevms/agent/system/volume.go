//go:build linux

package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

var (
	errVolumeMissing = agent.Fault{Reason: "volume_missing", Message: "the data volume is not attached"}
	errVolumeDamaged = agent.Fault{
		Reason:  "volume_unreadable",
		Message: "the data volume cannot be mounted, and is not formatted because it may contain data",
	}
)

// What this VM has done to a volume, in a file of the state folder.
const formatting, inUse = "formatting", "in use"

// blankBytes at each end of a disk cover the signatures of file systems, partition tables, LVM, RAID and LUKS.
const blankBytes = 16 << 20

// volume is the data volume, with XFS on the whole disk.
type volume struct {
	log     *slog.Logger
	device  atomic.Pointer[string] // set once it is mounted
	sectors string                 // the size that the file system is known to fill
}

func (v *volume) mount(ctx context.Context, serial string) error {
	device, err := findDisk("/", serial)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(agent.DataDir, 0o755); err != nil {
		return err
	}
	var disk, data, root unix.Stat_t
	if err := errors.Join(unix.Stat(device, &disk), unix.Stat(agent.DataDir, &data), unix.Stat("/", &root)); err != nil {
		return err
	}
	if data.Dev == root.Dev {
		if err := v.formatIfNew(ctx, device, serial); err != nil {
			return err
		}
		if err := unix.Mount(device, agent.DataDir, "xfs", unix.MS_NOATIME|unix.MS_NODEV|unix.MS_NOSUID, ""); err != nil {
			return fmt.Errorf("%w: %s: %w", errVolumeDamaged, device, err)
		}
	} else if data.Dev != disk.Rdev {
		return agent.Rejection("the member already uses another data volume")
	}
	v.device.Store(&device)
	return nil
}

// formatIfNew formats a blank disk that this VM has never used, or one whose formatting it did not finish.
func (v *volume) formatIfNew(ctx context.Context, device, serial string) error {
	record := filepath.Join(stateDir, "volume-"+serial)
	stage, err := os.ReadFile(record)
	isNew := string(stage) == formatting
	if errors.Is(err, os.ErrNotExist) {
		isNew, err = isBlank(device)
	}
	if err != nil || string(stage) == inUse {
		return err
	}
	if isNew {
		v.log.Info("formatting the data volume", "device", device)
		if err := atomicfile.WriteFile(record, []byte(formatting), atomicfile.OwnerOnly); err != nil {
			return err
		}
		if err := run(ctx, "", "mkfs.xfs", "-q", "-f", "-K", "-L", "hcp-data", device); err != nil {
			return err
		}
	}
	return atomicfile.WriteFile(record, []byte(inUse), atomicfile.OwnerOnly)
}

// isBlank reports whether both ends of a disk are zeros. A missing signature would not be proof: damage looks the same.
func isBlank(device string) (bool, error) {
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

// findDisk returns the only disk with a serial number. That ends the disk's ID on libvirt, vSphere and Hyper-V.
// A SCSI disk on Proxmox VE can have its slot as its ID, so its serial number page counts too.
func findDisk(root, serial string) (string, error) {
	var found []string
	links, _ := filepath.Glob(filepath.Join(root, "dev/disk/by-id/*"))
	for _, link := range links {
		if device, err := filepath.EvalSymlinks(link); err == nil && strings.HasSuffix(link, serial) {
			found = append(found, device)
		}
	}
	disks, _ := filepath.Glob(filepath.Join(root, "sys/block/sd*"))
	for _, disk := range disks {
		if page, _ := os.ReadFile(filepath.Join(disk, "device/vpd_pg80")); strings.HasSuffix(string(page), serial) {
			found = append(found, filepath.Join(root, "dev", filepath.Base(disk)))
		}
	}
	switch len(slices.Compact(found)) {
	case 0:
		return "", errVolumeMissing
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("several disks have the serial number %s", serial)
}

// GrowVolume implements agent.System.
func (v *volume) GrowVolume(ctx context.Context) error {
	device := v.device.Load()
	if device == nil {
		return nil
	}
	attributes := filepath.Join("/sys/block", filepath.Base(*device))
	// A SCSI disk shows its new size only after a rescan. Other disks do not have the file.
	_ = os.WriteFile(filepath.Join(attributes, "device/rescan"), []byte("1"), 0)
	sectors, err := os.ReadFile(filepath.Join(attributes, "size"))
	if err != nil || string(sectors) == v.sectors {
		return err
	}
	if err := run(ctx, "", "xfs_growfs", agent.DataDir); err != nil {
		return err
	}
	v.sectors = string(sectors)
	return nil
}
