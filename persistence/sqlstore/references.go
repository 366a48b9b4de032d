package sqlstore

import (
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const projectIsOpen = `select 1 from records where kind = '` + string(persistence.RecordProject) + `' and id = $1
	and not exists (select 1 from records where kind = '` + string(persistence.RecordClosedProject) + `' and id = $1)`

// existenceQuery finds a row if the referenced record or cluster exists.
func existenceQuery(ref persistence.Reference) (query string, args []any) {
	if ref.Kind == persistence.RecordCluster {
		return `select 1 from clusters where id = $1 and deleted = 0`, []any{ref.ID}
	}
	if ref.Kind == persistence.RecordResource {
		return resourceExists, []any{ref.ID}
	}
	if ref.Kind == persistence.RecordProject {
		return projectIsOpen, []any{ref.ID}
	}
	return `select 1 from records where kind = $1 and id = $2`, []any{ref.Kind, ref.ID}
}

// checkNeeds refuses a commit that depends on something that has been deleted. It runs after the capacity check,
// so that a tenant whose cluster was deleted is placed elsewhere.
func (g *Group) checkNeeds(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	for _, ref := range p.Needs {
		exists, isKnown := g.existing[ref]
		if !isKnown {
			query, args := existenceQuery(ref)
			var err error
			if exists, err = g.exists(ctx, query, args...); err != nil {
				return nil, err
			}
			g.existing[ref] = exists
		}
		if !exists {
			return &persistence.Refusal{Kind: persistence.RefusedReference, Err: hcp.NotFound(kindName(ref.Kind))}, nil
		}
	}
	return nil, nil
}

// noteExistence tells later commits of the group what this one created or deleted. What the engine read ahead
// for them does not show it.
func (g *Group) noteExistence(p *Prepared) {
	for _, r := range p.Records {
		g.existing[persistence.Reference{Kind: r.Kind, ID: r.ID}] = !r.Delete
		if r.Kind == persistence.RecordClosedProject && !r.Delete {
			g.existing[persistence.Reference{Kind: persistence.RecordProject, ID: r.ID}] = false
		}
	}
	if p.Resource != nil {
		g.existing[persistence.Reference{Kind: persistence.RecordResource, ID: p.Resource.ID}] = p.Resource.AcceptsReferences()
	}
	if p.Cluster != nil {
		g.existing[persistence.Reference{Kind: persistence.RecordCluster, ID: string(p.cluster.ID)}] = !p.cluster.Deleted
	}
}

func kindName(kind persistence.RecordKind) string {
	return strings.NewReplacer("_", " ", "gpu", "GPU", "ip_", "IP ", "vlan", "VLAN").Replace(string(kind))
}
