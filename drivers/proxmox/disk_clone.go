package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const opTaskCloneDisk = "clone_disk"

var errSeveralSystemDisks = hcp.Errorf(hcp.CodeFeatureNotSupported, unsupported.Reason, "a VM with more than one system disk cannot be cloned").
	WithHint("create a new VM from the same image")

// CloneDisk copies a boot disk and its EFI variables through the API, and a data volume over SSH.
func (d *Driver) CloneDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, from drivers.DiskSource) (drivers.Task, error) {
	return d.switching(ctx, tok, ref, func(ctx context.Context, m *machine, s state) (drivers.Task, error) {
		if s.power() != hcp.PowerStopped {
			return drivers.Task{}, notStopped
		}
		if t, isRunning, err := d.finishDriveCopy(ctx, m, tok.VM); isRunning || err != nil {
			return promised(t.upid, opTaskCloneDisk), err
		}
		target, err := m.conf.attachedDisk(ctx, tok.VM, name)
		if err != nil {
			return drivers.Task{}, err
		}
		if m.conf.isCloned(target.key) {
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		}
		source, original, err := d.cloneSource(ctx, from, m.node)
		switch {
		case err != nil:
			return drivers.Task{}, surelyNot(err)
		case len(source.conf.ownedVolumes()) > 1:
			return drivers.Task{}, errSeveralSystemDisks
		case name != drivers.BootDisk:
			return d.cloneVolume(ctx, m, tok.VM, original, target)
		case !m.conf.ownsBootDisk(tok.VM, target):
			return drivers.Task{}, errBootDiskReplaced
		case !m.conf.isCloned("efidisk0") && haveSameEFIType(m.conf, source.conf):
			// Without its boot entries, a guest that was installed from an ISO may not find its boot loader.
			variables := source.conf["efidisk0"]
			return d.copyDrive(ctx, m, tok.VM, "efidisk0", volumeOf(parseProperties(string(variables))), variables)
		}
		return d.copyDrive(ctx, m, tok.VM, target.key, original.volume, m.conf[target.key])
	})
}

// copyDevices gives a new clone the CPU type, chipset, disk controller and NIC model of its source, whose guest may
// boot on no others. It returns the key of the boot disk.
func (d *Driver) copyDevices(ctx context.Context, spec drivers.Spec, params url.Values) (string, error) {
	source, err := d.own(ctx, spec.CloneOf.VM, spec.CloneOf.Ref)
	if err != nil {
		return "", err
	}
	boot, err := source.conf.attachedDisk(ctx, spec.CloneOf.VM, drivers.BootDisk)
	if err != nil {
		return "", err
	}
	keys := []string{"machine", "ostype"}
	if !strings.Contains(string(source.conf["cpu"]), "custom-") { // Setting a custom model needs a privilege of its own.
		keys = append(keys, "cpu")
	}
	if slices.ContainsFunc(source.conf.disks(), func(one disk) bool { return strings.HasPrefix(one.key, "scsi") }) {
		keys = append(keys, "scsihw") // Otherwise only the cloud-init drive may need it.
	}
	for _, key := range keys {
		if params.Del(key); source.conf[key] != "" {
			params.Set(key, string(source.conf[key]))
		}
	}
	if slots, _ := source.conf.nics(); len(slots) > 0 { // Configure models the other NICs on the first.
		network := d.opts.bridge
		if len(spec.Networks) > 0 {
			network = spec.Networks[0]
		}
		params.Set("net0", secured(spec, nic(string(source.conf[nicSlot(slots[0])]), macIn(spec, 0), network, mtuIn(spec, 0))))
	}
	return boot.key, nil
}

// cloneSource returns the source VM and its disk, provided that the VM is stopped and on the node.
func (d *Driver) cloneSource(ctx context.Context, from drivers.DiskSource, node string) (*machine, disk, error) {
	m, err := d.own(ctx, from.VM, from.Ref)
	if err != nil {
		return nil, disk{}, err
	}
	s, err := d.state(ctx, m)
	switch {
	case err != nil:
		return nil, disk{}, err
	case s.power() != hcp.PowerStopped:
		return nil, disk{}, notStopped
	case m.node != node:
		return nil, disk{}, hcp.Errorf(hcp.CodeConflict, "out_of_reach", "the source VM is on another host")
	}
	one, err := m.conf.attachedDisk(ctx, from.VM, from.Volume)
	return m, one, cmp.Or(err, m.mustRest())
}

func haveSameEFIType(a, b config) bool {
	return a.hasLargeEFIDisk() && b.hasLargeEFIDisk() && a.hasSecureBoot() == b.hasSecureBoot()
}

func (c config) isCloned(key string) bool {
	keys, _ := c.note(noteCloned)
	return slices.Contains(strings.Fields(keys), key)
}

func (c config) withCloned(key string) url.Values {
	keys, _ := c.note(noteCloned)
	return c.withNote(noteCloned, strings.TrimSpace(keys+" "+key))
}

// copyDrive starts the task that replaces a drive with a copy of the source volume. It first records
// the volumes that are named after the VMID, some of which may have been kept from an earlier VM.
func (d *Driver) copyDrive(ctx context.Context, m *machine, vm hcp.VMID, key, source string, options word) (drivers.Task, error) {
	if err := m.mustRest(); err != nil {
		return drivers.Task{}, err
	}
	blank := volumeOf(parseProperties(string(m.conf[key])))
	existing, err := d.volumesNamedAfter(ctx, m, storageOf(blank))
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	record := strings.Join(append([]string{key, blank}, existing...), " ")
	if err := d.update(ctx, m, vm, func(c config) url.Values { return c.withNote(noteCopying, record) }); err != nil {
		return drivers.Task{}, err
	}
	params := url.Values{key: {importedDrive(blank, source, options)}, "digest": {string(m.conf["digest"])}}
	return d.task(ctx, http.MethodPost, m.path("config"), params, opTaskCloneDisk)
}

func (d *Driver) volumesNamedAfter(ctx context.Context, m *machine, storage string) (volumes []string, err error) {
	list, err := d.content(ctx, m.node, storage, url.Values{"content": {"images"}, "vmid": {m.id}})
	for _, e := range list {
		volumes = append(volumes, e.Volume)
	}
	return volumes, err
}

// finishDriveCopy removes the blank volume after copyDrive, or the partial copy that a killed task
// left. Proxmox puts a copy into the drive only when it is complete.
func (d *Driver) finishDriveCopy(ctx context.Context, m *machine, vm hcp.VMID) (t taskID, isRunning bool, err error) {
	value, _ := m.conf.note(noteCopying)
	record := strings.Fields(value)
	if len(record) < 2 {
		return t, false, nil
	}
	key, blank, existing := record[0], record[1], record[2:]
	running, err := d.api.running(ctx, m.node, m.id)
	if err != nil {
		return t, false, surelyNot(err)
	}
	if i := slices.IndexFunc(running, func(t taskID) bool { return t.kind == "qmconfig" }); i >= 0 {
		return running[i], true, nil
	}
	if err := d.reload(ctx, m, vm); err != nil {
		return t, false, surelyNot(err)
	}
	volumes, err := d.volumesNamedAfter(ctx, m, storageOf(blank))
	if err != nil && !isStorageRemoved(err, storageOf(blank)) {
		return t, false, surelyNot(err)
	}
	next, err := d.withPending(ctx, m)
	if err != nil {
		return t, false, err
	}
	partial := slices.DeleteFunc(volumes, func(v string) bool { return slices.Contains(existing, v) || m.conf.refersTo(v) || next.refersTo(v) })
	if err := d.removeAll(ctx, m.node, partial); err != nil {
		return t, false, err
	}
	return t, false, d.update(ctx, m, vm, func(c config) url.Values {
		params := c.withNote(noteCopying, "")
		if volumeOf(parseProperties(string(c[key]))) != blank {
			params = config{"description": word(params.Get("description")), "tags": c["tags"]}.withCloned(key)
			c.deleteUnused(params, blank)
		}
		return params
	})
}

func (c config) refersTo(volume string) bool {
	for _, value := range c {
		if volumeOf(parseProperties(string(value))) == volume {
			return true
		}
	}
	return false
}

// abandonClone stops the copies of a VM that is being deleted, and removes what they left.
func (d *Driver) abandonClone(ctx context.Context, m *machine, vm hcp.VMID) error {
	d.copies.cancel(vm)
	t, isRunning, err := d.finishDriveCopy(ctx, m, vm)
	if !isRunning {
		return err
	}
	if err := d.api.change(ctx, http.MethodDelete, apiPath("nodes", t.node, "tasks", t.upid), nil, nil); err != nil {
		return fail(err, opChange)
	}
	return busy.WithCause(fmt.Errorf("the disk copy %s is being stopped", t.upid))
}
