package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/internal/jobs"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *handlers) vmRoutes() []rest.Route {
	tenant := hcp.ScopeTenant
	filters := append(rest.SearchParams(persistence.NewestFirst, persistence.OldestFirst, persistence.ByName, persistence.ByNameDown),
		[]rest.Param{{Name: "name", Type: "string", Doc: "Exact name"}, {Name: "state", Type: "string", Enum: rest.Words(hcp.States())},
			{Name: "lifecycle", Type: "string", Enum: rest.Words(hcp.Lifecycles())}, {Name: "zone", Type: "string", Doc: "Name, ID or LRN"},
			rest.LabelParam(), {Name: "deleted", Type: "boolean", Doc: "Include deleted VMs"}}...)
	accepted := hcp.AcceptedView{}
	return []rest.Route{
		{
			ID:          "vms.create",
			Method:      "POST",
			Path:        rest.TenantPath + "/vms",
			Action:      auth.VMCreate,
			Scope:       tenant,
			Async:       true,
			Audit:       rest.AuditActor,
			CLI:         "vm create",
			Summary:     "Create a VM",
			KeyRequired: true,
			Body:        v1.CreateVM{},
			Answer:      accepted,
			Handle:      createVM,
		},
		{
			ID:          "vms.list",
			Method:      "GET",
			Path:        rest.TenantPath + "/vms",
			Action:      auth.VMList,
			Scope:       tenant,
			CLI:         "vm list",
			Conditional: true,
			Summary:     "List VMs, newest first",
			Query:       rest.PageParams(filters...),
			Answer:      v1.Page[hcp.VMView]{},
			Handle:      rest.Bound(s.listVMs),
		},
		{
			ID:          "vms.get",
			Method:      "GET",
			Path:        rest.VMPath,
			Action:      auth.VMGet,
			Scope:       tenant,
			CLI:         "vm get",
			Conditional: true,
			Summary:     "Show a VM",
			Answer:      hcp.VMView{},
			Handle:      getVM,
		},
		{
			ID:          "vms.update",
			Method:      "PATCH",
			Path:        rest.VMPath,
			Action:      auth.VMUpdate,
			Scope:       tenant,
			Audit:       rest.AuditActor,
			CLI:         "vm update",
			Conditional: true,
			Summary:     "Update a VM's name, labels, description, deletion protection or expiry",
			Body:        v1.UpdateVM{},
			Answer:      hcp.VMView{},
			Handle:      updateVM,
		},
		{
			ID:      "vms.delete",
			Method:  "DELETE",
			Path:    rest.VMPath,
			Action:  auth.VMDelete,
			Scope:   tenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm delete",
			Summary: "Delete a VM, or move it to the recycle bin if the project has one",
			Answer:  accepted,
			Handle:  deleteVM,
			Query: []rest.Param{{Name: "now", Type: "boolean", Doc: "Delete permanently and immediately, even if the VM is in the recycle bin"},
				{
					Name: "volumes",
					Type: "string",
					Enum: []string{"keep", "delete"},
					Doc:  "Whether to keep or delete the VM's data volumes. Defaults to keep",
				}},
		},
		{
			ID:           "vms.restore",
			Method:       "POST",
			Path:         rest.VMPath + "/restore",
			Action:       auth.VMRestore,
			Scope:        tenant,
			Audit:        rest.AuditActor,
			CLI:          "vm restore",
			Summary:      "Restore a VM from the recycle bin; it remains stopped",
			Body:         v1.RestoreVM{},
			BodyOptional: true,
			Answer:       hcp.VMView{},
			Handle:       restoreVM,
		},
		{
			ID:      "vms.start",
			Method:  "POST",
			Path:    rest.VMPath + "/start",
			Action:  auth.VMStart,
			Scope:   tenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm start",
			Summary: "Start a VM",
			Answer:  accepted,
			Handle:  verb(hcp.VerbStart),
		},
		{
			ID:           "vms.stop",
			Method:       "POST",
			Path:         rest.VMPath + "/stop",
			Action:       auth.VMStop,
			Scope:        tenant,
			Async:        true,
			Audit:        rest.AuditActor,
			CLI:          "vm stop",
			Summary:      "Stop a VM, gracefully or by force",
			Body:         v1.StopVM{},
			BodyOptional: true,
			Answer:       accepted,
			Handle:       stopVM,
		},
		{
			ID:      "vms.reboot",
			Method:  "POST",
			Path:    rest.VMPath + "/reboot",
			Action:  auth.VMReboot,
			Scope:   tenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm reboot",
			Summary: "Reboot a VM",
			Answer:  accepted,
			Handle:  verb(hcp.VerbReboot),
		},
		{
			ID:      "vms.refresh",
			Method:  "POST",
			Path:    rest.VMPath + "/refresh",
			Action:  auth.VMRefresh,
			Scope:   tenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm refresh",
			Summary: "Refresh a VM's state from the hypervisor",
			Answer:  accepted,
			Handle:  verb(hcp.VerbRefresh),
		},
		{
			ID:      "vms.explain",
			Method:  "GET",
			Path:    rest.VMPath + "/explain",
			Action:  auth.VMExplain,
			Scope:   tenant,
			CLI:     "vm explain",
			Summary: "Explain a VM's current state",
			Answer:  hcp.Explanation{},
			Handle:  jobs.ExplainVM,
		},
		{
			ID:      "vms.history",
			Method:  "GET",
			Path:    rest.VMPath + "/history",
			Action:  auth.VMHistory,
			Scope:   tenant,
			CLI:     "vm history",
			Summary: "List a VM's events, newest first",
			Query:   rest.PageParams(),
			Answer:  v1.Page[v1.Event]{},
			Handle:  vmHistory,
		},
	}
}

func (s *handlers) opsVMRoutes() []rest.Route {
	project := rest.Param{Name: "project", Type: "string", Doc: "Name, ID or LRN"}
	cluster := rest.Param{Name: "cluster", Type: "string", Doc: "Name, ID or LRN"}
	vms := rest.OpsRoute("ops.vms.list", "GET", "/vms", auth.OpsVMRead, "vm list", "List the VMs of all projects", nil,
		v1.Page[v1.OpsVM]{}, opsListVMs)
	vms.Query = append(s.vmRoutes()[1].Query, project, rest.Param{Name: "org", Type: "string", Doc: "Name, ID or LRN"}, cluster,
		rest.Param{Name: "host", Type: "string", Doc: "Name of the host that has the VM now"})
	vms.Conditional = true
	return []rest.Route{
		vms,
		rest.OpsRoute("ops.vms.get", "GET", "/vms/{vm}", auth.OpsVMRead, "vm get", "Show a VM by ID or LRN", nil, v1.OpsVM{}, opsGetVM),
		rest.OpsRoute("ops.vms.explain", "GET", "/vms/{vm}/explain", auth.OpsVMRead, "vm explain",
			"Explain a VM's current state, including provider errors", nil, hcp.Explanation{}, jobs.ExplainVM),
	}
}
