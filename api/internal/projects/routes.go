package projects

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
)

func opsTenancyRoutes() []rest.Route {
	projects := rest.OpsRoute("ops.projects.list", "GET", "/projects", auth.ProjectRead, "project list", "List projects", nil,
		v1.Page[v1.Project]{}, listProjects)
	projects.Query = []rest.Param{{Name: "org", Type: "string", Doc: "Name, ID or LRN"}}
	remove := rest.OpsRoute("ops.projects.delete", "DELETE", "/projects/{id}", auth.ProjectWrite, "project delete",
		"Delete a project that has no VMs", nil, nil, deleteProject)
	remove.Query = []rest.Param{{Name: "force", Type: "boolean", Doc: "Also give up its deleted keys and secrets"}}
	return []rest.Route{
		rest.OpsRoute("ops.orgs.list", "GET", "/orgs", auth.OrgRead, "org list", "List organizations", nil, v1.Page[v1.Org]{}, listOrgs),
		rest.OpsRoute("ops.orgs.create", "POST", "/orgs", auth.OrgWrite, "org create", "Create an organization",
			v1.CreateOrg{}, v1.Org{}, createOrg),
		rest.OpsRoute("ops.orgs.get", "GET", "/orgs/{org}", auth.OrgRead, "org get", "Show an organization", nil, v1.Org{}, getOrg),
		rest.OpsRoute("ops.orgs.delete", "DELETE", "/orgs/{org}", auth.OrgWrite, "org delete", "Delete an organization that has no projects", nil,
			nil, deleteOrg),
		projects,
		rest.OpsRoute("ops.projects.create", "POST", "/projects", auth.ProjectWrite, "project create", "Create a project", v1.CreateProject{},
			v1.Project{}, createProject),
		rest.OpsRoute("ops.projects.get", "GET", "/projects/{id}", auth.ProjectRead, "project get", "Show a project", nil,
			v1.Project{}, getProject),
		rest.OpsRoute("ops.projects.update", "PATCH", "/projects/{id}", auth.ProjectWrite, "project update",
			"Update a project's recycle bin retention", v1.UpdateProject{}, v1.Project{}, updateProject),
		remove,
		rest.OpsRoute("ops.quotas.get", "GET", "/quotas/{scope}/{id}", auth.OpsQuotaRead, "quota get",
			"Show the quota of an organization, a project or a user (project/subject)", nil, v1.QuotaSubject{}, opsGetQuota),
		rest.OpsRoute("ops.quotas.set", "PUT", "/quotas/{scope}/{id}", auth.QuotaWrite, "quota set", "Set quota limits", v1.SetQuota{},
			v1.QuotaSubject{}, setQuota),
	}
}

func quotaRoutes() []rest.Route {
	return []rest.Route{
		rest.ReadRoute("quota.get", "/quota", auth.QuotaRead, "quota get", "Show the project's quota limits and usage", v1.Quota{}, quota),
		rest.ReadRoute("quota.verify", "/quota/verify", auth.QuotaRead, "quota verify", "Check quota usage against existing resources",
			v1.QuotaVerify{}, verifyQuota),
	}
}
