package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// nothingReplaced is the value of noteReplaced until the upload has ended. It tells Delete to look for the file.
const nothingReplaced = "none"

// uploadName is the file that a disk of the VM is uploaded to.
func uploadName(vm hcp.VMID) string {
	return "hcp-disk-" + strings.TrimPrefix(string(vm), "vm_") + ".qcow2"
}

// CheckTarget reports what the cluster lacks to receive the VM.
func (d *Driver) CheckTarget(ctx context.Context, spec drivers.Spec) (drivers.DiskTarget, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	target := drivers.DiskTarget{Format: hcp.FormatQCOW2, Bus: drivers.BusVirtioSCSI}
	if _, _, err := d.sites(ctx); hcp.IsCode(err, hcp.CodeNoCapacity) {
		target.Blockers = append(target.Blockers, "no node has both a storage for disks and one with the content type import")
	} else if err != nil {
		return drivers.DiskTarget{}, err
	}
	if err := drivers.RefuseOVN(spec.Networks...); err != nil {
		target.Blockers = append(target.Blockers, hcp.AsError(err).Message)
	}
	if d.opts.seedStorage == noSeedStorage && len(spec.UserData) > 0 {
		target.Blockers = append(target.Blockers, "the VM has user data, which requires the cluster option seed_storage")
	}
	if spec.BlankDisk = true; hasEmulatedDevices(spec) {
		target.Bus = drivers.BusEmulated
	}
	if d.ssh == nil {
		target.VolumeBlocker = "the Proxmox VE API cannot write data volumes; " + enableSSH
	}
	return target, nil
}

// WriteDisk uploads the file to an import storage, and copies it into place.
func (d *Driver) WriteDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, f drivers.DiskFile) (err error) {
	if f.Format != hcp.FormatQCOW2 {
		return unsupported.WithCause(fmt.Errorf("the disk must be qcow2, not %q", f.Format))
	}
	if name != drivers.BootDisk && d.ssh == nil {
		return errNoSSH
	}
	release, err := d.turn(ctx, uploadName(tok.VM))
	if err != nil {
		return err
	}
	defer release()
	m, err := d.stopped(ctx, tok, ref)
	if err != nil {
		return err
	}
	if err := d.cleanUpImport(ctx, m, tok.VM); err != nil {
		return err
	}
	if _, err := m.conf.attachedDisk(ctx, tok.VM, name); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, d.cleanUpImport(ctx, m, tok.VM)) }()
	if err := d.beginImport(ctx, m, tok.VM); err != nil {
		return err
	}
	source, err := d.uploadDisk(ctx, m.node, uploadName(tok.VM), f)
	if err != nil {
		return err
	}
	now, err := d.stopped(ctx, tok, ref) // The upload may have taken hours.
	if err != nil {
		return err
	}
	one, isAttached, err := now.conf.diskNamed(ctx, tok.VM, name)
	switch {
	case !isAttached || now.node != m.node:
		return cmp.Or(err, error(changed))
	case name == drivers.BootDisk:
		return d.replaceBootDisk(ctx, now, tok.VM, one, source)
	}
	return d.overwriteVolume(ctx, m.node, one.volume, source, drivers.ReportingProgress(ctx, io.Discard))
}

func (d *Driver) beginImport(ctx context.Context, m *machine, vm hcp.VMID) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	return d.update(ctx, m, vm, func(c config) url.Values { return c.withNote(noteReplaced, nothingReplaced) })
}

func (c config) attachedDisk(ctx context.Context, vm hcp.VMID, name string) (disk, error) {
	one, isAttached, err := c.diskNamed(ctx, vm, name)
	if !isAttached && err == nil {
		err = hcp.Errorf(hcp.CodeConflict, "not_attached", "the volume is not attached")
	}
	return one, err
}

// replaceBootDisk imports the file as a new volume with the slot and options of the old one. If the
// disk record identifies the disk by its volume ID, cleanUpImport corrects it.
func (d *Driver) replaceBootDisk(ctx context.Context, m *machine, vm hcp.VMID, boot disk, source string) error {
	if !slices.Contains(m.conf.ownedVolumes(), boot.volume) {
		return errBootDiskReplaced
	}
	drive := importedDrive(boot.volume, source, m.conf[boot.key])
	err := d.update(ctx, m, vm, func(c config) url.Values {
		params := c.withNote(noteReplaced, boot.volume)
		if _, isRecorded := c.recordedDisks(); !isRecorded { // Without a record, a VM that has an unused disk owns none.
			params.Set("description", withDiskRecord(params.Get("description"), vm, c.ownedDisks()))
		}
		return params
	})
	if err != nil {
		return err
	}
	return d.carryOut(ctx, http.MethodPost, m.path("config"), url.Values{boot.key: {drive}, "digest": {string(m.conf["digest"])}})
}

// recordAfterImport returns the disk record in which the volume that an import has replaced gives way to the new one.
func (c config) recordAfterImport(replaced string) (ids []diskID, isChanged bool) {
	ids, _ = c.recordedDisks()
	i := slices.IndexFunc(ids, func(id diskID) bool { return id.volume == replaced })
	isUnused := slices.ContainsFunc(c.referencedDisks(), func(one disk) bool {
		return one.volume == replaced && unusedKey.MatchString(one.key)
	})
	if i < 0 || !isUnused {
		return ids, false
	}
	for _, one := range c.systemDisks() {
		if one.key == ids[i].slot && storageOf(one.volume) == storageOf(replaced) {
			ids[i].volume = one.volume
			return ids, true
		}
	}
	return ids, false
}

// ownsBootDisk reports whether the disk is the VM's, and stays so with another volume in its drive.
func (c config) ownsBootDisk(vm hcp.VMID, boot disk) bool {
	return slices.Contains(c.ownedDisks(), diskID{slot: boot.key, serial: diskSerial(vm, boot.key)})
}

// importedDrive returns a drive that Proxmox fills from source, with the storage and format of the
// volume that it replaces and the options of the given drive.
func importedDrive(replaced, source string, options word) string {
	drive := fmt.Sprintf("%s:0,import-from=%s,format=%s", storageOf(replaced), source, formatOf(replaced))
	for _, p := range parseProperties(string(options)) {
		if !slices.Contains([]string{"", "file", "volume", "size", "format"}, p.key) {
			drive += "," + p.key + "=" + p.value
		}
	}
	return drive
}

// deleteUnused adds the unusedN entry of a volume to the deleted keys, which destroys the volume.
func (c config) deleteUnused(params url.Values, volume string) {
	for _, one := range c.referencedDisks() {
		if one.volume == volume && unusedKey.MatchString(one.key) {
			deleteKeys(params, one.key)
		}
	}
}

// overwriteVolume writes into a data volume over SSH. An import through the API always creates a
// volume that belongs to the VM and is destroyed with it, and the API cannot rename one.
// The output of qemu-img goes to progress.
func (d *Driver) overwriteVolume(ctx context.Context, node, volume, source string, progress io.Writer) error {
	brief, cancel := d.bounded(ctx)
	list, err := d.resources(brief, "storage")
	if cancel(); err != nil {
		return surelyNot(err)
	}
	sh, err := d.openShell(ctx, node)
	if err != nil {
		return err
	}
	defer sh.close()
	write := func() error {
		from, err := d.describe(ctx, node, source)
		if err != nil {
			return err
		}
		to, err := d.describe(ctx, node, volume)
		if err != nil {
			return err
		}
		if err := drivers.MaySend(ctx); err != nil {
			return err
		}
		// With a write cache, qemu-img succeeds even if the storage is full or fails when that cache is flushed.
		convert := []string{"qemu-img", "convert", "-n", "-p", "-t", "writethrough",
			"-f", string(formatOf(source)), "-O", string(formatOf(volume))}
		// Writing zeros would allocate the whole of a thin volume.
		if r, _ := storageOn(list, storageOf(volume), node); r.Plugin == "lvmthin" && sh.run("blkdiscard", "--force", to.Path) == nil {
			convert = append(convert, "--target-is-zero")
		}
		// qemu-img outlives its SSH connection, and Proxmox's build does not lock images. A second writer would corrupt qcow2.
		if formatOf(volume) == hcp.FormatQCOW2 {
			convert = append([]string{"flock", "--verbose", "--nonblock", "/run/hcp-" + path.Base(to.Path) + ".lock"}, convert...)
		}
		return sh.stream(func(out io.Reader) error {
			_, err := io.Copy(progress, out)
			return err
		}, append(convert, from.Path, to.Path)...)
	}
	return sh.withActive(source, func() error { return sh.withActive(volume, write) })
}

// cleanUpImport removes the uploaded file and the boot disk that was replaced.
func (d *Driver) cleanUpImport(ctx context.Context, m *machine, vm hcp.VMID) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	running, err := d.api.running(ctx, m.node, m.id)
	if err != nil {
		return surelyNot(err)
	}
	if i := slices.IndexFunc(running, func(t taskID) bool { return t.kind == "qmconfig" }); i >= 0 {
		return busy.WithCause(fmt.Errorf("the import %s is still running", running[i].upid))
	}
	if err := d.reload(ctx, m, vm); err != nil {
		return surelyNot(err)
	}
	stores, _, err := d.stores(ctx, m.node)
	if err != nil {
		return surelyNot(err)
	}
	for _, s := range stores {
		if s.holds("import") && !s.isOffline() && cmp.Or(d.opts.importStorage, s.Name) == s.Name {
			if err := d.removeFile(ctx, m.node, s.Name+":import/"+uploadName(vm)); err != nil {
				return err
			}
		}
	}
	return d.update(ctx, m, vm, func(c config) url.Values {
		replaced, ok := c.note(noteReplaced)
		if !ok {
			return nil
		}
		params := c.withNote(noteReplaced, "")
		if ids, isChanged := c.recordAfterImport(replaced); isChanged {
			params.Set("description", withDiskRecord(params.Get("description"), vm, ids))
		}
		c.deleteUnused(params, replaced)
		return params
	})
}

// removeFile removes an ISO image or an uploaded disk if the node has it.
func (d *Driver) removeFile(ctx context.Context, node, volume string) error {
	if has, err := d.hasFile(ctx, node, volume); !has {
		return err
	}
	return d.removeVolume(ctx, node, volume)
}
