package manifest

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// remove makes the change a delete when the thing is there.
func (c *Change) remove(there bool, note string, send func(ctx context.Context, at Clients) error) Change {
	if there {
		c.Verb = Delete
		if note != "" {
			c.Fields = append(c.Fields, Field{Name: "data", New: "none", Note: note})
		}
		if send != nil {
			c.call("delete", send)
		}
	}
	return *c
}

func removeOrg(w *World, d Document) Change {
	c := changeOf(d)
	_, there := named(w.ops.orgs, c.Name, orgKey)
	return c.remove(there, "", func(ctx context.Context, at Clients) error { return at.Ops.DeleteOrg(ctx, c.Name) })
}

func removeProject(w *World, d Document) Change {
	c := changeOf(d)
	_, there := named(w.ops.projects, c.Name, projectKey)
	return c.remove(there, "", func(ctx context.Context, at Clients) error { return at.Ops.DeleteProject(ctx, c.Name) })
}

// removeQuota leaves the limits: they go with what they are of.
func removeQuota(_ *World, d Document) Change { return changeOf(d) }

func removeFlavor(w *World, d Document) Change {
	c := changeOf(d)
	_, there := named(w.ops.flavors, c.Name, flavorKey)
	return c.remove(there, "", func(ctx context.Context, at Clients) error { return at.Ops.DeleteFlavor(ctx, c.Name) })
}

func removeZone(w *World, d Document) Change {
	c := changeOf(d)
	_, there := named(w.ops.zones, c.Name, zoneKey)
	return c.remove(there, "", func(ctx context.Context, at Clients) error { return at.Ops.DeleteZone(ctx, c.Name) })
}

func removeNetwork(w *World, d Document) Change {
	c := changeOf(d)
	now, there := w.network(d)
	return c.remove(there, "", func(ctx context.Context, at Clients) error { return at.Ops.DeleteNetwork(ctx, string(now.ID)) })
}

func removeGroup(w *World, d Document) Change {
	c := changeOf(d)
	p, err := w.project(d)
	if err != nil {
		return c.refuse(err)
	}
	now, there := p.groups[c.Name]
	return c.remove(there, "", func(ctx context.Context, at Clients) error {
		return at.Project(c.Project).DeletePlacementGroup(ctx, string(now.ID))
	})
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
	c.remove(true, "", nil)
	(&onVM{c: c, vm: string(now.ID)}).do("delete", (*client.Project).DeleteVM)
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
	c.remove(true, "all data on the volume is permanently deleted", nil)
	at := &onVM{c: &c, vm: string(vm.ID)}
	if vm.Volumes[i].State == hcp.VolumeAttached {
		at.do("detach volume", onVolume(vm.Volumes[i].ID, (*client.Project).DetachVolume))
	}
	at.do("delete volume", onVolume(vm.Volumes[i].ID, (*client.Project).DeleteVolume))
	return c
}

// Prune plans the delete of the VMs that have all these labels and stand in no document.
// A VM also stays if a document refers to it, as that of a Volume does, or if another resource owns it.
func Prune(ctx context.Context, c Clients, project string, labels map[string]string, docs []Document) ([]Change, error) {
	if len(labels) == 0 {
		return nil, hcp.Errorf(hcp.CodeInvalidRequest, "no_selector", "prune requires at least one label")
	}
	declaredIn := map[string][]string{} // projects, by the name or id of the VM
	for _, d := range docs {
		for _, ref := range d.vms() {
			declaredIn[idIn(ref)] = append(declaredIn[idIn(ref)], d.Meta.Project)
		}
	}
	var changes []Change
	for v, err := range c.Project(project).AllVMs(ctx, client.ListVMs{Labels: labels}) {
		if err != nil {
			return nil, err
		}
		projects := slices.Concat(declaredIn[v.Name], declaredIn[string(v.ID)])
		if !holdsName(v) || v.Parent != "" || slices.ContainsFunc(projects, func(ref string) bool { return ref == project || mayHold(ctx, c.Project(ref), v) }) {
			continue
		}
		one := changeOf(Document{Kind: "VM", Meta: Metadata{Name: v.Name, Project: project}, Spec: &VM{}})
		one.At = ""
		changes = append(changes, one.removeVM(v))
	}
	return changes, nil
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
