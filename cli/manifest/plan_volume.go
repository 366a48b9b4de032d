package manifest

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func planVolume(w *World, d Document) Change {
	c := changeOf(d)
	p, err := w.project(d)
	if err != nil {
		return c.refuse(err)
	}
	want := d.Spec.(*Volume)
	vm, there := p.vms[want.VM]
	c.VM = vm.ID
	coming := w.coming[thing("VM", d.Meta.Project, want.VM)]
	if !there || coming && vm.Lifecycle == hcp.LifecycleError { // that one is made anew
		if !coming {
			return c.refuse(hcp.Errorf(hcp.CodeNotFound, "not_found", "VM %s does not exist and is not defined in any manifest", want.VM))
		}
		c.begin()
		(&onVM{c: &c, vm: want.VM}).createVolume(d.Meta.Name, want.VolumeSpec)
		return c
	}
	if vm.Activity != "" {
		c.Busy = vm.ID
	}
	at := &onVM{c: &c, vm: string(vm.ID)}
	i := slices.IndexFunc(vm.Volumes, func(v hcp.VolumeView) bool { return v.Name == d.Meta.Name })
	if i < 0 {
		c.begin()
		at.createVolume(d.Meta.Name, want.VolumeSpec)
		return c
	}
	if err := at.volume("", vm.Volumes[i], want.VolumeSpec); err != nil {
		return c.refuse(err)
	}
	return c
}

// volumes plans those that stand in the document of their VM. One that stands in no file
// would be detached: its data stay, but a guest that uses them does not survive it.
func (o *onVM) volumes(w *World, now hcp.VMView, want *VM) error {
	if want.Volumes == nil {
		return nil
	}
	for _, v := range now.Volumes {
		i := slices.IndexFunc(want.Volumes, func(one VMVolume) bool { return one.Name == v.Name })
		if i < 0 {
			if v.State == hcp.VolumeAttached && !w.claimed[thing(o.c.Project, now.Name, v.Name)] {
				o.detach("volumes."+v.Name+".", v)
			}
			continue
		}
		if err := o.volume("volumes."+v.Name+".", v, want.Volumes[i].VolumeSpec); err != nil {
			return err
		}
	}
	for _, one := range want.Volumes {
		if !slices.ContainsFunc(now.Volumes, func(v hcp.VolumeView) bool { return v.Name == one.Name }) {
			o.c.field(Field{Name: "volumes." + one.Name, New: one.text()})
			o.createVolume(one.Name, one.VolumeSpec)
		}
	}
	o.foreignDisks(now)
	return nil
}

// checkEncrypted keeps a plain volume from taking the place of a VM's own encrypted one, which only a restore can create.
func checkEncrypted(now hcp.VMView, want *VM) error {
	for _, one := range want.Volumes {
		exists := slices.ContainsFunc(now.Volumes, func(v hcp.VolumeView) bool { return v.Name == one.Name && v.Key == one.Key })
		if one.Key != "" && (!exists || now.Lifecycle == hcp.LifecycleError) {
			return hcp.Errorf(hcp.CodeConflict, "encrypted_volume", "the encrypted volume %s cannot be created as part of a VM", one.Name).
				WithHint("restore the VM from a backup, or declare an IndependentVolume with the key and a VolumeAttachment")
		}
	}
	return nil
}

// text describes a new volume in a plan.
func (v VolumeSpec) text() string {
	if v.Detached {
		return fmt.Sprintf("%d GiB, detached", v.SizeGiB)
	}
	return fmt.Sprintf("%d GiB", v.SizeGiB)
}

// foreignDisks tells of disks that nobody made through HCP. The file says that there are
// none, but HCP never takes off what it did not make.
func (o *onVM) foreignDisks(now hcp.VMView) {
	i := slices.IndexFunc(now.Drift, func(d hcp.Drift) bool { return d.Field == "disks" })
	if i < 0 {
		return
	}
	wished, _ := strconv.Atoi(now.Drift[i].Desired)
	seen, _ := strconv.Atoi(now.Drift[i].Observed)
	if n := seen - wished; n > 0 {
		o.c.field(Field{Name: "disks", Old: strconv.Itoa(seen), New: strconv.Itoa(wished), Risk: Destructive,
			Note: fmt.Sprintf("would detach disk: %d added outside HCP, which HCP never detaches itself", n)})
	}
}

// volume makes one that is there as it is wished. prefix goes before the names of its fields.
func (o *onVM) volume(prefix string, now hcp.VolumeView, want VolumeSpec) error {
	attached := now.State == hcp.VolumeAttached || now.State == hcp.VolumeCreating && !want.Detached // it is on its way
	grow := want.SizeGiB > now.SizeGiB
	switch {
	case now.State == hcp.VolumeMissing || now.State == hcp.VolumeUnknown:
		return hcp.Errorf(hcp.CodeConflict, "volume_"+string(now.State), "volume %s of %s is %s", now.Name, now.VMName, now.State).
			WithHint("run hcpctl vm explain for details")
	case want.SizeGiB < now.SizeGiB:
		return hcp.Errorf(hcp.CodeConflict, "shrink", "volume %s of %s is %d GiB and cannot be shrunk to %d GiB", now.Name, now.VMName, now.SizeGiB, want.SizeGiB)
	case grow && !attached && want.Detached:
		return hcp.Errorf(hcp.CodeConflict, "not_attached", "volume %s of %s must be attached to be grown", now.Name, now.VMName)
	}
	if !attached && !want.Detached {
		o.c.field(Field{Name: prefix + "detached", Old: "true", New: "false"})
		o.do("attach volume", onVolume(now.ID, (*client.Project).AttachVolume))
	}
	if grow {
		o.c.field(Field{Name: prefix + "size_gib", Old: strconv.Itoa(now.SizeGiB), New: strconv.Itoa(want.SizeGiB)})
		o.c.ask(hcp.ResourceStorageGiB, want.SizeGiB-now.SizeGiB)
		o.do("grow volume", func(p *client.Project, ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return p.GrowVolume(ctx, vm, string(now.ID), v1.GrowVolume{SizeGiB: want.SizeGiB}, opts...)
		})
	}
	if attached && want.Detached {
		o.detach(prefix, now)
	}
	return nil
}

func (o *onVM) createVolume(name string, want VolumeSpec) {
	o.c.ask(hcp.ResourceStorageGiB, want.SizeGiB)
	o.do("create volume", func(p *client.Project, ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error) {
		return p.CreateVolume(ctx, vm, v1.CreateVolume{Name: name, SizeGiB: want.SizeGiB, Detached: want.Detached}, opts...)
	})
}

func (o *onVM) detach(prefix string, v hcp.VolumeView) {
	o.c.field(Field{Name: prefix + "detached", Old: "false", New: "true", Risk: Destructive, Note: detachNote(v)})
	o.do("detach volume", onVolume(v.ID, (*client.Project).DetachVolume))
}

// onVolume is a call about one volume as a call about its VM. The VM may have an independent volume of the same name.
func onVolume(id hcp.VolumeID, send func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error)) vmCall {
	return func(p *client.Project, ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error) {
		return send(p, ctx, vm, string(id), opts...)
	}
}

// withOwnVolumes leaves out the independent volumes, which are no part of a VM's manifest.
func withOwnVolumes(vm hcp.VMView) hcp.VMView {
	vm.Volumes = slices.DeleteFunc(slices.Clone(vm.Volumes), func(v hcp.VolumeView) bool { return v.Independent })
	return vm
}
