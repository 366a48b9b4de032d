package vsphere

import (
	"cmp"
	"context"
	"path"
	"strings"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Neither a disk nor a task says whether a copy is complete. The copy for NAME.vmdk is therefore written to
// NAME.copy/disk.vmdk, and the empty directory NAME.copy/TASK-ID.task names the task that writes it.
const (
	copySuffix = ".copy"
	taskSuffix = ".task"
)

func (v volume) copyDirectory() string { return strings.TrimSuffix(v.file, ".vmdk") + copySuffix }

func (v volume) copyFile() string { return v.copyDirectory() + "/disk.vmdk" }

// CopyVolume copies a detached volume. The copy gets its name only after its task was seen to succeed, and is made
// again if vCenter has forgotten that task. It gets its own disk UUID when it is attached.
func (d *Driver) CopyVolume(ctx context.Context, tok drivers.Token, name string, from drivers.VolumeRecord) (drivers.Task, error) {
	_, ctx, end, err := d.begin(ctx, hcp.ProviderRef{ID: string(tok.VM)})
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	s, at, err := d.surveyHome(ctx)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	find := func(id hcp.VMID, name, storage string) (*volumeSearch, error) {
		q, _, err := d.volumes(drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{{Name: name, Storage: storage}}), id, nil)
		return q, surelyNot(err)
	}
	sources, err := find(from.Home, from.Name, from.Storage)
	if err != nil {
		return drivers.Task{}, err
	}
	source := volumeNamed(sources.found, from.Name)
	targets, err := find(tok.VM, name, cmp.Or(source.datastore.Name, from.Storage))
	if err != nil {
		return drivers.Task{}, err
	}
	if task, isSettled, err := d.continueCopy(ctx, at, targets, name); err != nil || isSettled {
		return task, err
	}
	if err := d.checkCopy(ctx, s, at, source, source.datastore.Name); err != nil {
		return drivers.Task{}, err
	}
	return d.startCopy(ctx, at, source, volume{file: volumePath(source.datastore.Name, tok.VM, name)})
}

// continueCopy follows, completes or removes what earlier calls have left. Unless isSettled, the copy must be started.
func (d *Driver) continueCopy(ctx context.Context, at home, targets *volumeSearch, name string) (_ drivers.Task, isSettled bool, _ error) {
	isThere := volumeNamed(targets.found, name).name != ""
	for _, partial := range targets.copies {
		if partial.name != name {
			continue
		}
		switch task, hasFile, err := d.readCopy(ctx, partial); {
		case err != nil:
			return drivers.Task{}, false, err
		case isActive(task):
			return drivers.Task{Ref: hcp.TaskRef{ID: task.Key, Op: opTaskOther}}, true, nil
		case task.State == types.TaskInfoStateSuccess && hasFile && !isThere:
			move, err := d.moveDisk(ctx, at, partial.copyFile(), partial.file)
			if err == nil {
				err = d.settled(ctx, move)
			}
			if err != nil {
				return drivers.Task{}, false, err
			}
			isThere = true
		}
		if err := d.removeCopy(ctx, at, partial); err != nil {
			return drivers.Task{}, false, err
		}
	}
	if isThere {
		return drivers.Finished(drivers.NoteAlreadyThere), true, nil
	}
	return drivers.Task{}, false, nil
}

// checkCopy fails unless the source exists, is detached and fits on the datastore.
func (d *Driver) checkCopy(ctx context.Context, s *site, at home, source volume, datastore string) error {
	if source.name == "" {
		return hcp.NotFound("volume")
	}
	if err := d.checkDetached(ctx, source); hcp.IsCode(err, hcp.CodeConflict) {
		return drivers.VolumeAttached()
	} else if err != nil {
		return err
	}
	_, err := s.store(at, "volume_datastore", datastore, gibOf(source.bytes))
	return err
}

func (d *Driver) startCopy(ctx context.Context, at home, source, target volume) (drivers.Task, error) {
	if err := d.makeDirectoryOf(ctx, at, target.copyFile()); err != nil {
		return drivers.Task{}, err
	}
	about := d.api.session.about()
	request := &types.CopyVirtualDisk_Task{This: *about.VirtualDiskManager, SourceName: source.file, SourceDatacenter: &at.datacenter.Self,
		DestName: target.copyFile(), DestDatacenter: &at.datacenter.Self}
	if isLoneHost(about) { // vCenter does not implement this argument.
		request.DestSpec = &types.VirtualDiskSpec{DiskType: string(types.VirtualDiskTypeThin), AdapterType: string(types.VirtualDiskAdapterTypeLsiLogic)}
	}
	res, err := methods.CopyVirtualDisk_Task(ctx, d.api.changes, request)
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	if err := d.makeDirectoryOf(ctx, at, target.copyDirectory()+"/"+res.Returnval.Value+taskSuffix+"/"); err != nil {
		return drivers.Task{}, unknown.WithCause(err)
	}
	return promised(res.Returnval, nil, opTaskOther)
}

// readCopy returns the task of a copy, which is zero if it is unknown, and whether the disk exists.
func (d *Driver) readCopy(ctx context.Context, v volume) (task types.TaskInfo, hasFile bool, _ error) {
	list := func() (map[string]types.BaseFileInfo, error) {
		files, err := d.searchFiles(ctx, v.datastore, v.copyDirectory(), withSizes("*"))
		return files, surelyNot(err)
	}
	files, err := list()
	for file := range files {
		if id, isTask := strings.CutSuffix(path.Base(file), taskSuffix); isTask {
			info, err := d.info(ctx, id)
			if err != nil {
				return task, false, surelyNot(err)
			}
			if info != nil {
				task = *info
			}
		}
	}
	if task.State == types.TaskInfoStateSuccess && files[v.copyFile()] == nil { // The task may have ended since the search.
		files, err = list()
	}
	return task, files[v.copyFile()] != nil, err
}

// removeCopy deletes a volume's copyDirectory. While a task that nobody recorded writes the disk, ESXi locks it.
func (d *Driver) removeCopy(ctx context.Context, at home, v volume) error {
	task, hasFile, err := d.readCopy(ctx, v)
	switch {
	case err != nil:
		return err
	case isActive(task):
		return busy.WithCause(errText("task " + task.Key + " is writing " + v.copyFile()))
	case hasFile: // On vSAN, deleting only the directory would leave the disk's object behind.
		deletion, err := d.deleteDisk(ctx, at, v.copyFile())
		if err == nil {
			err = d.settled(ctx, deletion)
		}
		if err != nil {
			return err
		}
	}
	return d.deleteFile(ctx, v.copyDirectory())
}
