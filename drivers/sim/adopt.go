package sim

import (
	"context"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// Describe reads one machine with its disks.
func (d *Driver) Describe(ctx context.Context, ref hcp.ProviderRef) (drivers.Description, error) {
	m, err := d.get(ctx, ref)
	if err != nil {
		return drivers.Description{}, err
	}
	out := drivers.Description{Observation: d.observe(m), Firmware: hcp.Firmware(m.Firmware),
		Volumes: []hcp.MachineDisk{{Name: "boot", SizeGiB: m.DiskGiB}}}
	if out.Firmware == "" {
		out.Firmware = hcp.FirmwareBIOS
	}
	for i, id := range m.Volumes {
		v := hcp.MachineDisk{Name: id}
		if v.Name == "" {
			v.Name = "disk-" + strconv.Itoa(i+1)
		}
		if i < len(m.VolumeGiB) {
			v.SizeGiB = m.VolumeGiB[i]
		}
		out.Volumes = append(out.Volumes, v)
	}
	return out, nil
}

// Mark writes the marker; the hypervisor looks at the one that is there in the same step.
func (d *Driver) Mark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec, was hcp.VMID) (drivers.Task, error) {
	if tok.VM == "" {
		return drivers.Task{}, classify(simapi.OpMark, simapi.Errorf(simapi.CodeForeign, "cannot set an ownership marker without a VM ID"))
	}
	var a simapi.TaskAnswer
	req := simapi.MarkRequest{ID: ref.ID, Was: string(was), Marker: string(tok.VM), Installation: spec.Installation}
	err := d.api.call(ctx, simapi.OpMark, req, &a)
	if refusedField(err, "installation") {
		req.Installation = ""
		err = d.api.call(ctx, simapi.OpMark, req, &a)
	}
	if said(err, simapi.CodeExists) {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	if err != nil {
		return drivers.Task{}, classify(simapi.OpMark, err)
	}
	return taskOf(a.Task)
}

// Unmark takes the marker off.
func (d *Driver) Unmark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	var a simapi.TaskAnswer
	err := d.api.call(ctx, simapi.OpUnmark, ours(tok, ref), &a)
	if said(err, simapi.CodeExists) || said(err, simapi.CodeNotFound) {
		return drivers.Finished(drivers.NoteAlreadyUnmarked), nil
	}
	if err != nil {
		return drivers.Task{}, classify(simapi.OpUnmark, err)
	}
	return taskOf(a.Task)
}
