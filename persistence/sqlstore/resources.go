package sqlstore

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Resources = Reads{}

const selectResource = `select epoch, seq, turn_job, turn_step, turn_attempt, body from resources where `

func scanResource(row Row) (st persistence.ResourceState, err error) {
	var body []byte
	if err := row.Scan(&st.Epoch, &st.Seq, (*string)(&st.Turn.Job), &st.Turn.Step, &st.Turn.Attempt, &body); err != nil {
		return one(st, err, "resource")
	}
	if err := parse(body, &st.Resource); err != nil {
		return st, damaged("resource", err)
	}
	return st, nil
}

// LoadResource implements persistence.Resources.
func (r Reads) LoadResource(ctx context.Context, id string) (st persistence.ResourceState, err error) {
	err = r.DB.Snapshot(ctx, func(q Querier) error {
		if st, err = scanResource(q.QueryRow(ctx, selectResource+`id = $1`, id)); err != nil {
			return err
		}
		var last hcp.JobID
		if st.Resource.LastJob != nil {
			last = st.Resource.LastJob.ID
		}
		jobs, err := bodies[hcp.Job](q.Query(ctx, `select body from jobs where vm = $1 and (final = 0 or state = 'needs_attention' or id = $2) order by queue`, id, last))
		for _, job := range jobs {
			switch {
			case !job.State.Final():
				st.Jobs = append(st.Jobs, job)
			case job.ID == last:
				st.Last = &job
			default:
				st.Attention = append(st.Attention, job)
			}
		}
		return err
	})
	return st, err
}

// GetResource implements persistence.Resources.
func (r Reads) GetResource(ctx context.Context, project hcp.ProjectID, kind, idOrName string) (persistence.ResourceState, error) {
	switch {
	case !hcp.IsID(hcp.IDKindOf(kind), idOrName):
		return r.resourceNamed(ctx, project, kind, idOrName)
	case project.IsSystem():
		return scanResource(r.DB.QueryRow(ctx, selectResource+`id = $1 and project in ($2, $3) and kind = cast($4 as text)`,
			idOrName, project, project.Tenant(), kind))
	}
	return scanResource(r.DB.QueryRow(ctx, selectResource+`id = $1 and project = $2 and kind = cast($3 as text)`, idOrName, project, kind))
}

const (
	// A partial index names a kind, so SQLite would compile the statement again for every kind that is bound without a cast.
	hasName = `project = $1 and kind = cast($2 as text) and name = $3`
	// A row from before its kind had scoped names has no name_scope, but an edge to the same resource.
	hasNameInScope = hasName + ` and (name_scope = $4 or name_scope = '' and exists
		(select 1 from edges where source = resources.id and type = '` + string(hcp.EdgeBelongsTo) + `' and target = $4))`
)

func (r Reads) resourceNamed(ctx context.Context, project hcp.ProjectID, kind, name string) (st persistence.ResourceState, _ error) {
	if scope, name, isQualified := strings.Cut(name, "/"); isQualified {
		return scanResource(r.DB.QueryRow(ctx, selectResource+hasNameInScope, project, kind, name, scope))
	}
	rows, err := r.DB.Query(ctx, selectResource+hasName+` limit 2`, project, kind, name)
	found, err := collect(rows, err, func(rows Rows) (persistence.ResourceState, error) { return scanResource(rows) })
	switch {
	case err != nil:
		return st, err
	case len(found) == 0:
		return st, hcp.NotFound("resource")
	case len(found) > 1:
		return st, hcp.Errorf(hcp.CodeConflict, "ambiguous", "several resources have this name").WithHint("use the ID")
	}
	return found[0], nil
}

// ListResources implements persistence.Resources.
func (r Reads) ListResources(ctx context.Context, f persistence.ResourceFilter) ([]resource.Resource, error) {
	if err := checkPage(f.Page); err != nil {
		return nil, err
	}
	var w where
	if f.AllProjects { // This form lets the index of projects and kinds serve the query.
		w.and("v.project in (select id from records where kind = ?)", persistence.RecordProject)
	} else {
		w.and("v.project = ?", f.Project)
	}
	w.equal("v.kind", f.Kind)
	for _, k := range slices.Sorted(maps.Keys(f.Labels)) {
		w.and("exists (select 1 from vm_labels x where x.vm = v.id and x.label = ? and x.value = ?)", k, f.Labels[k])
	}
	w.expr(mergeLabelTests(f.Where), func(t filter.Test) condition {
		if t.Field == "labels" {
			return vmTest(lost{})(t)
		}
		return columnTest("v.", t)
	})
	rest := sortingOf(f.Order, "v.created_at", "v.name", "v.id").page(&w, f.Page)
	return bodies[resource.Resource](r.DB.Query(ctx, `select v.body from resources v`+rest, w.args...))
}

// OwnedChildren implements persistence.Resources.
func (r Reads) OwnedChildren(ctx context.Context, id string) ([]string, error) {
	rows, err := r.DB.Query(ctx, `select distinct source from edges where target = $1 and owned = 1`, id)
	ids, err := collect(rows, err, func(rows Rows) (child string, err error) {
		err = rows.Scan(&child)
		return child, err
	})
	uuid := func(id string) string { return id[strings.IndexByte(id, '_')+1:] }
	slices.SortFunc(ids, func(a, b string) int { return strings.Compare(uuid(b), uuid(a)) })
	return ids, err
}

// StrandedResources implements persistence.Resources.
func (r Reads) StrandedResources(ctx context.Context, limit int) ([]persistence.ResourceState, error) {
	rows, err := r.DB.Query(ctx, selectResource+`record_only = 1 and not exists
		(select 1 from records p where p.kind = $1 and p.id = resources.project) limit $2`, persistence.RecordProject, limit)
	return collect(rows, err, func(rows Rows) (persistence.ResourceState, error) { return scanResource(rows) })
}

// sumResources adds the usage of a project's resources, or of all if project is empty.
func sumResources(ctx context.Context, q Querier, project hcp.ProjectID, into sums) error {
	var w where
	w.chargedTo(project)
	all, err := bodies[resource.Resource](q.Query(ctx, `select body from resources`+w.String(), w.args...))
	for _, r := range all {
		for name, n := range r.Usage {
			for _, s := range hcp.SubjectsOf(r.Org, r.Project, r.Owner) {
				into.add(s, name, n)
			}
		}
	}
	return err
}

// quotaOrder lists the quota resources of VMs, and then the others that occur in one of the maps.
func quotaOrder[V any](amounts ...map[hcp.Resource]V) []hcp.Resource {
	order := hcp.QuotaResources()
	builtIn := len(order)
	for _, m := range amounts {
		for r := range m {
			if !slices.Contains(order, r) {
				order = append(order, r)
			}
		}
	}
	slices.Sort(order[builtIn:])
	return order
}
