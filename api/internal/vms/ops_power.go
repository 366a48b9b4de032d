package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
)

// opsPowerRoutes let operators start and stop the VMs of any project.
func opsPowerRoutes() []Route {
	return []Route{
		opsVMJobRoute("ops.vms.start", "/start", auth.OpsVMStart, "vm start", "Start a VM of any project", v1.OpsStartVM{}, (*Server).opsStartVM),
		opsVMJobRoute("ops.vms.stop", "/stop", auth.OpsVMStop, "vm stop", "Stop a VM of any project", v1.OpsStopVM{}, (*Server).opsStopVM),
	}
}

// opsVMJobRoute is an operator's request that starts a job on a VM.
func opsVMJobRoute(id, path string, action auth.Action, cli, summary string, body any, h func(*Server, *call) (answer, error)) Route {
	r := opsRoute(id, "POST", "/vms/{vm}"+path, action, cli, summary, body, hcp.AcceptedView{}, h)
	r.Async, r.Audit, r.Status = true, AuditActor, 0
	return r
}

func (s *Server) opsStartVM(c *call) (answer, error) {
	var in v1.OpsStartVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	return s.opsPower(c, in.Reason, hcp.Command{Verb: hcp.VerbStart})
}

func (s *Server) opsStopVM(c *call) (answer, error) {
	var in v1.OpsStopVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	return s.opsPower(c, in.Reason, hcp.Command{Verb: hcp.VerbStop, Stop: admission.StopOptions(in.StopVM)})
}

func (s *Server) opsPower(c *call, reason string, cmd hcp.Command) (answer, error) {
	if err := c.because(&reason); err != nil {
		return answer{}, err
	}
	k, err := c.anyVM()
	if err != nil {
		return answer{}, err
	}
	cmd.Cluster, cmd.VM = k.VM.Cluster, k.VM.ID
	return s.accept(c, cmd)
}
