package sim

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var (
	_ drivers.VolumeKeeper = (*Driver)(nil)
	_ drivers.VolumeCopier = (*Driver)(nil)
)

// PlaceVolume implements drivers.VolumeKeeper. Every pool name is valid.
func (d *Driver) PlaceVolume(ctx context.Context, want drivers.VolumePlacement) (string, error) {
	req := simapi.PlaceVolumeRequest{GiB: want.SizeGiB, Near: want.Near.ID, Cordoned: want.Cordoned}
	if err := d.api.call(ctx, simapi.OpPlaceVolume, req, &simapi.OK{}); err != nil {
		return "", classifyVolume(simapi.OpPlaceVolume, err)
	}
	return cmp.Or(want.Pool, storageName), nil
}

// CreateVolumeIn implements drivers.VolumeKeeper.
func (d *Driver) CreateVolumeIn(ctx context.Context, tok drivers.Token, storage, name string, gib int) (drivers.Task, error) {
	req := simapi.CreateVolumeRequest{Volume: storedID(tok.VM, name), GiB: gib, Owner: string(tok.VM),
		Serial: hcp.VolumeSerial(name), Pool: storage}
	return d.createVolume(ctx, name, req)
}

// CopyVolume implements drivers.VolumeCopier.
func (d *Driver) CopyVolume(ctx context.Context, tok drivers.Token, name string, from drivers.VolumeRecord) (drivers.Task, error) {
	req := simapi.CopyVolumeRequest{Volume: storedID(tok.VM, name), From: storedID(from.Home, from.Name), Owner: string(tok.VM),
		FromPool: from.Storage, Serial: hcp.VolumeSerial(name), OnlyDetached: slices.Contains(d.lacks, hcp.CapCopyAttachedVolumes)}
	return d.volume(ctx, simapi.OpCopyVolume, req, simapi.CodeExists, drivers.NoteAlreadyThere)
}

// classifyVolume is classify for a call about a volume.
func classifyVolume(op simapi.Op, err error) *hcp.Error {
	switch {
	case said(err, simapi.CodeInUse):
		return drivers.VolumeAttached().WithCause(err)
	case said(err, simapi.CodeNoCapacity):
		return hcp.Errorf(hcp.CodeNoCapacity, "no_capacity", "the hypervisor has insufficient capacity for the volume").WithCause(err)
	}
	return classify(op, err)
}

// borrowedVolumes returns the homes of the volumes that the records lend to a VM, by the simulator's volume ID.
func borrowedVolumes(ctx context.Context) map[string]hcp.VMID {
	homes := map[string]hcp.VMID{}
	records, _ := drivers.VolumeRecords(ctx)
	for _, r := range records {
		if r.Home != "" {
			homes[storedID(r.Home, r.Name)] = r.Home
		}
	}
	return homes
}

// volumesOf returns the volumes whose home is the VM, and those that it has borrowed.
func (d *Driver) volumesOf(ctx context.Context, vm hcp.VMID) (all []simapi.Volume, err error) {
	borrowed := borrowedVolumes(ctx)
	homes := append(slices.Collect(maps.Values(borrowed)), vm)
	slices.Sort(homes)
	for _, home := range slices.Compact(homes) {
		var a simapi.VolumesAnswer
		if err := d.api.call(ctx, simapi.OpVolumes, simapi.VolumesRequest{Owner: string(home)}, &a); err != nil {
			return nil, classify(simapi.OpVolumes, err)
		}
		all = append(all, slices.DeleteFunc(a.Volumes, func(v simapi.Volume) bool { return home != vm && borrowed[v.ID] == "" })...)
	}
	return all, nil
}
