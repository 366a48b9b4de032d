package proxmox_test

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func bootExport() drivers.Export {
	return drivers.Export{Name: "bak_0193a5b2c4d87e0f9a1b2c3d4e5f6073", Volumes: []string{drivers.BootDisk}}
}

// runningCloneOn is cloneOn for a VM whose guest agent responds.
func (l *lab) runningCloneOn(storageType string) (hcp.VMID, hcp.ProviderRef) {
	l.Helper()
	l.control("boot", simapi.BootRequest{})
	vm, ref := l.cloneOn(storageType)
	l.finish(l.Start(l.Context(), tok(vm), ref))
	return vm, ref
}

func (l *lab) beginExport(vm hcp.VMID, ref hcp.ProviderRef) (isQuiesced bool) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyThere, func(ctx context.Context) (drivers.Task, error) {
		task, err := l.BeginExport(ctx, tok(vm), ref, bootExport())
		isQuiesced = task.IsQuiesced
		return task.Task, err
	})
	return isQuiesced
}

func (l *lab) readExport(vm hcp.VMID, ref hcp.ProviderRef) func(receiver) error {
	return func(receive receiver) error {
		return l.ReadExport(l.Context(), tok(vm), ref, bootExport(), drivers.BootDisk, receive)
	}
}

func (l *lab) endExport(vm hcp.VMID, ref hcp.ProviderRef) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyAbsent, func(ctx context.Context) (drivers.Task, error) { return l.EndExport(ctx, tok(vm), ref, bootExport()) })
	l.expectNoExport(ref)
}

func (l *lab) expectNoExport(ref hcp.ProviderRef) {
	l.Helper()
	left, err := l.ctl.Control(l.Context(), "volume_snapshots", simapi.OK{})
	if err != nil || strings.Contains(string(left), "hcp-export") {
		l.Errorf("VM %s has left the snapshots %s (%v)", ref.ID, left, err)
	}
}

func TestRunningVMsAreExportedOnEveryStorageWithSnapshots(t *testing.T) {
	image, _ := smallDisk(t, "image")
	written, _ := smallDisk(t, "w")
	for _, storageType := range []string{"dir", "lvmthin", "zfspool", "rbd", "rbd-krbd"} {
		t.Run(storageType, func(t *testing.T) {
			l := newSSHLab(t)
			vm, ref := l.runningCloneOn(storageType)
			before := l.configOf(t, ref)["digest"]
			l.beginExport(vm, ref)
			ok(t, l.peer.GuestWrite(ref.ID, "scsi0", 'w', 1<<20))
			l.expectContent(image, l.readExport(vm, ref))
			l.expectContent(image, l.readExport(vm, ref)) // as after a restart of hcpd
			l.endExport(vm, ref)
			l.expectConfig(t, ref, map[string]string{"digest": before})

			l.beginExport(vm, ref)
			l.oob("stop", ref)
			l.expectContent(written, l.readExport(vm, ref))
			l.finish(l.Delete(t.Context(), tok(vm), ref))
			l.expectNoExport(ref)
		})
	}
}

func TestVolumeChainsAreReadOnlyWhileTheVMIsStopped(t *testing.T) {
	written, _ := smallDisk(t, "w")
	for _, storageType := range []string{"dir-chain", "lvm"} {
		l := newSSHLab(t)
		vm, ref := l.runningCloneOn(storageType)
		_, err := l.BeginExport(t.Context(), tok(vm), ref, bootExport())
		l.refuse(err, hcp.CodeConflict, "not_stopped")
		l.expectCause(err, "disks:")

		l.finish(l.TakeSnapshot(t.Context(), tok(vm), ref, "before", false))
		ok(t, l.peer.GuestWrite(ref.ID, "scsi0", 'w', 1<<20))
		l.oob("stop", ref)
		l.expectDisk(vm, ref, drivers.BootDisk, written)
	}
}

func TestADiskWithoutSnapshotsRulesOutAnExportOfTheOthers(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.cloneOn("lvmthin")
	l.setConfig(t, vmid(t, ref), "scsi1=shared:1,format=raw")
	l.finish(l.Start(t.Context(), tok(vm), ref))
	_, err := l.BeginExport(t.Context(), tok(vm), ref, bootExport())
	l.refuse(err, hcp.CodeConflict, "not_stopped")
	l.expectCause(err, ".raw")
}

// PV2: the announcement of a freeze, which current versions log, counted as its failure.
func TestAnExportIsQuiescedOnlyIfTheFreezeWorked(t *testing.T) {
	for _, trouble := range []string{"", "no_agent", "pause", "refuse_freeze", "fail_thaw", "agent=1,freeze-fs=0"} {
		l := newSSHLab(t)
		l.control("timings", proxmoxtest.Timings{Agent: 1})
		vm, ref := l.runningCloneOn("rbd")
		if strings.Contains(trouble, "=") {
			l.oob("stop", ref)
			l.setConfig(t, vmid(t, ref), trouble)
			l.oob("start", ref)
		} else if trouble != "" {
			l.oob(trouble, ref)
		}
		if isQuiesced := l.beginExport(vm, ref); isQuiesced != (trouble == "") || l.peer.IsFrozen(ref.ID) {
			t.Errorf("with the trouble %q, quiesced is %v and frozen is %v", trouble, isQuiesced, l.peer.IsFrozen(ref.ID))
		}
	}
}

func TestAnExportIsNotQuiescedIfTheNodeHidesARefusedFreeze(t *testing.T) {
	l := newSSHLab(t)
	l.control("timings", proxmoxtest.Timings{Agent: 1})
	vm, ref := l.runningCloneOn("rbd")
	l.peer.ReportVersion8()
	l.oob("refuse_freeze", ref)
	if l.beginExport(vm, ref) {
		t.Error("the export is reported as quiesced")
	}
}

func TestAnExportWhoseTaskWasKilledIsRemoved(t *testing.T) {
	image, _ := smallDisk(t, "image")
	written, _ := smallDisk(t, "w")
	l := newSSHLab(t)
	vm, ref := l.runningCloneOn("zfspool")
	for _, kill := range []string{"kill_snapshot", "kill_snapshot_delete"} {
		l.beginExport(vm, ref)
		l.expectContent(image, l.readExport(vm, ref))
		l.oob(kill, ref)
		l.refuse(l.readExport(vm, ref)(nil), hcp.CodeConflict, "export_lost")
		l.endExport(vm, ref)
		l.expectConfig(t, ref, map[string]string{"lock": ""})
		if l.peer.IsFrozen(ref.ID) {
			t.Errorf("the guest is still frozen after %s", kill)
		}
	}

	l.beginExport(vm, ref)
	l.oob("kill_snapshot", ref)
	ok(t, l.peer.GuestWrite(ref.ID, "scsi0", 'w', 1<<20))
	l.beginExport(vm, ref) // It starts over.
	l.expectContent(written, l.readExport(vm, ref))

	l.oob("crash_snapshot", ref) // This lock is an administrator's.
	_, err := l.EndExport(t.Context(), tok(vm), ref, bootExport())
	l.refuse(err, hcp.CodeProviderUnavailable, "busy")
	l.expectConfig(t, ref, map[string]string{"lock": "snapshot"})
}

func TestEndExportWaitsForTheSnapshotTaskAndForReaders(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM() // Its disk is larger than what SSH buffers.
	l.finish(l.Start(t.Context(), tok(vm), ref))
	ok(t, l.ctl.HangTask(t.Context(), simapi.OpSnapshot, 1))
	begun, err := l.BeginExport(t.Context(), tok(vm), ref, bootExport())
	ok(t, err)
	if task, err := l.EndExport(t.Context(), tok(vm), ref, bootExport()); err != nil || task.Done || task.Ref.ID != begun.Ref.ID {
		t.Fatalf("during the snapshot, EndExport returned %+v, %v", task, err)
	}
	_, err = l.ctl.Release(t.Context(), simapi.OpSnapshot)
	ok(t, err)
	l.beginExport(vm, ref)

	l.refuse(l.readExport(vm, ref)(func(layer drivers.DiskLayer) error {
		_, err := io.CopyN(io.Discard, layer.Content, 1)
		ok(t, err)
		_, err = l.EndExport(t.Context(), tok(vm), ref, bootExport())
		return err
	}), hcp.CodeProviderUnavailable, "busy")
	l.until(func() bool {
		task, err := l.EndExport(t.Context(), tok(vm), ref, bootExport())
		return err == nil && task.Note == drivers.NoteAlreadyAbsent
	})
	l.expectNoExport(ref)
}

func TestAnExportThatIsDeletedDuringTheReadIsLost(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.runningCloneOn("dir")
	l.beginExport(vm, ref)
	l.refuse(l.readExport(vm, ref)(func(drivers.DiskLayer) error { l.endExport(vm, ref); return nil }), hcp.CodeConflict, "export_lost")
}

func TestAnExportOnADegradedCluster(t *testing.T) {
	image, _ := smallDisk(t, "image")
	l := newSSHLab(t)
	vm, ref := l.runningCloneOn("lvmthin")
	ok(t, l.ctl.FailInTask(t.Context(), simapi.OpSnapshot, simapi.CodeNoCapacity, 1))
	task, err := l.BeginExport(t.Context(), tok(vm), ref, bootExport())
	l.refuse(l.over(l.Driver, task.Task, err), hcp.CodeNoCapacity, "no_room")
	l.endExport(vm, ref)

	other := proxmoxtest.Start(t, proxmoxtest.Options{}).SSH
	_, err = l.open(withSSH(t, l.peer, map[string]string{"private_key": other["private_key"]})).BeginExport(t.Context(), tok(vm), ref, bootExport())
	l.refuse(err, hcp.CodeProviderUnavailable, "auth_failed")
	l.expectNoExport(ref)

	l.control("host", simapi.HostRequest{Name: "pve2", Down: new(true)})
	l.beginExport(vm, ref)
	l.control("storage", object{"name": "disks", "offline": true})
	l.refuse(l.readExport(vm, ref)(nil), hcp.CodeProviderUnavailable, "storage_offline")
	l.control("storage", object{"name": "disks"})
	l.expectContent(image, l.readExport(vm, ref))
	l.endExport(vm, ref)
}

// smallVolume creates an independent volume of 1 MiB on the storage disks.
func (l *lab) smallVolume(t *testing.T, extension string) drivers.VolumeRecord {
	home := l.spec().VM
	id := strings.TrimPrefix(string(home), "vm_")
	l.wire(t).do("POST", "/nodes/pve1/storage/disks/content", "vmid=999999999", "size=1M", "filename=vm-999999999-"+id+"-vol_"+id+extension)
	return drivers.VolumeRecord{Name: "vol_" + id, Home: home}
}

func TestVolumesAreTransferredOnEveryStorageType(t *testing.T) {
	raw, file := smallDisk(t, "restored")
	for storageType, extension := range map[string]string{"dir": ".qcow2", "dir-chain": ".qcow2", "lvm": ".qcow2", "lvmthin": "", "zfspool": "", "rbd": "", "rbd-krbd": ""} {
		l := newSSHLab(t)
		l.cloneOn(storageType)
		r := l.smallVolume(t, extension)
		before := l.extraVolumes()
		ok(t, l.WriteVolume(t.Context(), tok(r.Home), r, file))
		l.expectContent(raw, func(receive receiver) error { return l.ReadVolume(t.Context(), tok(r.Home), r, receive) })
		if now := l.extraVolumes(); !slices.Equal(now, before) {
			t.Errorf("%s: the volumes are %v, want %v", storageType, now, before)
		}
	}
}

// A repeated write relied on QEMU's image lock, which Proxmox VE turns off, to keep out the previous writer.
func TestAnInterruptedWriteOfAVolumeIsWaitedForAndCleanedUp(t *testing.T) {
	_, file := smallDisk(t, "restored")
	l := newSSHLab(t)
	l.cloneOn("dir")
	before := l.extraVolumes()
	r := l.smallVolume(t, ".qcow2")
	l.control("stray_writer", object{"running": true})
	l.refuse(l.WriteVolume(t.Context(), tok(r.Home), r, file), hcp.CodeProviderUnavailable, "busy")
	l.control("stray_writer", object{})

	isUploaded := func() bool { return strings.Contains(strings.Join(l.extraVolumes(), " "), "hcp-disk-") }
	untilUploaded := drivers.WithPermit(t.Context(), func() error {
		if isUploaded() {
			return hcp.Errorf(hcp.CodeUnavailable, "no_lease", "the lease is over")
		}
		return nil
	})
	if err := l.WriteVolume(untilUploaded, tok(r.Home), r, file); err == nil || !isUploaded() {
		t.Fatalf("the interrupted write returned %v and left %v", err, l.extraVolumes())
	}
	l.finish(l.DeleteVolume(t.Context(), tok(r.Home), hcp.ProviderRef{}, r.Name))
	if now := l.extraVolumes(); !slices.Equal(now, before) {
		t.Errorf("the volumes are %v, want %v", now, before)
	}
}

func TestBackupsNeedSSH(t *testing.T) {
	have := newLab(t, proxmoxtest.Options{}, nil).probed().Capabilities
	for _, name := range []hcp.Capability{hcp.CapLiveExport, hcp.CapVolumeTransfer} {
		if have.Has(name) || !strings.Contains(have[name].Reason, "private_key") {
			t.Errorf("without SSH, %s is %+v", name, have[name])
		}
	}
}
