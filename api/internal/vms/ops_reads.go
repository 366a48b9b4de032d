package vms

import (
	"github.com/lotuscloud/hcp/api/internal/clusters"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

func (o owners) opsView(c *rest.Call, vm shownVM) (_ v1.OpsVM, err error) {
	k := vm.Known
	v := v1.OpsVM{VMView: vm.view, Org: k.VM.Org, Cluster: k.VM.Cluster, Pool: k.VM.Pool}
	v.ProviderName, v.ProviderRef = k.VM.ProviderName, k.VM.Ref
	v.Host, v.Move = k.CurrentHost(), pendingMove(k.VM)
	v.HA = k.Observed != nil && k.Observed.HAManaged
	if !k.VM.DeletedAt.IsZero() {
		at := k.VM.DeletedAt
		v.DeletedAt = &at
	}
	v.Service, err = o.serviceOf(c, k.VM)
	return v, err
}

func opsListVMs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	f, filter, err := vmFilter(s, c, rest.HealthFields("health")...)
	if err != nil {
		return rest.Answer{}, err
	}
	health, err := splitHealth(&f)
	if err != nil {
		return rest.Answer{}, err
	}
	f.Where = clusters.OnHost(f.Where, c.Word("host"))
	rows, err := listShown(c, f, health)
	views, services := map[hcp.VMID]v1.OpsVM{}, owners{}
	for i := 0; err == nil && i < len(rows); i++ {
		views[rows[i].VM.ID], err = services.opsView(c, rows[i])
	}
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Paged(c, filter, rows, f.Page.Limit, positionOfShown(f.Order), func(vm shownVM) v1.OpsVM { return views[vm.VM.ID] })
}

func opsGetVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.AnyVM()
	if err != nil {
		return rest.Answer{}, err
	}
	vm, err := showOne(c, k)
	if err != nil {
		return rest.Answer{}, err
	}
	view, err := owners{}.opsView(c, vm)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(view)
}
