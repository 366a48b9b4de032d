package sqlstore

import (
	"context"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// vmColumns are ordered by how often they change, so that every statement takes a prefix of the same arguments.
var vmColumns = strings.Fields(`id epoch seq event_seq turn_job turn_step turn_attempt owner zone lifecycle activity power
	power_at state_cut has_ref quota_class vcpus memory_mib disk_gib labels body runs snapshots
	state
	ref_id
	name holds_name cluster gone volume_gib due_at
	org project created_at`)

// The lengths of those prefixes. SQLite rewrites every index whose columns an update names, changed or not.
const vmUnindexed, vmWithState, vmWithRef, vmMutable = 23, 24, 25, 31

var (
	insertVM = insertRow("vms", strings.Join(vmColumns, ", "))
	upsertVM = insertVM + " on conflict (id) do update set " + setVM("%s = excluded.%[1]s", vmMutable)
	updateVM = func() map[int]string {
		byLength := map[int]string{}
		for _, n := range []int{vmUnindexed, vmWithState, vmWithRef, vmMutable} {
			byLength[n] = "update vms set " + setVM("%s = $%d", n) + fmt.Sprintf(" where id = $%d", n)
		}
		return byLength
	}()
)

// setVM formats the name and the parameter number of the first n columns, except for the ID.
func setVM(format string, n int) string {
	var assignments []string
	for i := 1; i < n; i++ {
		assignments = append(assignments, fmt.Sprintf(format, vmColumns[i], i))
	}
	return strings.Join(assignments, ", ")
}

func isGone(v *hcp.VM) bool { return v.Lifecycle == hcp.LifecycleDeleted }

// writeVM writes the row of a VM. next has its new fence and turn.
func (g *Group) writeVM(ctx context.Context, p *Prepared, pl *plan, next *head) error {
	v, h, held := &p.vm, &pl.head, p.vm.Held()
	args := []any{v.ID, next.epoch, next.seq, next.eventSeq, next.turn.Job, next.turn.Step, next.turn.Attempt, v.Owner, v.Zone, v.Lifecycle, v.Activity, v.Power,
		micros(v.PowerAt), pl.stateCut, flag(v.Ref != nil), quotaClass(v), held.VCPUs, held.MemoryMiB, held.DiskGiB, labelsText(v.Labels), p.vmBody, flag(v.Runs), len(v.Snapshots),
		pl.state,
		refID(v),
		v.Name, flag(v.HoldsName()), v.Cluster, flag(isGone(v)), v.VolumeGiB(), micros(v.DueAt()),
		v.Org, v.Project, micros(v.CreatedAt)}
	n := vmUnindexed
	switch _, isBatched := g.pipe.(Batcher); {
	case p.Inserts():
		return g.insert(ctx, p.Actor.ID, errLostRow, insertVM, args...)
	case isBatched: // The row is locked, so this is an update that can be merged with others.
		return g.insert(ctx, p.Actor.ID, errLostRow, upsertVM, args...)
	case h.name != v.Name, h.holdsName != v.HoldsName(), h.cluster != string(v.Cluster), h.gone != isGone(v),
		h.volumeGiB != v.VolumeGiB(), h.dueAt != micros(v.DueAt()):
		n = vmMutable
	case h.refID != refID(v):
		n = vmWithRef
	case h.state != string(pl.state):
		n = vmWithState
	}
	return g.put(ctx, errLostRow, updateVM[n], append(args[1:n], v.ID)...)
}
