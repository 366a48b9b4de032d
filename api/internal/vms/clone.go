package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

func cloneRoutes() []rest.Route {
	return []rest.Route{
		{
			ID:      "vms.clone",
			Method:  "POST",
			Path:    rest.VMPath + "/clone",
			Action:  auth.VMClone,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm clone",
			Summary: "Create a VM from the disks of a stopped VM",
			Body:    v1.CloneVM{},
			Answer:  hcp.AcceptedView{},
			Handle:  cloneVM,
		},
		{
			ID:           "vms.rebuild",
			Method:       "POST",
			Path:         rest.VMPath + "/rebuild",
			Action:       auth.VMRebuild,
			Scope:        hcp.ScopeTenant,
			Async:        true,
			Audit:        rest.AuditActor,
			CLI:          "vm rebuild",
			Summary:      "Replace a VM's boot disk with a new one from an image",
			Body:         v1.RebuildVM{},
			BodyOptional: true,
			Answer:       hcp.AcceptedView{},
			Handle:       rebuildVM,
		},
	}
}

func cloneVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	if err := c.AlsoNeeds("a clone", auth.VMCreate, auth.VMGet); err != nil {
		return rest.Answer{}, err
	}
	var in v1.CloneVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	source, err := c.TheVM()
	if err == nil {
		_, err = s.Needs(c, source, hcp.CapClone)
	}
	if err == nil && len(source.VM.ClonedVolumes()) > 0 {
		_, err = s.Needs(c, source, hcp.CapCloneVolumes)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.CloneVM(c.Ctx, attempt, source, in)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

func rebuildVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.RebuildVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.RebuildVM(c.Ctx, attempt, k, in)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}
