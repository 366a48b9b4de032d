package api

import (
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// capabilityRoutes are the verbs on a VM that not every cluster has.
func capabilityRoutes() []Route {
	route := func(id, method, path string, action auth.Action, cli, summary string, body any, handle func(*Server, *call) (answer, error)) Route {
		return Route{ID: id, Method: method, Path: vmPath + path, Action: action, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor, CLI: cli,
			Summary: summary, Body: body, Answer: hcp.AcceptedView{}, handle: handle}
	}
	revert := route("snapshots.revert", "POST", "/snapshots/{snapshot}/revert", auth.VMRevert, "vm snapshot revert",
		"Revert a VM to a snapshot, discarding its current state", v1.RevertSnapshot{}, (*Server).revertSnapshot)
	revert.BodyOptional = true
	return []Route{
		route("vms.resize", "POST", "/resize", auth.VMResize, "vm resize", "Change a VM's flavor or grow its boot disk", v1.ResizeVM{}, (*Server).resizeVM),
		route("vms.pause", "POST", "/pause", auth.VMPause, "vm pause", "Pause a VM, keeping its state in memory", nil, able(hcp.VerbPause, hcp.CapPause)),
		route("vms.suspend", "POST", "/suspend", auth.VMSuspend, "vm suspend", "Suspend a VM to disk and free its host resources", nil, able(hcp.VerbSuspend, hcp.CapSuspend)),
		route("vms.resume", "POST", "/resume", auth.VMResume, "vm resume", "Resume a paused or suspended VM", nil, able(hcp.VerbResume, hcp.CapPause, hcp.CapSuspend)),
		route("vms.recover", "POST", "/recover", auth.VMRecover, "vm recover", "Recover a VM whose job is stuck past its deadline", nil, verb(hcp.VerbRecover)),
		{ID: "snapshots.list", Method: "GET", Path: vmPath + "/snapshots", Action: auth.VMSnapshots, Scope: hcp.ScopeTenant, CLI: "vm snapshot list",
			Summary: "List the snapshots of a VM, oldest first", Answer: v1.Page[hcp.SnapshotView]{}, handle: (*Server).listSnapshots},
		itemRoute("snapshots.get", vmPath+"/snapshots/{snapshot}", auth.VMSnapshots, "vm snapshot get", "Show a snapshot", hcp.SnapshotView{}, (*Server).getSnapshot),
		route("snapshots.create", "POST", "/snapshots", auth.VMSnapshot, "vm snapshot create", "Create a snapshot of a VM", v1.CreateSnapshot{}, (*Server).createSnapshot),
		revert,
		route("snapshots.delete", "DELETE", "/snapshots/{snapshot}", auth.VMDeleteSnapshot, "vm snapshot delete",
			"Delete a snapshot", nil, (*Server).deleteSnapshot),
	}
}

// able is the handler of a verb without options that needs one of these capabilities.
func able(v hcp.Verb, any ...hcp.Capability) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		k, err := c.theVM()
		if err == nil {
			_, err = s.needs(c, k, any...)
		}
		if err != nil {
			return answer{}, err
		}
		return s.accept(c, hcp.Command{Verb: v, Cluster: k.VM.Cluster, VM: k.VM.ID})
	}
}

// needs refuses a call before there is a job when the VM's cluster has none of the
// capabilities. It refuses only on a picture that it has just taken.
func (s *Server) needs(c *call, k hcp.Known, any ...hcp.Capability) (caps hcp.Capabilities, err error) {
	for _, fresh := range []bool{false, true} {
		pic, err := s.infra.Get(c.ctx, fresh)
		if err != nil {
			return nil, err
		}
		if info := pic.Clusters[k.VM.Cluster].Info; info != nil {
			caps = info.Capabilities
		}
		if slices.ContainsFunc(any, caps.Has) {
			return caps, nil
		}
	}
	e := hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the VM's cluster does not support %s", any[0]).WithDetail("capability", string(any[0]))
	return nil, e.WithHint(hcp.Offer(caps)[any[0]].Reason)
}

func (s *Server) resizeVM(c *call) (answer, error) {
	var in v1.ResizeVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if in.Flavor == "" && in.DiskGiB == 0 {
		return answer{}, badField("/flavor", "required", "a resize requires flavor, disk_gib or both")
	}
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	caps, err := s.needs(c, k, hcp.CapResize)
	if err != nil {
		return answer{}, err
	}
	resize := hcp.ResizeVM{DiskGiB: in.DiskGiB}
	if in.Flavor != "" {
		flavor, err := findIn(c, s.flavors, in.Flavor, "flavor", "/flavor")
		if err != nil {
			return answer{}, err
		}
		if flavor.Retired {
			return answer{}, hcp.Errorf(hcp.CodeConflict, "flavor_retired", "the flavor is retired and cannot be used for a resize").WithHint("choose another flavor")
		}
		if flavor.VCPUs <= 0 || flavor.MemoryMiB <= 0 {
			return answer{}, badField("/flavor", "flavor_too_small", "the flavor has no vCPU or memory")
		}
		pin := flavor.Pin()
		resize.Flavor = &pin
	}
	attempt := c.attempt()
	a, err := s.Admission.ResizeVM(c.ctx, attempt, k, caps, resize)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}
