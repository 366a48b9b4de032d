package vms

import (
	"github.com/lotuscloud/hcp/api/internal/clusters"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

func (f floatingIPs) opsView(k hcp.Known) v1.OpsVM {
	v := v1.OpsVM{VMView: f.view(k), Org: k.VM.Org, Cluster: k.VM.Cluster, Pool: k.VM.Pool}
	v.ProviderName, v.ProviderRef = k.VM.ProviderName, k.VM.Ref
	v.Host, v.Move = k.CurrentHost(), pendingMove(k.VM)
	v.HA = k.Observed != nil && k.Observed.HAManaged
	if !k.VM.DeletedAt.IsZero() {
		at := k.VM.DeletedAt
		v.DeletedAt = &at
	}
	return v
}

func opsListVMs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	f, filter, err := vmFilter(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	f.Where = clusters.OnHost(f.Where, c.Word("host"))
	rows, err := s.Store.ListVMs(c.Ctx, f)
	if err != nil {
		return rest.Answer{}, err
	}
	public, err := floatingIPsOf(c, rows...)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Paged(c, filter, rows, f.Page.Limit, rest.PositionIn(f.Order), public.opsView)
}

func opsGetVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.AnyVM()
	if err != nil {
		return rest.Answer{}, err
	}
	public, err := floatingIPsOf(c, k)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(public.opsView(k))
}
