package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/disk"
)

func (*plugin) NodeStageVolume(ctx context.Context, r *csi.NodeStageVolumeRequest) (*csi.NodeStageVolumeResponse, error) {
	if err := rescanDisks(ctx, "/", run); err != nil {
		return nil, err
	}
	device, err := findDevice(r.PublishContext)
	if fileSystem := r.VolumeCapability.GetMount(); err == nil && fileSystem != nil {
		err = stage(ctx, device, r.StagingTargetPath, cmp.Or(fileSystem.FsType, "ext4"), fileSystem.MountFlags)
	}
	return &csi.NodeStageVolumeResponse{}, err
}

func (*plugin) NodeUnstageVolume(_ context.Context, r *csi.NodeUnstageVolumeRequest) (*csi.NodeUnstageVolumeResponse, error) {
	return &csi.NodeUnstageVolumeResponse{}, unmount(r.StagingTargetPath)
}

func (*plugin) NodePublishVolume(ctx context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	device, err := findDevice(r.PublishContext)
	if err == nil && !leadsTo(r.TargetPath, device) {
		err = publish(ctx, device, r)
	}
	return &csi.NodePublishVolumeResponse{}, err
}

func (*plugin) NodeUnpublishVolume(_ context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	if err := unmount(r.TargetPath); err != nil {
		return nil, err
	}
	if err := os.Remove(r.TargetPath); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	return &csi.NodeUnpublishVolumeResponse{}, nil
}

// rescanDisks has the kernel and udev identify each SCSI disk again. A guest may miss a detach, as on vSphere 9.1, and would
// then take the next volume in that slot for the previous one.
func rescanDisks(ctx context.Context, root string, run func(context.Context, string, ...string) error) error {
	disks, _ := filepath.Glob(filepath.Join(root, "dev/sd*[a-z]"))
	if len(disks) == 0 {
		return nil
	}
	for _, device := range disks { // One that is being detached refuses.
		_ = os.WriteFile(filepath.Join(root, "sys/block", filepath.Base(device), "device/rescan"), []byte("1"), 0o600)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return run(ctx, "udevadm", append([]string{"trigger", "--settle"}, disks...)...)
}

func findDevice(publishContext map[string]string) (string, error) {
	serial := publishContext["serial"]
	if serial == "" {
		return "", errors.New("the attachment has no serial number")
	}
	return disk.Find("/", serial)
}

// stage formats only a blank disk. It cannot resume a mkfs that a power cut ended, because another node may have used the
// volume since.
func stage(ctx context.Context, device, path, fsType string, options []string) error {
	if leadsTo(path, device) {
		return nil
	}
	var format []string
	switch fsType {
	case "ext4":
		format = []string{"-q", "-m0", "-Enodiscard", device}
	case "xfs":
		format = []string{"-q", "-K", device}
		options = append(options, "nouuid") // A clone has the UUID of its source.
	default:
		return fmt.Errorf("the file system must be ext4 or xfs, not %q", fsType)
	}
	isBlank, err := disk.IsBlank(device)
	if isBlank && !slices.Contains(options, "ro") {
		err = run(ctx, "mkfs."+fsType, format...)
	}
	if err != nil {
		return err
	}
	err = run(ctx, "mount", "--types", fsType, "--options", strings.Join(options, ","), device, path)
	if err != nil && !isBlank {
		return fmt.Errorf("the volume cannot be mounted as %s, and is not formatted because it may contain data: %w", fsType, err)
	}
	return err
}

func publish(ctx context.Context, device string, r *csi.NodePublishVolumeRequest) (err error) {
	source := r.StagingTargetPath
	switch {
	case r.VolumeCapability.GetBlock() != nil:
		source, err = device, os.WriteFile(r.TargetPath, nil, 0o600)
	case leadsTo(source, device):
		err = os.MkdirAll(r.TargetPath, 0o750)
	default: // The pod would write to the boot disk.
		err = errors.New("the volume is not staged")
	}
	if err != nil {
		return err
	}
	options := []string{"bind"}
	if r.Readonly { // This resets flags such as noexec unless they are repeated.
		options = slices.Concat(options, r.VolumeCapability.GetMount().GetMountFlags(), []string{"ro"})
	}
	return run(ctx, "mount", "--options", strings.Join(options, ","), source, r.TargetPath)
}

// leadsTo reports whether a path is a device, or is on its file system.
func leadsTo(path, device string) bool {
	var file, block unix.Stat_t
	return unix.Stat(path, &file) == nil && unix.Stat(device, &block) == nil && cmp.Or(file.Rdev, file.Dev) == block.Rdev
}

// unmount removes all mounts from a path, including that of a disk which has disappeared.
func unmount(path string) error {
	for {
		switch err := unix.Unmount(path, unix.UMOUNT_NOFOLLOW); {
		case errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOENT):
			return nil
		case err != nil:
			return fmt.Errorf("unmounting %s: %w", path, err)
		}
	}
}
