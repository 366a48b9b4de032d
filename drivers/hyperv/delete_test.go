package hyperv_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// pathsIn returns the files and folders that any host has in dir.
func (l *lab) pathsIn(dir string) (paths []string) {
	l.Edit(func(w *hypervtest.World) {
		for _, h := range w.Hosts {
			for _, f := range w.FilesIn(h, dir) {
				paths = append(paths, f.Path)
			}
		}
	})
	slices.Sort(paths)
	return slices.Compact(paths)
}

func (l *lab) wantFiles(dir string, want ...string) {
	l.t.Helper()
	if got := l.pathsIn(dir); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		l.t.Errorf("%s contains %q, want %q", dir, got, want)
	}
}

// deleteKeeping deletes the VM and checks which disks it reports as kept.
func (l *lab) deleteKeeping(v labVM, want ...string) {
	l.t.Helper()
	var kept []string
	ctx := drivers.WithKeptDisks(l.t.Context(), func(disks []string) error { kept = append(kept, disks...); return nil })
	task, err := l.d.Delete(ctx, v.tok, v.ref)
	for ok(l.t, err); !task.Done; { // Poll finishes the delete of a VM with checkpoints.
		status, err := l.d.Poll(ctx, task.Ref)
		if ok(l.t, err); status.State != drivers.TaskRunning && status.State != drivers.TaskDone {
			l.t.Fatalf("the task is %+v", status)
		}
		task.Done = status.State == drivers.TaskDone
	}
	if slices.Sort(kept); !slices.Equal(slices.Compact(kept), slices.Sorted(slices.Values(want))) {
		l.t.Errorf("the kept disks are %q, want %q", kept, want)
	}
}

// addDisk attaches a new disk as an administrator does.
func (l *lab) addDisk(v labVM, path string) {
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		w.AddDisk(m.Host, path, 1<<30)
		m.Disks = append(m.Disks, hypervtest.Drive{Controller: "SCSI", Location: 10 + len(m.Disks), Path: path})
	})
}

// taliesins 42 and 156: temporary files stayed on the host. Here the create stops after each of its changes.
func TestDeleteLeavesNoFileWhereverTheCreateStopped(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Cluster: true})
	l.Edit(func(w *hypervtest.World) { w.AddDir(w.Hosts[0], l.Path+`\vms`) })
	before := l.pathsIn("C:")
	ok(t, l.Control.Fail(t.Context(), simapi.OpClone, string(simapi.CodeNoCapacity), 1))
	for n, isComplete := 0, false; !isComplete; n++ {
		v := l.prepared()
		isComplete = l.wait(l.d.Create(t.Context(), v.tok, v.ref, v.spec)) == nil && l.tryConfigure(crashAfter(t.Context(), n-1), v) == nil
		l.deleteKeeping(v)
		l.wantFiles("C:", before...)
		l.wantVMs(0)
		if n > 20 {
			t.Fatal("the create never succeeds")
		}
	}
}

// packer 4573: a user's VM with the same name was deleted.
func TestAVMWithTheSameNameIsNotTouched(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	for _, name := range []string{"a*", "[x]", "ab", "x"} {
		l.oob(simapi.OOBRequest{Verb: "create", Name: name})
	}
	before := l.pathsIn(`C:\Hyper-V`)
	for _, name := range []string{"a*", "[x]"} {
		l.deleteKeeping(l.created(func(s *drivers.Spec) { s.Name = name }))
	}
	l.wantVMs(4)
	l.wantFiles(`C:\Hyper-V`, before...)
	l.Edit(func(w *hypervtest.World) {
		for _, m := range w.VMs {
			if m.Notes != "" || len(m.Disks) != 1 || len(m.NICs)+len(m.DVDs) > 0 || m.MemoryBytes != 256<<20 {
				t.Errorf("the foreign VM was changed: %+v", m)
			}
		}
	})
}

func TestDeleteKeepsForeignDisksEvenInTheVMsFolder(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Cluster: true})
	v := l.created()
	inside, outside := l.folderOf(v)+`\boot2.vhdx`, `C:\Data\boot.vhdx`
	l.addDisk(v, inside)
	l.addDisk(v, outside)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		m.Disks = append(m.Disks, hypervtest.Drive{Controller: "SCSI", Location: 5})
	})
	before := l.pathsIn("C:")
	_, err := l.d.Delete(drivers.WithKeptDisks(t.Context(), func([]string) error { return errCrash }), v.tok, v.ref)
	wantError(t, err, errCrash.Code, errCrash.Reason)
	l.wantFiles("C:", before...)
	if !l.get(v).HAManaged {
		t.Error("the role was removed before the kept disks were recorded")
	}
	l.deleteKeeping(v, inside, outside, "the physical disk at SCSI 0:5 on "+v.ref.Host)
	l.wantFiles(l.folderOf(v), inside)
	l.wantFiles(`C:\Data`, outside)
}

func TestDeleteKeepsABootDiskThatAnotherVMUses(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: true})
	v := l.created()
	boot := l.folderOf(v) + `\boot.vhdx`
	rescue := labVM{ref: hcp.ProviderRef{ID: l.oob(simapi.OOBRequest{Verb: "create", Host: l.Hosts[1]})[0]}}
	l.addDisk(rescue, boot)
	for range 2 { // The second call finds no VM.
		l.deleteKeeping(v, boot)
		l.wantFiles(l.folderOf(v), boot)
	}
}

func TestDeleteCancelsTheCopyOfTheBootDisk(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.prepared()
	l.done(l.d.Create(t.Context(), v.tok, v.ref, v.spec))
	l.bind(v)
	ok(t, l.Control.HangTask(t.Context(), simapi.OpConfigure, 1))
	task, _, err := l.d.Configure(t.Context(), v.tok, v.ref, v.spec)
	ok(t, err)
	l.d = openDriver(t, l.Cluster)
	l.deleteKeeping(v)
	l.releaseCalls(simapi.OpConfigure)
	if l.wait(task, nil) == nil {
		t.Error("the copy succeeded")
	}
	l.wantFiles(l.Path + `\vms`)
}

// packer 8249: the delete failed for good while another program had the disk open.
func TestDeleteIsRetriedWhileAFileIsInUse(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.created()
	lock := func(is bool) {
		l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { w.File(m.Host, m.DVDs[0].Path).IsLocked = is })
	}
	lock(true)
	wantError(t, l.wait(l.d.Delete(t.Context(), v.tok, v.ref)), hcp.CodeProviderUnavailable, "busy")
	l.get(v) // The VM has lost its boot disk, and can still be read.
	lock(false)
	l.deleteKeeping(v)
	l.wantFiles(l.Path + `\vms`)
}

func TestDeleteRemovesTheFolderOfAVMThatIsGone(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.created()
	l.oob(simapi.OOBRequest{Verb: "delete", VM: v.ref.ID})
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].StorageOffline = true })
	wantError(t, l.wait(l.d.Delete(t.Context(), v.tok, v.ref)), hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].StorageOffline = false })
	l.deleteKeeping(v)
	l.wantFiles(l.Path + `\vms`)
}

func TestDeleteFindsTheFolderAfterThePathChanged(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.created()
	l.d = openDriver(t, l.Cluster, func(cfg *drivers.Config) { cfg.Options["path"] = `C:\New` })
	l.deleteKeeping(v)
	l.wantFiles(l.Path + `\vms`)
}

// B05: the delete reported success, but the VM was still there.
func TestB05_DeleteVerifiesThatTheVMIsGone(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.created()
	ok(t, l.Control.CommitNoop(t.Context(), simapi.OpDelete, 1))
	wantError(t, l.wait(l.d.Delete(t.Context(), v.tok, v.ref)), hcp.CodeVerificationFailed, "still_there")
	l.deleteKeeping(v)
	l.wantVMs(0)
}

func TestAnInterruptedDeleteOfAnAdoptedVMLeavesNoDisk(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	const own, offline = `C:\Data\own.vhdx`, `C:\Offline\later.vhdx`
	v := l.unmanaged(simapi.OOBRequest{})
	l.addDisk(v, own)
	l.done(l.d.Mark(t.Context(), v.tok, v.ref, v.spec, ""))
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		w.AddCheckpoint(m)
		w.AddFile(m.Host, own+".rct")
		m.Disks = append(m.Disks, hypervtest.Drive{Controller: "SCSI", Location: 20, Path: offline})
	})
	ok(t, l.Control.Drop(t.Context(), simapi.OpDelete, 1))
	wantError(t, l.wait(l.d.Delete(t.Context(), v.tok, v.ref)), hcp.CodeOutcomeUnknown, "interrupted")
	l.d = openDriver(t, l.Cluster)
	l.deleteKeeping(v, offline)
	l.wantFiles(`C:\Data`)
	l.wantFiles(`C:\Hyper-V\Virtual Hard Disks`)
	l.wantVMs(0)
}

// bareos 2624: the files of a checkpoint were still in use when the VM was deleted.
func TestDeleteMergesCheckpointsIntoTheDisksThatStay(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	const foreign = `C:\Data\foreign.vhdx`
	v := l.created()
	l.addDisk(v, foreign)
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		w.AddCheckpoint(m)
		w.AddCheckpoint(m)
		w.File(m.Host, m.Disks[1].Path).Data = "latest"
	})
	l.deleteKeeping(v, foreign)
	l.wantFiles(l.Path + `\vms`)
	l.wantFiles(`C:\Data`, foreign)
	l.Edit(func(w *hypervtest.World) {
		if data := w.DataOf(w.Hosts[0], foreign); data != "latest" {
			t.Errorf("the kept disk has the data %q", data)
		}
	})
}

// minikube 12286: Remove-VM reported a missing object when the management service had stopped.
func TestDeleteKeepsTheFilesWhenTheServiceStopsFirst(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.created()
	files := l.pathsIn(l.folderOf(v))
	ctx := l.beforeChange(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.Host.StoppedServices = []string{"vmms"} })
	wantError(t, l.wait(l.d.Delete(ctx, v.tok, v.ref)), hcp.CodeProviderUnavailable, "busy")
	wantError(t, l.wait(l.d.Delete(t.Context(), v.tok, v.ref)), hcp.CodeProviderUnavailable, "unreachable")
	l.wantFiles(l.folderOf(v), files...)
}
