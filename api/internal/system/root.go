package api

import (
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (s *Server) version(*call) (answer, error) {
	return ok(v1.Version{Version: s.Version, API: "v1"})
}

func (s *Server) document(c *call) (answer, error) {
	build := s.openapi
	if c.usesPublicURL() {
		build = s.publicOpenAPI
	}
	doc, err := build()
	return answer{status: 200, raw: doc}, err
}

// whoami lists the projects that the caller has a role in, and what it may do there.
func (s *Server) whoami(c *call) (answer, error) {
	out := v1.WhoAmI{Subject: c.identity.Subject, Scope: c.identity.Scope, ExpiresAt: c.identity.ExpiresAt,
		Roles: []string{}, Projects: []v1.ProjectAccess{}}
	if c.identity.GroupsWarning != "" {
		out.Warnings = []string{c.identity.GroupsWarning}
	}
	if c.identity.Scope == hcp.ScopeOps {
		out.Roles = c.grants.Ops().Names()
		return ok(out)
	}
	projects, err := s.projects.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	for _, p := range projects {
		if in := c.grants.In(p.Value); len(in) > 0 {
			out.Projects = append(out.Projects, v1.ProjectAccess{ID: p.Value.ID, Name: p.Value.Name, Org: p.Value.Org,
				Roles: in.Names(), Actions: slices.Clip(in.Actions())})
		}
	}
	return ok(out)
}
