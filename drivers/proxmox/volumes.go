package proxmox

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// A volume is a disk image whose file names no machine as its owner, but an id that
// none has. Proxmox destroys with a machine what the machine owns, and leaves the
// others alone; one that is detached is not even noted as unused. The VM's id and
// HCP's name stand in the file's name, which is all that survives everything.
const ownedByNobody = "999999999"

var volumeForm = regexp.MustCompile(`(?:^|[:/])vm-` + ownedByNobody + `-([0-9a-f]{32})-([A-Za-z][A-Za-z0-9_]{1,39})(?:\.(?:raw|qcow2))?$`)

// ourVolume reads whose volume it is, and what HCP calls it.
func ourVolume(volume string) (vm hcp.VMID, name string) {
	m := volumeForm.FindStringSubmatch(volume)
	if m == nil {
		return "", ""
	}
	return hcp.VMID("vm_" + m[1]), m[2]
}

// stored is one volume of a VM in a store.
type stored struct {
	name, volume string
	node         string // one that reaches it
	isShared     bool
	bytes        int64
}

func (s stored) isReachedBy(node string) bool { return s.isShared || s.node == node }

// stored looks into every store of the cluster that can hold disks. unread says that
// one did not answer: then what was not found may be there all the same.
func (d *Driver) stored(ctx context.Context, vm hcp.VMID) (found []stored, unread, err error) {
	list, err := d.resources(ctx, "storage")
	if err != nil {
		return nil, nil, fail(err, opRead)
	}
	isRead := map[string]bool{}
	var stores []resource
	for _, r := range list {
		if !slices.Contains(strings.Split(r.Content, ","), "images") {
			continue
		}
		at := r.Node + "/" + r.Storage
		if r.Shared.isSet() {
			at = r.Storage // any node that is there speaks for all
		}
		switch {
		case isRead[at]:
		case r.Status != "available":
			if _, seen := isRead[at]; !seen {
				isRead[at] = false
			}
		default:
			isRead[at] = true
			stores = append(stores, r)
		}
	}
	for at, is := range isRead {
		if !is {
			unread = away.WithCause(fmt.Errorf("storage %s is unavailable", at))
		}
	}
	parts, errs := make([][]stored, len(stores)), make([]error, len(stores))
	side(len(stores), func(i int) { parts[i], errs[i] = d.storedIn(ctx, stores[i], vm) })
	for i := range stores {
		found = append(found, parts[i]...)
		if errs[i] != nil {
			unread = fail(errs[i], opRead)
		}
	}
	return found, unread, nil
}

func (d *Driver) storedIn(ctx context.Context, store resource, vm hcp.VMID) (found []stored, err error) {
	var list []struct {
		Volume string `json:"volid"`
		Size   word   `json:"size"`
	}
	query := url.Values{"content": {"images"}, "vmid": {ownedByNobody}}
	err = d.api.get(ctx, apiPath("nodes", store.Node, "storage", store.Storage, "content"), query, &list)
	for _, v := range list {
		if of, name := ourVolume(v.Volume); of == vm {
			found = append(found, stored{name: name, volume: v.Volume, node: store.Node, isShared: store.Shared.isSet(), bytes: v.Size.number()})
		}
	}
	return found, err
}

// volume finds one of the VM's; nil without error: every store says that it has none.
func (d *Driver) volume(ctx context.Context, vm hcp.VMID, name string) (*stored, error) {
	found, unread, err := d.stored(ctx, vm)
	if err != nil {
		return nil, surelyNot(err)
	}
	for _, s := range found {
		if s.name == name {
			return &s, nil
		}
	}
	return nil, surelyNot(unread)
}

// plugged finds a volume among the disks of a machine. A disk of somebody else is
// called by its key; to touch it is refused.
func (c config) plugged(vm hcp.VMID, name string) (disk, bool, error) {
	for _, one := range c.disks() {
		of, called := ourVolume(one.volume)
		switch {
		case of == vm && called == name:
			return one, true, nil
		case of != vm && one.key == name:
			return disk{}, false, foreign()
		}
	}
	return disk{}, false, nil
}

// Volumes lists what the stores hold for the VM, and the strange disks of its machine.
func (d *Driver) Volumes(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) ([]drivers.Volume, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	var m *machine
	if ref != (hcp.ProviderRef{}) {
		var err error
		if m, err = d.locate(ctx, ref); err != nil {
			return nil, err
		}
	}
	found, unread, err := d.stored(ctx, vm)
	if err = errors.Join(err, unread); err != nil {
		return nil, fail(err, opRead)
	}
	isOurs := m != nil && m.mustBe(vm) == nil
	var out []drivers.Volume
	for _, s := range found {
		v := drivers.Volume{Name: s.name, SizeGiB: gibOf(s.bytes), IsOurs: true}
		if isOurs {
			_, v.IsAttached, _ = m.conf.plugged(vm, s.name)
		}
		out = append(out, v)
	}
	if !isOurs {
		return out, nil
	}
	boot, _ := m.conf.bootDisk()
	for _, one := range m.conf.disks() {
		if of, _ := ourVolume(one.volume); of != vm && one.key != boot.key {
			out = append(out, drivers.Volume{Name: one.key, SizeGiB: one.gib(), IsAttached: true})
		}
	}
	return out, nil
}

// CreateVolume makes the image in the store of the machine's boot disk and in its
// format: what can hold the one can hold the other, snapshots included.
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
	boot, err := m.conf.bootDisk()
	if err != nil {
		return drivers.Task{}, noDisk(err)
	}
	there, err := d.storedIn(ctx, resource{Node: m.node, Storage: boot.storage()}, tok.VM)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if slices.ContainsFunc(there, func(s stored) bool { return s.name == name }) {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	file := fmt.Sprintf("vm-%s-%s-%s", ownedByNobody, strings.TrimPrefix(string(tok.VM), "vm_"), name)
	switch path.Ext(boot.volume) {
	case ".raw":
		file += ".raw"
	case ".qcow2", ".vmdk":
		file += ".qcow2"
	}
	params := url.Values{"vmid": {ownedByNobody}, "filename": {file}, "size": {fmt.Sprintf("%dG", gib)}}
	err = d.api.change(ctx, http.MethodPost, apiPath("nodes", m.node, "storage", boot.storage(), "content"), params, nil)
	return drivers.Finished(""), fail(err, opChange)
}

// AttachVolume puts it on the bus of the boot disk: the guest has the driver for that.
func (d *Driver) AttachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if _, is, err := m.conf.plugged(tok.VM, name); is || err != nil {
		return drivers.Finished(drivers.NoteAlreadyThere), err
	}
	v, err := d.volume(ctx, tok.VM, name)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case v == nil:
		return drivers.Task{}, hcp.NotFound("volume")
	case !v.isReachedBy(m.node):
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "out_of_reach", "the volume is on storage that the VM's host cannot access")
	}
	if err := m.mustRest(); err != nil {
		return drivers.Task{}, err
	}
	isIn := func(c config) bool { _, is, _ := c.plugged(tok.VM, name); return is }
	return drivers.Finished(""), d.editLive(ctx, m, isIn, func(c config) (url.Values, error) {
		key, err := freeKey(c)
		if err != nil {
			return nil, err
		}
		return url.Values{key: {v.volume + ",serial=" + hcp.VolumeSerial(name)}}, m.mustBe(tok.VM)
	})
}

// buses and how many disks each takes.
var buses = map[string]int{"scsi": 31, "virtio": 16, "sata": 6}

// freeKey is the next one behind the boot disk: a machine whose boot order nobody
// set starts from the first disk that it has.
func freeKey(c config) (string, error) {
	bus, first := "scsi", 0
	if boot, err := c.bootDisk(); err == nil {
		if b := strings.TrimRight(boot.key, "0123456789"); buses[b] > 0 {
			bus, first = b, int(word(boot.key[len(b):]).number())+1
		}
	}
	for i := range buses[bus] {
		if key := fmt.Sprintf("%s%d", bus, (first+i)%buses[bus]); c[key] == "" {
			return key, nil
		}
	}
	return "", hcp.Errorf(hcp.CodeConflict, "too_many_disks", "the VM has no free slot for another disk")
}

// DetachVolume takes the key out of the configuration.
func (d *Driver) DetachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if _, is, err := m.conf.plugged(tok.VM, name); !is || err != nil {
		return drivers.Finished(drivers.NoteAlreadyDetached), err
	}
	if err := m.mustRest(); err != nil {
		return drivers.Task{}, err
	}
	isOut := func(c config) bool { _, is, _ := c.plugged(tok.VM, name); return !is }
	return drivers.Finished(""), d.editLive(ctx, m, isOut, func(c config) (url.Values, error) {
		one, is, err := c.plugged(tok.VM, name)
		if !is || err != nil {
			return nil, err
		}
		return url.Values{"delete": {one.key}}, m.mustBe(tok.VM)
	})
}

// GrowVolume: Proxmox resizes the disks of machines, not images by themselves.
func (d *Driver) GrowVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	one, is, err := m.conf.plugged(tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	if is {
		return d.grow(ctx, m, one, gib)
	}
	v, err := d.volume(ctx, tok.VM, name)
	if err == nil && v == nil {
		err = hcp.NotFound("volume")
	} else if err == nil {
		err = hcp.Errorf(hcp.CodeConflict, "not_attached", "the volume is not attached").WithHint("attach it first")
	}
	return drivers.Task{}, err
}
