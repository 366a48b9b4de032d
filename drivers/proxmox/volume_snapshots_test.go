package proxmox_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
)

const (
	realVolume   = "vol_0193a5b2c4d87e0f9a1b2c3d4e5f6072"
	realSnapshot = "snap_0193a5b2c4d87e0f9a1b2c3d4e5f6073"
)

// P2, P23: a VM with a data volume could take no snapshot on LVM, and a qcow2 volume on thick LVM had size 0.
func TestAVMWithAVolumeTakesSnapshotsOnEveryStorageType(t *testing.T) {
	for _, kind := range []string{"lvmthin", "lvm", "zfspool", "rbd", "dir"} {
		t.Run(kind, func(t *testing.T) {
			l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) {
				c.Options["storage"] = "disks"
				c.FormatEnabled = func(f hcp.Format) bool { return f == hcp.FormatShortVolumeNames }
			})
			l.control("add_storage", object{"name": "disks", "type": kind, "pool": "vg-san-lun01-prod-01"})
			spec, ref := l.made()
			l.addVolume(spec.VM, ref, realVolume)
			l.finish(l.TakeSnapshot(t.Context(), tok(spec.VM), ref, realSnapshot, false))
			want := drivers.Volume{Name: realVolume, SizeGiB: 3, IsAttached: true, IsOurs: true, Storage: "pve1/disks"}
			if list, err := l.open(nil).Volumes(t.Context(), spec.VM, ref); err != nil || len(list) != 1 || list[0] != want {
				t.Errorf("a driver without the format lists %+v (%v), want %+v", list, err, want)
			}
		})
	}
}

// P2: the long names of earlier releases keep working, and a snapshot that they prevent says why.
func TestALongVolumeNameRefusesASnapshotWithARemedy(t *testing.T) {
	isEnabled := false
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) {
		c.Options["storage"] = "local-lvm"
		c.FormatEnabled = func(hcp.Format) bool { return isEnabled }
	})
	spec, ref := l.made()
	l.addVolume(spec.VM, ref, realVolume)
	if got, want := l.configOf(t, ref)["scsi1"], "local-lvm:vm-999999999-"+string(spec.VM)[3:]+"-"+realVolume+","; !strings.HasPrefix(got, want) {
		t.Fatalf("without the format the volume is %s, want %s", got, want)
	}
	isEnabled = true
	if task, err := l.CreateVolume(t.Context(), tok(spec.VM), ref, realVolume, 3); err != nil || task.Note != drivers.NoteAlreadyThere {
		t.Errorf("a repeated create gave %+v (%v)", task, err)
	}
	_, err := l.TakeSnapshot(t.Context(), tok(spec.VM), ref, realSnapshot, false)
	l.refuse(err, hcp.CodeFeatureNotSupported, "no_snapshots")
	if hint := hcp.AsError(err).Hint; !strings.Contains(hint, "detach") {
		t.Errorf("the hint is %q", hint)
	}
	l.finish(l.DetachVolume(t.Context(), tok(spec.VM), ref, realVolume))
	l.addVolume(spec.VM, ref, strings.Repeat("v", 40))
	l.finish(l.TakeSnapshot(t.Context(), tok(spec.VM), ref, strings.Repeat("s", 40), false))
}

// P2: a volume group with a very long name fails in Proxmox's task, and gets the same explanation.
func TestALongVolumeGroupNameRefusesASnapshot(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) {
		c.Options["storage"] = "disks"
		c.FormatEnabled = func(hcp.Format) bool { return true }
	})
	l.control("add_storage", object{"name": "disks", "type": "lvmthin", "pool": strings.Repeat("g", 40)})
	spec, ref := l.made()
	l.addVolume(spec.VM, ref, realVolume)
	task, err := l.TakeSnapshot(t.Context(), tok(spec.VM), ref, realSnapshot, false)
	l.refuse(l.over(l, task, err), hcp.CodeFeatureNotSupported, "no_snapshots")
}

// P16: a revert followed by the delete of a volume left a dangling unused0.
func TestADeletedVolumeLeavesNoUnusedEntry(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	l.finish(l.TakeSnapshot(t.Context(), tok(spec.VM), ref, "before", false))
	l.addVolume(spec.VM, ref, "vol_1")
	l.finish(l.RevertSnapshot(t.Context(), tok(spec.VM), ref, "before"))
	if l.configOf(t, ref)["unused0"] == "" {
		t.Fatal("the revert did not leave the volume as an unused disk")
	}
	l.finish(l.DeleteVolume(t.Context(), tok(spec.VM), ref, "vol_1"))
	l.expectConfig(t, ref, map[string]string{"unused0": ""})
}

// P16: the snapshots of a deleted VM stayed inside its volumes.
func TestADeletedVMLeavesNoSnapshotsInItsVolumes(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	l.addVolume(spec.VM, ref, "vol_1")
	l.addVolume(spec.VM, ref, "vol_2")
	l.finish(l.TakeSnapshot(t.Context(), tok(spec.VM), ref, "one", false))
	l.finish(l.DetachVolume(t.Context(), tok(spec.VM), ref, "vol_2"))
	l.finish(l.Delete(t.Context(), tok(spec.VM), ref))
	if left, err := l.ctl.Control(t.Context(), "volume_snapshots", object{}); err != nil || strings.Contains(string(left), "one") {
		t.Errorf("these snapshots remain: %s (%v)", left, err)
	}
	if list, err := l.Volumes(t.Context(), spec.VM, hcp.ProviderRef{}); err != nil || len(list) != 2 {
		t.Errorf("the volumes are %+v (%v), want both", list, err)
	}
}

// P16: replication and HA skip a data volume on local storage, and nothing said so.
func TestTheProbeWarnsOfVolumesThatAFailoverLeavesBehind(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, withOptions("storage", "tank"))
	l.control("add_storage", object{"name": "tank", "type": "zfspool"})
	spec, ref := l.made()
	l.until(func() bool { return l.listed(ref) })
	l.oob("ha", ref)
	l.expectWarnings()
	l.addVolume(spec.VM, ref, "vol_1")
	start := "VM " + ref.ID + " has a data volume on the local storage tank, so "
	l.expectWarnings(start + "the HA manager cannot migrate or recover it")
	l.control("replicate", object{"vmid": vmid(t, ref)})
	l.expectWarnings(start + "replication skips the volume and a failover loses it")
}
