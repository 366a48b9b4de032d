package api

import (
	"net/http"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// quotaSubject reads {scope}/{id}: an org or project by name, id or LRN, or a
// user as project/subject.
func (s *Server) quotaSubject(c *call) (hcp.QuotaSubject, error) {
	scope, value := hcp.QuotaScope(c.params["scope"]), c.params["id"]
	switch scope {
	case hcp.QuotaOrg:
		org, err := findIn(c, s.orgs, value, "org", "{id}")
		return hcp.QuotaSubject{Scope: scope, ID: string(org.ID)}, err
	case hcp.QuotaProject:
		p, err := findIn(c, s.projects, value, "project", "{id}")
		return hcp.QuotaSubject{Scope: scope, ID: string(p.ID)}, err
	case hcp.QuotaUser:
		project, user, found := strings.Cut(value, "/")
		if hcp.LooksLikeLRN(project) { // an LRN contains one slash itself
			var id string
			id, user, found = strings.Cut(user, "/")
			project += "/" + id
		}
		if !found || user == "" {
			return hcp.QuotaSubject{}, badPath("id", "a user must be given as project/subject, percent-encoded")
		}
		p, err := findIn(c, s.projects, project, "project", "{id}")
		return hcp.QuotaSubject{Scope: scope, ID: string(p.ID) + "/" + user}, err
	}
	return hcp.QuotaSubject{}, badPath("scope", "it must be org, project or user")
}

func (s *Server) readQuota(c *call, subject hcp.QuotaSubject) (v1.QuotaSubject, error) {
	uses, err := s.Store.Quota(c.ctx, []hcp.QuotaSubject{subject})
	if err != nil {
		return v1.QuotaSubject{}, err
	}
	for _, u := range uses {
		if u.Subject == subject {
			return s.quotaView(u), nil
		}
	}
	return v1.QuotaSubject{}, hcp.NotFound("quota")
}

func (s *Server) opsGetQuota(c *call) (answer, error) {
	subject, err := s.quotaSubject(c)
	if err != nil {
		return answer{}, err
	}
	view, err := s.readQuota(c, subject)
	if err != nil {
		return answer{}, err
	}
	return ok(view)
}

func (s *Server) setQuota(c *call) (answer, error) {
	var in v1.SetQuota
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	subject, err := s.quotaSubject(c)
	if err != nil {
		return answer{}, err
	}
	if len(in.Limits) == 0 {
		return answer{}, badField("/limits", "required", "at least one limit is required")
	}
	if _, limitsGPUs := in.Limits[hcp.ResourceGPUs]; limitsGPUs {
		if err := s.Admission.RequireGPUFormat(c.ctx); err != nil {
			return answer{}, err
		}
	}
	view, err := s.readQuota(c, subject)
	if err != nil {
		return answer{}, err
	}
	var limits []persistence.LimitChange
	for r, l := range in.Limits {
		if !slices.Contains(s.quotaResources(), r) {
			return answer{}, badField("/limits", "unknown_field", "unknown quota resource; valid resources are "+strings.Join(words(s.quotaResources()), ", "))
		}
		limits = append(limits, persistence.LimitChange{Subject: subject, Resource: r, Limit: l})
		for i := range view.Lines {
			if view.Lines[i].Resource == r {
				view.Lines[i].Limit = l
			}
		}
	}
	lrn := c.path
	if subject.Scope != hcp.QuotaUser {
		lrn = hcp.LRNOf(string(subject.Scope), subject.ID)
	}
	return s.commit(c, change{limits: limits, subject: lrn, status: http.StatusOK, body: view})
}
