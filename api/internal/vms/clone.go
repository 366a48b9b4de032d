package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func cloneRoutes() []Route {
	return []Route{
		{ID: "vms.clone", Method: "POST", Path: vmPath + "/clone", Action: auth.VMClone, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor,
			CLI: "vm clone", Summary: "Create a VM from the disks of a stopped VM",
			Body: v1.CloneVM{}, Answer: hcp.AcceptedView{}, handle: (*Server).cloneVM},
		{ID: "vms.rebuild", Method: "POST", Path: vmPath + "/rebuild", Action: auth.VMRebuild, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor,
			CLI: "vm rebuild", Summary: "Replace a VM's boot disk with a new one from an image",
			Body: v1.RebuildVM{}, BodyOptional: true, Answer: hcp.AcceptedView{}, handle: (*Server).rebuildVM},
	}
}

func (s *Server) cloneVM(c *call) (answer, error) {
	if err := c.alsoNeeds("a clone", auth.VMCreate, auth.VMGet); err != nil {
		return answer{}, err
	}
	var in v1.CloneVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	source, err := c.theVM()
	if err == nil {
		_, err = s.needs(c, source, hcp.CapClone)
	}
	if err == nil && len(source.VM.ClonedVolumes()) > 0 {
		_, err = s.needs(c, source, hcp.CapCloneVolumes)
	}
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.CloneVM(c.ctx, attempt, source, in)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) rebuildVM(c *call) (answer, error) {
	var in v1.RebuildVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.RebuildVM(c.ctx, attempt, k, in)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}
