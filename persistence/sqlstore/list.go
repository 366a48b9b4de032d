package sqlstore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// where gathers conditions and their arguments. Every ? of a condition becomes
// the next placeholder.
type where struct {
	conds []string
	args  []any
}

func (w *where) and(cond string, args ...any) {
	var b strings.Builder
	for _, part := range strings.SplitAfter(cond, "?") {
		if text, isArg := strings.CutSuffix(part, "?"); isArg {
			w.args = append(w.args, args[0])
			args = args[1:]
			b.WriteString(text + "$" + strconv.Itoa(len(w.args)))
		} else {
			b.WriteString(part)
		}
	}
	w.conds = append(w.conds, b.String())
}

func (w *where) String() string {
	if len(w.conds) == 0 {
		return ""
	}
	return " where " + strings.Join(w.conds, " and ")
}

// sorting is a list's order as columns: that one, and the id among equals.
type sorting struct {
	column, id string
	isByName   bool
	isUp       bool
}

func sortingOf(o persistence.Order, created, name, id string) sorting {
	s := sorting{column: created, id: id, isByName: o == persistence.ByName || o == persistence.ByNameDown, isUp: o == persistence.OldestFirst || o == persistence.ByName}
	if s.isByName {
		s.column = name
	}
	return s
}

// page adds the keyset of a page to w, and gives what follows the conditions.
func (s sorting) page(w *where, p persistence.Page) string {
	than, direction := " < ", " desc"
	if s.isUp {
		than, direction = " > ", ""
	}
	if p.After != nil {
		var last any = micros(p.After.CreatedAt)
		if s.isByName {
			last = p.After.Name
		}
		w.and("("+s.column+", "+s.id+")"+than+"(?, ?)", last, p.After.ID)
	}
	return w.String() + " order by " + s.column + direction + ", " + s.id + direction + " limit " + strconv.Itoa(p.Limit)
}

// compare orders two VMs as the list does.
func (s sorting) compare(a, b hcp.VM) int {
	order := cmp.Compare(micros(a.CreatedAt), micros(b.CreatedAt))
	if s.isByName {
		order = cmp.Compare(a.Name, b.Name)
	}
	order = cmp.Or(order, cmp.Compare(a.ID, b.ID))
	if !s.isUp {
		order = -order
	}
	return order
}

// ListVMs walks an index in list order: by project, project and state, cluster,
// label, name, or over all. Living and deleted VMs are two walks, merged.
func (r Reads) ListVMs(ctx context.Context, f persistence.VMFilter) ([]hcp.Known, error) {
	if err := checkPage(f.Page); err != nil {
		return nil, err
	}
	f = narrowVMs(f)
	if f.State != "" && !slices.Contains(hcp.States(), f.State) {
		return nil, nil
	}
	lost, err := r.lost(ctx, f.State != "" || filter.Any(f.Where, func(t filter.Test) bool { return t.Field == "state" }))
	if err != nil {
		return nil, err
	}
	wantsDeleted := f.State == hcp.StateDeleted || f.Lifecycle == hcp.LifecycleDeleted
	var out []hcp.Known
	if !wantsDeleted {
		if out, err = r.walkVMs(ctx, f, false, lost); err != nil {
			return nil, err
		}
	}
	if !f.WithDeleted && !wantsDeleted {
		return out, nil
	}
	deleted, err := r.walkVMs(ctx, f, true, lost)
	if err != nil {
		return nil, err
	}
	out = append(out, deleted...)
	order := sortingOf(f.Order, "", "", "")
	slices.SortFunc(out, func(a, b hcp.Known) int { return order.compare(a.VM, b.VM) })
	return out[:min(len(out), f.Page.Limit)], nil
}

func (r Reads) walkVMs(ctx context.Context, f persistence.VMFilter, gone bool, lost lost) ([]hcp.Known, error) {
	var w where
	from, order := `vms v`, sortingOf(f.Order, `v.created_at`, `v.name`, `v.id`)
	labels := slices.Sorted(maps.Keys(f.Labels))
	switch {
	case f.Name != "":
		w.and("v.id = n.id")
		from = `(select id from vms where name = $1 and holds_name = 1 union all select id from vms where name = $1 and holds_name = 0) as n cross join vms v`
		w.args = append(w.args, f.Name)
	case len(labels) > 0 && !order.isByName:
		first := labels[0]
		labels = labels[1:]
		from, order = `vm_labels l cross join vms v`, sortingOf(f.Order, `l.created_at`, "", `l.vm`)
		w.and("v.id = l.vm")
		w.and("l.label = ? and l.value = ? and l.gone = ?", first, f.Labels[first], flag(gone))
		if f.Project != "" {
			w.and("l.project = ?", f.Project)
		}
	}
	for _, k := range labels {
		w.and("exists (select 1 from vm_labels x where x.vm = v.id and x.label = ? and x.value = ?)", k, f.Labels[k])
	}
	if f.State != "" && f.Project != "" && !order.isByName {
		w.and("+v.gone = ?", flag(gone)) // the plus leaves the state's index as the only good one
	} else {
		w.and("v.gone = ?", flag(gone))
	}
	w.equal("v.project", string(f.Project))
	w.equal("v.org", string(f.Org))
	w.equal("v.zone", string(f.Zone))
	w.equal("v.cluster", string(f.Cluster))
	w.equal("v.lifecycle", string(f.Lifecycle))
	if f.State != "" {
		is := stateIs(f.State, lost)
		w.and(is.sql, is.args...)
	}
	w.expr(mergeLabelTests(f.Where), vmTest(lost))
	rest := order.page(&w, f.Page)
	rows, err := r.DB.Query(ctx, `select `+knownColumns+` from `+from+knownJoins+rest, w.args...)
	return collectKnown(rows, err)
}

func (w *where) equal(column, value string) {
	if value != "" {
		w.and(column+" = ?", value)
	}
}

// GetJob is one indexed read.
func (r Reads) GetJob(ctx context.Context, project hcp.ProjectID, id hcp.JobID) (hcp.Job, error) {
	var body []byte
	var owner string
	err := r.lookups().QueryRow(ctx, `select project, body from jobs where id = $1`, id).Scan(&owner, &body)
	if err == nil && project != "" && owner != string(project) {
		err = ErrNoRows
	}
	if err != nil {
		return one(hcp.Job{}, err, "job")
	}
	return decodeJob(body)
}

// ListJobs walks the index of the VM, of the project, or of all.
func (r Reads) ListJobs(ctx context.Context, f persistence.JobFilter) ([]hcp.Job, error) {
	if err := checkPage(f.Page); err != nil {
		return nil, err
	}
	f = narrowJobs(f)
	var w where
	if f.VM != "" {
		w.equal("coalesce(project, '')", string(f.Project)) // a VM has few jobs: leave its index as the only good one
	} else {
		w.equal("project", string(f.Project))
	}
	w.equal("vm", string(f.VM))
	w.equal("cluster", string(f.Cluster))
	w.equal("kind", string(f.Kind))
	w.equal("state", string(f.State))
	if f.TargetKind != "" {
		prefix := strings.ReplaceAll(f.TargetKind, "-", "_") + "."
		w.and("substr(kind, 1, "+strconv.Itoa(len(prefix))+") = ?", prefix)
	}
	w.expr(f.Where, func(t filter.Test) condition { return columnTest("", t) })
	rest := sortingOf(f.Order, "created_at", "", "id").page(&w, f.Page)
	rows, err := r.DB.Query(ctx, `select body from jobs`+rest, w.args...)
	return collect(rows, err, func(rows Rows) (hcp.Job, error) {
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return hcp.Job{}, err
		}
		return decodeJob(body)
	})
}
