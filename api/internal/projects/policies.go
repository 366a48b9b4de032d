package api

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/api/wire"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

func policyRoutes() []Route {
	one := "/policies/{policy}"
	return []Route{
		opsRoute("ops.policies.list", "GET", "/policies", auth.PolicyRead, "policy list", "List policies", nil, v1.Page[v1.Policy]{}, (*Server).listPolicies),
		opsRoute("ops.policies.create", "POST", "/policies", auth.PolicyWrite, "policy create", "Create a policy", v1.CreatePolicy{}, v1.Policy{}, (*Server).createPolicy),
		opsRoute("ops.policies.get", "GET", one, auth.PolicyRead, "policy get", "Show a policy", nil, v1.Policy{}, (*Server).getPolicy),
		opsRoute("ops.policies.update", "PATCH", one, auth.PolicyWrite, "policy update", "Update a policy", v1.UpdatePolicy{}, v1.Policy{}, (*Server).updatePolicy),
		opsRoute("ops.policies.report", "GET", one+"/report", auth.PolicyRead, "policy report", "List the requests that a policy denied, or would have denied in dry-run mode", nil,
			v1.Page[v1.PolicyHits]{}, (*Server).reportPolicy),
		opsRoute("ops.policies.delete", "DELETE", one, auth.PolicyWrite, "policy delete", "Delete a policy", nil, nil, (*Server).deletePolicy),
	}
}

// allowKindActions adds the actions that change a resource of a registered kind to those that a policy can name.
func allowKindActions(s *wire.Schemas, routes []Route) {
	for _, body := range []any{v1.CreatePolicy{}, v1.UpdatePolicy{}} {
		action := objectSchema(s, s.Of(body)).Properties["actions"].Items
		for _, r := range routes {
			if r.noun != "" && r.Mutates() {
				action.Enum = append(action.Enum, string(r.Action))
			}
		}
		for _, job := range volumes.Kind().JobKinds() {
			action.Enum = append(action.Enum, string(job))
		}
		action.PrecomputeMessages()
	}
}

func (s *Server) policyView(p hcp.Policy) v1.Policy {
	return v1.Policy{ID: p.ID, LRN: hcp.LRNOf("policy", string(p.ID)), Name: p.Name, Org: p.Org, Project: p.Project, Actions: p.Actions, Deny: p.Deny,
		Message: p.Message, Mode: p.Mode, CreatedAt: p.CreatedAt, UpdatedAt: p.UpdatedAt}
}

func (s *Server) listPolicies(c *call) (answer, error) {
	rows, err := s.policies.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Policy]) v1.Policy { return s.policyView(r.Value) })
}

func (s *Server) getPolicy(c *call) (answer, error) {
	r, err := the(c, s.policies, "policy", "policy")
	if err != nil {
		return answer{}, err
	}
	return ok(s.policyView(r.Value))
}

func (s *Server) createPolicy(c *call) (answer, error) {
	var in v1.CreatePolicy
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	p := hcp.Policy{ID: id[hcp.PolicyID](s, hcp.KindPolicy), Name: name, Actions: in.Actions, Deny: in.Deny, Message: in.Message, Mode: in.Mode, CreatedAt: c.now()}
	if len(p.Actions) == 0 {
		p.Actions = []hcp.Verb{hcp.VerbCreate}
	}
	if p.Mode == "" {
		p.Mode = hcp.PolicyEnforce
	}
	switch {
	case in.Org != "" && in.Project != "":
		return answer{}, badField("/project", "not_both", "set org or project, not both; omit both for a global policy")
	case in.Org != "":
		org, err := findIn(c, s.orgs, in.Org, "org", "/org")
		if err != nil {
			return answer{}, err
		}
		p.Org = org.ID
	case in.Project != "":
		project, err := findIn(c, s.projects, in.Project, "project", "/project")
		if err != nil {
			return answer{}, err
		}
		p.Project = project.ID
	}
	return s.writePolicy(c, p, 0, hcp.EventResourceCreated, http.StatusCreated)
}

func (s *Server) updatePolicy(c *call) (answer, error) {
	var in v1.UpdatePolicy
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	r, err := theFresh(c, s.policies, "policy", "policy")
	if err != nil {
		return answer{}, err
	}
	p := r.Value
	if in.Deny != nil {
		p.Deny = *in.Deny
	}
	if in.Message != nil {
		p.Message = *in.Message
	}
	if in.Mode != nil {
		p.Mode = *in.Mode
	}
	if in.Actions != nil && len(in.Actions) == 0 && c.isMergePatch {
		return answer{}, badField("/actions", "wrong_length", "a policy needs at least one action; set mode to off to disable it")
	}
	if len(in.Actions) > 0 {
		p.Actions = in.Actions
	}
	return s.writePolicy(c, p, r.Version, hcp.EventResourceUpdated, http.StatusOK)
}

func (s *Server) writePolicy(c *call, p hcp.Policy, version int64, event hcp.EventType, status int) (answer, error) {
	if err := s.Admission.CheckPolicy(c.ctx, p); err != nil {
		return answer{}, err
	}
	p.UpdatedAt = c.now()
	rec, err := record(persistence.RecordPolicy, string(p.ID), p.Name, "", version, p)
	if err != nil {
		return answer{}, err
	}
	defer s.policies.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: event, subject: hcp.LRNOf("policy", string(p.ID)), status: status, body: s.policyView(p)})
}

func (s *Server) deletePolicy(c *call) (answer, error) {
	r, err := theFresh(c, s.policies, "policy", "policy")
	if err != nil {
		return answer{}, err
	}
	defer s.policies.Forget()
	return s.drop(c, persistence.RecordPolicy, r.ID, r.Name, r.Version, "policy")
}

// reportPolicy also tells what this node has counted and not written yet.
func (s *Server) reportPolicy(c *call) (answer, error) {
	r, err := the(c, s.policies, "policy", "policy")
	if err != nil {
		return answer{}, err
	}
	if err := s.Admission.CommitWithHits(c.ctx, persistence.Commit{}); err != nil {
		return answer{}, err
	}
	found, err := s.Store.PolicyHits(c.ctx, r.Value.ID)
	if err != nil {
		return answer{}, err
	}
	return all(found, func(h hcp.PolicyHits) v1.PolicyHits {
		out := v1.PolicyHits{PolicyHits: h}
		if p, err := s.projects.Find(c.ctx, string(h.Project)); err == nil {
			out.ProjectName = p.Value.Name
		}
		return out
	})
}
