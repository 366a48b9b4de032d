package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func isoRoutes() []Route {
	return []Route{
		{ID: "vms.insert_iso", Method: "POST", Path: vmPath + "/insert-iso", Action: auth.VMInsertISO, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor,
			CLI: "vm iso insert", Summary: "Insert an ISO image in a VM's drive", Body: v1.InsertISO{}, Answer: hcp.AcceptedView{}, handle: (*Server).insertISO},
		{ID: "vms.eject_iso", Method: "POST", Path: vmPath + "/eject-iso", Action: auth.VMEjectISO, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor,
			CLI: "vm iso eject", Summary: "Eject a VM's ISO image", Answer: hcp.AcceptedView{}, handle: (*Server).ejectISO},
		opsVMJobRoute("ops.vms.eject_iso", "/eject-iso", auth.OpsVMEjectISO, "vm iso eject", "Eject the ISO image of a VM of any project",
			v1.OpsEjectISO{}, (*Server).opsEjectISO),
	}
}

func (s *Server) insertISO(c *call) (answer, error) {
	var in v1.InsertISO
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	k, err := c.theVM()
	if err == nil {
		_, err = s.needs(c, k, hcp.CapISO)
	}
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.InsertISO(c.ctx, attempt, k.VM, in)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) ejectISO(c *call) (answer, error) {
	k, err := c.theVM()
	if err == nil {
		_, err = s.needs(c, k, hcp.CapISO)
	}
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.EjectISO(c.ctx, attempt, k.VM)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) opsEjectISO(c *call) (answer, error) {
	var in v1.OpsEjectISO
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	return s.ejectISO(c)
}
