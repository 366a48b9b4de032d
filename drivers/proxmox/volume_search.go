package proxmox

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// location is a shared storage, or a local storage of one node. Its text is Volume.Storage.
type location struct {
	storage string
	node    string // empty for a shared storage
}

func (l location) String() string { return strings.TrimPrefix(l.node+"/"+l.storage, "/") }

// stored is one data volume of a VM in a storage.
type stored struct {
	name, volume string
	at           location
	node         string // the one that listed it
	bytes        int64
	isPartial    bool // an unfinished copy; see partialFile
	isAtHome     bool // it was created for the VM that it was looked up for
}

func (s stored) isReachedBy(node string) bool { return s.at.node == "" || s.at.node == node }

// volumeSearch looks for the volumes of one VM in as few storages as it can.
type volumeSearch struct {
	d       *Driver
	vm      hcp.VMID
	node    string // of the VM's machine, which has just answered; empty if there is none
	list    []resource
	found   []stored
	results map[location]error
	// nameOf returns the name of a volume that the search is for, and otherwise "". If it is nil, those are the VM's.
	nameOf func(volume string) string
}

// findVolumes returns the VM's volumes, following the rules of drivers.WithVolumeRecords. m is
// the VM's machine or nil. If only is set, other volumes may be left out. The error means that
// a volume which was not found may exist; what was found is returned with it.
func (d *Driver) findVolumes(ctx context.Context, vm hcp.VMID, m *machine, only string) ([]stored, error) {
	list, err := d.resources(ctx, "storage")
	if err != nil {
		return nil, fail(err, opRead)
	}
	s := &volumeSearch{d: d, vm: vm, list: list, results: map[location]error{}}
	var home []location // where CreateVolume puts a volume
	if m != nil {
		s.node = m.node
		if boot, err := m.conf.bootDisk(); err == nil && !strings.HasPrefix(boot.volume, "/") {
			home = append(home, s.locate(boot.storage(), m.node))
		}
	}
	records, hasRecords := drivers.VolumeRecords(ctx)
	if only != "" {
		record := drivers.VolumeRecord{Name: only}
		if i := slices.IndexFunc(records, func(r drivers.VolumeRecord) bool { return r.Name == only }); i >= 0 {
			record = records[i]
		}
		records = []drivers.VolumeRecord{record}
	} else if !hasRecords {
		err := s.read(ctx, append(home, s.imageStorages(false)...))
		return s.found, err
	}

	expected := slices.Clone(home)
	for _, r := range records {
		if r.Storage != "" {
			expected = append(expected, s.recorded(r))
		}
	}
	_ = s.read(ctx, expected) // A failure counts only for a volume that is not found elsewhere.
	mayHaveMoved := func(r drivers.VolumeRecord) bool { return !s.has(r.Name) && (!r.IsNew || len(home) == 0) }
	if slices.ContainsFunc(records, mayHaveMoved) {
		brief, cancel := d.briefly(ctx)
		_ = s.read(brief, s.imageStorages(true))
		cancel()
	}
	for _, r := range records {
		var err error
		switch {
		case s.has(r.Name):
		case r.Storage != "":
			err = s.results[s.recorded(r)]
		case !r.IsNew:
			if unread := s.read(ctx, s.imageStorages(false)); !s.has(r.Name) {
				err = unread
			}
		case len(home) > 0:
			err = s.results[home[0]]
		}
		if err != nil {
			return s.found, err
		}
	}
	return s.found, nil
}

// findVolume returns one volume of the VM, or nil if it surely does not exist.
func (d *Driver) findVolume(ctx context.Context, vm hcp.VMID, m *machine, name string) (*stored, error) {
	found, err := d.findVolumes(ctx, vm, m, name)
	if v := wholeVolume(found, name); v != nil {
		return v, nil
	}
	return nil, surelyNot(err)
}

func wholeVolume(found []stored, name string) *stored {
	if i := slices.IndexFunc(found, func(s stored) bool { return s.name == name && !s.isPartial }); i >= 0 {
		return &found[i]
	}
	return nil
}

func (s *volumeSearch) has(name string) bool {
	return wholeVolume(s.found, name) != nil
}

func (s *volumeSearch) locate(storage, node string) location {
	if r, _ := storageOn(s.list, storage, node); r.Shared.isSet() {
		node = ""
	}
	return location{storage, node}
}

func (s *volumeSearch) recorded(r drivers.VolumeRecord) location {
	if node, storage, isLocal := strings.Cut(r.Storage, "/"); isLocal {
		return s.locate(storage, node)
	}
	return location{storage: r.Storage}
}

// isElsewhere is drivers.IsElsewhere, and allows for a storage that was declared shared after the volume was recorded.
func (s *volumeSearch) isElsewhere(ctx context.Context, v stored) bool {
	return drivers.IsElsewhere(ctx, v.name, v.at.String()) && !s.isAsRecorded(ctx, v)
}

func (s *volumeSearch) isAsRecorded(ctx context.Context, v stored) bool {
	records, _ := drivers.VolumeRecords(ctx)
	return slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.Name == v.name && s.recorded(r) == v.at })
}

// isOnline trusts the resource list, which lags. It is good enough to choose what to read first.
func (s *volumeSearch) isOnline(r resource) bool {
	return r.Status == "available" && !s.d.api.silence.isOn(r.Node)
}

func (s *volumeSearch) imageStorages(onlineOnly bool) (all []location) {
	for _, r := range s.list {
		if (store{Content: r.Content}).holds("images") && (!onlineOnly || s.isOnline(r)) {
			all = append(all, s.locate(r.Storage, r.Node))
		}
	}
	return all
}

// read lists the storages that have not been read successfully, and returns the first failure.
func (s *volumeSearch) read(ctx context.Context, locations []location) error {
	var todo []location
	for _, at := range locations {
		if err, wasRead := s.results[at]; (!wasRead || err != nil) && !slices.Contains(todo, at) {
			todo = append(todo, at)
		}
	}
	parts, errs := make([][]stored, len(todo)), make([]error, len(todo))
	side(len(todo), func(i int) { _, parts[i], errs[i] = s.readOne(ctx, todo[i]) })
	for i, at := range todo {
		s.results[at] = errs[i]
		for _, v := range parts[i] {
			switch other := wholeVolume(s.found, v.name); {
			case s.isElsewhere(ctx, v):
			case v.isPartial || other == nil:
				s.found = append(s.found, v)
			case s.isAsRecorded(ctx, v) && other.at != v.at: // During a storage migration, two storages have the volume.
				*other = v
			}
		}
	}
	return cmp.Or(errs...)
}

// readOne lists a storage through the first node that can, and returns that node. A storage or a
// node that was removed from the cluster has no volumes and no node.
func (s *volumeSearch) readOne(ctx context.Context, at location) (string, []stored, error) {
	nodes, err := s.nodesFor(ctx, at)
	for i, node := range nodes {
		if i > 0 && ctx.Err() != nil {
			break
		}
		if node != s.node && i+1 < len(nodes) && !s.d.answers(ctx, node) {
			err = cmp.Or(err, error(drivers.HostUnreachable(node, nil)))
			continue
		}
		found, failed := s.volumesIn(ctx, at, node)
		if failed == nil && len(found) == 0 {
			failed = s.checkVolumeGroup(ctx, at.storage, node)
		}
		if !drivers.IsLocal(failed) {
			return node, found, failed
		}
		if isStorageRemoved(failed, at.storage) {
			return "", nil, nil
		}
		err = cmp.Or(err, failed)
	}
	return "", nil, err
}

// checkVolumeGroup fails if the storage is thick LVM whose volume group is missing, as after
// the loss of a SAN link. Proxmox then lists no volumes and reports no error.
func (s *volumeSearch) checkVolumeGroup(ctx context.Context, storage, node string) error {
	if r, _ := storageOn(s.list, storage, node); r.Plugin != "lvm" {
		return nil
	}
	if isOffline, _ := s.d.isStorageOffline(ctx, node, storage); isOffline { // Without a status, the listing counts.
		return drivers.StorageOffline(storage, node, nil)
	}
	return nil
}

// nodesFor returns the nodes that have the storage, the most promising first.
func (s *volumeSearch) nodesFor(ctx context.Context, at location) ([]string, error) {
	var own, online, others []string
	for _, r := range s.list {
		switch {
		case r.Storage != at.storage || at.node != "" && r.Node != at.node:
		case r.Node == s.node:
			own = append(own, r.Node)
		case s.isOnline(r):
			online = append(online, r.Node)
		default:
			others = append(others, r.Node)
		}
	}
	if nodes := slices.Concat(own, online, others); len(nodes) > 0 {
		return nodes, nil
	}
	// The list leaves out a disabled storage, whose volumes still exist.
	members, err := s.d.nodes(ctx)
	for _, n := range members {
		if at.node == "" || n.Node == at.node {
			others = append(others, n.Node)
		}
	}
	return others, err
}

func (d *Driver) volumesIn(ctx context.Context, at location, node string, vm hcp.VMID) ([]stored, error) {
	return (&volumeSearch{d: d, vm: vm}).volumesIn(ctx, at, node)
}

func (s *volumeSearch) volumesIn(ctx context.Context, at location, node string) (found []stored, err error) {
	list, err := s.d.content(ctx, node, at.storage, dataVolumes())
	for _, e := range list {
		whole := partialSuffix.ReplaceAllString(e.Volume, "")
		name := recordedName(ctx, whole, s.vm)
		if s.nameOf != nil {
			name = s.nameOf(whole)
		}
		if name != "" {
			found = append(found, stored{name: name, volume: e.Volume, at: at, node: node, bytes: e.bytes(),
				isPartial: whole != e.Volume, isAtHome: wasCreatedFor(e.Volume, s.vm)})
		}
	}
	return found, err
}
