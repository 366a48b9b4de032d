package hyperv

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// sharedStorage is the Volume.Storage on a cluster shared volume. Otherwise it is the host's name.
const sharedStorage = "cluster"

var folderName = regexp.MustCompile(`^[\w-]+$`)

// volumeFolders reads the volume folders of a VM, starting with the one that v can use. v is nil
// if the VM is gone. A host that the volume records do not point to may fail.
func (d *Driver) volumeFolders(ctx context.Context, id hcp.VMID, v *vm) (folders []volumeFolder, _ error) {
	if !folderName.MatchString(string(id)) {
		return nil, nil
	}
	records, hasRecords := drivers.VolumeRecords(ctx)
	isShared := isSharedPath(d.opts.path)
	var needed, others []*host
	for _, h := range d.hosts {
		switch {
		case v != nil && v.host == h:
			needed = slices.Insert(needed, 0, h)
		case !isShared && (!hasRecords || slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.Storage == h.name })):
			needed = append(needed, h)
		default:
			others = append(others, h)
		}
	}
	read := func(h *host) (volumeFolder, error) { return d.readVolumeFolder(ctx, h, id) }
	for _, r := range onEach(needed, read) {
		if r.err != nil {
			return nil, r.err
		}
		folders = append(folders, r.value)
	}
	isMissing := func(r drivers.VolumeRecord) bool { _, found := folderOf(folders, r.Name); return !r.IsNew && !found }
	if isShared && v != nil || !isShared && !slices.ContainsFunc(records, isMissing) {
		return folders, nil
	}
	var failure error
	for _, r := range onEach(others, read) {
		if r.err != nil {
			failure = r.err
		} else if folders = append(folders, r.value); isShared {
			return folders, nil
		}
	}
	if isShared || slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.Storage == "" && isMissing(r) }) {
		return folders, failure
	}
	return folders, nil
}

// folderOf returns the first folder that has the volume.
func folderOf(folders []volumeFolder, volume string) (volumeFolder, bool) {
	if i := slices.IndexFunc(folders, func(f volumeFolder) bool { return slices.Contains(f.volumes(), volume) }); i >= 0 {
		return folders[i], true
	}
	return volumeFolder{}, false
}

// Volumes lists the data volumes of a VM, and the disks beside its boot disk that HCP did not create.
func (d *Driver) Volumes(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef) (all []drivers.Volume, err error) {
	var v *vm
	if ref.ID != "" {
		if v, err = d.locate(ctx, ref); err != nil {
			return nil, err
		}
	}
	folders, err := d.volumeFolders(ctx, id, v)
	if err != nil {
		return nil, err
	}
	for _, folder := range folders {
		var found []drivers.Volume
		var paths []string
		for _, name := range folder.volumes() {
			if first, _ := folderOf(folders, name); first.host != folder.host {
				continue
			}
			path, _ := d.attachedVolume(v, id, name)
			one := drivers.Volume{Name: name, IsOurs: true, IsAttached: path != "", Storage: folder.host.name}
			if isSharedPath(folder.dir) {
				one.Storage = sharedStorage
			}
			if path == "" {
				current, _ := folder.current(name)
				path = folder.path(current)
			}
			found, paths = append(found, one), append(paths, path)
		}
		disks, err := d.readDisks(ctx, folder.host, paths...)
		if err != nil {
			return nil, err
		}
		for i, disk := range disks {
			found[i].SizeGiB = disk.gib()
		}
		all = append(all, found...)
	}
	all = append(all, partialVolumes(ctx, folders)...)
	if v != nil && v.marker().vm == id {
		all = append(all, d.foreignVolumes(ctx, v)...)
	}
	return all, nil
}

// foreignVolumes describes the foreign disks. One that cannot be opened, such as a pass-through
// disk, has no size.
func (d *Driver) foreignVolumes(ctx context.Context, v *vm) (all []drivers.Volume) {
	disks := d.foreignDisks(v)
	if len(disks) == 0 {
		return nil
	}
	d.measure(ctx, v.host, []*vm{v})
	paths, sizes := v.diskPaths(), d.sizes.of(v)
	for _, disk := range disks {
		one := drivers.Volume{Name: disk.slotName(), IsAttached: true}
		if i := slices.Index(paths, disk.Path); i >= 0 {
			one.SizeGiB = sizes[i]
		}
		all = append(all, one)
	}
	return all
}

// foreignDisks returns the disks that are neither the boot disk nor a volume.
func (d *Driver) foreignDisks(v *vm) []drive {
	boot, _ := d.bootDisk(v)
	return slices.DeleteFunc(slices.Clone(v.Disks), func(disk drive) bool {
		_, isVolume := d.volumeFileAt(v.marker().vm, disk.Path)
		return isVolume || disk == boot
	})
}

// slotName names a disk without revealing its path. No volume can have such a name.
func (d drive) slotName() string {
	return fmt.Sprintf("%s%d-%d", strings.ToLower(d.Controller), d.Number, d.Location)
}
