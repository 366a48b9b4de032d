package vms

import (
	"github.com/lotuscloud/hcp/api/internal/vmviews"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

// floatingIPs has the floating IPs of VMs, by project. It reads a project once, and only for a VM on a subnet.
type floatingIPs map[hcp.ProjectID]map[hcp.VMID][]string

func (f floatingIPs) read(c *rest.Call, project hcp.ProjectID) (err error) {
	for _, area := range c.Server.Areas {
		if _, isRead := f[project]; !isRead && area.FloatingIPs != nil {
			f[project], err = area.FloatingIPs(c.Ctx, project)
		}
	}
	return err
}

func floatingIPsOf(c *rest.Call, vms ...hcp.Known) (floatingIPs, error) {
	f := floatingIPs{}
	for i := range vms {
		if vm := &vms[i].VM; vmviews.IsOnSubnet(vm) {
			if err := f.read(c, vm.Project); err != nil {
				return nil, err
			}
		}
	}
	return f, nil
}

// view returns the view of a VM with its floating IPs.
func (f floatingIPs) view(k hcp.Known) hcp.VMView {
	view := k.View()
	if vmviews.IsOnSubnet(&k.VM) {
		view.FloatingIPs = f[k.VM.Project][k.VM.ID]
	}
	return view
}
