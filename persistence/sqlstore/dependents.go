package sqlstore

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Dependents implements persistence.Graph.
func (r Reads) Dependents(ctx context.Context, ref persistence.Reference, limit int) (all []persistence.Dependent, err error) {
	for _, d := range dependentsOf(ref.Kind) {
		if d.list == nil {
			continue
		}
		found, err := d.list(ctx, r.DB, ref, limit)
		if err != nil {
			return nil, err
		}
		all = append(all, found[:min(len(found), limit)]...)
	}
	return all, nil
}

// finder counts and lists one kind of dependent.
type finder struct {
	count countFunc
	list  listFunc
}

type (
	countFunc = func(context.Context, Querier, persistence.Reference) (int64, error)
	// listFunc may ignore the limit.
	listFunc = func(ctx context.Context, q Querier, ref persistence.Reference, limit int) ([]persistence.Dependent, error)
)

func countRows(query string) countFunc {
	return func(ctx context.Context, q Querier, ref persistence.Reference) (n int64, err error) {
		err = q.QueryRow(ctx, query, ref.ID).Scan(&n)
		return n, err
	}
}

// findRows finds the rows of "table where condition", whose bodies are of type T.
func findRows[T any](rows string, describe func(T) persistence.Dependent) finder {
	return finder{countRows(`select count(*) from ` + rows),
		func(ctx context.Context, q Querier, ref persistence.Reference, limit int) ([]persistence.Dependent, error) {
			return listRows(ctx, q, `select body from `+rows+` order by id limit `+strconv.Itoa(limit), describe, ref.ID)
		}}
}

func listRows[T any](ctx context.Context, q Querier, query string, describe func(T) persistence.Dependent, args ...any) (found []persistence.Dependent, err error) {
	rows, err := bodies[T](q.Query(ctx, query, args...))
	for _, row := range rows {
		found = append(found, describe(row))
	}
	return found, err
}

// findAll counts by listing, for dependents that no index finds. list must ignore its limit.
func findAll(list listFunc) finder {
	return finder{func(ctx context.Context, q Querier, ref persistence.Reference) (int64, error) {
		found, err := list(ctx, q, ref, 0)
		return int64(len(found)), err
	}, list}
}

func resourceDependent(r resource.Resource) persistence.Dependent {
	return persistence.Dependent{Kind: r.Kind, ID: r.ID, LRN: r.LRN(), Name: r.Name, Project: r.Project}
}

func moveDependent(v hcp.VM) persistence.Dependent {
	d := persistence.VMDependent(v)
	d.Kind = persistence.DependentMove
	return d
}

func jobDependent(j hcp.Job) persistence.Dependent {
	return persistence.Dependent{Kind: "job", ID: string(j.ID), LRN: hcp.LRNOfJob(j.Region, j.Project, j.ID), Name: string(j.Kind), Project: j.Project}
}

func findReferringVMs() finder {
	return finder{func(ctx context.Context, q Querier, ref persistence.Reference) (n int64, err error) {
		var w where
		from, _, err := referringVMs(ctx, q, &w, "", ref.ID)
		if err == nil {
			err = q.QueryRow(ctx, `select count(*) from `+from+w.String(), w.args...).Scan(&n)
		}
		return n, err
	}, func(ctx context.Context, q Querier, ref persistence.Reference, limit int) ([]persistence.Dependent, error) {
		var w where
		from, id, err := referringVMs(ctx, q, &w, "", ref.ID)
		if err != nil {
			return nil, err
		}
		return listRows(ctx, q, `select v.body from `+from+w.pageByID(id, persistence.Page{Limit: limit}), persistence.VMDependent, w.args...)
	}}
}

func findVMsOfImage() finder {
	return finder{func(ctx context.Context, q Querier, ref persistence.Reference) (int64, error) {
		return countVMsOfImage(ctx, q, hcp.ImageID(ref.ID))
	}, func(ctx context.Context, q Querier, ref persistence.Reference, limit int) ([]persistence.Dependent, error) {
		w := vmsOfImage(hcp.ImageID(ref.ID))
		return listRows(ctx, q, `select v.body from vms v`+w.pageByID("v.id", persistence.Page{Limit: limit}), persistence.VMDependent, w.args...)
	}}
}

func findRetainedVolumes(column string) finder {
	return findAll(func(ctx context.Context, q Querier, ref persistence.Reference, _ int) (found []persistence.Dependent, err error) {
		vms, err := bodies[hcp.VM](q.Query(ctx, `select body from vms where volume_gib > 0 and gone = 1 and `+column+` = $1`, ref.ID))
		for _, vm := range vms {
			for _, v := range vm.OwnVolumes() {
				found = append(found, persistence.Dependent{Kind: "volume", ID: string(v.ID),
					LRN: hcp.LRNOfResource("volume", vm.Project, string(v.ID)), Name: v.Name, Project: vm.Project})
			}
		}
		return found, err
	})
}

func findRecords(kind persistence.RecordKind) finder {
	return findAll(func(ctx context.Context, q Querier, ref persistence.Reference, _ int) (found []persistence.Dependent, err error) {
		rows, err := q.Query(ctx, `select id, name, parent, version, body from records where kind = $1`, kind)
		records, err := collect(rows, err, func(rows Rows) (persistence.Record, error) { return scanRecord(rows, kind) })
		for _, r := range records {
			refs, err := persistence.ReferencesOf(r)
			if err != nil {
				return nil, err
			}
			if !slices.Contains(refs, ref) {
				continue
			}
			d := persistence.Dependent{Kind: string(kind), ID: r.ID, Name: strings.TrimPrefix(r.Name, r.Parent+"/")}
			if kind == persistence.RecordReservation {
				d.Project = hcp.ProjectID(r.Parent)
			}
			d.LRN = hcp.LRNOfResource(d.Kind, d.Project, d.ID)
			found = append(found, d)
		}
		return found, err
	})
}

// listBindings compares names, because that is how a binding refers to its role.
func listBindings(ctx context.Context, q Querier, role persistence.Reference, _ int) (found []persistence.Dependent, err error) {
	var name string
	if err := q.QueryRow(ctx, `select name from records where kind = $1 and id = $2`, role.Kind, role.ID).Scan(&name); err != nil && err != ErrNoRows {
		return nil, err
	}
	bindings, err := bodies[hcp.RoleBinding](q.Query(ctx, `select body from records where kind = $1`, persistence.RecordBinding))
	for _, b := range bindings {
		if b.Role == name {
			found = append(found, persistence.Dependent{Kind: "role-binding", ID: b.ID, Name: b.Subject, Project: b.Project})
		}
	}
	return found, err
}
