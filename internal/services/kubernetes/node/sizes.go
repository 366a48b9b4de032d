package node

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
)

// mounted is a volume as its path shows it.
type mounted struct {
	sysfs      string // the folder of its disk
	isBlock    bool
	fileSystem unix.Statfs_t
}

func inspect(path string) (m mounted, err error) {
	var file unix.Stat_t
	if err := cmp.Or(unix.Stat(path, &file), unix.Statfs(path, &m.fileSystem)); err != nil {
		return m, fmt.Errorf("reading %s: %w", path, err)
	}
	device := cmp.Or(file.Rdev, file.Dev)
	m.isBlock = file.Rdev != 0
	m.sysfs, err = filepath.EvalSymlinks(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(device), unix.Minor(device)))
	return m, err
}

func (m mounted) diskBytes() (int64, error) {
	var sectors int64
	text, err := os.ReadFile(m.sysfs + "/size")
	if err == nil {
		_, err = fmt.Sscan(string(text), &sectors)
	}
	return sectors * 512, err
}

func (*plugin) NodeExpandVolume(ctx context.Context, r *csi.NodeExpandVolumeRequest) (*csi.NodeExpandVolumeResponse, error) {
	m, err := inspect(r.VolumePath)
	if err != nil {
		return nil, err
	}
	// A SCSI disk shows its new size only after a rescan. Other disks do not have the file.
	_ = os.WriteFile(m.sysfs+"/device/rescan", []byte("1"), 0)
	size, err := m.diskBytes()
	switch required := r.CapacityRange.GetRequiredBytes(); {
	case err != nil:
	case size < required:
		err = fmt.Errorf("the disk still has %d of %d bytes", size, required)
	case m.isBlock:
	case m.fileSystem.Type == unix.XFS_SUPER_MAGIC:
		err = run(ctx, "xfs_growfs", cmp.Or(r.StagingTargetPath, r.VolumePath)) // A pod's mount may be read-only.
	default:
		err = run(ctx, "resize2fs", "/dev/"+filepath.Base(m.sysfs))
	}
	return &csi.NodeExpandVolumeResponse{CapacityBytes: size}, err
}

func (*plugin) NodeGetVolumeStats(_ context.Context, r *csi.NodeGetVolumeStatsRequest) (*csi.NodeGetVolumeStatsResponse, error) {
	m, err := inspect(r.VolumePath)
	if err != nil {
		return nil, err
	}
	if m.isBlock {
		size, err := m.diskBytes()
		return &csi.NodeGetVolumeStatsResponse{Usage: []*csi.VolumeUsage{{Unit: csi.VolumeUsage_BYTES, Total: size}}}, err
	}
	fs := m.fileSystem
	bytes := func(blocks uint64) int64 { return int64(blocks) * fs.Bsize }
	return &csi.NodeGetVolumeStatsResponse{Usage: []*csi.VolumeUsage{
		{Unit: csi.VolumeUsage_BYTES, Total: bytes(fs.Blocks), Available: bytes(fs.Bavail), Used: bytes(fs.Blocks - fs.Bfree)},
		{Unit: csi.VolumeUsage_INODES, Total: int64(fs.Files), Available: int64(fs.Ffree), Used: int64(fs.Files - fs.Ffree)},
	}}, nil
}
