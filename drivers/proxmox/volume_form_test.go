package proxmox

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const someVM = hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071")

func TestAVolumeIsKnownByItsFile(t *testing.T) {
	const file = "vm-999999999-0193a5b2c4d87e0f9a1b2c3d4e5f6071-vol_1"
	for volume, isOurs := range map[string]bool{
		"local-lvm:" + file:                         true,
		"shared:999999999/" + file + ".qcow2":       true,
		"shared:999999999/" + file + ".raw":         true,
		file:                                        true,
		"shared:999999999/x" + file + ".qcow2":      false,
		"shared:999999999/" + file + ".iso":         false,
		"local-lvm:vm-100-disk-0":                   false,
		"local-lvm:vm-999999999-disk-0":             false,
		"local:9000/base-9000-disk-0.qcow2/100/a":   false,
		"local-lvm:" + file + "_state-snap,size=2G": false,
	} {
		if name := volumeName(volume, someVM); (name == "vol_1") != isOurs || isDataVolume(volume) != isOurs {
			t.Errorf("%s is read as volume %q", volume, name)
		}
	}
}

func TestAVolumeIsNeverPutInFrontOfTheBootDisk(t *testing.T) {
	// Without a boot order the machine starts from its first disk: a new, empty one on
	// scsi0 took the place of the system on scsi1.
	c := config{"scsi1": "shared:100/vm-100-disk-0.qcow2,size=2G"}
	for _, want := range []string{"scsi2", "scsi3"} {
		key, err := freeKey(c)
		if err != nil || key != want {
			t.Fatalf("the next volume goes to %q (%v), want %s", key, err, want)
		}
		c[key] = "shared:999999999/vm-999999999-0193a5b2c4d87e0f9a1b2c3d4e5f6071-vol_1.qcow2,size=1G"
	}
	c["scsi0"] = c["scsi2"]
	if boot, err := c.bootDisk(); err != nil || boot.key != "scsi1" {
		t.Errorf("the boot disk is %q: %v", boot.key, err)
	}
	full := config{"virtio15": "a:b"}
	for i := range buses["virtio"] {
		key, err := freeKey(full)
		if last := i == buses["virtio"]-1; last != (err != nil) {
			t.Fatalf("volume %d goes to %q: %v", i, key, err)
		}
		full[key] = "a:c"
	}
}

// P2: a short name must give back the volume's name, and only for its own VM.
func TestAShortVolumeNameIdentifiesItsVMAndVolume(t *testing.T) {
	const otherVM = hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6070")
	for _, name := range []string{"vol_" + strings.Repeat("0", 32), "vol_" + strings.Repeat("f", 32), "vol_0193a5b2c4d87e0f9a1b2c3d4e5f6072",
		"vol_0193A5B2C4D87E0F9A1B2C3D4E5F6072", "vol_1", strings.Repeat("z", 25), strings.Repeat("Z", 40)} {
		file := volumeFile(someVM, name, true)
		for _, volume := range []string{"local-lvm:" + file, "nfs:999999999/" + file + ".qcow2"} {
			if got := volumeName(volume, someVM); got != name || volumeName(volume, otherVM) != "" {
				t.Errorf("%s is read as %q, want %q and for one VM only", volume, got, name)
			}
		}
	}
	// Volumes outlive releases, so the encoding must never change.
	if got, want := volumeFile(someVM, "vol_0193a5b2c4d87e0f9a1b2c3d4e5f6072", true), "vm-999999999-jbix16vcvboh_03cz7ixghfb4pqfj7zs3nvl9u"; got != want {
		t.Errorf("the name is %s, want %s", got, want)
	}
}
