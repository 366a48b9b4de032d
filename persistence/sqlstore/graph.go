package sqlstore

import (
	"context"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Graph = Reads{}

// hasAllEdges reports whether the edges of VMs can be relied on; see persistence.EdgeIndex.
func hasAllEdges(ctx context.Context, q Querier) (bool, error) {
	index, err := bodies[persistence.EdgeIndex](q.Query(ctx, `select body from records where kind = $1 and id = $1`, persistence.RecordEdgeIndex))
	return len(index) == 1 && index[0].Complete, err
}

// bodyHas restricts w to the VMs v whose JSON contains text, which has no % and no backslash.
// searchedInVMs must cover the text.
func (w *where) bodyHas(anyOf ...string) {
	var tests []string
	var patterns []any
	for _, text := range anyOf {
		tests, patterns = append(tests, `v.body like ? escape '\'`), append(patterns, "%"+strings.ReplaceAll(text, "_", `\_`)+"%")
	}
	w.and("("+strings.Join(tests, " or ")+")", patterns...)
}

// referringVMs restricts w to the VMs v that refer to target, in all projects if project is empty. It returns the
// tables to read, and the column with the VM's ID whose index has them in order.
func referringVMs(ctx context.Context, q Querier, w *where, project hcp.ProjectID, target string) (from, id string, err error) {
	isIndexed := true
	if hcp.IsID(hcp.KindNetwork, target) {
		isIndexed, err = hasAllEdges(ctx, q)
	}
	w.and("v.gone = 0")
	w.equal("v.project", string(project))
	switch {
	case hcp.IsID(hcp.KindPlacementGroup, target):
		w.and("m.grp = ? and v.id = m.vm", target)
		return "group_members m cross join vms v", "m.vm", nil
	case isIndexed:
		w.and("e.target = ? and v.id = e.source", target)
		w.equal("e.project", string(project))
		return "edges e cross join vms v", "e.source", err
	}
	w.bodyHas(`{"network":"` + target + `","on":`)
	return "vms v", "v.id", err
}

// pageByID adds the keyset of a page to w, and returns the conditions with the order and the limit.
func (w *where) pageByID(column string, p persistence.Page) string {
	if p.After != nil {
		w.and(column+" > ?", p.After.ID)
	}
	return w.String() + " order by " + column + " limit " + strconv.Itoa(p.Limit)
}

// ReferringVMs implements persistence.Graph.
func (r Reads) ReferringVMs(ctx context.Context, project hcp.ProjectID, target string, page persistence.Page) ([]hcp.Known, error) {
	if err := checkPage(page); err != nil {
		return nil, err
	}
	var w where
	from, id, err := referringVMs(ctx, r.DB, &w, project, target)
	if err != nil {
		return nil, err
	}
	rest := w.pageByID(id, page)
	return collectKnown(r.DB.Query(ctx, `select `+knownColumns+` from `+from+knownJoins+rest, w.args...))
}

// ReferringResources implements persistence.Graph.
func (r Reads) ReferringResources(ctx context.Context, project hcp.ProjectID, target string, page persistence.Page) ([]resource.Resource, error) {
	if err := checkPage(page); err != nil {
		return nil, err
	}
	var w where
	w.and("e.target = ? and e.project = ? and v.id = e.source", target, project)
	rest := w.pageByID("e.source", page)
	return bodies[resource.Resource](r.DB.Query(ctx, `select v.body from edges e cross join resources v`+rest, w.args...))
}

// VMOfVolume implements persistence.Graph.
func (r Reads) VMOfVolume(ctx context.Context, project hcp.ProjectID, volume hcp.VolumeID) (hcp.Known, error) {
	isIndexed, err := hasAllEdges(ctx, r.DB)
	if err != nil {
		return hcp.Known{}, err
	}
	var w where
	w.and("v.project = ?", project)
	from := "vms v"
	switch {
	case !hcp.IsID(hcp.KindVolume, string(volume)):
		return hcp.Known{}, hcp.NotFound("volume")
	case isIndexed:
		from = "edges e cross join vms v"
		w.and("e.source = ? and v.id = e.target", volume)
	default:
		w.and("(v.volume_gib > 0 or v.id in (select target from edges where source = ?))", volume)
		w.bodyHas(string(volume))
	}
	vms, err := collectKnown(r.DB.Query(ctx, `select `+knownColumns+` from `+from+knownJoins+w.String(), w.args...))
	if err != nil {
		return hcp.Known{}, err
	}
	for _, k := range vms {
		if k.VM.VolumeAt(volume) >= 0 {
			return k, nil
		}
	}
	return hcp.Known{}, hcp.NotFound("volume")
}
