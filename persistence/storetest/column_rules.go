package storetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// RunColumns checks the rule that only a SQL engine has: after inserts and updates, every column that
// is derived from a row's body equals that body. open returns a fresh store and its database.
//
// CP1: no update wrote jobs.cluster, so the owner of a job's new cluster never found the job.
func RunColumns(t *testing.T, open func(t *testing.T) (persistence.Store, sqlstore.Querier)) {
	t.Helper()
	store, db := open(t)
	w := &world{t: t, ctx: t.Context(), store: store}
	w.room(clusterC, clusterD)

	v := w.vm(func(v *hcp.VM) { v.Labels = map[string]string{"tier": "web"} })
	create, cl := w.create(v), hcp.Cluster{ID: "cl_columns", Name: "before"}
	hit := hcp.PolicyHits{Policy: "pol_1", Project: projectP, Action: hcp.VerbCreate, Mode: "enforce", Count: 1, FirstAt: w.at(1), LastAt: w.at(1)}
	clusterActor := persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(cl.ID)}
	create.Opened = []hcp.OpenCall{{Record: create.Audit[0], Until: w.at(60)}}
	create.Opened[0].Record.RequestID = "req-open"
	w.must(create)
	w.must(persistence.Commit{Actor: clusterActor, Cluster: &cl})
	w.must(persistence.Commit{Hits: []hcp.PolicyHits{hit}})
	w.check(store.PutReachability(w.ctx, governor(clusterC), hcp.Reachability{Reachable: true}), "put reachability")
	w.check(store.PutObserved(w.ctx, governor(clusterC), []hcp.Observed{{VM: v.ID, Cluster: clusterC, Power: hcp.PowerRunning, At: w.at(2)}}), "observe")
	r := w.stored("before", func(r *resource.Resource) { r.Labels = v.Labels }, edgeTo(w.stored("target"), false))
	closed, opened := w.interval(string(v.ID), projectP, 1, 2), w.openInterval(string(v.ID), projectP, 2)
	closed.Org, opened.Interval.Org = v.Org, v.Org
	w.must(persistence.Commit{Usage: &persistence.UsageChange{Closed: []hcp.UsageInterval{closed}, Open: []persistence.OpenUsage{opened}}})
	w.columnsEqualBodies(db, "the inserts")

	r.Name, r.State, r.Labels, r.Edges = "after", hcp.ResourceError, map[string]string{"tier": "db", "team": "a"}, nil
	w.must(w.save(r, 1))

	cl.Name, cl.Deleted, hit.LastAt = "after", true, w.at(3)
	w.must(persistence.Commit{Actor: clusterActor, Epoch: 1, Seq: 1, Cluster: &cl})
	w.must(persistence.Commit{Hits: []hcp.PolicyHits{hit}})
	w.check(store.PutReachability(w.ctx, governor(clusterC), hcp.Reachability{}), "put reachability")
	w.check(store.PutObserved(w.ctx, governor(clusterD), []hcp.Observed{{VM: v.ID, Cluster: clusterD, Missing: true, At: w.at(4)}}), "observe")

	// Each change is a commit of its own, because the store picks the statement by what changed.
	job := create.Jobs[0]
	for i, change := range []func(){
		func() { v.Cluster, job.Cluster = clusterD, clusterD },
		func() { job.State = hcp.JobWaiting },
		func() { job.Queue, job.Cluster = 2, clusterC },
		func() { job.State, job.FinishedAt, job.Cluster = hcp.JobNeedsAttention, w.at(5), clusterD },
		func() { job.State, job.FinishedAt = hcp.JobRunning, time.Time{} },
		func() { active(&v) },
		func() { v.Ref.ID = "other" },
		func() { v.Name = "renamed" },
		func() { v.Owner, v.Zone = "bob", "zone_other" },
		func() { v.Power, v.PowerAt = hcp.PowerStopped, w.at(6) },
		func() { v.Flavor.VCPUs, v.Flavor.MemoryMiB, v.Flavor.DiskGiB = 4, 1024, 20 },
		func() { v.Labels = map[string]string{"tier": "db", "team": "a"} },
		func() { v.Snapshots = []hcp.Snapshot{{ID: "snap_1"}} },
		func() { v.Volumes = []hcp.Volume{{ID: "vol_1", SizeGiB: 3}} },
		func() { v.ExpiresAt = w.at(1 << 20) },
		func() { v.Activity = hcp.JobDelete },
		func() { v.Lifecycle, v.Activity, v.Ref = hcp.LifecycleDeleted, "", nil },
	} {
		change()
		w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: int64(i + 1), VM: &v, Jobs: []hcp.Job{job}})
		w.columnsEqualBodies(db, fmt.Sprintf("update %d", i))
	}

	w.must(w.remove(r, 2))
	w.same("labels of a deleted resource", 0, len(w.textRows(db, "vm_labels where vm = '"+r.ID+"'", []string{"label"})))
}

// row holds the value of each column, by name.
type row map[string]any

// projection returns the columns that a body determines.
type projection func(body []byte) (row, error)

func project[T any](columns func(T) row) projection {
	return func(body []byte) (row, error) {
		var v T
		err := json.Unmarshal(body, &v)
		return columns(v), err
	}
}

// projections has an entry for each table that has a body. The entry is nil if the body is opaque
// to the store. Fences, counters and positions are not part of any body.
func projections() map[string]projection {
	return map[string]projection{
		"records": nil, "idempotency": nil, "deliveries": nil,
		"usage_intervals": project(func(u hcp.UsageInterval) row {
			return row{"resource": u.Resource, "start_at": u.Start, "end_at": u.End, "org": u.Org, "project": u.Project}
		}),
		"usage_open": project(func(o persistence.OpenUsage) row {
			return row{"resource": o.Interval.Resource, "org": o.Interval.Org, "project": o.Interval.Project}
		}),
		"vms": project(func(v hcp.VM) row {
			held, ref := v.Held(), ""
			if v.Ref != nil {
				ref = v.Ref.ID
			}
			return row{"id": v.ID, "org": v.Org, "project": v.Project, "owner": v.Owner, "zone": v.Zone, "cluster": v.Cluster,
				"name": v.Name, "holds_name": v.HoldsName(), "lifecycle": v.Lifecycle, "activity": v.Activity, "power": v.Power,
				"power_at": v.PowerAt, "gone": v.Lifecycle == hcp.LifecycleDeleted, "has_ref": v.Ref != nil, "ref_id": ref,
				"vcpus": held.VCPUs, "memory_mib": held.MemoryMiB, "disk_gib": held.DiskGiB, "created_at": v.CreatedAt,
				"snapshots": len(v.Snapshots), "volume_gib": v.VolumeGiB(), "due_at": v.DueAt(),
				"(select count(*) from vm_labels l where l.vm = vms.id)": len(v.Labels),
				`(select count(*) from vm_labels l where l.vm = vms.id and l.project = vms.project and l.gone = vms.gone
					and l.created_at = vms.created_at and vms.body like '%"' || l.label || '":"' || l.value || '"%')`: len(v.Labels)}
		}),
		"resources": project(func(r resource.Resource) row {
			return row{"id": r.ID, "kind": r.Kind, "project": r.Project, "owner": r.Owner, "name": r.Name, "state": r.State, "created_at": r.CreatedAt,
				"record_only": r.RecordOnly,
				"(select count(*) from vm_labels l where l.vm = resources.id)": len(r.Labels),
				"(select count(*) from edges e where e.source = resources.id)": len(r.Edges)}
		}),
		"jobs": project(func(j hcp.Job) row {
			return row{"id": j.ID, "vm": j.VM, "cluster": j.Cluster, "org": j.Org, "project": j.Project, "kind": j.Kind, "state": j.State,
				"final": j.State.Final(), "queue": j.Queue, "created_at": j.CreatedAt, "finished_at": j.FinishedAt}
		}),
		"events": project(func(e hcp.Event) row {
			target := string(e.VM)
			if _, id, isResource := strings.Cut(e.Subject, ":widget/"); isResource {
				target = id
			}
			return row{"type": e.Type, "time": e.Time, "project": e.Project, "vm": target}
		}),
		"audit": project(func(a hcp.AuditRecord) row {
			return row{"time": a.Time, "id": a.ID, "kind": a.Kind, "actor": a.Actor, "action": a.Action, "project": a.Project, "request_id": a.RequestID}
		}),
		"audit_open":   project(func(o hcp.OpenCall) row { return row{"request_id": o.Record.RequestID, "until_at": o.Until} }),
		"clusters":     project(func(c hcp.Cluster) row { return row{"id": c.ID, "name": c.Name, "deleted": c.Deleted} }),
		"reachability": project(func(r hcp.Reachability) row { return row{"reachable": r.Reachable} }),
		"observed": project(func(o hcp.Observed) row {
			return row{"vm": o.VM, "cluster": o.Cluster, "power": o.Power, "missing": o.Missing, "at": o.At}
		}),
		"policy_hits": project(func(h hcp.PolicyHits) row {
			return row{"policy": h.Policy, "project": h.Project, "action": h.Action, "mode": h.Mode, "last_at": h.LastAt}
		}),
	}
}

func (w *world) columnsEqualBodies(db sqlstore.Querier, after string) {
	w.t.Helper()
	for _, table := range sqlstore.Tables() {
		columnsOf, isListed := projections()[table.Name]
		if !isListed {
			var n int64
			if db.QueryRow(w.ctx, `select count(body) from `+table.Name).Scan(&n) == nil {
				w.t.Errorf("table %s has a body, but no entry in projections", table.Name)
			}
		}
		if columnsOf == nil {
			continue
		}
		names := slices.Sorted(maps.Keys(ok(columnsOf([]byte("{}")))(w)))
		rows := w.textRows(db, table.Name, append(names, "body"))
		if len(rows) == 0 {
			w.t.Errorf("after %s, table %s has no row to check", after, table.Name)
		}
		for _, cells := range rows {
			want := ok(columnsOf([]byte(cells[len(names)])))(w)
			for i, name := range names {
				if stored(want[name]) != cells[i] {
					w.t.Errorf("after %s, %s.%s is %q, but the body says %q", after, table.Name, name, cells[i], stored(want[name]))
				}
			}
		}
	}
}

func (w *world) textRows(db sqlstore.Querier, table string, columns []string) (all [][]string) {
	w.t.Helper()
	rows := ok(db.Query(w.ctx, `select cast(`+strings.Join(columns, ` as text), cast(`)+` as text) from `+table))(w)
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		cells, into := make([]string, len(columns)), make([]any, len(columns))
		for i := range cells {
			into[i] = &cells[i]
		}
		w.check(rows.Scan(into...), "read "+table)
		all = append(all, cells)
	}
	w.check(rows.Err(), "read "+table)
	return all
}

// stored returns a value as the text of its column.
func stored(v any) string {
	switch v := v.(type) {
	case bool:
		return map[bool]string{false: "0", true: "1"}[v]
	case time.Time:
		if v.IsZero() {
			return "0"
		}
		return strconv.FormatInt(v.UnixMicro(), 10)
	}
	return fmt.Sprint(v)
}

// CP1: an earlier release leaves a job's row on the cluster that its create fell back from.
func (s *suite) TestADueJobNamesTheClusterOfItsVM(t *testing.T) {
	w := s.world(t)
	v := w.vm()
	w.must(persistence.Commit{Actor: vmActor(v.ID), VM: &v, Jobs: []hcp.Job{w.job(v, hcp.JobCreate, 1)}})
	v.Cluster = clusterD
	w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, VM: &v})
	w.same("cluster", clusterD, ok(w.store.DueJobs(w.ctx, w.at(0), persistence.DueJob{}, 10))(w)[0].Cluster)
}
