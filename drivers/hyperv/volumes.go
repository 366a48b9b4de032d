package hyperv

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var (
	errNoVolume   = hcp.NotFound("volume on the hypervisor")
	errInSnapshot = hcp.Errorf(hcp.CodeConflict, "in_snapshot", "a snapshot of the VM includes the volume").WithHint("delete that snapshot first")
)

// checkVolumeName refuses the disks that Volumes lists as not ours. v may be nil.
func (d *Driver) checkVolumeName(v *vm, name string) error {
	switch {
	case v != nil && slices.ContainsFunc(d.foreignDisks(v), func(disk drive) bool { return disk.slotName() == name }):
		return hcp.Errorf(hcp.CodeConflict, "foreign_object", "the disk was not created by HCP and was not changed")
	case !objectName.MatchString(name):
		return errBadName
	}
	return nil
}

// onVolume is onVM for an operation that changes a volume of an idle VM.
func (d *Driver) onVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, do followUp) (drivers.Task, error) {
	return d.onVM(ctx, tok.VM, ref, name, func(ctx context.Context, v *vm, name string) (drivers.Task, error) {
		if err := d.checkVolumeName(v, name); err != nil {
			return drivers.Task{}, err
		}
		if err := v.checkIdle(); err != nil {
			return drivers.Task{}, err
		}
		return do(ctx, v, name)
	})
}

// CreateVolume creates a dynamic VHDX, which takes about a second whatever its size.
func (d *Driver) CreateVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	return d.onVolume(ctx, tok, ref, name, func(ctx context.Context, v *vm, name string) (drivers.Task, error) {
		folders, err := d.volumeFolders(ctx, tok.VM, v)
		if err != nil {
			return drivers.Task{}, err
		}
		if _, exists := folderOf(folders, name); exists {
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		}
		if len(folders) == 0 {
			return drivers.Task{}, errBadName
		}
		ctx, cancel := context.WithTimeout(ctx, d.timeout)
		defer cancel()
		file, _ := folders[0].current(name)
		return finishedUnless(d.writeDiskAndWait(ctx, v.host, newDisk{path: folders[0].path(file), sizeBytes: int64(gib) << 30, id: volumeDiskID(name)}))
	})
}

// AttachVolume adds a volume to the first SCSI controller, also while the VM runs.
func (d *Driver) AttachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return d.onVolume(ctx, tok, ref, name, func(ctx context.Context, v *vm, name string) (drivers.Task, error) {
		if path, _ := d.attachedVolume(v, tok.VM, name); path != "" {
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		}
		folders, err := d.volumeFolders(ctx, tok.VM, v)
		if err != nil {
			return drivers.Task{}, err
		}
		folder, exists := folderOf(folders, name)
		switch {
		case !exists:
			return drivers.Task{}, errNoVolume
		case folder.host != v.host:
			return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "wrong_state", "the volume is on a different host than the VM").
				WithHint("ask the operator to move it").WithCause(fmt.Errorf("%s is on %s, and the VM on %s", folder.dir, folder.host.name, v.host.name))
		}
		t, err := d.readCheckpoints(ctx, v)
		if err != nil {
			return drivers.Task{}, err
		}
		// If somebody else removed the drive, the file may be the parent of newer data, which a write would corrupt.
		current, _ := folder.current(name)
		if slices.ContainsFunc(t.Checkpoints, func(c *checkpoint) bool {
			return slices.ContainsFunc(c.Disks, func(path string) bool { f, ok := d.volumeFileAt(tok.VM, path); return ok && f.root == current })
		}) {
			return drivers.Task{}, errInSnapshot.WithHint("revert to that snapshot, or ask the operator to attach the volume's latest file")
		}
		location := 0
		for slices.ContainsFunc(slices.Concat(v.Disks, v.DVDs), func(d drive) bool { return d.Controller == "SCSI" && d.Number == 0 && d.Location == location }) {
			location++
		}
		return finishedUnless(d.change(ctx, v.host, "attach-volume", v.target(params{"path": folder.path(current), "location": location}), nil))
	})
}

// DetachVolume removes a volume from the VM. One that a checkpoint includes is copied first, for which the VM must be off.
func (d *Driver) DetachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return d.onVolume(ctx, tok, ref, name, d.detach)
}

func (d *Driver) detach(ctx context.Context, v *vm, name string) (drivers.Task, error) {
	id := v.marker().vm
	path, f := d.attachedVolume(v, id, name)
	if path == "" {
		return drivers.Finished(drivers.NoteAlreadyDetached), nil
	}
	if f.isChild && v.State != stateOff {
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_stopped", "a volume that a snapshot includes can only be detached while the VM is stopped").
			WithHint("stop the VM, or delete its snapshots")
	}
	folder, err := d.readVolumeFolder(ctx, v.host, id)
	if err != nil {
		return drivers.Task{}, err
	}
	root := f.root
	if f.isChild {
		_, leafName := splitPath(path)
		leaf, _ := findFile(folder.files, leafName)
		root = copyName(name, leaf)
		switch task, err := d.copyDisk(ctx, v.host, path, folder.path(root)); {
		case err != nil:
			return drivers.Task{}, err
		case !task.Done:
			return v.then(task, opDetach, name), nil
		}
		// A refusal only changes the volume's WWN, which must not block a revert.
		if err := d.setDiskID(ctx, v.host, folder.path(root), volumeDiskID(name)); hcp.IsCode(err, hcp.CodeInvalidRequest) {
			d.log.WarnContext(ctx, "failed to set the disk identifier of a volume", "volume", name, "error", err)
		} else if err != nil {
			return drivers.Task{}, err
		}
	}
	if err := d.changeFiles(ctx, v.host, folder.makeCurrent(name, root)...); err != nil {
		return drivers.Task{}, err
	}
	if err := d.change(ctx, v.host, "detach-volume", v.target(params{"path": path, "isOff": f.isChild}), nil); err != nil {
		return drivers.Task{}, err
	}
	if f.isChild {
		d.discard(ctx, v.host, fileChange{From: path})
	}
	return drivers.Finished(""), nil
}

// GrowVolume extends an attached volume.
func (d *Driver) GrowVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	return d.onVolume(ctx, tok, ref, name, func(ctx context.Context, v *vm, name string) (drivers.Task, error) {
		if path, _ := d.attachedVolume(v, tok.VM, name); path != "" {
			return d.growDrive(ctx, v, v.Disks[slices.IndexFunc(v.Disks, func(d drive) bool { return d.Path == path })], gib)
		}
		folders, err := d.volumeFolders(ctx, tok.VM, v)
		if err != nil {
			return drivers.Task{}, err
		}
		if _, exists := folderOf(folders, name); !exists {
			return drivers.Task{}, errNoVolume
		}
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_attached", "the volume is not attached").WithHint("attach it first")
	})
}

// DeleteVolume deletes all files of a volume. The VM under ref may be gone or may have lost its marker.
func (d *Driver) DeleteVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	if ref.ID == "" {
		return d.deleteVolume(ctx, tok, nil, name)
	}
	v, release, err := d.begin(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	return d.deleteVolume(ctx, tok, v, name)
}

func (d *Driver) deleteVolume(ctx context.Context, tok drivers.Token, v *vm, name string) (drivers.Task, error) {
	if err := d.checkVolumeName(v, name); err != nil {
		return drivers.Task{}, err
	}
	if path, _ := d.attachedVolume(v, tok.VM, name); path != "" {
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "attached", "the volume is attached").WithHint("detach it first")
	}
	if v != nil {
		t, err := d.readCheckpoints(ctx, v)
		if err != nil {
			return drivers.Task{}, err
		}
		if slices.ContainsFunc(t.Checkpoints, func(c *checkpoint) bool { return d.hasVolume(tok.VM, c.Disks, name) }) {
			return drivers.Task{}, errInSnapshot
		}
	}
	folders, err := d.volumeFolders(ctx, tok.VM, v)
	if err != nil {
		return drivers.Task{}, err
	}
	folder, exists := folderOf(folders, name)
	if !exists { // An interrupted create or delete may have left files.
		for _, folder := range folders {
			d.discardFrom(ctx, folder, folder.remains(name))
		}
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	// The volume is listed until its current file is gone, so an interrupted delete is repeated.
	current, _ := folder.current(name)
	changes := slices.DeleteFunc(folder.removeExcept(name), func(c fileChange) bool { return c.From == folder.path(current) })
	changes = append(changes, fileChange{From: folder.path(current)})
	if _, has := findFile(folder.files, current+currentSuffix); has {
		changes = append(changes, fileChange{From: folder.path(current + currentSuffix)})
	}
	if err := d.changeFiles(ctx, folder.host, changes...); err != nil {
		return drivers.Task{}, err
	}
	if len(changes) == len(folder.files) {
		d.discard(ctx, folder.host, fileChange{From: folder.dir})
	}
	return drivers.Finished(""), nil
}
