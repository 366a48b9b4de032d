package ovn

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// MayHaveDrifted implements backend.Watcher. Every change of HCP advances nb_cfg, so a change to its rows without that
// is somebody else's. A database that was emptied or restored ends the connection, or deletes rows in that way.
func (p *provider) MayHaveDrifted(ctx context.Context) (bool, error) {
	isNew, err := p.north.Monitor(ctx, p.watched(), func(tables []string) {
		if !slices.Contains(tables, tableGlobal) {
			p.isEdited.Store(true)
		}
	})
	if err != nil {
		return false, failure(err)
	}
	latest, err := p.sequenceAfter(ctx)
	if err != nil {
		return false, failure(err)
	}
	isEdited := p.isEdited.Swap(false)
	hasFallen := int64(latest) < p.lastSequence.Swap(int64(latest))
	return isNew || isEdited || hasFallen, nil
}

// watched returns the columns that Drifted compares.
func (s settings) watched() map[string]ovsdb.Watched {
	tables := map[string]ovsdb.Watched{tableGlobal: {Columns: []string{"nb_cfg"}}}
	for table, columns := range managed {
		if markColumn(table) == "external_ids" { // No condition selects the other rows of the installation.
			tables[table] = ovsdb.Watched{
				Columns: append(slices.Collect(maps.Keys(columns)), linkColumnsOf(table)...),
				Where:   []ovsdb.Condition{s.ours()},
			}
		}
	}
	return tables
}
