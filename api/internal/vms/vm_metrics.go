package vms

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func vmMetricsRoutes() []rest.Route {
	const reference = "Name, ID or LRN"
	filters := append(rest.SearchParams(persistence.NewestFirst, persistence.OldestFirst, persistence.ByName, persistence.ByNameDown),
		rest.Param{Name: "name", Type: "string", Doc: "Exact name"}, rest.Param{Name: "state", Type: "string", Enum: rest.Words(hcp.States())},
		rest.Param{Name: "zone", Type: "string", Doc: reference}, rest.LabelParam(),
		rest.Param{Name: "history", Type: "boolean", Doc: "Include each VM's recent samples"})
	opsFilters := slices.Concat(filters, []rest.Param{{Name: "project", Type: "string", Doc: reference},
		{Name: "org", Type: "string", Doc: reference}, {Name: "cluster", Type: "string", Doc: reference}})
	page, one := v1.Page[v1.VMMetrics]{}, v1.VMMetrics{}
	return []rest.Route{
		{
			ID:      "vm_metrics.list",
			Method:  "GET",
			Path:    rest.TenantPath + "/vm-metrics",
			Action:  auth.VMMetrics,
			Scope:   hcp.ScopeTenant,
			CLI:     "top",
			Summary: "List the CPU, memory, disk and network usage of VMs",
			Query:   rest.PageParams(filters...),
			Answer:  page,
			Handle:  listVMMetrics,
		},
		{
			ID:      "vms.metrics",
			Method:  "GET",
			Path:    rest.VMPath + "/metrics",
			Action:  auth.VMMetrics,
			Scope:   hcp.ScopeTenant,
			CLI:     "vm metrics",
			Summary: "Show a VM's recent CPU, memory, disk and network usage",
			Answer:  one,
			Handle:  getVMMetrics,
		},
		{
			ID:      rest.ScrapeRoute,
			Method:  "GET",
			Path:    rest.TenantPath + "/metrics",
			Action:  auth.VMMetrics,
			Scope:   hcp.ScopeTenant,
			CLI:     "query",
			Summary: "Get the metrics of the project's VMs in the Prometheus text format",
			Status:  http.StatusOK,
			Handle:  scrapeVMMetrics,
		},
		{
			ID:      "ops.vm_metrics.list",
			Method:  "GET",
			Path:    rest.OpsPath + "/vm-metrics",
			Action:  auth.OpsVMRead,
			Scope:   hcp.ScopeOps,
			CLI:     "top",
			Summary: "List the usage of the VMs of all projects",
			Query:   rest.PageParams(opsFilters...),
			Answer:  page,
			Handle:  listVMMetrics,
		},
		{
			ID:      "ops.vms.metrics",
			Method:  "GET",
			Path:    rest.OpsPath + "/vms/{vm}/metrics",
			Action:  auth.OpsVMRead,
			Scope:   hcp.ScopeOps,
			CLI:     "vm metrics",
			Summary: "Show a VM's recent usage by ID or LRN",
			Answer:  one,
			Handle:  getVMMetrics,
		},
	}
}

func listVMMetrics(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	f, filter, err := vmFilter(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	rows, err := s.Store.ListVMs(c.Ctx, f)
	if err != nil {
		return rest.Answer{}, err
	}
	vms, byID := make([]*vmmetrics.VM, len(rows)), make(map[hcp.VMID]*vmmetrics.VM, len(rows))
	for i, k := range rows {
		vms[i] = vmmetrics.NewVM(k)
		byID[k.VM.ID] = vms[i]
	}
	s.VMMetrics.Fill(c.Ctx, vms, c.Query.Get("history") == "true")
	return rest.Paged(c, filter, rows, f.Page.Limit, rest.PositionIn(f.Order),
		func(k hcp.Known) v1.VMMetrics { return byID[k.VM.ID].VMMetrics })
}

func getVMMetrics(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	vm := vmmetrics.NewVM(k)
	s.VMMetrics.Fill(c.Ctx, []*vmmetrics.VM{vm}, true)
	return rest.OK(vm.VMMetrics)
}

func scrapeVMMetrics(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var vms []*vmmetrics.VM
	for f := (persistence.VMFilter{Project: c.Project.ID, Page: persistence.Page{Limit: rest.MaxPageSize}}); ; {
		rows, err := s.Store.ListVMs(c.Ctx, f)
		if err != nil {
			return rest.Answer{}, err
		}
		for _, k := range rows {
			vms = append(vms, vmmetrics.NewVM(k))
		}
		if len(rows) < f.Page.Limit {
			break
		}
		f.Page.After = new(rest.PositionIn(f.Order)(rows[len(rows)-1]))
	}
	s.VMMetrics.Fill(c.Ctx, vms, false)
	var text bytes.Buffer
	if err := vmmetrics.WritePrometheus(&text, vms); err != nil {
		return rest.Answer{}, err
	}
	return rest.Answer{Status: http.StatusOK, Stream: func() error {
		c.HTTP.Response().Header.SetContentType(vmmetrics.ContentType)
		return c.HTTP.Send(text.Bytes())
	}}, nil
}

// MetricsTrouble warns of reachable clusters whose metrics cannot be collected.
func MetricsTrouble(s *rest.Server, ctx context.Context, clusters []v1.ClusterStatus) (list []v1.Attention) {
	ids := make([]hcp.ClusterID, len(clusters))
	for i, c := range clusters {
		ids[i] = c.ID
	}
	for i, f := range s.VMMetrics.Failures(ctx, ids) {
		if f != nil {
			list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "vm_metrics_failing", Subject: clusters[i].Name, Since: &f.Since,
				Message: fmt.Sprintf("HCP cannot collect the VM metrics of cluster %s: %s", clusters[i].Name, f.Message),
				Hint:    cmp.Or(f.Hint, `check the privileges of the provider account, and search the hcpd log for "failed to collect VM metrics"`)})
		}
	}
	return list
}
