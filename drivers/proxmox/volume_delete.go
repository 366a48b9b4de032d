package proxmox

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const opTaskDeleteVolume = "delete_volume"

// DeleteVolume destroys an image. Proxmox would do so under a running machine, and
// under a snapshot: that nothing needs it is for us to see.
func (d *Driver) DeleteVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	release, err := d.turn(ctx, string(tok.VM))
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	m, err := d.mustBeIdle(ctx, tok.VM, ref, name)
	if err != nil && (!hcp.IsCode(err, hcp.CodeConflict) || !d.isAbsentWhereRecorded(ctx, tok.VM, name)) {
		return drivers.Task{}, surelyNot(err)
	}
	d.copies.cancel(copyKey(tok.VM, name))
	v, hadPartial, err := d.removePartialCopies(ctx, tok.VM, m, name)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case v == nil && hadPartial:
		return drivers.Finished(""), nil
	case v == nil:
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	unclaim, err := d.claimForDelete(ctx, *v, m)
	if err != nil {
		return drivers.Task{}, err
	}
	defer unclaim()
	d.removeVolumeUploads(ctx, drivers.VolumeHome(ctx, tok.VM, name), *v)
	if m != nil {
		d.dropUnusedEntries(ctx, m, tok.VM, v.volume)
	}
	return d.task(ctx, http.MethodDelete, apiPath("nodes", v.node, "storage", storageOf(v.volume), "content", v.volume), nil, opTaskDeleteVolume)
}

// isAbsentWhereRecorded reports whether the recorded storage of an unwanted volume has no complete copy of it. A volume
// that a machine uses under that name is then another one, such as the source of a migration that is rolled back.
func (d *Driver) isAbsentWhereRecorded(ctx context.Context, vm hcp.VMID, name string) bool {
	records, _ := drivers.VolumeRecords(ctx)
	if !slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.Name == name && r.IsUnwanted && r.Storage != "" }) {
		return false
	}
	v, err := d.findVolume(ctx, vm, nil, name)
	return v == nil && err == nil
}

// mustBeIdle looks at the machine under the ref, and at every other one that carries
// the VM's marker: the ref may be that of a machine which is gone. It returns the VM's
// machine, if there is one.
func (d *Driver) mustBeIdle(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, name string) (own *machine, err error) {
	refs, err := d.Find(ctx, vm)
	if err != nil {
		return nil, err
	}
	if ref != (hcp.ProviderRef{}) && !slices.ContainsFunc(refs, func(r hcp.ProviderRef) bool { return r.ID == ref.ID }) {
		refs = append(refs, ref)
	}
	for _, r := range refs {
		m, err := d.locate(ctx, r)
		if err != nil {
			return nil, err
		}
		if m == nil || m.mustBe(vm) != nil && m.conf.marker() != "" {
			continue // it can hold no volume of this VM; one that lost its marker can
		}
		if err := d.mustNotNeed(ctx, m, vm, name); err != nil {
			return nil, err
		}
		if m.mustBe(vm) == nil && (own == nil || m.id == ref.ID) {
			own = m
		}
	}
	return own, nil
}

// dropUnusedEntries removes the unusedN entry that a rollback or a snapshot delete made for a
// volume. The machine does not own the volume, so Proxmox removes only the entry. A locked or
// protected machine keeps it, which is no reason to keep the volume.
func (d *Driver) dropUnusedEntries(ctx context.Context, m *machine, vm hcp.VMID, volume string) {
	err := d.edit(ctx, m, func(c config) (url.Values, error) {
		params := url.Values{}
		for key, value := range c {
			if unusedKey.MatchString(key) && volumeOf(parseProperties(string(value))) == volume {
				deleteKeys(params, key)
			}
		}
		return params, m.mustBe(vm)
	})
	if err != nil {
		d.log.WarnContext(ctx, "the VM may keep an unused disk entry for a deleted volume", "vmid", m.id, "volume", volume, "error", err)
	}
}

// dropVolumeSnapshots deletes the snapshots that include a data volume before the machine is
// destroyed. Proxmox would leave them inside the volume, where they use space and cannot be
// reached. A snapshot that cannot be deleted does not stop the destroy.
func (d *Driver) dropVolumeSnapshots(ctx context.Context, m *machine, vm hcp.VMID) error {
	list, err := d.snapshots(ctx, m)
	if isMissing(err, m.id) {
		return nil // The destroy call finds out whether the machine is gone or has moved.
	} else if err != nil {
		return surelyNot(err)
	}
	isChanged := false
	for _, t := range list {
		if t.Name == youAreHere {
			continue
		}
		then, err := d.configAt(ctx, m, t.Name)
		if err != nil {
			return surelyNot(err)
		}
		if !slices.ContainsFunc(then.disks(), func(one disk) bool { return isDataVolume(one.volume) }) {
			continue
		}
		isChanged = true
		// Without force, a failure leaves a lock that only root can remove.
		err = d.carryOut(ctx, http.MethodDelete, m.path("snapshot", t.Name), url.Values{"force": {"1"}})
		if hcp.IsCode(err, hcp.CodeOutcomeUnknown) {
			return busy.WithCause(err) // The machine itself is untouched; the next attempt continues.
		} else if err != nil {
			d.log.WarnContext(ctx, "a snapshot of a deleted VM remains inside its data volumes", "vmid", m.id, "snapshot", t.Name, "error", err)
		}
	}
	if !isChanged {
		return nil
	}
	now, err := d.readConfig(ctx, m.node, m.id)
	if err != nil {
		return surelyNot(err)
	}
	m.conf = now.conf
	return m.mustBe(vm)
}

func (d *Driver) mustNotNeed(ctx context.Context, m *machine, vm hcp.VMID, name string) error {
	if _, is, err := m.conf.plugged(ctx, vm, name); err != nil {
		return err
	} else if is {
		return drivers.VolumeAttached()
	}
	return d.checkSnapshots(ctx, m, func(then config) bool { _, is, _ := then.plugged(ctx, vm, name); return is })
}

// checkSnapshots fails if a snapshot of the machine includes a volume.
func (d *Driver) checkSnapshots(ctx context.Context, m *machine, includes func(config) bool) error {
	list, err := d.snapshots(ctx, m)
	if err != nil {
		return err
	}
	for _, t := range list {
		if t.Name == youAreHere {
			continue
		}
		then, err := d.configAt(ctx, m, t.Name)
		if err != nil {
			return err
		}
		if includes(then) {
			return hcp.Errorf(hcp.CodeConflict, "in_snapshot", "the volume is used by a snapshot of the VM").WithHint("delete the snapshot first")
		}
	}
	return nil
}
