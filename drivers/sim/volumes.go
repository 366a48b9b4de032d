package sim

import (
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var _ drivers.DiskManager = (*Driver)(nil)

// storageName is the storage of the volumes that are in no named pool.
const storageName = simapi.DefaultPool

// volumeID is the sim's id of a VM's volume: ids are one set for the whole cluster.
func volumeID(ctx context.Context, vm hcp.VMID, name string) string {
	return storedID(drivers.VolumeHome(ctx, vm, name), name)
}

func storedID(home hcp.VMID, name string) string { return string(home) + "." + name }

// Volumes lists what was made for the VM, and the other disks of its machine.
func (d *Driver) Volumes(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) ([]drivers.Volume, error) {
	var m simapi.Machine
	if ref.ID != "" {
		var err error
		if m, err = d.get(ctx, ref); err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
	}
	all, err := d.volumesOf(ctx, vm)
	if err != nil {
		return nil, err
	}
	var out []drivers.Volume
	ours := map[string]bool{}
	for _, v := range all {
		ours[v.ID] = true
		name := strings.TrimPrefix(v.ID, v.Owner+".")
		if storage := storageOf(ctx, name, v); storage != "" {
			out = append(out, drivers.Volume{Name: name, SizeGiB: v.GiB, IsOurs: true, Key: v.Header.Key,
				IsAttached: v.Machine != "" && v.Machine == ref.ID && storage != v.CopyPool, Storage: storage})
		}
	}
	if m.Marker != string(vm) {
		return out, nil
	}
	for i, id := range m.Volumes {
		if !ours[id] {
			out = append(out, drivers.Volume{Name: id, SizeGiB: m.VolumeGiB[i], IsAttached: true})
		}
	}
	return out, nil
}

// CreateVolume makes one; the sim does not say where.
func (d *Driver) CreateVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	return d.createVolume(ctx, name, simapi.CreateVolumeRequest{Target: ours(tok, ref), Volume: volumeID(ctx, tok.VM, name), GiB: gib,
		Owner: string(drivers.VolumeHome(ctx, tok.VM, name)), Serial: hcp.VolumeSerial(name)})
}

// AttachVolume puts it on the machine.
func (d *Driver) AttachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	r := recordOf(ctx, name)
	req := simapi.VolumeRequest{Target: ours(tok, ref), Volume: volumeID(ctx, tok.VM, name), Pool: r.Storage, NotPool: r.Leftover}
	if recordOf(ctx, name).Key != "" {
		if err := d.unlock(ctx, func(v simapi.Volume) bool { return v.ID == req.Volume }); err != nil {
			return drivers.Task{}, err
		}
	}
	return d.volume(ctx, simapi.OpAttach, req, simapi.CodeExists, drivers.NoteAlreadyThere)
}

// DetachVolume takes it off.
func (d *Driver) DetachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	if err := d.mustBeOurs(ctx, ref, name); err != nil {
		return drivers.Task{}, err
	}
	return d.volume(ctx, simapi.OpDetach, simapi.VolumeRequest{Target: ours(tok, ref), Volume: volumeID(ctx, tok.VM, name)},
		simapi.CodeNotAttached, drivers.NoteAlreadyDetached)
}

// GrowVolume makes it larger.
func (d *Driver) GrowVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	if err := d.mustBeOurs(ctx, ref, name); err != nil {
		return drivers.Task{}, err
	}
	return d.volume(ctx, simapi.OpGrowVolume, simapi.GrowVolumeRequest{
		VolumeRequest: simapi.VolumeRequest{Target: ours(tok, ref), Volume: volumeID(ctx, tok.VM, name)}, GiB: gib}, simapi.CodeExists, drivers.NoteAlreadyThere)
}

// DeleteVolume destroys it.
func (d *Driver) DeleteVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	if ref.ID != "" {
		if err := d.mustBeOurs(ctx, ref, name); err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return drivers.Task{}, err
		}
	}
	req := simapi.DeleteVolumeRequest{Volume: volumeID(ctx, tok.VM, name)}
	if r := recordOf(ctx, name); r.IsUnwanted {
		req.Pool = r.Storage
	}
	return d.volume(ctx, simapi.OpDeleteVolume, req, simapi.CodeNoVolume, drivers.NoteAlreadyAbsent)
}

// mustBeOurs refuses the name of a disk that somebody else put on the machine: the
// names of ours never reach another.
func (d *Driver) mustBeOurs(ctx context.Context, ref hcp.ProviderRef, name string) error {
	m, err := d.get(ctx, ref)
	if err != nil {
		return err
	}
	for _, id := range m.Volumes {
		if id == name {
			return classify(simapi.OpDetach, simapi.Errorf(simapi.CodeForeign, "disk %s of VM %s is not owned by HCP", id, m.ID))
		}
	}
	return nil
}

// volume sends one request; the code that says "it is so already" is success.
func (d *Driver) volume(ctx context.Context, op simapi.Op, req any, already, note string) (drivers.Task, error) {
	var a simapi.TaskAnswer
	err := d.api.call(ctx, op, req, &a)
	if said(err, already) {
		return drivers.Finished(note), nil
	}
	if err != nil {
		return drivers.Task{}, classifyVolume(op, err)
	}
	return taskOf(a.Task)
}
