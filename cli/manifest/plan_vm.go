package manifest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/scalar"
)

func planVM(w *World, d Document) Change {
	c := changeOf(d)
	p, err := w.project(d)
	if err != nil {
		return c.refuse(err)
	}
	want := d.Spec.(*VM)
	now, there := p.vms[d.Meta.Name]
	c.VM = now.ID
	if err := d.Edit.judge(now, there); err != nil {
		return c.refuse(err)
	}
	if err := checkEncrypted(now, want); err != nil {
		return c.refuse(err)
	}
	if !there {
		if c = createVM(w, p, c, want); c.Verb == Create && c.Judge == nil {
			return w.checkPendingVM(p, c, want)
		}
		return c
	}
	if now.Activity != "" {
		c.Busy = now.ID
	} else if now.Lifecycle == hcp.LifecycleError {
		return makeAnew(w, p, c, now, want)
	}
	now = p.resources.withSubnetNames(now)
	networks, addresses := p.resources.wantedNICs(now, want)
	hasPortSecurity := now.PortSecurity == nil || *now.PortSecurity
	switch {
	case !refers(want.Image, now.Image.ID, now.Image.Name) && want.Image != now.Image.Name+"@"+now.Image.Version:
		return c.fixed("image", now.Image.Name, want.Image)
	case want.Zone != "" && want.Zone != now.Zone && !p.isZone(want.Zone, now.Zone):
		return c.fixed("zone", now.Zone, want.Zone)
	case want.SecureBoot != nil && *want.SecureBoot != now.SecureBoot:
		return c.fixed("secure_boot", strconv.FormatBool(now.SecureBoot), strconv.FormatBool(*want.SecureBoot))
	case want.TPM != nil && *want.TPM != now.TPM:
		return c.fixed("tpm", strconv.FormatBool(now.TPM), strconv.FormatBool(*want.TPM))
	case want.PortSecurity != nil && *want.PortSecurity != hasPortSecurity:
		return c.fixed("port_security", strconv.FormatBool(hasPortSecurity), strconv.FormatBool(*want.PortSecurity))
	case want.PlacementGroup != "" && !refers(want.PlacementGroup, p.groups[now.PlacementGroup].ID, now.PlacementGroup):
		return c.fixed("placement_group", cmp.Or(now.PlacementGroup, "none"), want.PlacementGroup)
	case len(networks) > 0 && !slices.Equal(networks, now.Networks):
		return c.fixedNICs("networks", cmp.Or(strings.Join(now.Networks, ", "), "the cluster's default"), strings.Join(want.Networks, ", "))
	case len(addresses) > 0 && !maps.EqualFunc(addresses, now.FixedAddresses, isAddress):
		return c.fixedNICs("addresses", cmp.Or(brief("", asLoose(now.FixedAddresses)), "none"), brief("", asLoose(want.Addresses)))
	}
	c.noteUnapplied(w.compared[d.key()])
	c.updateVM(now, d.Meta.Labels, want)
	c.setSecurityGroups(p.resources, now, want)
	return c.workOnVM(w, p, now, want)
}

// fixedNICs refuses a change of NICs, which the guest may have to follow, and names the commands that make it.
func (c *Change) fixedNICs(field, old, want string) Change {
	c.field(Field{Name: field, Old: old, New: want})
	e := hcp.Errorf(hcp.CodeConflict, "cannot_change", "%s of %s cannot be changed from %s to %s", field, c.Title(), old, want)
	return c.refuse(e.WithHint("change the NICs with hcpctl vm nic add and hcpctl vm nic remove, or put the current value in the manifest"))
}

// isAddress reports whether the VM has the IP address that a manifest asks for.
func isAddress(want, has string) bool { return want == has || want == hcp.AutoAddress }

// isZone reports whether the reference, an id or LRN, is to the zone of that name.
func (s *projectState) isZone(ref, name string) bool {
	return slices.ContainsFunc(s.zones, func(z v1.Zone) bool { return z.Name == name && refers(ref, z.ID, z.Name) })
}

// updateVM is what one PATCH changes: nothing of it touches the machine.
func (c *Change) updateVM(now hcp.VMView, labels map[string]string, want *VM) {
	in := v1.UpdateVM{}
	if e := c.Document.Edit; e != nil && e.Name != now.Name {
		in.Name = &e.Name
		c.field(Field{Name: "name", Old: now.Name, New: e.Name})
	}
	if labels != nil && !maps.Equal(labels, now.Labels) {
		in.Labels = &labels
		c.mapping("labels", now.Labels, labels)
	}
	if becomes(c, "description", now.Description, want.Description) {
		in.Description = want.Description
	}
	if becomes(c, "deletion_protection", now.DeletionProtection, want.DeletionProtection) {
		in.DeletionProtection = want.DeletionProtection
	}
	if becomes(c, "auto_restart", now.AutoRestart != nil && *now.AutoRestart, want.AutoRestart) {
		in.AutoRestart = want.AutoRestart
	}
	if want.ExpiresAt != nil && !sameTime(now.ExpiresAt, *want.ExpiresAt) {
		old := "never"
		if now.ExpiresAt != nil {
			old = now.ExpiresAt.Format(time.RFC3339Nano)
		}
		c.field(Field{Name: "expires_at", Old: old, New: cmp.Or(*want.ExpiresAt, "never")})
		in.ExpiresAt = want.ExpiresAt
	}
	if want.Reconcile != nil && want.Reconcile.OfPower() != now.Reconcile.OfPower() {
		c.field(Field{Name: "reconcile.power", Old: string(now.Reconcile.OfPower()), New: string(want.Reconcile.OfPower())})
		in.Reconcile = want.Reconcile
	}
	if in == (v1.UpdateVM{}) {
		return
	}
	c.call("update", func(ctx context.Context, at Clients) error {
		_, _, err := at.Project(c.Project).UpdateVM(ctx, string(now.ID), in, client.IfGeneration(now.Generation))
		return err
	})
}

func sameTime(now *time.Time, want string) bool {
	t, err := scalar.Time(want)
	if now == nil || err != nil {
		return now == nil && want == ""
	}
	return now.Equal(t)
}

// mapping notes each key that will have another value.
func (c *Change) mapping(name string, old, want map[string]string) {
	keys := maps.Clone(old)
	if keys == nil {
		keys = map[string]string{}
	}
	maps.Copy(keys, want)
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		if was, is := entryText(old, k), entryText(want, k); was != is {
			c.field(Field{Name: name + "." + k, Old: was, New: cmp.Or(is, "none")})
		}
	}
}

// entryText is "" for a missing key. It quotes values that would otherwise read as missing or as quoted.
func entryText(m map[string]string, key string) string {
	value, ok := m[key]
	if ok && (value == "" || value == "none" || value[0] == '"') {
		return strconv.Quote(value)
	}
	return value
}

// workOnVM plans what touches the machine: sizes, volumes and power, with as few stops as
// can be.
func (c *Change) workOnVM(w *World, p *projectState, now hcp.VMView, want *VM) Change {
	power := now.Power
	if c.Busy != "" || power == "" {
		power = now.Desired.Power
	}
	target := cmp.Or(want.Power, power)
	resize, mustBeOff, err := c.resize(p, now, want)
	if err != nil {
		return c.refuse(err)
	}
	if mustBeOff && target == hcp.PowerUnknown {
		target = now.Desired.Power
	}
	if mustBeOff && target != hcp.PowerRunning {
		target = hcp.PowerStopped // A paused or suspended VM stays off after the resize.
	}
	if power != target {
		c.field(Field{Name: "power", Old: string(power), New: string(target)})
	}
	at := &onVM{c: c, vm: string(now.ID), power: power}
	at.turn(target == hcp.PowerStopped || mustBeOff, hcp.PowerStopped)
	if resize != nil {
		at.do("resize", func(p *client.Project, ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return p.ResizeVM(ctx, vm, *resize, opts...)
		})
	}
	if err := at.volumes(w, now, want); err != nil {
		return c.refuse(err)
	}
	at.turn(target == hcp.PowerRunning, hcp.PowerRunning)
	return *c
}

// resize is the call that gives the VM its sizes; nil: it has them. A disk that is
// larger than the new flavor's stays as it is.
func (c *Change) resize(p *projectState, now hcp.VMView, want *VM) (in *v1.ResizeVM, mustBeOff bool, err error) {
	disk := max(now.Flavor.DiskGiB, want.DiskGiB)
	if want.DiskGiB != 0 && p.bootDiskGiB(want) < now.Flavor.DiskGiB {
		return nil, false, hcp.Errorf(hcp.CodeConflict, "shrink", "the disk of %s is %d GiB and cannot be shrunk to %d GiB", now.Name, now.Flavor.DiskGiB, want.DiskGiB)
	}
	in = &v1.ResizeVM{}
	if !refers(want.Flavor, now.Flavor.ID, now.Flavor.Name) {
		i := slices.IndexFunc(p.flavors, func(f v1.Flavor) bool { return refers(want.Flavor, f.ID, f.Name) })
		if i < 0 {
			return nil, false, hcp.Errorf(hcp.CodeNotFound, "not_found", "flavor %s not found", want.Flavor)
		}
		f := p.flavors[i]
		if err := hcp.FlavorPin(now.Flavor).CheckSameGPUs(hcp.FlavorPin{GPUs: f.GPUs, GPUPool: f.GPUPool}); err != nil {
			return nil, false, err
		}
		in.Flavor, disk = f.Name, max(disk, f.DiskGiB)
		field := Field{Name: "flavor", Old: now.Flavor.Name + sizes(now.Flavor.VCPUs, now.Flavor.MemoryMiB), New: f.Name + sizes(f.VCPUs, f.MemoryMiB)}
		isLive := p.zoneHas(now.Zone, hcp.CapResizeLive) || slices.Contains(p.growsLive, now.ID)
		if (f.VCPUs != now.Flavor.VCPUs || f.MemoryMiB != now.Flavor.MemoryMiB) && now.Power != hcp.PowerStopped && !isLive {
			mustBeOff, field.Risk, field.Note = true, Downtime, "requires stopping the VM"
		}
		c.field(field)
		c.ask(hcp.ResourceVCPUs, max(f.VCPUs-now.Flavor.VCPUs, 0))
		c.ask(hcp.ResourceMemoryMiB, max(f.MemoryMiB-now.Flavor.MemoryMiB, 0))
	}
	if disk != now.Flavor.DiskGiB {
		c.field(Field{Name: "disk_gib", Old: strconv.Itoa(now.Flavor.DiskGiB), New: strconv.Itoa(disk)})
		c.ask(hcp.ResourceStorageGiB, disk-now.Flavor.DiskGiB)
	}
	if in.Flavor == "" && disk == now.Flavor.DiskGiB {
		return nil, false, nil
	}
	in.DiskGiB = disk
	return in, mustBeOff, nil
}

// bootDiskGiB is the size that the document asks for. The flavor's disk is the minimum.
func (s *projectState) bootDiskGiB(want *VM) int {
	f, _ := named(s.flavors, want.Flavor, flavorKey)
	return max(want.DiskGiB, f.DiskGiB)
}

func sizes(vcpus, memory int) string { return fmt.Sprintf(" (%d vCPUs, %d MiB)", vcpus, memory) }

// zoneHas reports whether at least one cluster of the zone has a capability. The server refuses what a VM's own cluster lacks.
func (s *projectState) zoneHas(zone string, capability hcp.Capability) bool {
	return slices.ContainsFunc(s.zones, func(z v1.Zone) bool { return z.Name == zone && z.Capabilities.Has(capability) })
}

// onVM plans calls on one VM and knows the power that it will have by then.
type onVM struct {
	c     *Change
	vm    string // id, or the name of one that is not made yet
	power hcp.Power
}

type vmCall func(p *client.Project, ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error)

func (o *onVM) do(verb string, send vmCall) {
	project, vm := o.c.Project, o.vm
	o.c.step(verb, func(ctx context.Context, at Clients) (client.Accepted, error) {
		return send(at.Project(project), ctx, vm)
	})
}

// turn switches the VM to that power if it shall be and is not.
func (o *onVM) turn(shall bool, to hcp.Power) {
	switch {
	case !shall || o.power == to:
		return
	case to == hcp.PowerStopped:
		o.do("stop", func(p *client.Project, ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return p.StopVM(ctx, vm, v1.StopVM{}, opts...)
		})
	case o.power == hcp.PowerPaused || o.power == hcp.PowerSuspended:
		o.do("resume", (*client.Project).ResumeVM)
	default:
		o.do("start", (*client.Project).StartVM)
	}
	o.power = to
}
