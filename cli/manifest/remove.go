package manifest

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// remove makes the change the delete of the thing with that ID.
func (c *Change) remove(id, note string) {
	c.Verb, c.Target = Delete, id
	if note != "" {
		c.Fields = append(c.Fields, Field{Name: "data", New: "none", Note: note})
	}
}

// recordDelete is a request that deletes a record without a job.
type recordDelete func(o *client.Ops, ctx context.Context, id string, opts ...client.CallOption) error

// removeRecord plans an operator's delete and its dry run. id is empty if there is nothing to delete.
func removeRecord(d Document, id string, send recordDelete) Change {
	c := changeOf(d)
	if id != "" {
		c.remove(id, "")
		c.call("delete", func(ctx context.Context, at Clients) error { return send(at.Ops, ctx, id) })
		c.Judge = func(ctx context.Context, at Clients) error { return send(at.Ops, ctx, id, client.DryRun()) }
	}
	return c
}

func removeOrg(w *World, d Document) Change {
	now, _ := named(w.ops.orgs, d.Meta.Name, orgKey)
	return removeRecord(d, string(now.ID), (*client.Ops).DeleteOrg)
}

func removeProject(w *World, d Document) Change {
	now, _ := named(w.ops.projects, d.Meta.Name, projectKey)
	return removeRecord(d, string(now.ID), (*client.Ops).DeleteProject)
}

// removeQuota leaves the limits: they go with what they are of.
func removeQuota(_ *World, d Document) Change { return changeOf(d) }

func removeFlavor(w *World, d Document) Change {
	now, _ := named(w.ops.flavors, d.Meta.Name, flavorKey)
	return removeRecord(d, string(now.ID), (*client.Ops).DeleteFlavor)
}

func removeZone(w *World, d Document) Change {
	now, _ := named(w.ops.zones, d.Meta.Name, zoneKey)
	return removeRecord(d, string(now.ID), (*client.Ops).DeleteZone)
}

func removeNetwork(w *World, d Document) Change {
	now, there := w.network(d)
	if !there {
		return changeOf(d)
	}
	return removeRecord(d, string(now.ID), (*client.Ops).DeleteNetwork)
}

func removeGroup(w *World, d Document) Change {
	c := changeOf(d)
	p, err := w.project(d)
	if err != nil {
		return c.refuse(err)
	}
	now, there := p.groups[c.Name]
	if !there {
		return c
	}
	c.remove(string(now.ID), "")
	c.call("delete", func(ctx context.Context, at Clients) error {
		return at.Project(c.Project).DeletePlacementGroup(ctx, c.Target)
	})
	c.Judge = func(ctx context.Context, at Clients) error {
		return at.Project(c.Project).DeletePlacementGroup(ctx, c.Target, client.DryRun())
	}
	return c
}

// removeVM goes through the recycle bin of the project. Data volumes stay.
func removeVM(w *World, d Document) Change {
	c := changeOf(d)
	p, err := w.project(d)
	if err != nil {
		return c.refuse(err)
	}
	now, there := p.vms[c.Name]
	if !there {
		return c
	}
	return c.removeVM(now)
}

func (c *Change) removeVM(now hcp.VMView) Change {
	c.VM = now.ID
	if now.DeletionProtection {
		return c.refuse(hcp.Errorf(hcp.CodeConflict, "protected", "%s has deletion protection enabled", now.Name).
			WithHint("disable deletion protection first: hcpctl vm update " + now.Name + " --no-protect"))
	}
	c.remove(string(now.ID), "")
	(&onVM{c: c, vm: string(now.ID)}).do("delete", (*client.Project).DeleteVM)
	c.goesToBin = new(bool)
	c.Judge = func(ctx context.Context, at Clients) error {
		accepted, err := at.Project(c.Project).DeleteVM(ctx, c.Target, client.DryRun())
		*c.goesToBin = accepted.Job.Kind == hcp.JobBin
		return err
	}
	return *c
}

// removeVolume takes it off its VM first.
func removeVolume(w *World, d Document) Change {
	c := changeOf(d)
	p, err := w.project(d)
	if err != nil {
		return c.refuse(err)
	}
	vm := p.vms[d.Spec.(*Volume).VM]
	i := slices.IndexFunc(vm.Volumes, func(v hcp.VolumeView) bool { return v.Name == c.Name })
	if i < 0 {
		return c
	}
	c.remove(string(vm.Volumes[i].ID), "all data on the volume is permanently deleted")
	at := &onVM{c: &c, vm: string(vm.ID)}
	first := onVolume(vm.Volumes[i].ID, (*client.Project).DeleteVolume)
	if vm.Volumes[i].State == hcp.VolumeAttached {
		first = onVolume(vm.Volumes[i].ID, (*client.Project).DetachVolume)
		at.do("detach volume", first)
	}
	at.do("delete volume", onVolume(vm.Volumes[i].ID, (*client.Project).DeleteVolume))
	at.tryFirst(first)
	return c
}

// tryFirst makes a call the dry run of the change.
func (o *onVM) tryFirst(send vmCall) {
	project, vm := o.c.Project, o.vm
	o.c.Judge = func(ctx context.Context, at Clients) error {
		_, err := send(at.Project(project), ctx, vm, client.DryRun())
		return err
	}
}

// Prune plans the delete of the VMs that have all these labels and stand in no document.
// A VM also stays if a document refers to it, as that of a Volume does, or if another resource owns it. So does one that
// was restored from a backup, whose labels may only be those of its source. notes names each of those.
func Prune(ctx context.Context, c Clients, project string, labels map[string]string, docs []Document,
) (changes []Change, notes []string, _ error) {
	if len(labels) == 0 {
		return nil, nil, hcp.Errorf(hcp.CodeInvalidRequest, "no_selector", "prune requires at least one label")
	}
	declaredIn := map[string][]string{} // projects, by the name or id of the VM
	for _, d := range docs {
		for _, ref := range d.vms() {
			declaredIn[idIn(ref)] = append(declaredIn[idIn(ref)], d.Meta.Project)
		}
	}
	for v, err := range c.Project(project).AllVMs(ctx, client.ListVMs{Labels: labels}) {
		if err != nil {
			return nil, nil, err
		}
		projects := slices.Concat(declaredIn[v.Name], declaredIn[string(v.ID)])
		if !holdsName(v) || v.Parent != "" || slices.ContainsFunc(projects, func(ref string) bool { return ref == project || mayHold(ctx, c.Project(ref), v) }) {
			continue
		}
		if v.RestoredFrom != "" {
			notes = append(notes, "VM "+v.Name+" in "+project+" matches the selector and is in no manifest, but is kept, because it was "+
				"restored from a backup; to delete it, run hcpctl vm delete "+string(v.ID))
			continue
		}
		one := changeOf(Document{Kind: "VM", Meta: Metadata{Name: v.Name, Project: project}, Spec: &VM{}})
		one.At = ""
		changes = append(changes, one.removeVM(v))
	}
	return changes, notes, nil
}

// vms returns the VMs that the document declares or refers to.
func (d Document) vms() (refs []string) {
	switch spec := d.Spec.(type) {
	case *VM:
		return []string{d.Meta.Name}
	case *Volume:
		return []string{spec.VM}
	case *VolumeAttachment:
		return []string{spec.VM}
	case *Resource:
		for _, r := range spec.references(spec.Fields) {
			if r.kind.Name == vmKind().Name {
				refs = append(refs, r.ref)
			}
		}
	}
	return refs
}

// mayHold is false only if the server says that the VM is not in the project.
func mayHold(ctx context.Context, p *client.Project, v hcp.VMView) bool {
	_, err := p.GetVM(ctx, string(v.ID))
	return !hcp.IsCode(err, hcp.CodeNotFound)
}
