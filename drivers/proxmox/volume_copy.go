package proxmox

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var partialSuffix = regexp.MustCompile(`-part-[0-9a-z]{8}(\.raw|\.qcow2)?$`)

// partialFile names a copy until it is complete. Each attempt has its own name, so that one which an earlier process
// left running can neither write into a later one nor publish it.
func partialFile(home hcp.VMID, name string) string {
	return volumeFile(home, name, true) + "-part-" + strings.ToLower(rand.Text()[:8])
}

// copyKey identifies the copy in Driver.copies.
func copyKey(home hcp.VMID, name string) hcp.VMID { return home + hcp.VMID("/"+name) }

// CopyVolume implements drivers.VolumeCopier. It works over SSH, because the API's copy call is experimental and
// reserved to root@pam, and every other way to copy a disk gives the result to a VM.
func (d *Driver) CopyVolume(ctx context.Context, tok drivers.Token, name string, from drivers.VolumeRecord) (drivers.Task, error) {
	target := drivers.VolumeRecord{Name: name, Storage: from.Storage, IsNew: true}
	return d.copyVolume(ctx, tok.VM, target, func(ctx context.Context) (copyPlan, error) {
		source, err := d.findVolume(drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{from}), from.Home, nil, from.Name)
		if source == nil {
			return copyPlan{}, cmp.Or(err, error(hcp.NotFound("volume")))
		}
		return copyPlan{
			source:    *source,
			storage:   source.at.storage,
			file:      volumeFile(tok.VM, name, d.formatEnabled(hcp.FormatShortVolumeNames)),
			extension: path.Ext(volumeForm.FindString(source.volume)),
		}, d.checkCopy(ctx, *source)
	})
}

// copyPlan says where the source's node puts a copy.
type copyPlan struct {
	source                   stored
	storage, file, extension string
}

// copyVolume starts the copy that plan describes, unless it is running or the target exists.
func (d *Driver) copyVolume(ctx context.Context, home hcp.VMID, target drivers.VolumeRecord,
	plan func(context.Context) (copyPlan, error)) (drivers.Task, error) {
	if d.ssh == nil {
		return drivers.Task{}, errNoSSH
	}
	if err := checkName(target.Name); err != nil {
		return drivers.Task{}, err
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	release, err := d.turn(ctx, string(home))
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	key := copyKey(home, target.Name)
	task := drivers.Task{Ref: hcp.TaskRef{ID: string(key), Op: opTaskCloneVolume}}
	if d.copies.get(key).status.State == drivers.TaskRunning {
		return task, nil
	}
	d.copies.cancel(key)
	atTarget := drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{target})
	if v, _, err := d.removePartialCopies(atTarget, home, nil, target.Name); v != nil || err != nil {
		return drivers.Finished(drivers.NoteAlreadyThere), err
	}
	p, err := plan(ctx)
	if err != nil {
		return drivers.Task{}, err
	}
	partial, err := d.allocate(ctx, p.source.node, p.storage, partialFile(home, target.Name)+p.extension, gibOf(p.source.bytes))
	if err != nil {
		return drivers.Task{}, err
	}
	// Like a task of the hypervisor, a copy that has begun needs no further permit.
	d.copies.start(drivers.WithPermit(ctx, func() error { return nil }), key, partial, func(ctx context.Context, progress io.Writer) error {
		return d.finishCopy(ctx, p.source, partial, p.file+p.extension, progress)
	})
	return task, nil
}

// checkCopy fails unless the volume is detached and its storage can take a copy.
func (d *Driver) checkCopy(ctx context.Context, source stored) error {
	list, err := d.resources(ctx, "storage")
	if err != nil {
		return surelyNot(err)
	}
	if r, _ := storageOn(list, source.at.storage, source.node); r.Plugin == "zfs" { // A rename would not update the LUN.
		return unsupported.WithCause(fmt.Errorf("storage %s is ZFS over iSCSI, where HCP cannot copy volumes", r.Storage))
	}
	if err := d.requireDetached(ctx, source); err != nil {
		return err
	}
	_, err = d.bestStorage(ctx, []string{source.node}, source.at.storage, gibOf(source.bytes))
	return surelyNot(err)
}

func (d *Driver) requireDetached(ctx context.Context, v stored) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	v.isAtHome = false // The home VM must be checked too.
	return d.checkOthers(ctx, v, nil, func(m *machine) error { return m.refuseIfAttached(v.volume) })
}

// finishCopy fills the partial volume, and then renames it to file.
func (d *Driver) finishCopy(ctx context.Context, source stored, partial, file string, progress io.Writer) error {
	if err := d.overwriteVolume(ctx, source.node, partial, source.volume, progress); err != nil {
		return err
	}
	if err := d.requireDetached(ctx, source); err != nil { // A VM that got it meanwhile may have written to it.
		return err
	}
	sh, err := d.openShell(ctx, source.node)
	if err != nil {
		return err
	}
	defer sh.close()
	const rename = "PVE::Storage::rename_volume(PVE::Storage::config(), @ARGV)"
	return sh.run(storageScript(rename, partial, ownedByNobody, file)...)
}

// removePartialCopies is findVolume that also removes what interrupted copies to that name have left.
func (d *Driver) removePartialCopies(ctx context.Context, vm hcp.VMID, m *machine, name string) (v *stored, hadAny bool, err error) {
	found, err := d.findVolumes(ctx, vm, m, name)
	if v = wholeVolume(found, name); v == nil && err != nil {
		return nil, false, surelyNot(err)
	}
	for _, one := range found {
		if !one.isPartial || one.name != name {
			continue
		}
		if err := d.removeAll(ctx, one.node, []string{one.volume}); hcp.IsCode(err, hcp.CodeInternal) {
			return nil, true, busy.WithCause(err) // qemu-img outlives its SSH connection, and keeps a block device open.
		} else if err != nil {
			return nil, true, err
		}
		hadAny = true
	}
	return v, hadAny, nil
}

// listable returns the whole volumes, and one partial copy of each unwanted volume that has nothing else.
func listable(ctx context.Context, found []stored) (list []stored) {
	records, _ := drivers.VolumeRecords(ctx)
	for _, v := range found {
		isUnwanted := slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.Name == v.name && r.IsUnwanted })
		isListed := slices.ContainsFunc(list, func(other stored) bool { return other.name == v.name })
		if !v.isPartial || isUnwanted && !isListed && wholeVolume(found, v.name) == nil {
			list = append(list, v)
		}
	}
	return list
}
