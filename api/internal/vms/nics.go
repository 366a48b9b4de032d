package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
)

func nicRoutes() []Route {
	return []Route{
		{ID: "nics.add", Method: "POST", Path: vmPath + "/nics", Action: auth.VMAddNIC, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor, CLI: "vm nic add",
			Summary: "Add a NIC to a VM", Body: v1.AddNIC{}, Answer: hcp.AcceptedView{}, handle: (*Server).addNIC},
		{ID: "nics.remove", Method: "DELETE", Path: vmPath + "/nics/{nic}", Action: auth.VMRemoveNIC, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor, CLI: "vm nic remove",
			Summary: "Remove a NIC by its subnet, the name of its network, or its MAC address", Answer: hcp.AcceptedView{}, handle: (*Server).removeNIC},
		{ID: "vms.set_security_groups", Method: "PUT", Path: vmPath + "/security-groups", Action: auth.VMSetSecurityGroups, Scope: hcp.ScopeTenant, Async: true,
			Audit: AuditActor, CLI: "vm security-groups set", Summary: "Replace the security groups of a VM, on the condition of an optional If-Match header",
			Body: v1.SetSecurityGroups{}, Answer: hcp.AcceptedView{}, handle: (*Server).setSecurityGroups},
	}
}

func (s *Server) addNIC(c *call) (answer, error) {
	var in v1.AddNIC
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	return s.changeNIC(c, func(a *admission.Attempt, k hcp.Known) (hcp.Answer, error) {
		return s.Admission.AddNIC(c.ctx, a, k, in)
	})
}

func (s *Server) removeNIC(c *call) (answer, error) {
	return s.changeNIC(c, func(a *admission.Attempt, k hcp.Known) (hcp.Answer, error) {
		return s.Admission.RemoveNIC(c.ctx, a, k, c.params["nic"])
	})
}

func (s *Server) changeNIC(c *call, submit func(*admission.Attempt, hcp.Known) (hcp.Answer, error)) (answer, error) {
	k, err := c.theVM()
	if err == nil {
		_, err = s.needs(c, k, hcp.CapNICs)
	}
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := submit(attempt, k)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) setSecurityGroups(c *call) (answer, error) {
	var in v1.SetSecurityGroups
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if in.SecurityGroups == nil {
		return answer{}, badField("/security_groups", "required", "security_groups is required; an empty list removes all groups")
	}
	k, err := c.theVM()
	attempt := c.attempt()
	if header := c.http.Get("If-Match"); err == nil && header != "" && header != "*" {
		attempt.IfGeneration, err = c.ifMatch(k.VM.Generation)
	}
	if err != nil {
		return answer{}, err
	}
	a, err := s.Admission.SetSecurityGroups(c.ctx, attempt, k, in.SecurityGroups)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}
