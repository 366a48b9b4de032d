package sagatest

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

func backupWays() []Way {
	backup := func(w *World, id hcp.VMID) {
		st, _ := w.VM(id)
		w.expect(w.Command(hcp.Command{Verb: hcp.VerbBackup, VM: id, Backup: &hcp.Backup{ID: "backup_1", Disks: st.VM.BackupDisks()}}))
	}
	restore := func(w *World, id hcp.VMID) {
		vm := w.asked[id]
		vm.Volumes = []hcp.Volume{{ID: hcp.VolumeID(w.ground.newID(hcp.KindVolume)), Name: "data", SizeGiB: 3, State: hcp.VolumeCreating}}
		c := CreateOf(vm, true)
		c.Create.Backup = &hcp.RestoreBackup{Backup: hcp.Backup{ID: "backup_1",
			Disks: []hcp.BackupDisk{{Name: "boot", SizeGiB: vm.Flavor.DiskGiB}, {Volume: vm.Volumes[0].ID, Name: "data", SizeGiB: 3}}}}
		w.expect(w.Command(c))
	}
	return []Way{
		{hcp.JobRestoreInPlace, "restore in place", withVolume(true), restoreInPlace, false},
		{hcp.JobBackup, "backup of a running VM", withVolume(true), backup, false},
		{hcp.JobBackup, "backup of a stopped VM", func(w *World) hcp.VMID { return made(w, false) }, backup, false},
		{hcp.JobRestoreBackup, "restore", func(w *World) hcp.VMID { return w.NewVM("restored").ID }, restore, false},
	}
}

// checkBackups requires that a backup has stored all disks if it succeeded, and has left no export without naming it.
func (w *World) checkBackups(vm hcp.VM) (wrong []string) {
	for _, j := range w.JobsOf(vm.ID) {
		if j.Kind != hcp.JobBackup {
			continue
		}
		if j.State == hcp.JobSucceeded && slices.ContainsFunc(j.Params.Backup.Disks, func(d hcp.BackupDisk) bool { return d.Snapshot == "" }) {
			wrong = append(wrong, fmt.Sprintf("the backup of %s lacks a disk: %+v", vm.ID.Short(), j.Params.Backup))
		}
		reader, _ := drivers.As[drivers.LiveReader](w.home().Driver)
		if vm.Ref == nil || len(j.Residue) > 0 || w.wasLate {
			continue
		}
		task, err := reader.EndExport(context.Background(), drivers.Token{VM: vm.ID, Job: j.ID, Step: "check"}, *vm.Ref, drivers.Export{Name: j.ExportName()})
		if err == nil && task.Note != drivers.NoteAlreadyAbsent {
			wrong = append(wrong, vm.ID.Short()+" still has the export of its backup")
		}
	}
	return wrong
}

// contentless is a repository whose disks have no content.
type contentless struct{ backuptarget.Repository }

// Repository implements backuptarget.Opener.
func (p *process) Repository(context.Context, string, hcp.ProjectID) (backuptarget.Repository, error) {
	return contentless{}, nil
}

func (contentless) Format() hcp.ImageFormat                               { return hcp.FormatRaw }
func (contentless) Exists(context.Context) (bool, error)                  { return true, nil }
func (contentless) Load(context.Context, hcp.BackupDisk, io.Writer) error { return nil }

func (contentless) Save(_ context.Context, _ hcp.Backup, disk hcp.BackupDisk, _ diskcopy.Stream) (hcp.BackupDisk, error) {
	disk.Snapshot = disk.Name
	return disk, nil
}

var _ drivers.LiveReader = (*spy)(nil)

func (s *spy) BeginExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export) (drivers.ExportTask, error) {
	task, err := s.task(tok, "BeginExport", func() (drivers.Task, error) {
		task, err := optional[drivers.LiveReader](s).BeginExport(free(ctx), tok, ref, e)
		return task.Task, err
	})
	return drivers.ExportTask{Task: task}, err
}

func (s *spy) ReadExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export, volume string, receive func(drivers.DiskLayer) error) error {
	_, err := through(s, tok.VM, "ReadExport", false, nil, nil, func() (struct{}, error) {
		return struct{}{}, optional[drivers.LiveReader](s).ReadExport(free(ctx), tok, ref, e, volume, receive)
	})
	return err
}

func (s *spy) EndExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export) (drivers.Task, error) {
	return s.task(tok, "EndExport", func() (drivers.Task, error) { return optional[drivers.LiveReader](s).EndExport(free(ctx), tok, ref, e) })
}
