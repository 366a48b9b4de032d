package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
)

// capabilityRoutes are the verbs on a VM that not every cluster has.
func capabilityRoutes() []rest.Route {
	route := func(id, method, path string, action auth.Action, cli, summary string, body any, handle rest.Handler) rest.Route {
		return rest.Route{
			ID:      id,
			Method:  method,
			Path:    rest.VMPath + path,
			Action:  action,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     cli,
			Summary: summary,
			Body:    body,
			Answer:  hcp.AcceptedView{},
			Handle:  handle,
		}
	}
	revert := route("snapshots.revert", "POST", "/snapshots/{snapshot}/revert", auth.VMRevert, "vm snapshot revert",
		"Revert a VM to a snapshot, discarding its current state", v1.RevertSnapshot{}, revertSnapshot)
	revert.BodyOptional = true
	return []rest.Route{
		route("vms.resize", "POST", "/resize", auth.VMResize, "vm resize", "Change a VM's flavor or grow its boot disk", v1.ResizeVM{},
			admitted((*rest.Call).TheVM, (*admission.Service).ResizeVM)),
		route("vms.pause", "POST", "/pause", auth.VMPause, "vm pause", "Pause a VM, keeping its state in memory", nil, able(hcp.VerbPause, hcp.CapPause)),
		route("vms.suspend", "POST", "/suspend", auth.VMSuspend, "vm suspend", "Suspend a VM to disk and free its host resources", nil, able(hcp.VerbSuspend, hcp.CapSuspend)),
		route("vms.resume", "POST", "/resume", auth.VMResume, "vm resume", "Resume a paused or suspended VM", nil, able(hcp.VerbResume, hcp.CapPause, hcp.CapSuspend)),
		route("vms.recover", "POST", "/recover", auth.VMRecover, "vm recover", "Recover a VM whose job is stuck past its deadline", nil, verb(hcp.VerbRecover)),
		{
			ID:      "snapshots.list",
			Method:  "GET",
			Path:    rest.VMPath + "/snapshots",
			Action:  auth.VMSnapshots,
			Scope:   hcp.ScopeTenant,
			CLI:     "vm snapshot list",
			Summary: "List the snapshots of a VM, oldest first",
			Answer:  v1.Page[hcp.SnapshotView]{},
			Handle:  listSnapshots,
		},
		rest.ItemRoute("snapshots.get", rest.VMPath+"/snapshots/{snapshot}", auth.VMSnapshots, "vm snapshot get", "Show a snapshot",
			hcp.SnapshotView{}, getSnapshot),
		route("snapshots.create", "POST", "/snapshots", auth.VMSnapshot, "vm snapshot create", "Create a snapshot of a VM",
			v1.CreateSnapshot{}, admitted((*rest.Call).TheVM, (*admission.Service).SnapshotVM)),
		revert,
		route("snapshots.delete", "DELETE", "/snapshots/{snapshot}", auth.VMDeleteSnapshot, "vm snapshot delete",
			"Delete a snapshot", nil, deleteSnapshot),
	}
}

// able is the handler of a verb without options that needs one of these capabilities.
func able(v hcp.Verb, any ...hcp.Capability) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		k, err := c.TheVM()
		if err == nil {
			_, err = s.Needs(c, k, any...)
		}
		if err != nil {
			return rest.Answer{}, err
		}
		return s.Accept(c, hcp.Command{Verb: v, Cluster: k.VM.Cluster, VM: k.VM.ID})
	}
}
