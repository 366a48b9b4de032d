package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
)

func nicRoutes() []rest.Route {
	return []rest.Route{
		{
			ID:      "nics.add",
			Method:  "POST",
			Path:    rest.VMPath + "/nics",
			Action:  auth.VMAddNIC,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm nic add",
			Summary: "Add a NIC to a VM",
			Body:    v1.AddNIC{},
			Answer:  hcp.AcceptedView{},
			Handle:  addNIC,
		},
		{
			ID:      "nics.remove",
			Method:  "DELETE",
			Path:    rest.VMPath + "/nics/{nic}",
			Action:  auth.VMRemoveNIC,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm nic remove",
			Summary: "Remove a NIC by its subnet, the name of its network, or its MAC address",
			Answer:  hcp.AcceptedView{},
			Handle:  removeNIC,
		},
		{
			ID:      "vms.set_security_groups",
			Method:  "PUT",
			Path:    rest.VMPath + "/security-groups",
			Action:  auth.VMSetSecurityGroups,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm security-groups set",
			Summary: "Replace the security groups of a VM, on the condition of an optional If-Match header",
			Body:    v1.SetSecurityGroups{},
			Answer:  hcp.AcceptedView{},
			Handle:  setSecurityGroups,
		},
	}
}

func addNIC(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.AddNIC
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	return changeNIC(s, c, func(a *admission.Attempt, k hcp.Known) (hcp.Answer, error) {
		return s.Admission.AddNIC(c.Ctx, a, k, in)
	})
}

func removeNIC(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return changeNIC(s, c, func(a *admission.Attempt, k hcp.Known) (hcp.Answer, error) {
		return s.Admission.RemoveNIC(c.Ctx, a, k, c.Params["nic"])
	})
}

func changeNIC(s *rest.Server, c *rest.Call, submit func(*admission.Attempt, hcp.Known) (hcp.Answer, error)) (rest.Answer, error) {
	k, err := c.TheVM()
	if err == nil {
		_, err = s.Needs(c, k, hcp.CapNICs)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := submit(attempt, k)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

func setSecurityGroups(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.SetSecurityGroups
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if in.SecurityGroups == nil {
		return rest.Answer{}, rest.BadField("/security_groups", "required", "security_groups is required; an empty list removes all groups")
	}
	k, err := c.TheVM()
	attempt := c.Attempt()
	if header := c.HTTP.Get("If-Match"); err == nil && header != "" && header != "*" {
		attempt.IfGeneration, err = c.IfMatch(k.VM.Generation)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	a, err := s.Admission.SetSecurityGroups(c.Ctx, attempt, k, in.SecurityGroups)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}
