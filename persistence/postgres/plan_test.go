package postgres_test

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// planner answers every query, and notes how the engine means to find its rows.
type planner struct {
	sqlstore.Snapshotter
	t     *testing.T
	how   string // options of explain
	plans []string
}

func (p *planner) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	p.explain(ctx, query, args)
	return p.Snapshotter.Query(ctx, query, args...)
}

func (p *planner) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	p.explain(ctx, query, args)
	return p.Snapshotter.QueryRow(ctx, query, args...)
}

// Snapshot explains what is asked inside of it, too.
func (p *planner) Snapshot(_ context.Context, fn func(sqlstore.Querier) error) error { return fn(p) }

func (p *planner) explain(ctx context.Context, query string, args []any) {
	rows, err := p.Snapshotter.Query(ctx, "explain ("+cmp.Or(p.how, "costs on")+") "+query, args...)
	must(p.t, err)
	defer rows.Close()
	for rows.Next() {
		var line string
		must(p.t, rows.Scan(&line))
		p.plans = append(p.plans, line)
	}
	must(p.t, rows.Err())
}

// manyRows fills the tables that grow, as one project that has most and a few others.
const manyRows = `
insert into vms (id, epoch, seq, event_seq, org, project, owner, zone, cluster, name, holds_name, lifecycle, activity, power, power_at, state, state_cut, gone,
	has_ref, ref_id, quota_class, vcpus, memory_mib, disk_gib, turn_job, turn_step, turn_attempt, labels, created_at, body)
select 'vm_' || n, 1, 1, 1, 'o', case when n % 10 = 0 then 'q' else 'p' end, 'u', 'z', 'c' || n % 3, 'n' || n, 1, 'active', '', 'running', 0,
	case when n % 500 = 0 then 'error' else 'running' end, 'unknown', case when n % 4 = 0 then 1 else 0 end, 1, 'r' || n, 1, 1, 1, 1, '', '', 0, '', n, '{}'
from generate_series(1, 20000) n;
insert into vm_labels select id, l, (created_at % 2)::text, project, gone, created_at from vms, unnest(array['a', 'b']) l;
insert into jobs select 'job_' || n, 'vm_' || n % 20000, 'c1', 'o', case when n % 10 = 0 then 'q' else 'p' end, 'start', 'succeeded', case when n % 1000 = 0 then 0 else 1 end,
	1, n, n, n, '{}' from generate_series(1, 40000) n;
insert into events select n, 'vm_' || n % 20000, n, case when n < 59990 then n end, 't', n, 'p', 'vm_' || n % 20000, '{}' from generate_series(1, 60000) n;
insert into audit select n, 'aud_' || n, 'call', 'u', 'vm.start', case when n % 10 = 0 then 'q' else 'p' end, 'req_' || n, '{}' from generate_series(1, 40000) n;
insert into observed select id, cluster, power, 0, 0, '{"as_long_as":"' || repeat('a real one', 30) || '"}' from vms;
insert into idempotency select 'u', 'p', 'POST', '/vms', 'k' || n, '', 202, 'vm_' || n, 'job_' || n, n, n, '' from generate_series(1, 20000) n;
insert into quota_holds select id, 'vms', 1, org, project, owner from vms;
insert into capacity_claims select cluster, id, '', 1, 1, 1 from vms;
analyze`

func TestListsWalkAnIndexInTheirOwnOrder(t *testing.T) {
	// A list that scans or sorts is quick in every test and slow at 100,000 rows.
	rawURL := shared.Database(t)
	s := open(t, rawURL)
	do(t, rawURL, strings.Split(manyRows, ";\n")...)
	must(t, s.PutReachability(t.Context(), persistence.Governor{Cluster: "c2"}, hcp.Reachability{}))
	after := &persistence.Position{CreatedAt: time.UnixMicro(15000), ID: "x"}
	page := persistence.Page{Limit: 100, After: after}
	where := func(text string) filter.Expr {
		e, err := filter.Parse(text, persistence.VMFields())
		must(t, err)
		return e
	}
	labels := map[string]string{"a": "1", "b": "1"}
	vms := func(f persistence.VMFilter) func(sqlstore.Reads) error {
		f.Page = page
		return func(r sqlstore.Reads) error { _, err := r.ListVMs(t.Context(), f); return err }
	}
	for name, c := range map[string]struct {
		run   func(sqlstore.Reads) error
		index string // which must be walked
	}{
		"all":           {vms(persistence.VMFilter{}), "vms_all"},
		"project":       {vms(persistence.VMFilter{Project: "p"}), "vms_"},
		"small project": {vms(persistence.VMFilter{Project: "q"}), "vms_project"},
		"state":         {vms(persistence.VMFilter{Project: "p", State: hcp.StateError}), "vms_state"},
		"cluster":       {vms(persistence.VMFilter{Cluster: "c1"}), "vms_"},
		"label":         {vms(persistence.VMFilter{Project: "p", Labels: labels}), "vm_labels"},
		"by name":       {vms(persistence.VMFilter{Project: "q", Order: persistence.ByName}), "vms_by_name"},
		"by name, all":  {vms(persistence.VMFilter{Order: persistence.ByNameDown}), "vms_all_by_name"},
		"oldest first":  {vms(persistence.VMFilter{Project: "q", Order: persistence.OldestFirst}), "vms_project"},
		"filter, label": {vms(persistence.VMFilter{Project: "p", Where: where("labels.a = 1 AND vcpus > 0")}), "vm_labels"},
		"filter, name":  {vms(persistence.VMFilter{Project: "p", Where: where("name = n77")}), "vms_name"},
		"filter, id":    {vms(persistence.VMFilter{Project: "p", Where: where("id = vm_7")}), "vms_pkey"},
		"filter, any":   {vms(persistence.VMFilter{Project: "q", Where: where("name:x OR NOT state = running")}), "vms_project"},
		"name":          {vms(persistence.VMFilter{Name: "n77"}), "vms_name"},
		"due jobs": {func(r sqlstore.Reads) error {
			_, err := r.DueJobs(t.Context(), time.Unix(1, 0), persistence.DueJob{}, 10)
			return err
		}, "jobs_due"},
		"unpublished": {func(r sqlstore.Reads) error { _, err := r.UnpublishedSince(t.Context()); return err }, "events_unpublished"},
		"history":     {func(r sqlstore.Reads) error { _, err := r.VMHistory(t.Context(), "vm_5", 50000, 10); return err }, "events_actor"},
		"observed":    {func(r sqlstore.Reads) error { _, err := r.ListObserved(t.Context(), "none"); return err }, "observed_cluster"},
		"get by name": {func(r sqlstore.Reads) error { _, err := r.GetVM(t.Context(), "p", "none"); return ignoreNotFound(err) }, "vms_name"},
		"load":        {func(r sqlstore.Reads) error { _, err := r.LoadVM(t.Context(), "none"); return ignoreNotFound(err) }, "jobs_vm"},
		"by ref": {func(r sqlstore.Reads) error {
			_, err := r.VMByRef(t.Context(), "c1", "none")
			return ignoreNotFound(err)
		}, "vms_ref"},
		"key": {func(r sqlstore.Reads) error {
			_, err := r.FindKey(t.Context(), hcp.IdempotencyKey{Principal: "u", Project: "p", Method: "POST", Path: "/vms", Key: "none"})
			return ignoreNotFound(err)
		}, "idempotency_pkey"},
		"fence": {func(r sqlstore.Reads) error {
			_ = r.CheckFence(t.Context(), persistence.Fence{VM: "vm_7", Turn: persistence.Turn{Job: "j"}})
			return nil
		}, "vms_pkey"},
		"events": {func(r sqlstore.Reads) error {
			_, _, err := r.EventsAfter(t.Context(), persistence.EventFilter{Project: "q"}, 50000, 100)
			return err
		}, "events_pos"},
		"jobs of a VM": {func(r sqlstore.Reads) error {
			_, err := r.ListJobs(t.Context(), persistence.JobFilter{Project: "p", VM: "vm_7", Page: page})
			return err
		}, "jobs_vm"},
		"jobs": {func(r sqlstore.Reads) error {
			_, err := r.ListJobs(t.Context(), persistence.JobFilter{Page: page})
			return err
		}, "jobs_all"},
		"audit": {func(r sqlstore.Reads) error {
			_, err := r.ListAudit(t.Context(), persistence.AuditFilter{Page: page})
			return err
		}, "audit_pkey"},
		"audit, request": {func(r sqlstore.Reads) error {
			_, err := r.ListAudit(t.Context(), persistence.AuditFilter{RequestID: "req_9", Page: page})
			return err
		}, "audit_request"},
		"jobs, project": {func(r sqlstore.Reads) error {
			_, err := r.ListJobs(t.Context(), persistence.JobFilter{Project: "q", Page: page})
			return err
		}, "jobs_project"},
		"audit, project": {func(r sqlstore.Reads) error {
			_, err := r.ListAudit(t.Context(), persistence.AuditFilter{Project: "q", Page: page})
			return err
		}, "audit_project"},
		"first positions": {func(r sqlstore.Reads) error { _, err := r.FirstPosition(t.Context()); return err }, "events_pos"},
	} {
		p := &planner{Snapshotter: s.Reads.DB, t: t}
		must(t, c.run(sqlstore.Reads{DB: p, Now: sqlstore.PostgresNow, Notes: &sqlstore.Notary{}}))
		plan := strings.Join(p.plans, "\n")
		if !strings.Contains(plan, c.index) {
			t.Errorf("%s does not walk %s:\n%s", name, c.index, plan)
		}
		for _, table := range []string{"vms", "vm_labels", "jobs", "events", "audit", "idempotency", "observed"} {
			if strings.Contains(plan, "Seq Scan on "+table+" ") {
				t.Errorf("%s reads all of %s:\n%s", name, table, plan)
			}
		}
	}
	for query, index := range sqlstore.AdmissionQueries() {
		p := &planner{Snapshotter: s.Reads.DB, t: t}
		p.explain(t.Context(), query, []any{"p", "none", "vm_0"})
		if plan := strings.Join(p.plans, "\n"); !strings.Contains(plan, index) {
			t.Errorf("%s\nis answered by: %s\nwant the index %s", query, plan, index)
		}
	}
}

// G03: lists were slow at 100,000 VMs, and slower with each page. The first, the middle and
// the last page read as many rows.
func TestG03_EveryPageReadsAsManyRows(t *testing.T) {
	rawURL := shared.Database(t)
	s := open(t, rawURL)
	do(t, rawURL, strings.Split(manyRows, ";\n")...)
	for name, f := range map[string]persistence.VMFilter{"project": {Project: "p"}, "small project": {Project: "q"}, "oldest first": {Project: "p", Order: persistence.OldestFirst},
		"by name": {Project: "p", Order: persistence.ByName}, "label": {Project: "p", Labels: map[string]string{"a": "1"}}} {
		for _, at := range []int64{19900, 10000, 300} {
			f.Page = persistence.Page{Limit: 100, After: &persistence.Position{CreatedAt: time.UnixMicro(at), ID: "x", Name: fmt.Sprint("n", at)}}
			p := &planner{Snapshotter: s.Reads.DB, t: t, how: "analyze, timing off, summary off"}
			rows, err := sqlstore.Reads{DB: p, Now: sqlstore.PostgresNow, Notes: &sqlstore.Notary{}}.ListVMs(t.Context(), f)
			must(t, err)
			if read := rowsRead(p.plans); read > 1000 || read < len(rows) {
				t.Errorf("%s behind %d: %d rows were read for %d\n%s", name, at, read, len(rows), strings.Join(p.plans, "\n"))
			}
		}
	}
}

var (
	actualRows  = regexp.MustCompile(`Scan.*actual rows=(\d+) loops=(\d+)`)
	removedRows = regexp.MustCompile(`Rows Removed by .*: (\d+)`)
)

// rowsRead adds up what all scans of an analysed plan have read.
func rowsRead(plan []string) (n int) {
	loops := 1
	for _, line := range plan {
		if m := actualRows.FindStringSubmatch(line); m != nil {
			rows, _ := strconv.Atoi(m[1])
			loops, _ = strconv.Atoi(m[2])
			n += rows * loops
		}
		if m := removedRows.FindStringSubmatch(line); m != nil {
			rows, _ := strconv.Atoi(m[1])
			n += rows * loops
		}
	}
	return n
}

func ignoreNotFound(err error) error {
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	return err
}
