package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

func isoRoutes() []rest.Route {
	return []rest.Route{
		{
			ID:      "vms.insert_iso",
			Method:  "POST",
			Path:    rest.VMPath + "/insert-iso",
			Action:  auth.VMInsertISO,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm iso insert",
			Summary: "Insert an ISO image in a VM's drive",
			Body:    v1.InsertISO{},
			Answer:  hcp.AcceptedView{},
			Handle:  insertISO,
		},
		{
			ID:      "vms.eject_iso",
			Method:  "POST",
			Path:    rest.VMPath + "/eject-iso",
			Action:  auth.VMEjectISO,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm iso eject",
			Summary: "Eject a VM's ISO image",
			Answer:  hcp.AcceptedView{},
			Handle:  ejectISO,
		},
		opsVMJobRoute("ops.vms.eject_iso", "/eject-iso", auth.OpsVMEjectISO, "vm iso eject", "Eject the ISO image of a VM of any project",
			v1.OpsEjectISO{}, opsEjectISO),
	}
}

func insertISO(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.InsertISO
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.TheVM()
	if err == nil {
		_, err = s.Needs(c, k, hcp.CapISO)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.InsertISO(c.Ctx, attempt, k.VM, in)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

func ejectISO(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err == nil {
		_, err = s.Needs(c, k, hcp.CapISO)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.EjectISO(c.Ctx, attempt, k.VM)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

func opsEjectISO(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.OpsEjectISO
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	return ejectISO(s, c)
}
