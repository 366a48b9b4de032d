package volumes

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Released returns the resource that a VM's own volume becomes when it is first attached to another VM. It keeps its
// ID, its owner and its place on the hypervisor.
func (f Found) Released(name string, to hcp.VM) resource.Resource {
	vm, v := f.VM.VM, f.entry()
	return existing(
		resource.Meta{ID: string(v.ID), Name: name, Org: vm.Org, Project: vm.Project, Owner: vm.Owner, CreatedAt: v.CreatedAt},
		Disk{StoredVolume: vm.Stored(v), MigratedTo: v.MigratedTo, Key: v.Key,
			Cluster: vm.Cluster, Zone: to.Zone, ZoneName: to.ZoneName, Class: v.Class, SizeGiB: v.SizeGiB})
}
