package ovn

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// Drifted implements backend.Backend. An object that cannot be translated has drifted, and its Sync returns the reason.
func (p *provider) Drifted(ctx context.Context, all []backend.Object) (ids []string, err error) {
	have, err := p.readAll(ctx)
	if err != nil {
		return nil, err
	}
	for _, o := range all {
		id := o.ObjectID()
		rows, err := translate(p.settings, p.withChassis(ctx, o))
		if err != nil || len(p.diff(id, have.keepDenials(o, rows), have)) > 0 {
			ids = append(ids, id)
		}
		delete(have.byOwner, id)
	}
	delete(have.byOwner, publicOwner)
	return append(ids, slices.Sorted(maps.Keys(have.byOwner))...), nil
}

func linkColumnsOf(parent string) (columns []string) {
	for _, l := range links {
		if l.parent == parent {
			columns = append(columns, l.column)
		}
	}
	return columns
}

// readAll reads the installation's rows in one transaction.
func (p *provider) readAll(ctx context.Context) (state, error) {
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	have, tables := newState(), managedTables()
	var ops []ovsdb.Op
	for _, table := range tables {
		columns := append(columnsOf(table), linkColumnsOf(table)...)
		if table == tableBalancerGroup {
			ops = append(ops, ovsdb.Select(table, columns))
		} else {
			ops = append(ops, ovsdb.Select(table, columns, p.ours()))
		}
	}
	results, err := p.north.Transact(ctx, ops...)
	if err != nil {
		return have, failure(err)
	}
	for i, table := range tables {
		for _, r := range results[i].Rows {
			if owner := p.ownerOf(table, r); owner != "" {
				have.add(ref{table, owner, r.UUID()}, r)
			}
		}
	}
	for _, parent := range have.rows {
		for _, l := range links {
			if l.parent != parent.table {
				continue
			}
			for _, id := range parent.columns.UUIDs(l.column) {
				if child := have.rows[id]; child != nil {
					child.parents = append(child.parents, parent.ref)
				}
			}
		}
	}
	return have, nil
}
