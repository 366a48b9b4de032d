package api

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
	"github.com/lotuscloud/hcp/persistence"
)

// scrapeRoute is the only route that responds in the Prometheus text format.
const scrapeRoute = "vm_metrics.scrape"

func vmMetricsRoutes() []Route {
	const reference = "Name, ID or LRN"
	filters := append(searchParams(persistence.NewestFirst, persistence.OldestFirst, persistence.ByName, persistence.ByNameDown),
		Param{Name: "name", Type: "string", Doc: "Exact name"}, Param{Name: "state", Type: "string", Enum: words(hcp.States())},
		Param{Name: "zone", Type: "string", Doc: reference}, labelParam(),
		Param{Name: "history", Type: "boolean", Doc: "Include each VM's recent samples"})
	opsFilters := slices.Concat(filters, []Param{{Name: "project", Type: "string", Doc: reference},
		{Name: "org", Type: "string", Doc: reference}, {Name: "cluster", Type: "string", Doc: reference}})
	page, one := v1.Page[v1.VMMetrics]{}, v1.VMMetrics{}
	return []Route{
		{ID: "vm_metrics.list", Method: "GET", Path: tenantPath + "/vm-metrics", Action: auth.VMMetrics, Scope: hcp.ScopeTenant, CLI: "top",
			Summary: "List the CPU, memory, disk and network usage of VMs", Query: pageParams(filters...), Answer: page, handle: (*Server).listVMMetrics},
		{ID: "vms.metrics", Method: "GET", Path: vmPath + "/metrics", Action: auth.VMMetrics, Scope: hcp.ScopeTenant, CLI: "vm metrics",
			Summary: "Show a VM's recent CPU, memory, disk and network usage", Answer: one, handle: (*Server).getVMMetrics},
		{ID: scrapeRoute, Method: "GET", Path: tenantPath + "/metrics", Action: auth.VMMetrics, Scope: hcp.ScopeTenant, CLI: "query",
			Summary: "Get the metrics of the project's VMs in the Prometheus text format", Status: http.StatusOK, handle: (*Server).scrapeVMMetrics},
		{ID: "ops.vm_metrics.list", Method: "GET", Path: opsPath + "/vm-metrics", Action: auth.OpsVMRead, Scope: hcp.ScopeOps, CLI: "top",
			Summary: "List the usage of the VMs of all projects", Query: pageParams(opsFilters...), Answer: page, handle: (*Server).listVMMetrics},
		{ID: "ops.vms.metrics", Method: "GET", Path: opsPath + "/vms/{vm}/metrics", Action: auth.OpsVMRead, Scope: hcp.ScopeOps, CLI: "vm metrics",
			Summary: "Show a VM's recent usage by ID or LRN", Answer: one, handle: (*Server).getVMMetrics},
	}
}

func (s *Server) listVMMetrics(c *call) (answer, error) {
	f, filter, err := s.vmFilter(c)
	if err != nil {
		return answer{}, err
	}
	rows, err := s.Store.ListVMs(c.ctx, f)
	if err != nil {
		return answer{}, err
	}
	vms, byID := make([]*vmmetrics.VM, len(rows)), make(map[hcp.VMID]*vmmetrics.VM, len(rows))
	for i, k := range rows {
		vms[i] = vmmetrics.NewVM(k)
		byID[k.VM.ID] = vms[i]
	}
	s.VMMetrics.Fill(c.ctx, vms, c.query.Get("history") == "true")
	return paged(c, filter, rows, f.Page.Limit, positionIn(f.Order), func(k hcp.Known) v1.VMMetrics { return byID[k.VM.ID].VMMetrics })
}

func (s *Server) getVMMetrics(c *call) (answer, error) {
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	vm := vmmetrics.NewVM(k)
	s.VMMetrics.Fill(c.ctx, []*vmmetrics.VM{vm}, true)
	return ok(vm.VMMetrics)
}

func (s *Server) scrapeVMMetrics(c *call) (answer, error) {
	var vms []*vmmetrics.VM
	for f := (persistence.VMFilter{Project: c.project.ID, Page: persistence.Page{Limit: maxPageSize}}); ; {
		rows, err := s.Store.ListVMs(c.ctx, f)
		if err != nil {
			return answer{}, err
		}
		for _, k := range rows {
			vms = append(vms, vmmetrics.NewVM(k))
		}
		if len(rows) < f.Page.Limit {
			break
		}
		f.Page.After = new(positionIn(f.Order)(rows[len(rows)-1]))
	}
	s.VMMetrics.Fill(c.ctx, vms, false)
	var text bytes.Buffer
	if err := vmmetrics.WritePrometheus(&text, vms); err != nil {
		return answer{}, err
	}
	return answer{status: http.StatusOK, stream: func() error {
		c.http.Response().Header.SetContentType(vmmetrics.ContentType)
		return c.http.Send(text.Bytes())
	}}, nil
}

// vmMetricsTrouble warns of reachable clusters whose metrics cannot be collected.
func (s *Server) vmMetricsTrouble(ctx context.Context, clusters []v1.ClusterStatus) (list []v1.Attention) {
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
