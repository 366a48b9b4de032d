package ovn

import (
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// stored is a row that exists.
type stored struct {
	ref
	columns ovsdb.Row
	parents []ref // A foreign one has no owner.
}

// state is a part of the database.
type state struct {
	rows    map[ovsdb.UUID]*stored
	byOwner map[string][]*stored
}

func newState() state { return state{map[ovsdb.UUID]*stored{}, map[string][]*stored{}} }

func (have state) add(r ref, columns ovsdb.Row) *stored {
	s := &stored{ref: r, columns: columns}
	have.rows[r.uuid], have.byOwner[r.owner] = s, append(have.byOwner[r.owner], s)
	return s
}

// obsolete returns the rows that an object has and should not have.
func (have state) obsolete(id string, want []*row) []*stored {
	isWanted := make(map[ovsdb.UUID]bool, len(want))
	for _, r := range want {
		isWanted[r.uuid] = true
	}
	return slices.DeleteFunc(slices.Clone(have.byOwner[id]), func(s *stored) bool { return isWanted[s.uuid] })
}

// diff returns the operations that give an object exactly the wanted rows. It has drifted if there are any.
func (s settings) diff(id string, want []*row, have state) []ovsdb.Op {
	var writes, relinks, deletes []ovsdb.Op
	for _, r := range want {
		var parents []ref
		if old := have.rows[r.uuid]; old == nil {
			writes = append(writes, ovsdb.Insert(r.table, r.uuid, s.changedColumns(r, managed[r.table])))
		} else if parents = old.parents; len(s.changedColumns(r, old.columns)) > 0 {
			writes = append(writes, ovsdb.Update(r.table, s.changedColumns(r, old.columns), ovsdb.Is(r.uuid)))
		}
		relinks = append(relinks, relink(r.ref, parents, r.parents)...)
	}
	for _, old := range have.obsolete(id, want) {
		relinks = append(relinks, relink(old.ref, old.parents, nil)...)
		if old.table == tableBalancerGroup { // The switch of a deleted subnet may be left, and would block the delete.
			relinks = append(relinks, ovsdb.Mutate(tableSwitch, "load_balancer_group", "delete", old.uuid,
				ovsdb.Condition{"load_balancer_group", "includes", old.uuid}, s.ours()))
		}
		deletes = append(deletes, ovsdb.Delete(old.table, ovsdb.Is(old.uuid)))
	}
	return slices.Concat(writes, relinks, deletes)
}

// changedColumns keeps the keys that others have added to external_ids.
func (s settings) changedColumns(r *row, old ovsdb.Row) ovsdb.Row {
	changed := ovsdb.Row{}
	for column, value := range managed[r.table] {
		if v, isSet := r.columns[column]; isSet {
			value = v
		}
		if !ovsdb.Equal(value, old[column]) {
			changed[column] = value
		}
	}
	if r.table != tableBalancerGroup && s.ownerOf(r.table, old) != r.owner {
		ids := dict{}
		maps.Copy(ids, ovsdb.Get[dict](old, "external_ids"))
		maps.Copy(ids, s.mark(r.owner))
		changed["external_ids"] = ids
	}
	return changed
}

// relink moves a child between parents. It leaves the child in foreign ones, such as an operator's port group.
func relink(child ref, have, want []ref) (ops []ovsdb.Op) {
	mutate := func(mutator string, parents, except []ref) {
		for _, p := range parents {
			if p.owner == "" || slices.ContainsFunc(except, func(e ref) bool { return e.uuid == p.uuid }) {
				continue
			}
			l := links[slices.IndexFunc(links, func(l link) bool { return l.parent == p.table && l.child == child.table })]
			ops = append(ops, ovsdb.Mutate(p.table, l.column, mutator, child.uuid, ovsdb.Is(p.uuid)))
		}
	}
	mutate("insert", want, have)
	mutate("delete", have, want)
	return ops
}

// dropUnusedPublicSwitch matches the public switch only if it has nothing left but its own rows.
func (s settings) dropUnusedPublicSwitch() ovsdb.Op {
	where := []ovsdb.Condition{ovsdb.Is(s.publicSwitch().uuid)}
	for _, l := range links {
		if l.parent == tableSwitch && l.child == tableSwitchPort {
			where = append(where, ovsdb.Condition{l.column, "==", s.publicPort().uuid})
		} else if l.parent == tableSwitch && l.child == tableACL {
			where = append(where, ovsdb.Condition{l.column, "==", s.monitorACL(s.publicSwitch()).uuid})
		} else if l.parent == tableSwitch {
			where = append(where, ovsdb.Condition{l.column, "==", set{}})
		}
	}
	return ovsdb.Delete(tableSwitch, where...)
}
