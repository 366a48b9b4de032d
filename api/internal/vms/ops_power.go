package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
)

// opsPowerRoutes let operators start and stop the VMs of any project.
func opsPowerRoutes() []rest.Route {
	return []rest.Route{
		opsVMJobRoute("ops.vms.start", "/start", auth.OpsVMStart, "vm start", "Start a VM of any project", v1.OpsStartVM{}, opsStartVM),
		opsVMJobRoute("ops.vms.stop", "/stop", auth.OpsVMStop, "vm stop", "Stop a VM of any project", v1.OpsStopVM{}, opsStopVM),
	}
}

// opsVMJobRoute is an operator's request that starts a job on a VM.
func opsVMJobRoute(id, path string, action auth.Action, cli, summary string, body any, h rest.Handler) rest.Route {
	r := rest.OpsRoute(id, "POST", "/vms/{vm}"+path, action, cli, summary, body, hcp.AcceptedView{}, h)
	r.Async, r.Audit, r.Status = true, rest.AuditActor, 0
	return r
}

func opsStartVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.OpsStartVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	return opsPower(s, c, in.Reason, hcp.Command{Verb: hcp.VerbStart})
}

func opsStopVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.OpsStopVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	return opsPower(s, c, in.Reason, hcp.Command{Verb: hcp.VerbStop, Stop: admission.StopOptions(in.StopVM)})
}

func opsPower(s *rest.Server, c *rest.Call, reason string, cmd hcp.Command) (rest.Answer, error) {
	if err := c.Because(&reason); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.AnyVM()
	if err != nil {
		return rest.Answer{}, err
	}
	cmd.Cluster, cmd.VM = k.VM.Cluster, k.VM.ID
	return s.Accept(c, cmd)
}
