package libvirt

import (
	"cmp"
	"context"
	"encoding/xml"
	"regexp"
	"slices"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Snapshots are internal ones: they live inside the machine's qcow2 files. External
// ones would put a new file over each disk with every snapshot; libvirt cannot revert
// to them before 9.9, and a chain that breaks takes the disk with it. The price: the
// disks must be qcow2, a running machine's memory is always written, and one with
// UEFI firmware must be off.

// ourName is the form of the names that HCP gives to snapshots and volumes.
var ourName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_]{0,39}$`)

func checkName(name string) error {
	if ourName.MatchString(name) {
		return nil
	}
	return hcp.Errorf(hcp.CodeInternal, "invalid_name", "HCP generated a name that the hypervisor does not accept")
}

// disksOnly in a snapshot's description: nobody asked for the memory in it.
const disksOnly = "disks only"

// snapshotXML is what libvirt tells of one, and what it takes for a new one.
type snapshotXML struct {
	XMLName     xml.Name `xml:"domainsnapshot"`
	Name        string   `xml:"name"`
	Description string   `xml:"description,omitempty"`
	State       string   `xml:"state,omitempty"`
	CreatedAt   int64    `xml:"creationTime,omitempty"`
	Memory      *struct {
		Kind string `xml:"snapshot,attr"`
	} `xml:"memory"`
	Domain   *innerXML `xml:"domain"`         // as it ran, or was defined
	Inactive *innerXML `xml:"inactiveDomain"` // its definition, when that was another one
}

type innerXML struct {
	Text string `xml:",innerxml"`
}

// taken is one snapshot of a machine.
type taken struct {
	drivers.Snapshot
	snap     golibvirt.DomainSnapshot
	machines []facts // the machine as it was, running and defined
	withRAM  bool    // has the memory in it, asked for or not
}

func (d *Driver) snapshots(ctx context.Context, p *place) ([]taken, error) {
	list, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) ([]golibvirt.DomainSnapshot, error) {
		all, _, err := lv.DomainListAllSnapshots(p.dom, 1, 0)
		return all, err
	})
	if err != nil {
		return nil, err
	}
	var out []taken
	newest := -1
	for _, snap := range list {
		t, err := readSnapshot(ctx, p.host, snap)
		if isCode(err, codeNoSnapshot) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if out = append(out, t); newest < 0 || !t.TakenAt.Before(out[newest].TakenAt) {
			newest = len(out) - 1
		}
	}
	// libvirt lists one that it is at work on. One that broke off it forgets.
	if newest >= 0 && !out[newest].IsCurrent {
		lock, err := lockOf(ctx, p)
		if err != nil {
			return nil, err
		}
		out[newest].IsWhole = lock.blocker() == ""
	}
	return out, nil
}

func readSnapshot(ctx context.Context, h *host, snap golibvirt.DomainSnapshot) (taken, error) {
	t := taken{snap: snap}
	var current int32
	raw, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) { return lv.DomainSnapshotGetXMLDesc(snap, 0) })
	if err == nil {
		current, err = call(ctx, h, func(lv *golibvirt.Libvirt) (int32, error) { return lv.DomainSnapshotIsCurrent(snap, 0) })
	}
	if err == nil {
		err = t.parse(raw, current == 1)
	}
	return t, err
}

func (t *taken) parse(raw string, isCurrent bool) error {
	var x snapshotXML
	if err := xml.Unmarshal([]byte(raw), &x); err != nil {
		return err
	}
	t.withRAM = x.Memory != nil && x.Memory.Kind != "" && x.Memory.Kind != "no"
	t.Snapshot = drivers.Snapshot{Name: x.Name, TakenAt: time.Unix(x.CreatedAt, 0).UTC(), IsWhole: true, IsCurrent: isCurrent,
		HasMemory: t.withRAM && x.Description != disksOnly}
	for _, inner := range []*innerXML{x.Domain, x.Inactive} {
		if inner == nil {
			continue
		}
		f, err := parseFacts("<domain>" + inner.Text + "</domain>")
		if err != nil {
			return err
		}
		t.machines = append(t.machines, f)
	}
	return nil
}

// Snapshots lists what libvirt knows of the machine. It also thaws a guest that an interrupted snapshot
// left frozen, because a snapshot job that is resumed or undone may call nothing else.
func (d *Driver) Snapshots(ctx context.Context, ref hcp.ProviderRef) ([]drivers.Snapshot, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	p, err := d.locate(ctx, ref)
	if err != nil {
		return nil, err
	}
	if p == nil {
		return nil, hcp.NotFound("VM on the hypervisor")
	}
	if err := d.thawAbandoned(ctx, p); err != nil {
		return nil, fail(err, opRead)
	}
	list, err := d.snapshots(ctx, p)
	var out []drivers.Snapshot
	for _, t := range list {
		out = append(out, t.Snapshot)
	}
	return out, fail(err, opRead)
}

// onSnapshot is existing for verbs on a snapshot; nil: there is none of that name.
func (d *Driver) onSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string,
	do func(context.Context, *machine, *taken) (drivers.Task, error)) (drivers.Task, error) {
	if err := checkName(name); err != nil {
		return drivers.Task{}, err
	}
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if err := m.mustRest(); err != nil {
		return drivers.Task{}, err
	}
	list, err := d.snapshots(ctx, m.place)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	for i := range list {
		if list[i].Name == name {
			return do(ctx, m, &list[i])
		}
	}
	return do(ctx, m, nil)
}

// TakeSnapshot takes one.
func (d *Driver) TakeSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, withMemory bool) (drivers.Task, error) {
	return d.onSnapshot(ctx, tok, ref, name, func(ctx context.Context, m *machine, there *taken) (drivers.Task, error) {
		switch {
		case there != nil && there.IsWhole:
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		case there != nil:
			return drivers.Task{}, cmp.Or(m.mustBeIdle(ctx), error(busy))
		case slices.ContainsFunc(m.blocks, block.isEncrypted):
			return drivers.Task{}, hcp.EncryptedInSnapshot()
		case slices.ContainsFunc(m.blocks, func(b block) bool { return isRBD(b.file) }):
			return drivers.Task{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "disk_format", "one of the VM's disks is on storage that does not support VM snapshots").
				WithHint("snapshot the VM's volumes instead, or detach those of another storage class first")
		case m.isOn() && m.firmware == hcp.FirmwareUEFI:
			return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_stopped", "this hypervisor can snapshot a UEFI VM only while it is stopped").WithHint("stop it first")
		}
		if err := m.mustHaveLoadableMemory(ctx); err != nil {
			return drivers.Task{}, err
		}
		if err := m.mustBeIdle(ctx); err != nil {
			return drivers.Task{}, err
		}
		x := snapshotXML{Name: name}
		if m.isOn() && !withMemory {
			x.Description = disksOnly
		}
		raw, err := xml.Marshal(x)
		if err != nil {
			return drivers.Task{}, fail(err, opChange)
		}
		task, err := d.send(ctx, m.place, "snapshot", func(ctx context.Context, lv *golibvirt.Libvirt) error {
			if x.Description == disksOnly { // A revert discards the memory, and with it all unwritten data.
				thaw, _ := d.freeze(ctx, m)
				defer thaw()
				if err := d.done.Err(); err != nil { // Close interrupts the freeze before it closes this connection.
					return &errLink{err: err}
				}
				if err := drivers.MaySend(ctx); err != nil {
					return err
				}
			}
			_, err := lv.DomainSnapshotCreateXML(m.dom, string(raw), 0)
			return err
		})
		if isCode(err, codeUnsupported, codeOpUnsupported, codeOperationInvalid) {
			return task, hcp.Errorf(hcp.CodeFeatureNotSupported, "disk_format", "one of the VM's disks does not support snapshots").WithCause(err)
		}
		return task, fail(err, opChange)
	})
}

// mustHaveLoadableMemory refuses a snapshot of a running VM whose state QEMU cannot save or load. On a revert, libvirt
// plugs in the added vCPUs only after QEMU has tried to load them.
func (m *machine) mustHaveLoadableMemory(ctx context.Context) error {
	if !m.isOn() {
		return nil
	}
	dom, err := m.definition(ctx, liveXML)
	isAdded := func(v libvirtxml.DomainVCPUsVCPU) bool { return v.Enabled == "yes" && v.Hotpluggable == "yes" }
	switch {
	case err != nil:
		return err
	case len(dom.Devices.Hostdevs) > 0:
		return hcp.Errorf(hcp.CodeConflict, "not_stopped", "a VM with a passed-through device must be stopped for a snapshot").WithHint("stop it first")
	case dom.VCPUs != nil && slices.ContainsFunc(dom.VCPUs.VCPU, isAdded):
		return hcp.Errorf(hcp.CodeConflict, "not_stopped", "this hypervisor cannot snapshot a VM that got more vCPUs since it was started").
			WithHint("stop it first, or stop it and start it again")
	}
	return nil
}

// RevertSnapshot brings the machine's definition back, too, with the marker that
// stood there. One that was taken of a running machine without its memory has it all
// the same: it is loaded, and cut off before the guest makes a step.
func (d *Driver) RevertSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return d.onSnapshot(ctx, tok, ref, name, func(ctx context.Context, m *machine, there *taken) (drivers.Task, error) {
		if there == nil {
			return drivers.Task{}, hcp.NotFound("snapshot")
		}
		for _, then := range there.machines {
			if then.mark.ID != tok.VM {
				return drivers.Task{}, foreign()
			}
			if err := m.mustHaveNoOverlaySince(then); err != nil {
				return drivers.Task{}, err
			}
		}
		if err := m.mustBeIdle(ctx); err != nil {
			return drivers.Task{}, err
		}
		if !there.IsWhole {
			return drivers.Task{}, busy
		}
		spared, err := d.sparedVolumes(ctx, m, there)
		if err == nil && m.isOn() {
			err = d.checkClose(ctx, m.place, hcp.StopGraceful)
		}
		if err == nil {
			err = d.stopTrackingForRevert(ctx, m, there, spared)
		}
		if err != nil {
			return drivers.Task{}, err
		}
		m.host.agents.drop(m.dom.UUID)
		if len(spared) > 0 {
			return d.revertWithout(ctx, m, there, spared)
		}
		flags := golibvirt.DomainSnapshotRevertForce // the machine may look otherwise now
		switch {
		case there.HasMemory:
			flags |= golibvirt.DomainSnapshotRevertRunning
			_ = d.armBootCounter(ctx, m.host)
		case there.withRAM:
			flags |= golibvirt.DomainSnapshotRevertPaused
		}
		task, err := d.send(ctx, m.place, "revert", func(ctx context.Context, lv *golibvirt.Libvirt) error {
			if err := lv.DomainRevertToSnapshot(there.snap, uint32(flags)); err != nil || !there.withRAM {
				return err
			}
			if there.HasMemory {
				d.syncClock(m.place)
				return nil
			}
			if err := drivers.MaySend(ctx); err != nil {
				return err
			}
			return lv.DomainDestroyFlags(m.dom, 0)
		})
		return task, fail(err, opChange)
	})
}

// DeleteSnapshot removes one; those that were taken after it hold what they need.
func (d *Driver) DeleteSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return d.onSnapshot(ctx, tok, ref, name, func(ctx context.Context, m *machine, there *taken) (drivers.Task, error) {
		if there == nil {
			return drivers.Finished(drivers.NoteAlreadyAbsent), nil
		}
		if m.isOn() && slices.ContainsFunc(m.blocks, block.isEncrypted) { // QEMU needs every disk to support snapshots.
			return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "not_stopped",
				"a snapshot cannot be deleted while the VM runs with an encrypted volume").WithHint("stop the VM or detach the volume first")
		}
		if err := m.mustBeIdle(ctx); err != nil {
			return drivers.Task{}, err
		}
		task, err := d.send(ctx, m.place, "delete_snapshot", func(_ context.Context, lv *golibvirt.Libvirt) error {
			return lv.DomainSnapshotDelete(there.snap, 0)
		})
		if isCode(err, codeNoSnapshot) {
			return drivers.Finished(drivers.NoteAlreadyAbsent), nil
		}
		return task, fail(err, opChange)
	})
}
