package libvirt

import (
	"context"
	"regexp"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// A data volume bears the VM's whole id and HCP's name in its file's name, which is
// all that survives everything. Delete of the machine looks for other names.
func volumeFile(vm hcp.VMID, name string) string { return string(vm) + "-data-" + name + ".qcow2" }

var volumeForm = regexp.MustCompile(`^(vm_[0-9a-f]{32})-data-([A-Za-z][A-Za-z0-9_]{0,39})\.(?:qcow2|luks)$`)

// ourVolume reads from a path or a file's name whose volume it is, and what HCP calls it.
func ourVolume(file string) (vm hcp.VMID, name string) {
	m := volumeForm.FindStringSubmatch(baseName(file))
	if m == nil {
		return "", ""
	}
	return hcp.VMID(m[1]), m[2]
}

// isVolumeOf reports whether the file is a data volume that the VM has created or borrowed.
func isVolumeOf(ctx context.Context, vm hcp.VMID, file string) bool {
	home, name := ourVolume(file)
	return home != "" && home == drivers.VolumeHome(ctx, vm, name)
}

// hasLeft reports whether the file is a data volume that is not among the VM's records. It may bear the VM's ID, but
// another VM may be using it.
func hasLeft(ctx context.Context, file string) bool {
	_, name := ourVolume(file)
	records, hasRecords := drivers.VolumeRecords(ctx)
	return name != "" && hasRecords && !slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.Name == name })
}

// VolumeSerial is what the guest reads as the serial number of a volume: the end of
// its name, as much as a virtio disk can tell.
func VolumeSerial(name string) string { return hcp.VolumeSerial(name) }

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
	found, err := d.findVolumes(ctx, vm, ref, m, "")
	if err != nil {
		return nil, fail(err, opRead)
	}
	var out []drivers.Volume
	for _, s := range found {
		b, is, _ := holds(ctx, all, vm, s.name)
		hasOverlay := is && b.file != s.path
		if hasOverlay { // An overlay has its own size.
			gib, err := d.sizeOf(ctx, p.host, p.dom, b)
			if err != nil {
				return nil, fail(err, opRead)
			}
			s.gib = max(s.gib, gib)
		}
		v := drivers.Volume{Name: s.name, SizeGiB: s.gib, IsAttached: is, IsOurs: true, Storage: s.storage(), HasOverlay: hasOverlay}
		if r := recordOf(ctx, s.name); r.Key == "" && !r.IsUnwanted {
			label, err := s.layer().label(ctx)
			if err != nil {
				return nil, err
			}
			v.Key = label.Key
		}
		out = append(out, v)
	}
	seen := map[string]bool{}
	for _, b := range all {
		isListed := slices.ContainsFunc(found, func(s stored) bool { return b.isVolume(s.home, s.name) })
		if isVolumeOf(ctx, vm, b.file) || isListed || seen[b.target] || m.isBoot(b) {
			continue
		}
		seen[b.target] = true
		gib, err := d.sizeOf(ctx, p.host, p.dom, b)
		if err != nil {
			return nil, fail(err, opRead)
		}
		out = append(out, drivers.Volume{Name: b.target, SizeGiB: gib, IsAttached: true})
	}
	return out, nil
}

// CreateVolume makes the volume in the pool of the machine's boot disk.
func (d *Driver) CreateVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	if err := checkVolume(name, gib); err != nil {
		return drivers.Task{}, err
	}
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	// A volume that is being created can only be beside the machine.
	home := drivers.VolumeHome(ctx, tok.VM, name)
	isNew := withRecord(ctx, drivers.VolumeRecord{Name: name, IsNew: true, Home: home})
	if v, err := d.volume(isNew, tok.VM, name, ref, m); err != nil {
		return drivers.Task{}, err
	} else if v != nil {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	poolName, err := d.volumePool(ctx, m)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	if d.isRBDPool(poolName) {
		return d.createRBDVolume(ctx, poolName, home, name, gib)
	}
	return d.createFileVolume(ctx, m.host, poolName, home, name, gib)
}

func checkVolume(name string, gib int) error {
	if gib < 1 {
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_size", "a volume must be at least 1 GiB")
	}
	return checkName(name)
}

func (d *Driver) createFileVolume(ctx context.Context, h *host, poolName string, home hcp.VMID, name string, gib int) (drivers.Task, error) {
	pool, err := d.ensurePool(ctx, h, poolName)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if key := recordOf(ctx, name).Key; key != "" {
		h.owners.add(home)
		return d.createEncryptedFile(ctx, h, pool, encryptedFile(home, name), key, gib)
	}
	raw, err := volumeXML(volumeFile(home, name), "qcow2", uint64(gib)<<30, nil)
	if err == nil {
		h.owners.add(home)
		_, err = createVolume(ctx, h, pool, raw)
	}
	if isCode(err, codeVolumeExists) {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	return drivers.Finished(""), fail(err, opVolume)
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
	inDefined, isDefined, err := holds(ctx, defined, tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	inLive, isLive, err := holds(ctx, live, tok.VM, name)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case isDefined && (isLive || !m.isOn()):
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	v, err := d.volume(ctx, tok.VM, name, ref, m)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case v == nil:
		return drivers.Task{}, d.whyMissing(ctx, tok.VM, name, ref, m)
	}
	release, err := d.turn(ctx, v.path)
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	if err := d.mustBeDetached(ctx, v, m.dom.UUID); err != nil {
		return drivers.Task{}, err
	}
	b := inLive
	if !isLive {
		if b, err = d.diskOf(ctx, m, v); err != nil {
			return drivers.Task{}, surelyNot(fail(err, opRead))
		}
	}
	if isDefined {
		b = inDefined
	} else if !isLive {
		if b, err = m.nextDisk(slices.Concat(defined, live), b, name); err != nil {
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
	relock, err := d.unlock(ctx, m.host, m.host, []block{b}) // A disabled key also stops the attach to a VM that is off.
	if err != nil {
		return drivers.Task{}, err
	}
	defer relock()
	return drivers.Finished(""), m.changeDevice(ctx, diskDevice(b), where, (*golibvirt.Libvirt).DomainAttachDeviceFlags)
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
	inDefined, isDefined, err := holds(ctx, defined, tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	inLive, isLive, err := holds(ctx, live, tok.VM, name)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case !isDefined && !isLive:
		return drivers.Finished(drivers.NoteAlreadyDetached), nil
	}
	// Without its overlay, the volume would come back with the data it had at the external snapshot.
	for _, b := range []block{inDefined, inLive} {
		if of, _ := ourVolume(b.file); b.target != "" && of == "" {
			return drivers.Task{}, errExternalSnapshot(b)
		}
	}
	if isLive {
		if err := m.mustBeUnmounted(ctx, inLive); err != nil {
			return drivers.Task{}, err
		}
	}
	if err := d.stopTracking(ctx, m, inLive, inDefined); err != nil {
		return drivers.Task{}, err
	}
	if isLive {
		if err := m.changeDevice(ctx, diskDevice(inLive), golibvirt.DomainDeviceModifyLive, (*golibvirt.Libvirt).DomainDetachDeviceFlags); err != nil {
			return drivers.Task{}, err
		}
		err := d.awaitRelease(ctx, func() (bool, error) {
			now, err := plugged(ctx, m.place)
			_, isPlugged, _ := holds(ctx, now, tok.VM, name)
			return isPlugged, fail(err, opChange)
		})
		if err != nil {
			return drivers.Task{}, err
		}
	}
	if isDefined {
		return drivers.Finished(""), m.changeDevice(ctx, diskDevice(inDefined), golibvirt.DomainDeviceModifyConfig, (*golibvirt.Libvirt).DomainDetachDeviceFlags)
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
	one, is, err := holds(ctx, m.blocks, tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	if is {
		return d.grow(ctx, m, one, gib)
	}
	v, err := d.volume(ctx, tok.VM, name, ref, m)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case v == nil:
		return drivers.Task{}, hcp.NotFound("volume")
	}
	return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_attached", "the volume is not attached").WithHint("attach it first")
}
