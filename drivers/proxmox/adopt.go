package proxmox

import (
	"context"
	"net/url"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// obstacle says why a machine cannot be adopted; empty: it can.
func (m *machine) obstacle() string {
	switch {
	case m.other != "":
		return "it is a container, and HCP manages only VMs"
	case m.conf.isTemplate():
		return "it is a template, which can be cloned but cannot run"
	case m.conf.isHalfMade():
		return "it is still being created"
	}
	return ""
}

// Describe reads a machine afresh, with each of its disks.
func (d *Driver) Describe(ctx context.Context, ref hcp.ProviderRef) (drivers.Description, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	o, m, err := d.look(ctx, ref)
	if err != nil {
		return drivers.Description{}, err
	}
	out := drivers.Description{Observation: o, Firmware: m.conf.firmware(), Obstacle: m.obstacle()}
	for _, disk := range m.conf.disks() {
		out.Volumes = append(out.Volumes, hcp.MachineDisk{Name: disk.volume, SizeGiB: disk.gib()})
	}
	return out, nil
}

// Mark writes the marker beside what people wrote. The digest makes look and effect
// one: of two that mark the same machine, one is refused and looks again.
func (d *Driver) Mark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec, was hcp.VMID) (drivers.Task, error) {
	if tok.VM != spec.VM || !hcp.IsID(hcp.KindVM, string(tok.VM)) {
		return drivers.Task{}, foreign()
	}
	m, ctx, end, err := d.marking(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m == nil {
		return drivers.Task{}, hcp.NotFound("VM on the hypervisor")
	}
	if why := m.obstacle(); why != "" {
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_adoptable", "this kind of VM cannot be adopted").WithHint(why)
	}
	note := drivers.NoteAlreadyThere
	err = d.edit(ctx, m, func(c config) (url.Values, error) {
		switch have := c.marker(); {
		case c.hasMarkerOf(spec):
			return nil, nil
		case have != was && have != tok.VM:
			return nil, foreign()
		}
		note = ""
		description, tags := withMarker(c, spec)
		if c.marker() != tok.VM && !spec.RestoresMarker {
			description = withDiskRecord(description, tok.VM, identifyByVolume(c.systemDisks()))
		}
		return url.Values{"description": {description}, "tags": {tags}}, nil
	})
	return drivers.Finished(note), err
}

// Unmark takes the marker off, and leaves all else, running or not.
func (d *Driver) Unmark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.marking(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m == nil {
		return drivers.Finished(drivers.NoteAlreadyUnmarked), nil
	}
	note := drivers.NoteAlreadyUnmarked
	err = d.edit(ctx, m, func(c config) (url.Values, error) {
		have := c.marker()
		switch {
		case have == "" && taggedAs(c.tags()) == "":
			return nil, nil
		case tok.VM == "" || have != tok.VM:
			return nil, foreign()
		}
		note = ""
		description, tags := withMarker(c, drivers.Spec{})
		return url.Values{"description": {withoutDiskRecord(description)}, "tags": {tags}}, nil
	})
	return drivers.Finished(note), err
}

// marking finds the machine of a ref, whosever it is; the turn is the machine's.
func (d *Driver) marking(ctx context.Context, ref hcp.ProviderRef) (*machine, context.Context, func(), error) {
	return d.reach(ctx, "machine "+ref.ID, ref)
}
