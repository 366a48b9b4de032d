package hyperv_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func (l *lab) snapshots(v labVM) []drivers.Snapshot {
	l.t.Helper()
	all, err := l.d.Snapshots(l.t.Context(), v.ref)
	ok(l.t, err)
	return all
}

func (l *lab) take(v labVM, name string, withMemory bool) {
	l.t.Helper()
	l.done(l.d.TakeSnapshot(l.t.Context(), v.tok, v.ref, name, withMemory))
}

func (l *lab) wantTaskRunning(task drivers.Task, err error) drivers.Task {
	l.t.Helper()
	ok(l.t, err)
	for range 3 {
		if status, err := l.d.Poll(l.t.Context(), task.Ref); err != nil || status.State != drivers.TaskRunning {
			l.t.Fatalf("the task is %+v, %v, want it running", status, err)
		}
	}
	return task
}

// endJobs lets the jobs end that take long.
func (l *lab) endJobs() {
	l.Edit(func(w *hypervtest.World) {
		for _, j := range w.Jobs {
			j.Due = w.Now()
		}
	})
}

func TestACheckpointIsNamedOnceAfterALostResponseAndARestart(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.running(), t.Context()
	var before hypervtest.Settings
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		m.Notes, m.CheckpointType = m.Notes+"\r\nOwner: Jürgen\r\n", "ProductionOnly"
		w.AddCheckpoint(m).Title = "by hand, before"
		before = m.Settings
	})
	ok(t, l.Control.Delay(ctx, simapi.OpSnapshot, time.Hour))
	ok(t, l.Control.CommitThenDrop(ctx, simapi.OpSnapshot, 1))
	_, err := l.d.TakeSnapshot(ctx, v.tok, v.ref, "snap_1", true)
	wantError(t, err, hcp.CodeOutcomeUnknown, "interrupted")
	l.d = openDriver(t, l.Cluster)
	_, err = l.d.TakeSnapshot(ctx, v.tok, v.ref, "snap_1", true)
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")
	_, err = l.d.DeleteSnapshot(ctx, v.tok, v.ref, "snap_1")
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")

	l.endJobs()
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { w.AddCheckpoint(m).Title = "by hand, after" })
	if all := l.snapshots(v); len(all) != 3 || all[1].Name != "snap_1" || all[1].IsWhole {
		t.Fatalf("before it is renamed, the checkpoints are %+v", all)
	}
	l.take(v, "snap_1", true)
	if s := l.snapshots(v)[1]; !s.IsWhole || !s.HasMemory {
		t.Errorf("the checkpoint is %+v", s)
	}
	l.done(l.d.DeleteSnapshot(ctx, v.tok, v.ref, "snap_1"))
	if all := l.snapshots(v); len(all) != 2 || all[0].Name != "by hand, before" || all[1].Name != "by hand, after" {
		t.Errorf("after the delete, the checkpoints are %+v", all)
	}
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		if m.Notes != before.Notes || m.CheckpointType != before.CheckpointType {
			t.Errorf("the VM has the notes %q and the checkpoint type %s", m.Notes, m.CheckpointType)
		}
	})
}

func TestAFailedCheckpointLeavesTheVMAsItWas(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.running()
	var before hypervtest.Settings
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { before, m.Host.DiskBytes = m.Settings, 1 })
	if err := l.wait(l.d.TakeSnapshot(t.Context(), v.tok, v.ref, "snap_1", false)); !hcp.IsCode(err, hcp.CodeNoCapacity) {
		t.Fatalf("a checkpoint on a full disk gave %v", err)
	}
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		if m.Notes != before.Notes || m.CheckpointType != before.CheckpointType || len(m.Checkpoints) > 0 {
			t.Errorf("the VM is %+v", m)
		}
		m.CheckpointType = "Disabled"
	})
	_, err := l.d.TakeSnapshot(t.Context(), v.tok, v.ref, "snap_1", false)
	wantError(t, err, hcp.CodeFeatureNotSupported, "capability")
}

// Hyper-V falls back to a checkpoint with memory if the guest has no backup service.
func TestARevertToASnapshotWithoutMemoryLeavesTheVMOff(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.running()
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.NoBackupService = true })
	l.take(v, "snap_1", false)
	l.done(l.d.RevertSnapshot(t.Context(), v.tok, v.ref, "snap_1"))
	if s, o := l.snapshots(v)[0], l.get(v); s.HasMemory || o.Power != hcp.PowerStopped {
		t.Errorf("the snapshot is %+v, and the VM is %s", s, o.Power)
	}
}

func TestARevertThatCannotRestoreTheMemoryFailsAndCanBeFinished(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.running(), t.Context()
	l.take(v, "snap_1", true)
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].MemoryBytes = 1 })
	if err := l.wait(l.d.RevertSnapshot(ctx, v.tok, v.ref, "snap_1")); !hcp.IsCode(err, hcp.CodeNoCapacity) {
		t.Fatalf("a revert on a host without memory gave %v", err)
	}
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].MemoryBytes = 1 << 40 })
	task, err := l.d.RevertSnapshot(ctx, v.tok, v.ref, "snap_1")
	l.d = openDriver(t, l.Cluster)
	if l.done(task, err); l.get(v).Power != hcp.PowerRunning {
		t.Errorf("the VM is %s", l.get(v).Power)
	}
	l.done(l.d.Suspend(ctx, v.tok, v.ref))
	_, err = l.d.RevertSnapshot(ctx, v.tok, v.ref, "snap_1")
	wantError(t, err, hcp.CodeConflict, "suspended")
}

func TestTheDeletionOfASnapshotLastsUntilItsDisksAreMerged(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.created(), t.Context()
	l.take(v, "snap_1", false)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.MergeTime = time.Hour })
	task := l.wantTaskRunning(l.d.DeleteSnapshot(ctx, v.tok, v.ref, "snap_1"))
	if all := l.snapshots(v); !slices.Equal(all, []drivers.Snapshot{{Name: "snap_1"}}) {
		t.Errorf("during the merge, the snapshots are %+v", all)
	}
	_, err := l.d.GrowDisk(ctx, v.tok, v.ref, 5)
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")
	l.endJobs()
	if l.done(task, nil); len(l.snapshots(v)) > 0 {
		t.Errorf("after the merge, the snapshots are %+v", l.snapshots(v))
	}
}

// bareos 2624, packer 8249: a VM was deleted right after its checkpoint, while the merge had its files open.
func TestReport18_DeleteWaitsForAMergeAndLeavesNoFile(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.created(), t.Context()
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		m.MergeTime = time.Hour
		w.RemoveCheckpoints(m, w.AddCheckpoint(m))
	})
	task := l.wantTaskRunning(l.d.Delete(ctx, v.tok, v.ref))
	l.endJobs()
	setLocked := func(isLocked bool) {
		l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { w.File(m.Host, m.Disks[0].Path).IsLocked = isLocked })
	}
	setLocked(true)
	wantError(t, l.wait(task, nil), hcp.CodeProviderUnavailable, "busy")
	setLocked(false)
	if l.done(task, nil); len(l.filesIn(0, "vms")) > 0 {
		t.Errorf("the host keeps %+v", l.filesIn(0, "vms"))
	}
	ok(t, l.d.CheckArtefact(ctx, hypervtest.Image))
}

func TestADiskWithSnapshotsGrowsOnlyWhileTheVMIsStopped(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.running(func(s *drivers.Spec) { s.Firmware = hcp.FirmwareUEFI })
	ctx := t.Context()
	l.take(v, "snap_1", false)
	_, err := l.d.GrowDisk(ctx, v.tok, v.ref, 5)
	wantError(t, err, hcp.CodeConflict, "not_stopped")
	l.done(l.d.Stop(ctx, v.tok, v.ref, hcp.StopForce))
	l.done(l.d.GrowDisk(ctx, v.tok, v.ref, 5))
	grown := l.get(v).DiskGiB
	l.done(l.d.RevertSnapshot(ctx, v.tok, v.ref, "snap_1"))
	if reverted := l.get(v).DiskGiB; grown != 5 || reverted != 1 {
		t.Errorf("the disk had %d GiB, and has %d after the revert", grown, reverted)
	}
}

// windows-powershell-docs 2107: only Hyper-V Manager shows that a checkpoint has notes of its own.
func TestSnapshotsWorkWhateverHyperVDoesWithTheNotes(t *testing.T) {
	t.Parallel()
	for name, tree := range map[string]struct{ notCopied, notRestored, isEdited bool }{
		"not copied": {notCopied: true}, "not restored": {notRestored: true}, "neither": {notCopied: true, notRestored: true}, "edited": {isEdited: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, hypervtest.Options{})
			v, ctx := l.running(), t.Context()
			l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
				m.NotesNotCopied, m.NotesNotRestored, m.CheckpointType = tree.notCopied, tree.notRestored, "ProductionOnly"
				w.AddCheckpoint(m).Title = "by hand"
			})
			l.take(v, "snap_1", true)
			if all := l.snapshots(v); len(all) != 2 || all[0].Name != "by hand" || all[1].Name != "snap_1" || !all[1].IsWhole {
				t.Fatalf("the snapshots are %+v", all)
			}
			l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
				if m.Host.MemoryBytes = 1; tree.isEdited {
					m.Checkpoints[1].Notes = "Before the upgrade"
				}
			})
			if err := l.wait(l.d.RevertSnapshot(ctx, v.tok, v.ref, "snap_1")); !hcp.IsCode(err, hcp.CodeNoCapacity) {
				t.Fatalf("a revert on a host without memory gave %v", err)
			}
			l.Edit(func(w *hypervtest.World) { w.Hosts[0].MemoryBytes = 1 << 40 })
			l.done(l.d.RevertSnapshot(ctx, v.tok, v.ref, "snap_1"))
			l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
				if !strings.Contains(m.Notes, string(v.tok.VM)) || strings.Contains(m.Notes, "hcp-checkpoint") || m.CheckpointType != "ProductionOnly" {
					t.Errorf("the VM has the notes %q and the checkpoint type %s", m.Notes, m.CheckpointType)
				}
			})
			if power := l.get(v).Power; power != hcp.PowerRunning {
				t.Errorf("the VM is %s", power)
			}
		})
	}
}

func TestTheCheckpointOfABackupIsNotTakenForASnapshot(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.running()
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		m.Notes += "\nhcp-checkpoint take snap_1 Standard" // HCP was interrupted before it started the job.
		backup := w.AddCheckpoint(m)
		backup.Title, backup.IsRecovery = "backup", true
	})
	l.take(v, "snap_1", true)
	if all := l.snapshots(v); len(all) != 2 || all[0].Name != "backup" || all[1].Name != "snap_1" {
		t.Errorf("the snapshots are %+v", all)
	}
}
