package sqlstore

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/resource"
)

// replaceEdges stores the edges of a source, given those that it had before.
func (g *Group) replaceEdges(ctx context.Context, source string, project hcp.ProjectID, old, edges []resource.Edge) error {
	if slices.Equal(old, edges) {
		return nil
	}
	if len(old) > 0 {
		if err := g.put(ctx, nil, `delete from edges where source = $1`, source); err != nil {
			return err
		}
	}
	for _, e := range edges {
		if err := g.put(ctx, nil, `insert into edges (source, type, target, project, owned) values ($1, $2, $3, $4, $5)`,
			source, e.Type, e.Target, project, flag(e.Owned)); err != nil {
			return err
		}
	}
	return nil
}

// writeVMEdges stores the edges of a VM from its create until its deletion.
func (g *Group) writeVMEdges(ctx context.Context, p *Prepared, pl *plan) error {
	if p.VM == nil || p.vm.Parent == "" {
		return nil
	}
	edges := []resource.Edge{{Type: hcp.EdgeBelongsTo, Target: p.vm.Parent, Owned: true}}
	switch {
	case p.Inserts():
		return g.replaceEdges(ctx, p.Actor.ID, p.vm.Project, nil, edges)
	case isGone(&p.vm) && !pl.head.gone:
		return g.replaceEdges(ctx, p.Actor.ID, p.vm.Project, edges, nil)
	}
	return nil
}
