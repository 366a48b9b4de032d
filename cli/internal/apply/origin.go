package apply

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/config"
)

// location is where this run works. The URL tells regions apart, which share their projects. The IDs of the projects
// tell installations apart that have had the same URL.
type location struct {
	server   string
	projects map[string]string // IDs by name
}

func locate(ctx context.Context, a *command.App) (location, error) {
	target, err := a.SignedIn()
	if err != nil {
		return location{}, err
	}
	api, err := a.Connect(target)
	if err != nil {
		return location{}, err
	}
	me, err := api.WhoAmI(ctx)
	if err != nil {
		return location{}, a.About("", "", "").Failed(err)
	}
	here := location{server: target.Server, projects: map[string]string{}}
	for _, p := range me.Projects {
		here.projects[p.Name] = string(p.ID)
	}
	return here, nil
}

func (l location) originOf(d manifest.Document, id string) *manifest.Origin {
	origin := &manifest.Origin{Server: l.server, ID: id}
	for name, project := range l.projects {
		if command.RefersTo(d.Meta.Project, hcp.ProjectID(project), name) {
			origin.Project = project
		}
	}
	return origin
}

// refuseCopies makes each delete impossible whose document was exported somewhere else. The exported resource itself
// can be deleted through any URL. One that was created again in its place needs the same URL and project.
func (p *plan) refuseCopies(ctx context.Context) error {
	isInDoubt := func(c manifest.Change) bool {
		return c.Verb == manifest.Delete && c.Document.Meta.Origin != nil && c.Document.Meta.Origin.ID != c.Target
	}
	if !slices.ContainsFunc(p.changes, isInDoubt) {
		return nil
	}
	here, err := locate(ctx, p.a)
	if err != nil {
		return err
	}
	for i, c := range p.changes {
		if !isInDoubt(c) {
			continue
		}
		var source string
		switch origin, found := c.Document.Meta.Origin, here.originOf(c.Document, c.Target); {
		case !config.SameServer(origin.Server, found.Server):
			source = "the server " + origin.Server
		case origin.Project != found.Project:
			source = "another project (" + origin.Project + ")"
		default:
			continue
		}
		refusal := hcp.Errorf(hcp.CodeConflict, "other_origin", "%s was exported from %s, and the one here only has the same name",
			c.Title(), source)
		p.changes[i] = c.Refuse(refusal.WithHint("run the command where the export was made, or remove metadata.origin to delete this one"))
	}
	return nil
}
