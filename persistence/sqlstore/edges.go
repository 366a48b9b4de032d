package sqlstore

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

const deleteEdge = `delete from edges where source = $1 and type = $2 and target = $3`

// replaceEdges stores the edges of a source, given those that it had before.
func (g *Group) replaceEdges(ctx context.Context, source string, project hcp.ProjectID, old, edges []resource.Edge) error {
	if slices.Equal(old, edges) {
		return nil
	}
	for _, e := range old { // A volume's edge to its VM has the same source, but belongs to that VM.
		if err := g.put(ctx, nil, deleteEdge, source, e.Type, e.Target); err != nil {
			return err
		}
	}
	for _, e := range edges {
		if err := g.insertEdge(ctx, source, project, e); err != nil {
			return err
		}
	}
	return nil
}

func (g *Group) insertEdge(ctx context.Context, source string, project hcp.ProjectID, e resource.Edge) error {
	return g.insert(ctx, "", nil, `insert into edges (source, type, target, project, owned) values ($1, $2, $3, $4, $5)`,
		source, e.Type, e.Target, project, flag(e.Owned))
}

// vmEdge is a row of edges that a VM's commit maintains: one of the VM, or one of its volumes.
type vmEdge struct {
	source string
	resource.Edge
}

// edgesOfVM returns the rows that a VM should have. Its volumes keep theirs after it is deleted, as they keep its row.
func edgesOfVM(v *hcp.VM) (edges []vmEdge) {
	for _, volume := range v.Volumes {
		edges = append(edges, vmEdge{string(volume.ID), resource.VolumeEdge(volume.State, v.ID)})
	}
	own := resource.VMEdges
	if isGone(v) {
		own = resource.KeyEdges
	}
	for _, e := range own(v) {
		edges = append(edges, vmEdge{string(v.ID), e})
	}
	return edges
}

// writeVMEdges reads nothing for a new VM, and afterwards only in the turns that can change an edge. A VM keeps
// its owner for life, and its other edges change only with their jobs.
func (g *Group) writeVMEdges(ctx context.Context, p *Prepared, pl *plan) error {
	v, h := &p.vm, &pl.head
	switch {
	case p.VM == nil:
		return nil
	case p.Inserts():
		for _, e := range edgesOfVM(v) {
			if err := g.insertEdge(ctx, e.source, v.Project, e.Edge); err != nil {
				return err
			}
		}
	case len(v.Volumes) > 0 || h.volumeGiB > 0 || len(p.Loans) > 0, h.gone != isGone(v) && len(resource.VMEdges(v)) > 0,
		slices.ContainsFunc(p.Jobs, func(j hcp.Job) bool {
			return j.Kind.ChangesNIC() || j.Kind == hcp.JobSetSecurityGroups || j.Kind.Restores()
		}):
		return g.syncVMEdges(ctx, v)
	}
	return nil
}

// rebuildEdges reads each VM under its lock, so it cannot undo a concurrent commit.
func (g *Group) rebuildEdges(ctx context.Context, p *Prepared, _ *plan) error {
	for _, id := range p.RebuildEdges {
		vms, err := bodies[hcp.VM](g.q.Query(ctx, `select body from vms where id = $1`, id))
		if len(vms) == 1 {
			err = g.syncVMEdges(ctx, &vms[0])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// syncVMEdges writes the difference between the stored edges of a VM and those that it should have.
func (g *Group) syncVMEdges(ctx context.Context, v *hcp.VM) error {
	rows, err := g.q.Query(ctx, `select source, type, target, owned from edges where source = $1
		union all select source, type, target, owned from edges where target = $1`, v.ID)
	stored, err := collect(rows, err, func(rows Rows) (e vmEdge, err error) {
		err = rows.Scan(&e.source, (*string)(&e.Type), &e.Target, &e.Owned)
		return e, err
	})
	if err != nil {
		return err
	}
	wanted := edgesOfVM(v)
	for _, e := range stored {
		isOwn := e.source == string(v.ID) || strings.HasPrefix(e.source, string(hcp.KindVolume)+"_")
		if !isOwn || slices.Contains(wanted, e) {
			continue
		}
		if err := g.put(ctx, nil, deleteEdge, e.source, e.Type, e.Target); err != nil {
			return err
		}
	}
	for _, e := range wanted {
		isMissing := !slices.Contains(stored, e)
		if isMissing && hcp.IsID(hcp.KindNetwork, e.Target) { // Earlier releases deleted networks that VMs were connected to.
			query, args := existenceQuery(persistence.Reference{Kind: persistence.RecordNetwork, ID: e.Target})
			isMissing, err = g.exists(ctx, query, args...)
		}
		if isMissing {
			err = g.insertEdge(ctx, e.source, v.Project, e.Edge)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
