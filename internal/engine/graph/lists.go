package graph

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// list is a sequence of nodes that can be read in pages. A search, and the neighbors of a node, are several lists in a row.
type list struct {
	name string       // identifies it in a cursor
	kind string       // of all its nodes; "": several
	edge hcp.EdgeType // by which all its nodes are neighbors; "": several
	// read returns fewer nodes than the page's limit only at the end. If it is nil, the list is skipped.
	read func(persistence.Page) ([]*node, error)
	keep filter.Expr // what the store has not tested
}

// scan visits the nodes of the lists that follow the cursor, until visit returns false. A cursor is the position of
// a node, with the name of its list.
func scan(lists []list, cursor *persistence.Position, pageSize int, visit func(n *node, cursor persistence.Position) bool) error {
	for _, l := range lists {
		if cursor != nil && cursor.Name != l.name {
			continue
		}
		page := persistence.Page{After: cursor, Limit: min(pageSize, persistence.MaxLimit)}
		cursor = nil
		for more := l.read != nil; more; {
			nodes, err := l.read(page)
			if err != nil {
				return err
			}
			for _, n := range nodes {
				page.After = &persistence.Position{Name: l.name, CreatedAt: n.position.CreatedAt, ID: n.position.ID}
				if matches(l.keep, n) && !visit(n, *page.After) {
					return nil
				}
			}
			more = len(nodes) >= page.Limit
		}
	}
	return nil
}

// inMemory returns a read function for a list that is loaded whole. It orders the nodes by ID, and drops nil ones.
func inMemory(load func() ([]*node, error)) func(persistence.Page) ([]*node, error) {
	var nodes []*node
	return func(p persistence.Page) (_ []*node, err error) {
		if nodes == nil {
			nodes, err = load()
			nodes = slices.DeleteFunc(nodes, func(n *node) bool { return n == nil })
			slices.SortFunc(nodes, func(a, b *node) int { return strings.Compare(a.ID, b.ID) })
		}
		for p.After != nil && len(nodes) > 0 && nodes[0].ID <= p.After.ID {
			nodes = nodes[1:]
		}
		return nodes, err
	}
}

// convert turns the rows of a store read into nodes.
func convert[T any](rows []T, err error, toNode func(T) (*node, error)) ([]*node, error) {
	nodes := make([]*node, len(rows))
	for i := 0; i < len(rows) && err == nil; i++ {
		nodes[i], err = toNode(rows[i])
	}
	return nodes, err
}

// listOf lists the nodes of a kind that match where, whether or not the caller may read the kind.
func (v *View) listOf(ctx context.Context, kindName string, where filter.Expr) list {
	l := list{name: kindName, kind: kindName, edge: hcp.EdgeBelongsTo, keep: where}
	project := v.Project.ID
	switch kindName {
	case kindVM:
		l.keep, l.read = nil, func(p persistence.Page) ([]*node, error) {
			vms, err := v.Store.ListVMs(ctx, persistence.VMFilter{Project: project, Where: where, Page: p})
			return v.vmNodes(ctx, vms, err)
		}
	case kindVolume:
		l.read = func(p persistence.Page) ([]*node, error) {
			found, err := volumes.List(ctx, v.Store, project, p)
			return convert(found, err, func(f volumes.Found) (*node, error) {
				n := v.volumeNode(f)
				n.position = f.Position()
				return n, nil
			})
		}
	case kindPlacementGroup, kindReservation:
		l.read = v.records(ctx, kindName, string(project))
	case kindNetwork, kindZone:
		l.read = v.records(ctx, kindName, "")
	case kindProject:
		l.read = v.withIDs(ctx, string(project))
	case kindOrg:
		l.read = v.withIDs(ctx, string(v.Project.Org))
	case kindUser, kindGroup:
		l.edge, l.read = "", inMemory(func() ([]*node, error) {
			subjects, err := v.loadSubjects(ctx)
			return slices.DeleteFunc(slices.Collect(maps.Values(subjects)), func(n *node) bool { return n.Kind != kindName }), err
		})
	default:
		l.keep, l.read = nil, func(p persistence.Page) ([]*node, error) {
			return resourceNodes(persistence.ResourcesOf(v.Store).ListResources(ctx,
				persistence.ResourceFilter{Project: project, Kind: kindName, Where: where, Page: p}))
		}
	}
	return l
}

func (v *View) records(ctx context.Context, kindName, parent string) func(persistence.Page) ([]*node, error) {
	return inMemory(func() ([]*node, error) {
		recordKind, _ := recordKindOf(kindName)
		records, err := v.Store.ListRecords(ctx, recordKind, parent)
		return convert(records, err, func(r persistence.Record) (*node, error) { return v.recordNode(kindName, r) })
	})
}

func (v *View) withIDs(ctx context.Context, ids ...string) func(persistence.Page) ([]*node, error) {
	return inMemory(func() ([]*node, error) {
		return convert(ids, nil, func(id string) (*node, error) { return v.get(ctx, id) })
	})
}

// targets lists the nodes that the edges of n lead to.
func (v *View) targets(ctx context.Context, n *node) list {
	var ids []string
	for _, e := range n.edges {
		ids = append(ids, e.Target)
	}
	slices.Sort(ids)
	return list{name: "targets", read: v.withIDs(ctx, slices.Compact(ids)...)}
}

// sources lists the nodes that may have an edge to n.
func (v *View) sources(ctx context.Context, store persistence.Graph, n *node) (lists []list) {
	resources := list{name: "resources", read: func(p persistence.Page) ([]*node, error) {
		rows, err := store.ReferringResources(ctx, v.Project.ID, n.ID, p)
		return convert(rows, err, func(r resource.Resource) (*node, error) { return v.referrer(ctx, r) })
	}}
	referringVMs := func(edge hcp.EdgeType) list {
		return list{name: kindVM, kind: kindVM, edge: edge, read: func(p persistence.Page) ([]*node, error) {
			vms, err := store.ReferringVMs(ctx, v.Project.ID, n.ID, p)
			return v.vmNodes(ctx, vms, err)
		}}
	}
	switch n.Kind {
	case kindReservation, kindUser:
		return lists
	case kindVolume:
		return append(lists, resources)
	case kindOrg:
		return append(lists, v.listOf(ctx, kindProject, nil))
	case kindProject:
		for _, kindName := range append(v.searchKinds(), kindGroup, kindUser) {
			if kindName != kindNetwork {
				lists = append(lists, v.listOf(ctx, kindName, nil))
			}
		}
		return lists
	case kindGroup:
		return append(lists, v.listOf(ctx, kindUser, nil))
	case kindZone:
		return append(lists, list{name: kindNetwork, kind: kindNetwork, edge: hcp.EdgeBelongsTo, read: v.records(ctx, kindNetwork, n.ID)}, resources)
	case kindNetwork:
		return append(lists, referringVMs(hcp.EdgeConnectedTo))
	case kindPlacementGroup:
		return append(lists, referringVMs(hcp.EdgeMemberOf))
	case kindVM:
		return append(lists, list{name: kindVolume, kind: kindVolume, read: inMemory(func() ([]*node, error) {
			return convert(n.vm.VM.OwnVolumes(), nil, func(own hcp.Volume) (*node, error) { return v.volumeNode(volumes.Found{ID: own.ID, VM: n.vm}), nil })
		})}, resources)
	}
	return append(lists, referringVMs(""), resources)
}

// referrer returns the node of a resource. That of a volume also has the edge to its VM.
func (v *View) referrer(ctx context.Context, r resource.Resource) (*node, error) {
	if r.Kind != kindVolume {
		return resourceNode(r), nil
	}
	f, err := volumes.Find(ctx, v.Store, r.Project, r.ID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		f, err = volumes.Of(r)
	}
	if err != nil {
		return nil, err
	}
	return v.volumeNode(f), nil
}
