package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestSCSIDisksAreIdentifiedAgain(t *testing.T) {
	root, errUdev := t.TempDir(), errors.New("udev failed")
	udev := func(_ context.Context, _ string, args ...string) error {
		rescan, _ := os.ReadFile(root + "/sys/block/sda/device/rescan")
		if string(rescan) != "1" || !slices.Equal(args, []string{"trigger", "--settle", root + "/dev/sda"}) {
			t.Errorf("udevadm %v runs after the rescan %q", args, rescan)
		}
		return errUdev
	}
	if err := rescanDisks(t.Context(), root, udev); err != nil {
		t.Errorf("without SCSI disks: %v", err)
	}
	guest := fstest.MapFS{"dev/sda": {}, "dev/sda1": {}, "dev/vda": {}, "sys/block/sda/device": {Mode: fs.ModeDir}}
	if err := os.CopyFS(root, guest); err != nil {
		t.Fatal(err)
	}
	if err := rescanDisks(t.Context(), root, udev); !errors.Is(err, errUdev) {
		t.Errorf("got %v, want the failure of udev", err)
	}
}
