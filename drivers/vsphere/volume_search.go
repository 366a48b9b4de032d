package vsphere

import (
	"cmp"
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// objectDirectory matches the names that vSAN and vVols give a top-level directory in the path
// of an attached disk.
var objectDirectory = regexp.MustCompile(`(?i)^((rfc4122\.)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|naa\.[0-9a-f]{32})$`)

// datastoreIn returns the name of the datastore in "[datastore] directory/file".
func datastoreIn(file string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(file, "["), "]")
	return name
}

// volumeIn parses the path of a data volume; ok is false for any other path. The result has the
// path in the form of volumePath, so that it can be compared.
func volumeIn(file string) (v volume, ok bool) {
	_, rest, found := strings.Cut(file, "] ")
	parts := strings.Split(rest, "/")
	if !found || len(parts) != 3 || parts[0] != volumesIn && !objectDirectory.MatchString(parts[0]) ||
		!hcp.IsID(hcp.KindVM, parts[1]) || path.Ext(parts[2]) != ".vmdk" {
		return v, false
	}
	v = volume{vm: hcp.VMID(parts[1]), name: strings.TrimSuffix(parts[2], ".vmdk")}
	v.file = volumePath(datastoreIn(file), v.vm, v.name)
	return v, true
}

// isOn reports whether a disk is this volume.
func (v volume) isOn(disk *types.VirtualDisk) bool {
	other, is := volumeIn(fileOf(disk))
	return is && other.file == v.file
}

// belongsTo reports whether the volume is stored under the VM's ID, or the VM's records say that it borrows it.
func (v volume) belongsTo(ctx context.Context, vm hcp.VMID) bool {
	return v.vm == drivers.VolumeHome(ctx, vm, v.name)
}

// isLent reports whether the records of a VM lack a volume that was found for it. Another VM may be using that one.
func (v volume) isLent(ctx context.Context) bool {
	records, hasRecords := drivers.VolumeRecords(ctx)
	return hasRecords && !slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.Name == v.name })
}

// volumeSearch collects the volumes of one VM.
type volumeSearch struct {
	vm      hcp.VMID
	found   []volume
	copies  []volume                // The volumes that have a copyDirectory.
	pending map[string]mo.Datastore // The cluster's datastores that were not searched yet, by name.
	read    map[string]bool
	offline map[string]error
}

func newVolumeSearch(vm hcp.VMID) *volumeSearch {
	return &volumeSearch{vm: vm, pending: map[string]mo.Datastore{}, read: map[string]bool{}, offline: map[string]error{}}
}

// volumeNamed returns the first volume of that name, or the zero value.
func volumeNamed(list []volume, name string) volume {
	if i := slices.IndexFunc(list, func(v volume) bool { return v.name == name }); i >= 0 {
		return list[i]
	}
	return volume{}
}

func (q *volumeSearch) add(v volume) {
	if !slices.ContainsFunc(q.found, func(have volume) bool { return have.file == v.file }) {
		q.found = append(q.found, v)
	}
}

func (q *volumeSearch) has(r drivers.VolumeRecord) bool {
	return slices.ContainsFunc(q.found, func(v volume) bool { return v.name == r.Name })
}

// preferRecorded drops the detached files with a volume's name outside its recorded datastore, if that has the volume.
// During a migration to another storage class, they are the other copy.
func (q *volumeSearch) preferRecorded(r drivers.VolumeRecord) {
	isRecorded := func(v volume) bool { return v.name == r.Name && datastoreIn(v.file) == r.Storage }
	if slices.ContainsFunc(q.found, isRecorded) {
		q.found = slices.DeleteFunc(q.found, func(v volume) bool { return v.name == r.Name && v.disk == nil && !isRecorded(v) })
	}
}

// anyOffline returns the error of one of these datastores, or nil if none of them is offline.
func (q *volumeSearch) anyOffline(names []string) error {
	for _, name := range slices.Sorted(slices.Values(names)) {
		if err := q.offline[name]; err != nil {
			return err
		}
	}
	return nil
}

// volumes returns the VM's attached volumes and those on the datastores; m may be nil. An offline
// datastore is an error only if one of the volumes of drivers.VolumeRecords may be on it.
func (d *Driver) volumes(ctx context.Context, vm hcp.VMID, m *machine) (*volumeSearch, home, error) {
	q := newVolumeSearch(vm)
	s, at, err := d.placeOf(ctx, drivers.Spec{})
	if err != nil {
		return q, at, err
	}
	for _, ds := range s.datastoresOf(at.compute) {
		q.pending[ds.Name] = ds
	}
	if m != nil && m.Config != nil {
		for _, disk := range disksOf(m.Config.Hardware.Device) {
			if v, ok := volumeIn(fileOf(disk)); ok && v.belongsTo(ctx, vm) {
				v.disk, v.bytes = disk, bytesOf(disk)
				q.add(v)
			}
		}
	}
	all := slices.Sorted(maps.Keys(q.pending))
	records, hasRecords := drivers.VolumeRecords(ctx)
	if !hasRecords {
		err := d.search(ctx, q, all)
		return q, at, cmp.Or(err, q.anyOffline(all))
	}
	targets := d.volumeTargets(s, at, m)
	likely := slices.Clone(targets)
	for _, r := range records {
		likely = append(likely, r.Storage)
	}
	if err := d.search(ctx, q, likely); err != nil {
		return q, at, err
	}
	if slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return !q.has(r) && (!r.IsNew || len(targets) == 0) }) {
		if err := d.search(ctx, q, all); err != nil {
			return q, at, err
		}
	}
	for _, r := range records {
		q.preferRecorded(r)
		switch {
		case q.has(r):
		case slices.Contains(all, r.Storage):
			err = cmp.Or(err, q.offline[r.Storage])
		case !r.IsNew:
			err = cmp.Or(err, q.anyOffline(all))
		case !slices.ContainsFunc(targets, func(name string) bool { return q.read[name] }):
			err = cmp.Or(err, q.anyOffline(targets)) // CreateVolume avoids the offline members of a datastore cluster.
		}
	}
	return q, at, err
}

// volumeTargets returns the datastores on which CreateVolume may put a volume of m, which may be nil.
func (d *Driver) volumeTargets(s *site, at home, m *machine) (names []string) {
	option := cmp.Or(d.opts.volumes, d.opts.datastore)
	for _, ds := range s.datastoresOf(at.compute) {
		isHome := m != nil && m.Config != nil && ds.Name == datastoreIn(m.Config.Files.VmPathName)
		if option == "" && isHome || option != "" && s.isIn(ds, option) {
			names = append(names, ds.Name)
		}
	}
	return names
}

// search reads the VM's directory, and those of the borrowed volumes that are still missing, on those of the
// datastores that it has not tried yet.
func (d *Driver) search(ctx context.Context, q *volumeSearch, names []string) error {
	records, _ := drivers.VolumeRecords(ctx)
	for _, name := range names {
		ds, isPending := q.pending[name]
		if !isPending {
			continue
		}
		delete(q.pending, name)
		err := d.searchHome(ctx, q, ds, q.vm)
		for _, r := range records {
			if err == nil && r.Home != "" && r.Home != q.vm && (r.Storage == name || !q.has(r)) {
				err = d.searchHome(ctx, q, ds, r.Home)
			}
		}
		switch {
		case drivers.IsLocal(err):
			q.offline[name] = err
		case err != nil:
			return err
		default:
			q.read[name] = true
		}
	}
	return nil
}

// searchHome adds those volumes in the directory of an ID that belong to the VM.
func (d *Driver) searchHome(ctx context.Context, q *volumeSearch, ds mo.Datastore, id hcp.VMID) error {
	spec := diskSearch()
	spec.MatchPattern, spec.Query = append(spec.MatchPattern, "*"+copySuffix), append(spec.Query, &types.FolderFileQuery{})
	files, err := d.searchFiles(ctx, ds, volumeDirectory(ds.Name, id), spec)
	for _, file := range slices.Sorted(maps.Keys(files)) {
		stem, isCopy := strings.CutSuffix(file, copySuffix)
		v, ok := volumeIn(strings.TrimSuffix(stem, ".vmdk") + ".vmdk")
		if !ok || !v.belongsTo(ctx, q.vm) || drivers.IsElsewhere(ctx, v.name, ds.Name) {
			continue
		}
		v.datastore = ds
		if disk, isDisk := files[file].(*types.VmDiskFileInfo); isDisk {
			v.bytes = disk.CapacityKb << 10
			q.add(v)
		} else if isCopy {
			q.copies = append(q.copies, v)
		}
	}
	return err
}

func diskSearch() *types.HostDatastoreBrowserSearchSpec {
	return &types.HostDatastoreBrowserSearchSpec{MatchPattern: []string{"*.vmdk"},
		Query:   []types.BaseFileQuery{&types.VmDiskFileQuery{Details: &types.VmDiskFileQueryFlags{CapacityKb: true}}},
		Details: &types.FileQueryFlags{FileType: true}}
}

// diskFiles returns the sizes of the virtual disks below a directory, by path.
func (d *Driver) diskFiles(ctx context.Context, ds mo.Datastore, directory string) (map[string]int64, error) {
	found, err := d.searchFiles(ctx, ds, directory, diskSearch())
	sizes := map[string]int64{}
	for file, info := range found {
		if disk, ok := info.(*types.VmDiskFileInfo); ok {
			sizes[file] = disk.CapacityKb << 10
		}
	}
	return sizes, err
}
