package vsphere

import (
	"context"
	"strconv"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Describe reads what a machine is, whosever it is.
func (d *Driver) Describe(ctx context.Context, ref hcp.ProviderRef) (drivers.Description, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	began := d.now()
	m, err := d.locate(ctx, ref)
	if err != nil {
		return drivers.Description{}, err
	}
	if m == nil {
		return drivers.Description{}, hcp.NotFound("VM on the hypervisor")
	}
	out := drivers.Description{Observation: m.observe(began), Firmware: hcp.FirmwareBIOS, Obstacle: m.obstacle()}
	out.Ref.ID = ref.ID
	if m.Config == nil {
		return out, nil
	}
	out.Firmware = firmwareOf(m.Config)
	for _, disk := range disksOf(m.Config.Hardware.Device) {
		out.Volumes = append(out.Volumes, hcp.MachineDisk{Name: fileOf(disk), SizeGiB: gibOf(bytesOf(disk))})
	}
	return out, nil
}

func (m *machine) obstacle() string {
	switch {
	case m.Config == nil:
		return "its configuration cannot be read"
	case m.Config.Template:
		return "it is a template"
	case m.Config.ManagedBy != nil:
		return "it is managed by another product: " + m.Config.ManagedBy.ExtensionKey
	}
	return ""
}

// markerKeys are all that say whose a machine is. Without a VM they go.
func markerKeys(vm hcp.VMID, project hcp.ProjectID, disks int) []types.BaseOptionValue {
	n := ""
	if vm != "" {
		n = strconv.Itoa(disks)
	}
	return []types.BaseOptionValue{&types.OptionValue{Key: markerKey, Value: string(vm)}, &types.OptionValue{Key: projectKey, Value: string(project)},
		&types.OptionValue{Key: disksKey, Value: n}}
}

// Mark writes the marker. The attached disks become the VM's own, except the external ones.
func (d *Driver) Mark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec, was hcp.VMID) (drivers.Task, error) {
	m, ctx, end, err := d.begin(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m == nil {
		return drivers.Task{}, hcp.NotFound("VM on the hypervisor")
	}
	have := m.marker()
	switch why := m.obstacle(); {
	case have == tok.VM && have != "":
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	case why != "" && (!spec.RestoresMarker || m.Config == nil || m.Config.Template):
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_adoptable", "this kind of VM cannot be adopted").WithCause(errText(why))
	case have != was || tok.VM == "":
		return drivers.Task{}, foreign()
	}
	keys := markerKeys(tok.VM, spec.Project, 1) // Without a record, only a sole disk counts as the VM's own.
	if !spec.RestoresMarker {
		keys = append(markerKeys(tok.VM, spec.Project, len(disksOf(m.Config.Hardware.Device))), m.recordAttached(tok.VM))
	}
	keys = append(keys, installationOption(spec.Installation, tok.VM))
	return d.edit(ctx, m, types.VirtualMachineConfigSpec{ExtraConfig: keys}, opTaskOther)
}

// Unmark takes the marker off, and leaves all else, running or not.
func (d *Driver) Unmark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.begin(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch {
	case m != nil && !m.isWhole():
		return drivers.Task{}, busy
	case m == nil || m.marker() == "":
		return drivers.Finished(drivers.NoteAlreadyUnmarked), nil
	case m.marker() != tok.VM:
		return drivers.Task{}, foreign()
	}
	keys := append(markerKeys("", "", 0), &types.OptionValue{Key: ownedDisksKey, Value: ""}, installationOption("", ""))
	return d.edit(ctx, m, types.VirtualMachineConfigSpec{ExtraConfig: keys}, opTaskOther)
}
