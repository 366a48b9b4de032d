package libvirt

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// stored is one data volume of a VM in a pool.
type stored struct {
	name string
	path string
	host *host
	pool golibvirt.StoragePool
	vol  golibvirt.StorageVol
	gib  int

	home hcp.VMID
	rbd  *rbdPool // If it is set, host, pool and vol are not.
	// isPartial marks what an unfinished copy has left. vol may not exist.
	isPartial bool
}

// partialMark ends the name of an empty file that accompanies a volume until its copy is complete.
const partialMark = ".partial"

// storage is the volume's drivers.Volume.Storage. A pool's name never contains a slash.
func (s stored) storage() string {
	if s.rbd != nil {
		return rbdPrefix + s.rbd.Storage
	}
	return s.host.name + "/" + s.pool.Name
}

func splitStorage(storage string) (host, pool string) {
	host, pool = path.Split(storage)
	return strings.TrimSuffix(host, "/"), pool
}

// hostScan is the result of searching the pools of one host.
type hostScan struct {
	found   []stored
	err     error            // The host as a whole could not be read.
	offline map[string]error // The pools that could not be read, by name.
	// expected is the error of an offline pool that should be active.
	expected error
}

// poolErr reports why the pool could not be read, or nil.
func (s hostScan) poolErr(pool string) error {
	if s.err != nil {
		return s.err
	}
	return s.offline[pool]
}

// volumeSearch looks for the data volumes of one VM.
type volumeSearch struct {
	vm      hcp.VMID
	ref     hcp.ProviderRef
	machine *machine // nil if it is gone
	scans   map[string]hostScan
	found   []stored

	rbdErrs  map[string]error // The result of each RBD pool that was searched.
	bootPool string           // The RBD pool of the machine's boot disk, if it is in one.
}

func (s *volumeSearch) index(name string) int {
	return slices.IndexFunc(s.found, func(v stored) bool { return v.name == name })
}

// findVolumes returns the VM's data volumes. It fails if a volume that was not found may be in a pool that
// could not be read. If only is not empty, no other volume matters. m is nil if the machine is gone.
func (d *Driver) findVolumes(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, m *machine, only string) ([]stored, error) {
	s := &volumeSearch{vm: vm, ref: ref, machine: m, scans: map[string]hostScan{}, rbdErrs: map[string]error{}}
	records, hasRecords := drivers.VolumeRecords(ctx)
	if only != "" {
		records = slices.DeleteFunc(slices.Clone(records), func(r drivers.VolumeRecord) bool { return r.Name != only })
	}
	if !hasRecords || only != "" && len(records) == 0 {
		records = []drivers.VolumeRecord{{Name: only}} // It may be anywhere.
	}
	d.scanHosts(ctx, s, func(h *host) bool {
		return m != nil && h == m.host || slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool {
			host, _ := splitStorage(r.Storage)
			return host == h.name
		})
	})
	if err := d.scanKnownRBD(ctx, s, records); err != nil {
		return nil, err
	}
	// The other hosts and Ceph are asked only if necessary, because a dead one takes seconds to fail.
	isElsewhere := func(r drivers.VolumeRecord) bool {
		return s.index(r.Name) < 0 && !isRBD(r.Storage) && (!r.IsNew || m == nil && r.Storage == "")
	}
	isUnguided := m == nil && len(s.scans)+len(s.rbdErrs) == 0
	if isUnguided || slices.ContainsFunc(records, isElsewhere) {
		d.scanHosts(ctx, s, func(*host) bool { return true })
	}
	if len(records) == 0 && m == nil {
		d.scanRBD(ctx, s, d.opts.rbdPools...)
	}
	for _, r := range records {
		if isElsewhere(r) && r.Storage == "" {
			d.scanRBD(ctx, s, d.rbdCandidates(s, r)...)
		}
	}
	if m != nil && s.scans[m.host.name].err != nil {
		return nil, s.scans[m.host.name].err
	}
	for _, r := range records {
		if s.index(r.Name) >= 0 {
			continue
		}
		if err := d.checkAbsent(ctx, s, r); err != nil {
			return nil, err
		}
	}
	return chooseCopies(ctx, s.found, m), nil
}

// recordOf returns HCP's record of the volume, or one that has only the name.
func recordOf(ctx context.Context, name string) drivers.VolumeRecord {
	records, _ := drivers.VolumeRecords(ctx)
	if r := first(records, func(r drivers.VolumeRecord) bool { return r.Name == name }); r != nil {
		return *r
	}
	return drivers.VolumeRecord{Name: name}
}

func withRecord(ctx context.Context, r drivers.VolumeRecord) context.Context {
	return drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{r})
}

// scanHosts searches the chosen hosts that have not been searched yet.
func (d *Driver) scanHosts(ctx context.Context, s *volumeSearch, isChosen func(*host) bool) {
	hosts := slices.DeleteFunc(slices.Clone(d.hosts), func(h *host) bool {
		_, isDone := s.scans[h.name]
		return isDone || !isChosen(h)
	})
	scans := make([]hostScan, len(hosts))
	errs := each(hosts, func(i int, h *host) (err error) {
		scans[i], err = d.storedAt(ctx, h, s.vm)
		return err
	})
	for i, h := range hosts {
		scans[i].err = errs[i]
		s.scans[h.name], s.found = scans[i], append(s.found, scans[i].found...)
	}
	s.found = slices.DeleteFunc(s.found, func(v stored) bool { return s.isElsewhere(ctx, v) })
}

// isElsewhere is drivers.IsElsewhere for a pool that several hosts may share. Another host stands in for the recorded
// one if that cannot be read, or if the VM has been migrated to it.
func (s *volumeSearch) isElsewhere(ctx context.Context, v stored) bool {
	if !drivers.IsElsewhere(ctx, v.name, v.storage()) {
		return false
	}
	host, pool := splitStorage(recordOf(ctx, v.name).Storage)
	scan, wasScanned := s.scans[host]
	isRead := wasScanned && scan.poolErr(pool) == nil
	return v.rbd != nil || v.pool.Name != pool || isRead && (s.machine == nil || s.machine.host != v.host)
}

// checkAbsent fails if the volume, which was not found, may be in a pool that could not be read.
func (d *Driver) checkAbsent(ctx context.Context, s *volumeSearch, r drivers.VolumeRecord) error {
	if name, is := strings.CutPrefix(r.Storage, rbdPrefix); is {
		return s.rbdErrs[name]
	}
	if r.Storage != "" {
		host, pool := splitStorage(r.Storage)
		return s.scans[host].poolErr(pool)
	}
	if r.IsNew && s.machine != nil {
		pool, err := d.volumePool(ctx, s.machine)
		if err != nil {
			return err
		}
		return cmp.Or(s.rbdErrs[pool], s.scans[s.machine.host.name].poolErr(pool))
	}
	for _, name := range d.rbdCandidates(s, r) {
		if err := s.rbdErrs[name]; err != nil {
			return err
		}
	}
	at := d.traces.last(s.ref)
	if s.machine != nil {
		at = []string{s.machine.host.name}
	}
	for _, h := range d.hosts {
		scan := s.scans[h.name]
		if scan.err == nil {
			scan.err = scan.expected
		}
		if r.Home != "" { // A borrowed volume may be in any pool.
			for _, err := range scan.offline {
				scan.err = cmp.Or(scan.err, err)
			}
			if has, isKnown := h.owners.has(r.Home); scan.err != nil && (has || !isKnown || len(scan.offline) > 0) {
				return scan.err
			}
			continue
		}
		// Volumes are created beside the machine, so one that never left its host has none elsewhere.
		has, isKnown := h.owners.has(s.vm)
		if scan.err != nil && (has || !isKnown && (h.name == s.ref.Host || !slices.Equal(at, []string{s.ref.Host}))) {
			return scan.err
		}
	}
	return nil
}

// volume finds one data volume. It returns nil without an error if the volume does not exist.
func (d *Driver) volume(ctx context.Context, vm hcp.VMID, name string, ref hcp.ProviderRef, m *machine) (*stored, error) {
	found, err := d.findVolumes(ctx, vm, ref, m, name)
	if i := slices.IndexFunc(found, func(s stored) bool { return s.name == name }); i >= 0 {
		return &found[i], nil
	}
	if err != nil {
		return nil, surelyNot(fail(err, opRead))
	}
	return nil, nil
}

// storedAt searches every pool of a host. An error concerns the host as a whole.
func (d *Driver) storedAt(ctx context.Context, h *host, vm hcp.VMID) (scan hostScan, err error) {
	scan.offline = map[string]error{}
	setOffline := func(pool string, cause error) error {
		scan.offline[pool] = drivers.StorageOffline(pool, h.name, cause)
		return scan.offline[pool]
	}
	if !d.isRBDPool(d.opts.pool) {
		_, err = d.ensurePool(ctx, h, d.opts.pool)
	}
	if libvirtCode(err) != 0 {
		scan.expected = setOffline(d.opts.pool, err)
	} else if err != nil && hcp.AsError(err).Reason == drivers.ReasonStorageOffline {
		scan.expected, scan.offline[d.opts.pool] = err, err
	} else if err != nil {
		return scan, err
	}
	pools, err := listPools(ctx, h, 0)
	if err != nil {
		return scan, err
	}
	for _, pool := range pools {
		if d.isRBDPool(pool.Name) {
			continue
		}
		if err := scanPool(ctx, h, pool, vm, &scan); libvirtCode(err) == 0 && err != nil {
			return scan, err
		} else if err != nil && !isCode(err, codeNoPool) && scan.offline[pool.Name] == nil {
			_ = setOffline(pool.Name, err)
		}
	}
	if len(scan.offline) > 0 {
		automatic, err := listPools(ctx, h, golibvirt.ConnectListStoragePoolsAutostart)
		if err != nil {
			return scan, err
		}
		for _, name := range slices.Sorted(maps.Keys(scan.offline)) {
			if slices.ContainsFunc(automatic, func(p golibvirt.StoragePool) bool { return p.Name == name }) {
				scan.expected = scan.offline[name]
			}
		}
	}
	if scan.expected == nil {
		h.owners.wasRead()
	}
	return scan, nil
}

// scanPool refreshes a pool that lacks an unwanted volume, because another host may have created that.
func scanPool(ctx context.Context, h *host, pool golibvirt.StoragePool, vm hcp.VMID, scan *hostScan) error {
	if err := listPool(ctx, h, pool, vm, scan); err != nil {
		return err
	}
	records, _ := drivers.VolumeRecords(ctx)
	if !slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool {
		isFound := slices.ContainsFunc(scan.found, func(v stored) bool { return v.name == r.Name && v.pool.Name == pool.Name })
		return r.IsUnwanted && r.Storage == h.name+"/"+pool.Name && !isFound
	}) {
		return nil
	}
	if err := refreshPool(ctx, h, pool); err != nil {
		return err
	}
	return listPool(ctx, h, pool, vm, scan)
}

func listPool(ctx context.Context, h *host, pool golibvirt.StoragePool, vm hcp.VMID, scan *hostScan) error {
	vols, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.StorageVol, error) {
		all, _, err := lv.StoragePoolListAllVolumes(pool, 1, 0)
		return all, err
	})
	if err != nil {
		return err
	}
	for _, vol := range vols {
		file, isMark := strings.CutSuffix(vol.Key, partialMark)
		home, name := ourVolume(file)
		if home != "" {
			h.owners.add(home)
		}
		if !isVolumeOf(ctx, vm, file) {
			continue
		}
		bytes, err := call(ctx, h, func(lv *golibvirt.Libvirt) (uint64, error) {
			_, capacity, _, err := lv.StorageVolGetInfo(vol)
			return capacity, err
		})
		if isCode(err, codeNoVolume) {
			continue
		}
		if err != nil {
			return err
		}
		// The volume and its mark make one entry. So do two pools that show the same directory.
		i := slices.IndexFunc(scan.found, func(s stored) bool { return s.path == file })
		if i < 0 {
			vol.Name, vol.Key = path.Base(file), file
			i, scan.found = len(scan.found), append(scan.found, stored{name: name, home: home, path: file, host: h, pool: pool, vol: vol})
		}
		v := &scan.found[i]
		if recordOf(ctx, name).Storage == h.name+"/"+pool.Name {
			v.pool, v.vol.Pool = pool, pool.Name
		}
		v.gib, v.isPartial = max(v.gib, gibOf(guestBytes(file, bytes))), v.isPartial || isMark
	}
	return nil
}

func listPools(ctx context.Context, h *host, filter golibvirt.ConnectListAllStoragePoolsFlags) ([]golibvirt.StoragePool, error) {
	return call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.StoragePool, error) {
		pools, _, err := lv.ConnectListAllStoragePools(1, filter)
		return pools, err
	})
}

// poolOfFile returns the pool whose directory contains the file. Unlike a lookup by path, it also finds
// an inactive pool, and a pool that has not been refreshed since the file was created.
func poolOfFile(ctx context.Context, h *host, file string) (pool golibvirt.StoragePool, isActive bool, err error) {
	for _, filter := range []golibvirt.ConnectListAllStoragePoolsFlags{golibvirt.ConnectListStoragePoolsActive, golibvirt.ConnectListStoragePoolsInactive} {
		pools, err := listPools(ctx, h, filter)
		if err != nil {
			return pool, false, err
		}
		for _, candidate := range pools {
			raw, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) { return lv.StoragePoolGetXMLDesc(candidate, 0) })
			if err != nil && !isCode(err, codeNoPool) {
				return pool, false, err
			}
			var def libvirtxml.StoragePool
			if def.Unmarshal(raw) == nil && def.Target != nil && path.Clean(def.Target.Path) == path.Dir(file) {
				return candidate, filter == golibvirt.ConnectListStoragePoolsActive, nil
			}
		}
	}
	return pool, false, nil
}

// volumePool names the pool for new volumes of the machine: that of its boot disk, or else the cluster's.
func (d *Driver) volumePool(ctx context.Context, m *machine) (string, error) {
	if p, err := d.rbdPoolOfBootDisk(ctx, m); err != nil {
		return "", err
	} else if p != nil {
		return p.Storage, nil
	}
	if boot, has := m.bootDisk(); has && boot.file != "" {
		if pool, _, err := poolOfFile(ctx, m.host, boot.file); err != nil || pool.Name != "" {
			return pool.Name, err
		}
	}
	return d.opts.pool, nil
}
