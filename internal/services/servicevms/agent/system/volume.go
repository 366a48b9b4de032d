//go:build linux

package system

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/disk"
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

// volume is the data volume, with XFS on the whole disk.
type volume struct {
	log     *slog.Logger
	device  atomic.Pointer[string] // set once it is mounted
	sectors string                 // the size that the file system is known to fill
}

func (v *volume) mount(ctx context.Context, serial string) error {
	device, err := disk.Find("/", serial)
	if errors.Is(err, disk.ErrMissing) {
		return errVolumeMissing
	}
	if err != nil {
		return err
	}
	if err := os.MkdirAll(agent.DataDir, 0o755); err != nil {
		return err
	}
	var block, data, root unix.Stat_t
	if err := errors.Join(unix.Stat(device, &block), unix.Stat(agent.DataDir, &data), unix.Stat("/", &root)); err != nil {
		return err
	}
	if data.Dev == root.Dev {
		if err := v.formatIfNew(ctx, device, serial); err != nil {
			return err
		}
		if err := unix.Mount(device, agent.DataDir, "xfs", unix.MS_NOATIME|unix.MS_NODEV|unix.MS_NOSUID, ""); err != nil {
			return fmt.Errorf("%w: %s: %w", errVolumeDamaged, device, err)
		}
	} else if data.Dev != block.Rdev {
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
		isNew, err = disk.IsBlank(device)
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
