package sqlstore

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const upsertObserved = `insert into observed (vm, cluster, power, missing, at, body) values ($1, $2, $3, $4, $5, $6)
	on conflict (vm) do update set cluster = excluded.cluster, power = excluded.power, missing = excluded.missing, at = excluded.at, body = excluded.body`

// PutObserved stores the last observation of each VM and derives the VM's state from it. The caller must keep
// other writers of these VMs out.
func PutObserved(ctx context.Context, q Querier, governor persistence.Governor, rows []hcp.Observed) error {
	if b, ok := q.(Batcher); ok {
		for i := range rows {
			b.Foresee(stateOfVM, rows[i].VM)
		}
	}
	if err := mayWrite(ctx, q, governor); err != nil {
		return err
	}
	g, isStored := NewGroup(q, nil, nil), map[hcp.VMID]bool{}
	for _, o := range slices.Backward(rows) {
		row, err := readState(ctx, q, o.VM)
		if err != nil {
			return err
		}
		// An observation can arrive after its VM was deleted or moved, and then nothing would remove it.
		if row == nil || row.isGone || row.vm.Cluster != o.Cluster || isStored[o.VM] {
			continue
		}
		isStored[o.VM] = true
		body, err := render(&o) // It stays plain, because queries search it for the host.
		if err == nil {
			err = g.insert(ctx, string(o.VM), nil, upsertObserved, o.VM, o.Cluster, o.Power, flag(o.Missing), micros(o.At), body)
		}
		if err == nil {
			err = g.refreshState(ctx, row, &o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
