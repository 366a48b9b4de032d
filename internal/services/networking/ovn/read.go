package ovn

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// view is what one attempt of Sync has read. Each query leaves a guard, which fails the write if the result has changed.
// No result depends on how many other objects there are.
type view struct {
	*provider
	state
	queued []query
	guards []ovsdb.Op

	// If plan sets one of these, its changes are only a first step.
	newMonitors []monitor
	isFlushDue  bool
}

type query struct {
	op      ovsdb.Op
	then    func([]ovsdb.Row) error // may queue more queries
	counted func(int)               // replaces then for ovsdb.Count, which leaves no guard
}

func (v *view) queue(op ovsdb.Op, then func([]ovsdb.Row) error) {
	v.queued = append(v.queued, query{op: op, then: then})
}

func (v *view) queueCount(op ovsdb.Op, counted func(int)) {
	v.queued = append(v.queued, query{op: op, counted: counted})
}

// flush runs the queued queries in one transaction, and then those that follow from them.
func (v *view) flush(ctx context.Context) error {
	for len(v.queued) > 0 {
		batch, ops := v.queued, make([]ovsdb.Op, len(v.queued))
		v.queued = nil
		for i, q := range batch {
			ops[i] = q.op
		}
		results, err := v.north.Transact(ctx, ops...)
		if err != nil {
			return failure(err)
		}
		for i, q := range batch {
			if q.counted != nil {
				q.counted(results[i].Count)
				continue
			}
			v.guards = append(v.guards, ovsdb.Unchanged(q.op, results[i].Rows))
			if err := q.then(results[i].Rows); err != nil {
				return err
			}
		}
	}
	return nil
}

// readOwned finds an object's rows by their mark, because the UUIDs of those that it no longer wants cannot be derived.
func (v *view) readOwned(ctx context.Context, id string) error {
	for _, table := range managedTables() {
		v.queueRows(table, v.ownedBy(table, id))
	}
	return v.flush(ctx)
}

// readRelated reads what else the write depends on. It fails if a needed row is absent or a delete is blocked.
func (v *view) readRelated(ctx context.Context, id string, want []*row) error {
	isQueued := map[ovsdb.UUID]bool{}
	for _, r := range want {
		if isQueued[r.uuid] = true; v.rows[r.uuid] == nil { // It is new, is shared, or has lost its mark.
			v.queueRows(r.table, ovsdb.Is(r.uuid))
		}
	}
	for _, r := range want {
		for _, needed := range slices.Concat(r.parents, r.needs) {
			if !isQueued[needed.uuid] {
				isQueued[needed.uuid] = true
				v.queueNeeded(needed)
			}
		}
	}
	for _, old := range v.obsolete(id, want) {
		v.queueChildren(old.ref)
	}
	return v.flush(ctx)
}

// manyRows is the number of an object's rows in one table above which their parents are not looked up one by one.
const manyRows = 16

// queueRows takes a condition that selects the rows of one object.
func (v *view) queueRows(table string, where ovsdb.Condition) {
	v.queue(ovsdb.Select(table, columnsOf(table), where), func(rows []ovsdb.Row) error {
		children := make([]*stored, len(rows))
		for i, r := range rows {
			children[i] = v.add(ref{table, v.ownerOf(table, r), r.UUID()}, r)
		}
		for _, l := range links {
			if l.child == table && len(children) > manyRows && !l.isWeak {
				v.queueParentsOfMany(l, children)
			} else if l.child == table {
				v.queueParents(l, children)
			}
		}
		return nil
	})
}

func (v *view) queueParents(l link, children []*stored) {
	for _, child := range children {
		holdsChild := ovsdb.Condition{l.column, "includes", child.uuid}
		v.queue(ovsdb.Select(l.parent, []string{"_uuid", markColumn(l.parent)}, holdsChild), func(rows []ovsdb.Row) error {
			for _, r := range rows {
				child.parents = append(child.parents, ref{l.parent, v.ownerOf(l.parent, r), r.UUID()})
			}
			return nil
		})
	}
}

// queueParentsOfMany reads the lists of the object's own parents once, unless another object's row holds one of the
// children. No condition selects the rows that hold any of a set, so it counts those that hold none.
func (v *view) queueParentsOfMany(l link, children []*stored) {
	owner, ids := children[0].owner, make(set, len(children))
	for i, child := range children {
		ids[i] = child.uuid
	}
	isOthers := ovsdb.Condition{"external_ids", "excludes", dict{keyObject: owner}}
	others := 0
	v.queueCount(ovsdb.Count(l.parent, v.ours(), isOthers), func(n int) { others = n })
	v.queueCount(ovsdb.Count(l.parent, v.ours(), isOthers, ovsdb.Condition{l.column, "excludes", ids}), func(withoutAny int) {
		if withoutAny < others {
			v.queueParents(l, children)
			return
		}
		v.queue(ovsdb.Select(l.parent, []string{"_uuid", l.column}, v.ownedBy(l.parent, owner)), func(rows []ovsdb.Row) error {
			for _, r := range rows {
				for _, id := range r.UUIDs(l.column) {
					if child := v.rows[id]; child != nil && child.owner == owner {
						child.parents = append(child.parents, ref{l.parent, owner, r.UUID()})
					}
				}
			}
			return nil
		})
	})
}

func (v *view) queueNeeded(needed ref) {
	v.queue(ovsdb.Select(needed.table, []string{"_uuid"}, ovsdb.Is(needed.uuid)), func(rows []ovsdb.Row) error {
		if len(rows) == 0 {
			return backend.Missing{ID: needed.owner}
		}
		return nil
	})
}

// queueChildren checks what the database would delete along with a row. The installation's own rows may go, because
// their objects cannot exist without this one.
func (v *view) queueChildren(parent ref) {
	for _, l := range links {
		if l.parent != parent.table || l.isWeak {
			continue
		}
		v.queue(ovsdb.Select(l.parent, []string{l.column}, ovsdb.Is(parent.uuid)), func(rows []ovsdb.Row) error {
			for _, r := range rows {
				for _, child := range r.UUIDs(l.column) {
					if v.rows[child] == nil {
						v.queueOwnership(l, parent, child)
					}
				}
			}
			return nil
		})
	}
}

func (v *view) queueOwnership(l link, parent ref, child ovsdb.UUID) {
	v.queue(ovsdb.Select(l.child, []string{"external_ids"}, ovsdb.Is(child)), func(rows []ovsdb.Row) error {
		if len(rows) > 0 && v.ownerOf(l.child, rows[0]) == "" {
			return blocked(fmt.Errorf("%s %s has the %s %s, which HCP did not create and will not delete", l.parent, parent.uuid, l.child, child))
		}
		return nil
	})
}
