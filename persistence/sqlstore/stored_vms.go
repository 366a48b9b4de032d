package sqlstore

import (
	"context"
	"errors"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.StoredVMs = Reads{}

// ListStoredVMs implements persistence.StoredVMs.
func (r Reads) ListStoredVMs(ctx context.Context, f persistence.VMFilter) ([]persistence.StoredVM, error) {
	if err := checkPage(f.Page); err != nil {
		return nil, err
	}
	f = narrowVMs(f)
	if f.WithDeleted || f.State == hcp.StateDeleted || f.Lifecycle == hcp.LifecycleDeleted {
		return nil, errors.ErrUnsupported // They are merged with the others after decoding.
	}
	lost, err := r.lost(ctx, filtersByState(f))
	if err != nil {
		return nil, err
	}
	rows, err := r.queryVMs(ctx, `v.id, v.body, coalesce(o.body, ''), coalesce(r.body, '')`, f, false, lost)
	var row persistence.StoredVM
	columns := []any{(*string)(&row.ID), &row.VM, &row.Observed, &row.Reachability}
	reduced := map[string]string{"": ""}
	return collect(rows, err, func(rows Rows) (persistence.StoredVM, error) {
		err := rows.Scan(columns...)
		if _, has := reduced[row.Reachability]; !has && err == nil {
			reduced[row.Reachability], err = reduceReachability(row.Reachability)
		}
		row.Reachability = reduced[row.Reachability]
		return row, err
	})
}

// reduceReachability drops the fields that a health probe changes without any effect on the cluster's VMs.
func reduceReachability(body string) (string, error) {
	var r hcp.Reachability
	if err := parse([]byte(body), &r); err != nil {
		return "", damaged("reachability", err)
	}
	return render(hcp.Reachability{Reachable: r.Reachable, Unreached: r.Unreached})
}

// DecodeVM implements persistence.StoredVMs.
func (Reads) DecodeVM(s persistence.StoredVM) (k hcp.Known, err error) {
	// Appending an empty string leaves nil, which stands for a missing row.
	body := func(text string) []byte { return append([]byte(nil), text...) }
	err = knownRow{body(s.VM), body(s.Observed), body(s.Reachability)}.parse(&k)
	return k, err
}
