package projects

import (
	"net/http"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// quotaSubject reads {scope}/{id}: an org or project by name, id or LRN, or a
// user as project/subject.
func quotaSubject(s *rest.Server, c *rest.Call) (hcp.QuotaSubject, error) {
	scope, value := hcp.QuotaScope(c.Params["scope"]), c.Params["id"]
	switch scope {
	case hcp.QuotaOrg:
		org, err := rest.FindIn(c, s.Catalog.Orgs, value, "org", "{id}")
		return hcp.QuotaSubject{Scope: scope, ID: string(org.ID)}, err
	case hcp.QuotaProject:
		p, err := rest.FindTenant(c, value, "{id}")
		return hcp.QuotaSubject{Scope: scope, ID: string(p.ID)}, err
	case hcp.QuotaUser:
		project, user, found := strings.Cut(value, "/")
		if hcp.LooksLikeLRN(project) { // an LRN contains one slash itself
			var id string
			id, user, found = strings.Cut(user, "/")
			project += "/" + id
		}
		if !found || user == "" {
			return hcp.QuotaSubject{}, rest.BadPath("id", "a user must be given as project/subject, percent-encoded")
		}
		p, err := rest.FindTenant(c, project, "{id}")
		return hcp.QuotaSubject{Scope: scope, ID: string(p.ID) + "/" + user}, err
	}
	return hcp.QuotaSubject{}, rest.BadPath("scope", "it must be org, project or user")
}

func readQuota(s *rest.Server, c *rest.Call, subject hcp.QuotaSubject) (v1.QuotaSubject, error) {
	uses, err := s.Store.Quota(c.Ctx, []hcp.QuotaSubject{subject})
	if err != nil {
		return v1.QuotaSubject{}, err
	}
	for _, u := range uses {
		if u.Subject == subject {
			return quotaView(s, u), nil
		}
	}
	return v1.QuotaSubject{}, hcp.NotFound("quota")
}

func opsGetQuota(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	subject, err := quotaSubject(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	view, err := readQuota(s, c, subject)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(view)
}

func setQuota(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.SetQuota
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	subject, err := quotaSubject(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	if len(in.Limits) == 0 {
		return rest.Answer{}, rest.BadField("/limits", "required", "at least one limit is required")
	}
	if _, limitsGPUs := in.Limits[hcp.ResourceGPUs]; limitsGPUs {
		if err := s.Admission.RequireGPUFormat(c.Ctx); err != nil {
			return rest.Answer{}, err
		}
	}
	view, err := readQuota(s, c, subject)
	if err != nil {
		return rest.Answer{}, err
	}
	var limits []persistence.LimitChange
	for r, l := range in.Limits {
		if !slices.Contains(quotaResources(s), r) {
			return rest.Answer{}, rest.BadField("/limits", "unknown_field",
				"unknown quota resource; valid resources are "+strings.Join(rest.Words(quotaResources(s)), ", "))
		}
		limits = append(limits, persistence.LimitChange{Subject: subject, Resource: r, Limit: l})
		for i := range view.Lines {
			if view.Lines[i].Resource == r {
				view.Lines[i].Limit = l
			}
		}
	}
	lrn := c.Path
	if subject.Scope != hcp.QuotaUser {
		lrn = hcp.LRNOf(string(subject.Scope), subject.ID)
	}
	return s.Commit(c, rest.Change{Limits: limits, Subject: lrn, Status: http.StatusOK, Body: view})
}

func quota(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	uses, err := s.Store.Quota(c.Ctx, hcp.SubjectsOf(c.Project.Org, c.Project.ID, c.Identity.Subject))
	if err != nil {
		return rest.Answer{}, err
	}
	out := v1.Quota{Subjects: make([]v1.QuotaSubject, 0, len(uses))}
	for _, u := range uses {
		out.Subjects = append(out.Subjects, quotaView(s, u))
	}
	return rest.OK(out)
}

func verifyQuota(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	drifts, err := s.Store.VerifyQuota(c.Ctx, c.Project.ID)
	if err != nil {
		return rest.Answer{}, err
	}
	out := v1.QuotaVerify{Drift: len(drifts), Differences: make([]v1.QuotaDifference, 0, len(drifts))}
	for _, d := range drifts {
		out.Differences = append(out.Differences, v1.QuotaDifference{Scope: d.Subject.Scope, ID: d.Subject.ID, Resource: d.Resource,
			Counter: d.Counter, Derived: d.Derived})
	}
	return rest.OK(out)
}
