package libvirt

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// A data volume bears the VM's whole id and HCP's name in its file's name, which is
// all that survives everything. Delete of the machine looks for other names.
func volumeFile(vm hcp.VMID, name string) string { return string(vm) + "-data-" + name + ".qcow2" }

var volumeForm = regexp.MustCompile(`^(vm_[0-9a-f]{32})-data-([A-Za-z][A-Za-z0-9_]{0,39})\.qcow2$`)

// ourVolume reads from a path or a file's name whose volume it is, and what HCP calls it.
func ourVolume(file string) (vm hcp.VMID, name string) {
	m := volumeForm.FindStringSubmatch(path.Base(file))
	if m == nil {
		return "", ""
	}
	return hcp.VMID(m[1]), m[2]
}

// VolumeSerial is what the guest reads as the serial number of a volume: the end of
// its name, as much as a virtio disk can tell.
func VolumeSerial(name string) string { return hcp.VolumeSerial(name) }

// stored is one volume of a VM in a pool.
type stored struct {
	name string
	path string
	host *host
	pool golibvirt.StoragePool
	vol  golibvirt.StorageVol
	gib  int
}

// stored looks into every pool of every host. unread says that one did not answer which
// may have volumes of the VM: then what was not found may be there all the same. ref is
// the VM's machine, and p where that is.
func (d *Driver) stored(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, p *place) (found []stored, unread error) {
	parts := make([][]stored, len(d.hosts))
	errs := each(d.hosts, func(i int, h *host) (err error) {
		parts[i], err = d.storedAt(ctx, h, vm)
		return err
	})
	at := d.traces.last(ref)
	if p != nil {
		at = []string{p.host.name}
	}
	for i, h := range d.hosts {
		if errs[i] == nil {
			continue
		}
		// Volumes are made beside the machine: one that never left its host has none elsewhere.
		has, isKnown := h.owners.has(vm)
		if has || !isKnown && (h.name == ref.Host || !slices.Equal(at, []string{ref.Host})) {
			unread = errs[i]
		}
	}
	return slices.Concat(parts...), unread
}

// volume finds one of the VM's; nil without error: every pool says that it has none.
func (d *Driver) volume(ctx context.Context, vm hcp.VMID, name string, ref hcp.ProviderRef, p *place) (*stored, error) {
	found, unread := d.stored(ctx, vm, ref, p)
	if i := slices.IndexFunc(found, func(s stored) bool { return s.name == name }); i >= 0 {
		return &found[i], nil
	}
	if unread != nil {
		return nil, surelyNot(fail(unread, opRead))
	}
	return nil, nil
}

func (d *Driver) storedAt(ctx context.Context, h *host, vm hcp.VMID) (found []stored, unread error) {
	if _, err := d.ensurePool(ctx, h, d.opts.pool); err != nil {
		return nil, err
	}
	pools, err := d.poolsToSearch(ctx, h)
	if err != nil {
		return nil, err
	}
	for _, pool := range pools {
		vols, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.StorageVol, error) {
			all, _, err := lv.StoragePoolListAllVolumes(pool, 1, 0)
			return all, err
		})
		if err != nil {
			return found, err
		}
		for _, vol := range vols {
			of, name := ourVolume(vol.Name)
			if of != "" {
				h.owners.add(of)
			}
			if of == "" || of != vm || slices.ContainsFunc(found, func(s stored) bool { return s.path == vol.Key }) { // two pools may show one folder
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
				return found, err
			}
			found = append(found, stored{name: name, path: vol.Key, host: h, pool: pool, vol: vol, gib: gibOf(bytes)})
		}
	}
	if err := mustBeAwake(ctx, h); err != nil {
		return found, err
	}
	h.owners.wasRead()
	return found, nil
}

// mustBeAwake: what lies in a pool that should be active, and is not, is not gone.
func mustBeAwake(ctx context.Context, h *host) error {
	asleep, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.StoragePool, error) {
		p, _, err := lv.ConnectListAllStoragePools(1, golibvirt.ConnectListStoragePoolsInactive|golibvirt.ConnectListStoragePoolsAutostart)
		return p, err
	})
	if err != nil || len(asleep) == 0 {
		return err
	}
	return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "a storage pool on the hypervisor is unavailable").
		WithCause(fmt.Errorf("pool %s is inactive; start it, or disable its autostart", asleep[0].Name))
}

// Volumes lists what the pools hold for the VM, and the strange disks of its machine.
func (d *Driver) Volumes(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) ([]drivers.Volume, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	var p *place
	var err error
	if ref != (hcp.ProviderRef{}) { // else the machine is gone, and nobody knows its id any more
		if p, err = d.locate(ctx, ref); err != nil {
			return nil, err
		}
	}
	found, err := d.stored(ctx, vm, ref, p)
	if err != nil {
		return nil, fail(err, opRead)
	}
	var all []block
	var m *machine
	if p != nil {
		if m, err = d.look(ctx, p); err != nil {
			return nil, fail(err, opRead)
		}
		if m.mark.ID == vm {
			defined, live, err := m.disks(ctx)
			if err != nil {
				return nil, fail(err, opRead)
			}
			all = slices.Concat(defined, live)
		}
	}
	var out []drivers.Volume
	for _, s := range found {
		_, is, _ := holds(all, vm, s.name)
		out = append(out, drivers.Volume{Name: s.name, SizeGiB: s.gib, IsAttached: is, IsOurs: true})
	}
	seen := map[string]bool{}
	for _, b := range all {
		if of, _ := ourVolume(b.file); of == vm || seen[b.target] || m.isBoot(b) {
			continue
		}
		seen[b.target] = true
		gib, err := sizeOf(ctx, p.host, p.dom, b)
		if err != nil {
			return nil, fail(err, opRead)
		}
		out = append(out, drivers.Volume{Name: b.target, SizeGiB: gib, IsAttached: true})
	}
	return out, nil
}

// CreateVolume makes the volume in the pool of the machine's boot disk.
func (d *Driver) CreateVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	if err := checkName(name); err != nil {
		return drivers.Task{}, err
	}
	if gib < 1 {
		return drivers.Task{}, hcp.Errorf(hcp.CodeInvalidRequest, "invalid_size", "a volume must be at least 1 GiB")
	}
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	found, err := d.storedAt(ctx, m.host, tok.VM)
	if slices.ContainsFunc(found, func(s stored) bool { return s.name == name }) {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	pool, err := d.poolOf(ctx, m)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	raw, err := volumeXML(volumeFile(tok.VM, name), "qcow2", uint64(gib)<<30, nil)
	if err == nil {
		m.host.owners.add(tok.VM)
		_, err = createVolume(ctx, m.host, pool, raw)
	}
	if isCode(err, codeVolumeExists) {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	return drivers.Finished(""), fail(err, opVolume)
}

// poolOf is where the machine's boot disk lies, else the cluster's own pool.
func (d *Driver) poolOf(ctx context.Context, m *machine) (golibvirt.StoragePool, error) {
	if boot, has := m.bootDisk(); has && boot.file != "" {
		pool, err := call(ctx, m.host, func(lv *golibvirt.Libvirt) (golibvirt.StoragePool, error) {
			vol, err := lv.StorageVolLookupByPath(boot.file)
			if err != nil {
				return golibvirt.StoragePool{}, err
			}
			return lv.StoragePoolLookupByVolume(vol)
		})
		if !isCode(err, codeNoVolume, codeNoPool) {
			return pool, err
		}
	}
	return d.ensurePool(ctx, m.host, d.opts.pool)
}

// AttachVolume gives the volume to the definition and, where it runs, to the machine.
func (d *Driver) AttachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if err := m.mustRest(); err != nil {
		return drivers.Task{}, err
	}
	defined, live, err := m.disks(ctx)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	inDefined, isDefined, err := holds(defined, tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	inLive, isLive, err := holds(live, tok.VM, name)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case isDefined && (isLive || !m.isOn()):
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	v, err := d.volume(ctx, tok.VM, name, ref, m.place)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case v == nil:
		return drivers.Task{}, hcp.NotFound("volume")
	case v.host != m.host:
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "out_of_reach", "the volume is on storage that the VM's host cannot access")
	}
	b := cmp.Or(inDefined, inLive)
	if b == (block{}) {
		if b, err = m.nextDisk(slices.Concat(defined, live), v.path, name); err != nil {
			return drivers.Task{}, err
		}
	}
	var where golibvirt.DomainDeviceModifyFlags
	if !isDefined {
		where |= golibvirt.DomainDeviceModifyConfig
	}
	if m.isOn() && !isLive {
		where |= golibvirt.DomainDeviceModifyLive
	}
	return drivers.Finished(""), d.changeDisk(ctx, m, b, where, (*golibvirt.Libvirt).DomainAttachDeviceFlags)
}

// changeDisk is one call; where it names both, libvirt does both or none.
func (d *Driver) changeDisk(ctx context.Context, m *machine, b block, where golibvirt.DomainDeviceModifyFlags,
	change func(*golibvirt.Libvirt, golibvirt.Domain, string, uint32) error) error {
	raw, err := diskXML(b)
	if err != nil {
		return fail(err, opChange)
	}
	defer m.host.facts.drop(m.dom.UUID)
	err = run(ctx, m.host, func(lv *golibvirt.Libvirt) error { return change(lv, m.dom, raw, uint32(where)) })
	if where&golibvirt.DomainDeviceModifyLive != 0 && libvirtCode(err) != 0 && classify(err, opChange).Reason != busy.Reason {
		return notStopped().WithCause(err) // no room on its bus, or a bus that takes nothing while it runs
	}
	return fail(err, opChange)
}

// DetachVolume takes it from the running machine first. A guest that does not let go
// of it keeps it, and the definition stays as it is.
func (d *Driver) DetachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if err := m.mustRest(); err != nil {
		return drivers.Task{}, err
	}
	defined, live, err := m.disks(ctx)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	inDefined, isDefined, err := holds(defined, tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	inLive, isLive, err := holds(live, tok.VM, name)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case !isDefined && !isLive:
		return drivers.Finished(drivers.NoteAlreadyDetached), nil
	}
	if isLive {
		if err := d.changeDisk(ctx, m, inLive, golibvirt.DomainDeviceModifyLive, (*golibvirt.Libvirt).DomainDetachDeviceFlags); err != nil {
			return drivers.Task{}, err
		}
		// libvirt has waited five seconds for the guest, and says yes in any case
		if now, err := plugged(ctx, m.place); err != nil {
			return drivers.Task{}, fail(err, opChange)
		} else if _, still, _ := holds(now, tok.VM, name); still {
			return drivers.Task{}, notStopped()
		}
	}
	if isDefined {
		return drivers.Finished(""), d.changeDisk(ctx, m, inDefined, golibvirt.DomainDeviceModifyConfig, (*golibvirt.Libvirt).DomainDetachDeviceFlags)
	}
	return drivers.Finished(""), nil
}

// GrowVolume makes an attached volume larger.
func (d *Driver) GrowVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	one, is, err := holds(m.blocks, tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	if is {
		return d.grow(ctx, m, one, gib)
	}
	v, err := d.volume(ctx, tok.VM, name, ref, m.place)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case v == nil:
		return drivers.Task{}, hcp.NotFound("volume")
	}
	return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_attached", "the volume is not attached").WithHint("attach it first")
}
