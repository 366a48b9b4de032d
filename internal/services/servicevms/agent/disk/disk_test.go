//go:build linux

package disk

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheDiskIsFoundOnEveryHypervisor(t *testing.T) {
	const serial = "0123456789abcdef0123"
	for name, c := range map[string]struct {
		links      map[string]string
		page, want string
	}{
		"libvirt":    {links: map[string]string{"virtio-root": "sda", "virtio-" + serial: "sdb"}, want: "sdb"},
		"Proxmox VE": {links: map[string]string{"scsi-0QEMU_QEMU_HARDDISK_drive-scsi1": "sdb"}, page: serial, want: "sdb"},
		"vSphere":    {links: map[string]string{"wwn-0x6000c2900000" + serial: "sdb"}, page: "6000c2900000" + serial, want: "sdb"},
		"Hyper-V":    {links: map[string]string{"wwn-0x600224800000" + serial: "sdb", "scsi-3600224800000" + serial: "sdb"}, want: "sdb"},
		"moved":      {links: map[string]string{"wwn-0x6000c2900000" + serial: "sda"}, page: "6000c2900000" + serial, want: "sda"},
		"partition":  {links: map[string]string{"virtio-" + serial + "-part1": "sdb"}},
		"ambiguous":  {links: map[string]string{"virtio-" + serial: "sda"}, page: serial},
	} {
		root := t.TempDir()
		for _, dir := range []string{"dev/disk/by-id", "dev/sda", "dev/sdb", "sys/block/sdb/device"} {
			must(t, os.MkdirAll(filepath.Join(root, dir), 0o700))
		}
		must(t, os.WriteFile(root+"/sys/block/sdb/device/vpd_pg80", []byte("\x00\x80\x00\x14"+c.page), 0o600))
		for link, disk := range c.links {
			must(t, os.Symlink("../../"+disk, root+"/dev/disk/by-id/"+link))
		}
		device, err := Find(root, serial)
		if _, got := filepath.Split(device); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %q, %v", name, device, err)
		}
	}
}

func TestOneByteAtEitherEndMakesADiskNotBlank(t *testing.T) {
	const size = 1 << 30
	disk, err := os.Create(filepath.Join(t.TempDir(), "disk"))
	must(t, err)
	must(t, disk.Truncate(size))
	for _, at := range []int64{blankBytes - 1, size - 1} {
		for _, value := range []byte{1, 0} {
			_, err := disk.WriteAt([]byte{value}, at)
			must(t, err)
			if got, err := IsBlank(disk.Name()); err != nil || got != (value == 0) {
				t.Errorf("with %d at %d: got %t, %v", value, at, got, err)
			}
		}
	}
	must(t, disk.Close())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
