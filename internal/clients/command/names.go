package command

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// namesMaxAge is how old the names of a kind must be before an unknown ID fetches them again. It lets a
// watch learn new names without a request for every row of a deleted project.
const namesMaxAge = 10 * time.Second

// nameCache holds the names of projects, organizations and clusters, which API responses refer to by ID.
type nameCache struct {
	fetch   func(hcp.IDKind) map[string]string
	names   map[hcp.IDKind]map[string]string
	fetched map[hcp.IDKind]time.Time
}

func (a *App) newNameCache(ctx context.Context) *nameCache {
	return &nameCache{
		fetch:   func(kind hcp.IDKind) map[string]string { return a.fetchNames(ctx, kind) },
		names:   map[hcp.IDKind]map[string]string{},
		fetched: map[hcp.IDKind]time.Time{},
	}
}

// NameOf returns the name of a project, organization or cluster for a table. It returns the ID if the
// name is not available, and always in formats that scripts read.
func (a *App) NameOf(id string) string {
	kind, _, isID := hcp.ParseID(id)
	c := a.names
	if !isID || c == nil || !a.IsForPeople() {
		return id
	}
	if at, ok := c.fetched[kind]; c.names[kind][id] == "" && (!ok || a.Clock.Now().Sub(at) > namesMaxAge) {
		c.names[kind], c.fetched[kind] = c.fetch(kind), a.Clock.Now()
	}
	if name := c.names[kind][id]; name != "" {
		return name
	}
	return id
}

// NameAndID is NameOf for describe output, which has space for both.
func (a *App) NameAndID(id string) string {
	if name := a.NameOf(id); name != id {
		return name + " (" + id + ")"
	}
	return id
}

// fetchNames returns the names of a kind that the caller may read, by ID. Errors are ignored: the command
// has already succeeded, and its table then shows IDs.
func (a *App) fetchNames(ctx context.Context, kind hcp.IDKind) map[string]string {
	t, err := a.SignedIn()
	if err != nil {
		return nil
	}
	c, err := a.Connect(t)
	if err != nil {
		return nil
	}
	if t.IsOps() {
		return operatorNames(ctx, c.Ops(), kind)
	}
	names := map[string]string{}
	if kind == hcp.KindProject {
		me, _ := c.WhoAmI(ctx) // See above.
		for _, p := range me.Projects {
			names[string(p.ID)] = p.Name
		}
	}
	return names
}

func operatorNames(ctx context.Context, o *client.Ops, kind hcp.IDKind) map[string]string {
	// Ask first, because a denied list request would be recorded in the audit log.
	may := func(action string) bool {
		p, err := o.TestPermissions(ctx, action)
		return err == nil && !slices.Contains(p.Denied, action)
	}
	names := map[string]string{}
	switch {
	case kind == hcp.KindProject && may("ops.project.read"):
		page, _ := o.ListProjects(ctx, "") // See fetchNames.
		for _, p := range page.Items {
			names[string(p.ID)] = p.Name
		}
	case kind == hcp.KindOrg && may("ops.org.read"):
		page, _ := o.ListOrgs(ctx) // See fetchNames.
		for _, org := range page.Items {
			names[string(org.ID)] = org.Name
		}
	case kind == hcp.KindCluster && may("ops.cluster.read"):
		page, _ := o.ListClusters(ctx) // See fetchNames.
		for _, c := range page.Items {
			names[string(c.ID)] = c.Name
		}
	}
	return names
}
