package projects

import (
	"net/http"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func orgView(o hcp.Org) v1.Org {
	return v1.Org{ID: o.ID, LRN: hcp.LRNOf("org", string(o.ID)), Name: o.Name, CreatedAt: o.CreatedAt}
}

func projectView(p hcp.Project) v1.Project {
	return v1.Project{ID: p.ID, LRN: hcp.LRNOf("project", string(p.ID)), Org: p.Org, Name: p.Name, BinHours: p.BinHours, CreatedAt: p.CreatedAt}
}

func listOrgs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.Orgs.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(rows, func(r rest.Row[hcp.Org]) v1.Org { return orgView(r.Value) })
}

func getOrg(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.Find(c, s.Catalog.Orgs, "org", "org")
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(orgView(r.Value))
}

func createOrg(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateOrg
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	o := hcp.Org{ID: rest.NewID[hcp.OrgID](s, hcp.KindOrg), Name: name, CreatedAt: c.Now()}
	rec, err := rest.Record(persistence.RecordOrg, string(o.ID), o.Name, "", 0, o)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Orgs.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{rec}, Event: hcp.EventResourceCreated,
		Subject: hcp.LRNOf("org", string(o.ID)), Status: http.StatusCreated, Body: orgView(o)})
}

func deleteOrg(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Orgs, "org", "org")
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Orgs.Forget()
	return s.DropOwner(c, persistence.RecordOrg, r.ID, r.Name, r.Version)
}

func listProjects(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.Projects.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	// HCP creates and removes system projects by itself, so no export or plan may have them.
	rows = slices.DeleteFunc(slices.Clone(rows), func(r rest.Row[hcp.Project]) bool { return r.Value.ID.IsSystem() })
	if v := c.Query.Get("org"); v != "" {
		org, err := rest.FindIn(c, s.Catalog.Orgs, v, "org", "?org")
		if err != nil {
			return rest.Answer{}, err
		}
		var of []rest.Row[hcp.Project]
		for _, r := range rows {
			if r.Value.Org == org.ID {
				of = append(of, r)
			}
		}
		rows = of
	}
	return rest.All(rows, func(r rest.Row[hcp.Project]) v1.Project { return projectView(r.Value) })
}

func getProject(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.Find(c, s.Catalog.Projects, "id", "project")
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(projectView(r.Value))
}

// createProject does not write the org's record, which parallel creates would race for. The store checks in the
// commit that the org still exists.
func createProject(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateProject
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	org, err := rest.FindIn(c, s.Catalog.Orgs, in.Org, "org", "/org")
	if err != nil {
		return rest.Answer{}, err
	}
	if _, err := s.Catalog.Orgs.Fresh(c.Ctx, string(org.ID)); err != nil { // The cache may still have a deleted org.
		return rest.Answer{}, err
	}
	p := hcp.Project{ID: rest.NewID[hcp.ProjectID](s, hcp.KindProject), Org: org.ID, Name: name, CreatedAt: c.Now()}
	rec, err := rest.Record(persistence.RecordProject, string(p.ID), p.Name, string(p.Org), 0, p)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Projects.Forget()
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{rec},
		Event:   hcp.EventResourceCreated,
		Subject: hcp.LRNOf("project", string(p.ID)),
		Status:  http.StatusCreated,
		Body:    projectView(p),
		Project: p,
		Data:    hcp.EventData{Name: p.Name},
	})
}

func deleteProject(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Projects, "id", "project")
	if err == nil {
		err = rest.CheckTenant(r.Value.ID)
	}
	if err == nil && c.Word("force") != "true" {
		err = checkNothingToUndelete(s, c, r.Value.ID)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Projects.Forget()
	return s.DropProject(c, r.Value, r.Version)
}

// checkNothingToUndelete looks for live resources before it looks for deleted ones. Otherwise a key that is deleted between
// this check and the project's commit would be seen by neither.
func checkNothingToUndelete(s *rest.Server, c *rest.Call, project hcp.ProjectID) error {
	unused := []persistence.Reference{{Kind: persistence.RecordProject, ID: string(project)}}
	inUse := s.Store.Commit(c.Ctx, persistence.Commit{DryRun: true, Unused: unused})
	if err := s.Kinds.CheckNoneDeleted(c.Ctx, s.Store, project); err != nil {
		return err
	}
	return inUse
}

func updateProject(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.UpdateProject
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	r, err := rest.FindFresh(c, s.Catalog.Projects, "id", "project")
	if err != nil {
		return rest.Answer{}, err
	}
	p := r.Value
	if in.BinHours != nil {
		p.BinHours = *in.BinHours
	}
	rec, err := rest.Record(persistence.RecordProject, r.ID, r.Name, r.Parent, r.Version, p)
	if err != nil {
		return rest.Answer{}, err
	}
	behind, err := s.RegionsBehind(c)
	if err != nil {
		return rest.Answer{}, err
	}
	var warnings []string
	for _, name := range behind {
		warnings = append(warnings, "region "+name+" is not healthy, so VMs that are deleted there get the former bin_hours until it has "+
			"caught up; see hcpctl region list")
	}
	defer s.Catalog.Projects.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{rec}, Event: hcp.EventResourceUpdated, Warnings: warnings,
		Subject: hcp.LRNOf("project", r.ID), Status: http.StatusOK, Body: projectView(p), Project: p, Data: hcp.EventData{Name: p.Name}})
}
