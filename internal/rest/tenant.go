package rest

import "github.com/lotuscloud/hcp/domain/hcp"

// FindTenant resolves the project that an operator's request adds something to.
func FindTenant(c *Call, value, pointer string) (hcp.Project, error) {
	p, err := FindIn(c, c.Server.Catalog.Projects, value, "project", pointer)
	if err != nil {
		return p, err
	}
	return p, CheckTenant(p.ID)
}

// CheckTenant refuses a system project. Its tenant could neither see nor delete what an operator put there, and a quota,
// policy or role in it would have no effect.
func CheckTenant(id hcp.ProjectID) error {
	if !id.IsSystem() {
		return nil
	}
	return hcp.Errorf(hcp.CodeInvalidRequest, "system_project", "%s is a system project, which only HCP manages", id).
		WithHint("use its tenant's project, " + string(id.Tenant()))
}
