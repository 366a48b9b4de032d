package hyperv_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

const volume = "vol_0193a5b2c4d87e0f9a1b2c3d4e5f6071"

// withVolume attaches a new volume to the VM.
func (l *lab) withVolume(v labVM) labVM {
	l.t.Helper()
	l.done(l.d.CreateVolume(l.t.Context(), v.tok, v.ref, volume, 2))
	l.done(l.d.AttachVolume(l.t.Context(), v.tok, v.ref, volume))
	return v
}

// guestWrites stands for a run of the VM in which the guest writes data to the volume.
func (l *lab) guestWrites(v labVM, data string) {
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		f := w.File(m.Host, m.Disks[1].Path)
		f.Data, f.Modified = data, w.Now()
	})
}

// wantData attaches the volume and checks what the guest sees.
func (l *lab) wantData(v labVM, want string) {
	l.t.Helper()
	l.done(l.d.AttachVolume(l.t.Context(), v.tok, v.ref, volume))
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		chain := w.Chain(m.Host, m.Disks[1].Path)
		if got := w.DataOf(m.Host, m.Disks[1].Path); got != want || chain[len(chain)-1].Parent != "" {
			l.t.Errorf("the volume has the data %q, want %q; its chain ends at %+v", got, want, chain[len(chain)-1])
		}
		if wwn := chain[0].WWN(); wwn != "600224800000"+hcp.VolumeSerial(volume) {
			l.t.Errorf("the volume has the WWN %s", wwn)
		}
	})
}

// volumeDisks returns the disk files in the volume folders of the first host.
func (l *lab) volumeDisks() []hypervtest.File {
	return slices.DeleteFunc(slices.Collect(maps.Values(l.filesIn(0, "volumes"))), func(f hypervtest.File) bool { return !strings.HasSuffix(f.Path, "vhdx") })
}

func TestADetachedVolumeKeepsItsDataWhenItsSnapshotsAreDeleted(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.withVolume(l.running()), t.Context()
	l.take(v, "snap_1", false)
	l.guestWrites(v, "middle")
	l.take(v, "snap_2", false)
	l.guestWrites(v, "latest")
	_, err := l.d.DetachVolume(ctx, v.tok, v.ref, volume)
	wantError(t, err, hcp.CodeConflict, "not_stopped")
	l.done(l.d.Stop(ctx, v.tok, v.ref, hcp.StopForce))
	l.done(l.d.DetachVolume(ctx, v.tok, v.ref, volume))
	l.done(l.d.DeleteSnapshot(ctx, v.tok, v.ref, "snap_2"))
	l.done(l.d.DeleteSnapshot(ctx, v.tok, v.ref, "snap_1"))
	l.wantData(v, "latest")
	if disks := l.volumeDisks(); len(disks) != 1 {
		t.Errorf("the volume takes %d files: %+v", len(disks), disks)
	}
	l.done(l.d.DetachVolume(ctx, v.tok, v.ref, volume))
	if l.done(l.d.DeleteVolume(ctx, v.tok, v.ref, volume)); len(l.filesIn(0, "volumes")) > 0 {
		t.Errorf("the host keeps %+v", l.filesIn(0, "volumes"))
	}
}

func TestADetachDoesNotUseACopyFromBeforeTheVMLastRan(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.withVolume(l.created()), t.Context()
	l.take(v, "snap_1", false)
	l.guestWrites(v, "old")
	task, err := l.d.DetachVolume(ctx, v.tok, v.ref, volume)
	ok(t, l.Control.Fail(ctx, simapi.OpDetach, string(simapi.CodeLocked), 1)) // The copy is made, but the drive stays.
	wantError(t, l.wait(task, err), hcp.CodeProviderUnavailable, "busy")
	l.guestWrites(v, "new")
	l.done(l.d.DetachVolume(ctx, v.tok, v.ref, volume))
	l.wantData(v, "new")
}

func TestARevertKeepsTheLatestDataOfAVolumeThatTheSnapshotLacks(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: true})
	v, ctx := l.running(), t.Context()
	l.take(v, "without", false)
	l.guestWrites(l.withVolume(v), "first")
	l.take(v, "with", false)
	l.guestWrites(v, "latest")
	l.done(l.d.RevertSnapshot(ctx, v.tok, v.ref, "without"))
	l.wantData(v, "latest")

	l.done(l.d.RevertSnapshot(ctx, v.tok, v.ref, "with"))
	l.done(l.d.DeleteSnapshot(ctx, v.tok, v.ref, "with"))
	l.done(l.d.DetachVolume(ctx, v.tok, v.ref, volume))
	if l.wantData(v, "first"); len(l.volumeDisks()) != 1 {
		t.Errorf("the volume takes the files %+v", l.volumeDisks())
	}
}

func TestAVolumeHasItsLatestDataAfterAVMWithSnapshotsIsDeleted(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.withVolume(l.created())
	l.take(v, "snap_1", false)
	l.take(v, "snap_2", false)
	l.guestWrites(v, "latest")
	l.done(l.d.Delete(t.Context(), v.tok, v.ref))
	if disks := l.volumeDisks(); len(disks) != 1 || disks[0].Data != "latest" || len(l.filesIn(0, "vms")) > 0 {
		t.Errorf("the volume is %+v, and the VM left %+v", disks, l.filesIn(0, "vms"))
	}
}

func TestAFileThatACheckpointHasFrozenIsNotAttached(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.withVolume(l.created())
	l.take(v, "snap_1", false)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.Disks = m.Disks[:1] })
	_, err := l.d.AttachVolume(t.Context(), v.tok, v.ref, volume)
	wantError(t, err, hcp.CodeConflict, "in_snapshot")
	for _, name := range []string{`..\..\images\tiny-bios`, "*", ""} {
		_, err = l.d.DeleteVolume(t.Context(), v.tok, v.ref, name)
		wantError(t, err, hcp.CodeInvalidRequest, "refused")
	}
}

func TestAForeignDiskThatCannotBeOpenedDoesNotHideTheVolumes(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.withVolume(l.created())
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		m.Disks = append(m.Disks, hypervtest.Drive{Controller: "SCSI", Location: 9, Path: w.AddFile(m.Host, `C:\Other\damaged.vhdx`).Path})
	})
	all, err := l.d.Volumes(t.Context(), v.tok.VM, v.ref)
	if err != nil || len(all) != 2 || all[0].SizeGiB != 2 || all[1] != (drivers.Volume{Name: "scsi0-9", IsAttached: true}) {
		t.Errorf("the volumes are %+v, %v", all, err)
	}
}

func TestAVolumeIsNotAbsentWhileItsHostOrStorageIsDown(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2})
	v := l.withVolume(l.created(func(s *drivers.Spec) { s.Host = l.Hosts[0] }))
	l.done(l.d.Delete(t.Context(), v.tok, v.ref))
	list := func(storage string) error {
		all, err := l.d.Volumes(drivers.WithVolumeRecords(t.Context(), []drivers.VolumeRecord{{Name: volume, Storage: storage}}), v.tok.VM, hcp.ProviderRef{})
		if err == nil && (len(all) != 1 || all[0].Storage != l.Hosts[0]) {
			t.Errorf("with the record %q, the volumes are %+v", storage, all)
		}
		return err
	}
	ok(t, list(l.Hosts[1])) // Somebody has moved it.
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].StorageOffline = true })
	wantError(t, list(l.Hosts[0]), hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
	wantError(t, list(""), hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].StorageOffline = false })
	ok(t, l.Control.Host(t.Context(), simapi.HostRequest{Name: l.Hosts[1], Down: new(true)}))
	ok(t, list(l.Hosts[0]))
	ok(t, list(""))
	if _, err := l.d.DeleteVolume(t.Context(), v.tok, hcp.ProviderRef{}, "vol_other"); !drivers.IsLocal(err) {
		t.Errorf("without records, a volume may be on the host that is down, but the delete gave %v", err)
	}
}

func TestAHalfWrittenDiskIsNeverTakenForAVolume(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.created(), t.Context()
	create := func() error { return l.wait(l.d.CreateVolume(ctx, v.tok, v.ref, volume, 2)) }
	ok(t, l.Control.Delay(ctx, simapi.OpCreateVolume, time.Hour))
	ok(t, l.Control.CommitThenDrop(ctx, simapi.OpCreateVolume, 1))
	wantError(t, create(), hcp.CodeOutcomeUnknown, "interrupted")
	if all, err := l.d.Volumes(ctx, v.tok.VM, v.ref); err != nil || len(all) > 0 || len(l.volumeDisks()) != 1 {
		t.Fatalf("while the job runs, the volumes are %+v, %v, and the files %+v", all, err, l.volumeDisks())
	}
	ok(t, l.Control.Host(ctx, simapi.HostRequest{Name: l.Hosts[0], Reboot: true}))
	ok(t, l.Control.Clear(ctx))
	l.d = openDriver(t, l.Cluster)
	ok(t, create())
	if files := l.filesIn(0, `volumes\`+string(v.tok.VM)); len(files) != 1 || files[volume+".vhdx"].VirtualBytes != 2<<30 {
		t.Errorf("the volume folder has %+v", files)
	}
}

func TestAVolumeHasItsLatestDataAfterAnInterruptedDetachAndTheDeletionOfItsVM(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.withVolume(l.created()), t.Context()
	l.take(v, "snap_1", false)
	l.guestWrites(v, "old")
	task, err := l.d.DetachVolume(ctx, v.tok, v.ref, volume)
	ok(t, l.Control.Fail(ctx, simapi.OpDetach, string(simapi.CodeLocked), 1))
	wantError(t, l.wait(task, err), hcp.CodeProviderUnavailable, "busy")
	l.guestWrites(v, "new")
	l.done(l.d.Delete(ctx, v.tok, v.ref))
	if disks := l.volumeDisks(); len(disks) != 1 || disks[0].Data != "new" {
		t.Errorf("the volume is %+v", disks)
	}
}

// A backup or a merge that failed leaves a differencing disk without a checkpoint.
func TestAVolumeThatWasNotMergedKeepsItsDataWhenItsVMIsDeleted(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.withVolume(l.created())
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		w.AddCheckpoint(m)
		m.Checkpoints, m.Current = nil, nil
	})
	l.guestWrites(v, "latest")
	l.done(l.d.Delete(t.Context(), v.tok, v.ref))
	if disks := l.volumeDisks(); len(disks) != 1 || disks[0].Data != "latest" || len(l.filesIn(0, "vms")) > 0 {
		t.Errorf("the volume is %+v, and the VM left %+v", disks, l.filesIn(0, "vms"))
	}
}

func TestAProductionCheckpointOfAWindowsGuestProtectsItsVolumes(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.withVolume(l.created()), t.Context()
	l.guestWrites(v, "first")
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.HasAutoRecovery = true })
	l.take(v, "snap_1", false)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.HasAutoRecovery = false })
	l.guestWrites(v, "latest")
	l.done(l.d.DetachVolume(ctx, v.tok, v.ref, volume))
	l.take(v, "snap_2", false)
	l.done(l.d.DeleteSnapshot(ctx, v.tok, v.ref, "snap_2"))
	l.done(l.d.RevertSnapshot(ctx, v.tok, v.ref, "snap_1"))
	l.wantData(v, "first")
	l.done(l.d.Delete(ctx, v.tok, v.ref))
	if len(l.filesIn(0, "vms")) > 0 {
		t.Errorf("the VM left %+v", l.filesIn(0, "vms"))
	}
}

func TestTheChangeTrackingFilesOfABackupStayAsLongAsTheirDisk(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.withVolume(l.created()), t.Context()
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { w.AddFile(m.Host, m.Disks[1].Path+".rct") })
	l.take(v, "snap_1", false)
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { w.AddFile(m.Host, m.Disks[1].Path+".mrt") })
	l.done(l.d.DeleteSnapshot(ctx, v.tok, v.ref, "snap_1"))
	if _, has := l.filesIn(0, "volumes")[volume+".vhdx.rct"]; !has {
		t.Errorf("the folder has only %+v", l.filesIn(0, "volumes"))
	}
	l.done(l.d.DetachVolume(ctx, v.tok, v.ref, volume))
	if l.done(l.d.DeleteVolume(ctx, v.tok, v.ref, volume)); len(l.filesIn(0, "volumes")) > 0 {
		t.Errorf("the host keeps %+v", l.filesIn(0, "volumes"))
	}
}

func TestAVolumeThatWasNeverCompletedLeavesNoFile(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.created(), t.Context()
	for _, remove := range []func() (drivers.Task, error){
		func() (drivers.Task, error) { return l.d.DeleteVolume(ctx, v.tok, v.ref, volume) },
		func() (drivers.Task, error) { return l.d.Delete(ctx, v.tok, v.ref) },
	} {
		ok(t, l.Control.CommitThenDrop(ctx, simapi.OpCreateVolume, 1))
		wantError(t, l.wait(l.d.CreateVolume(ctx, v.tok, v.ref, volume, 2)), hcp.CodeOutcomeUnknown, "interrupted")
		if l.done(remove()); len(l.filesIn(0, "volumes")) > 0 {
			t.Errorf("the host keeps %+v", l.filesIn(0, "volumes"))
		}
	}
}
