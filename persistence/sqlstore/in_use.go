package sqlstore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// dependents is one kind of resource that prevents a delete.
type dependents struct {
	noun   string // singular, for the message
	detail string // key of the count in the error's details
	hint   string
	// count returns how many depend on the resource, and the ID of one of them.
	count func(ctx context.Context, q Querier, ref persistence.Reference) (n int64, example string, err error)
}

// dependentsOf lists what prevents the deletion of a kind of resource.
func dependentsOf(kind persistence.RecordKind) []dependents {
	vms := func(column string) dependents {
		return dependents{"VM", "vms", "delete the VMs, including those in the recycle bin",
			countRows(`select count(*), coalesce(min(id), '') from vms where gone = 0 and ` + column + ` = $1`)}
	}
	volumes := func(column string) dependents {
		return dependents{"retained data volume", "volumes", "delete the volumes that deleted VMs left", countRetainedVolumes(column)}
	}
	reservations := dependents{"reservation", "reservations", "have the tenants delete their reservations, or wait until they expire",
		countRecords(persistence.RecordReservation)}
	switch kind {
	case persistence.RecordOrg:
		return []dependents{{"project", "projects", "delete the projects", countRecords(persistence.RecordProject)}}
	case persistence.RecordProject:
		return []dependents{vms("project"), volumes("project"), {"other resource", "resources", "delete the project's other resources",
			countRows(`select count(*), coalesce(min(id), '') from resources where project = $1`)}}
	case persistence.RecordResource:
		return []dependents{{"resource", "resources", "delete those resources, or change them to refer to another",
			countRows(`select count(distinct source), coalesce(min(source), '') from edges where target = $1 and owned = 0`)}}
	case persistence.RecordZone:
		return []dependents{vms("zone"), {"network", "networks", "delete the networks", countRecords(persistence.RecordNetwork)}, reservations}
	case persistence.RecordCluster:
		return []dependents{vms("cluster"), volumes("cluster"), {"unfinished job", "jobs", "wait for the jobs or abandon them",
			countRows(`select count(*), coalesce(min(id), '') from jobs where final = 0 and cluster = $1`)}, reservations}
	case persistence.RecordImage:
		return []dependents{{"VM", "vms", "retire the image instead, so that no new VM uses it",
			func(ctx context.Context, q Querier, ref persistence.Reference) (int64, string, error) {
				n, err := countVMsOfImage(ctx, q, hcp.ImageID(ref.ID))
				return n, "", err
			}}}
	case persistence.RecordPlacementGroup:
		return []dependents{{"VM", "vms", "delete the VMs of the group",
			countRows(`select count(*), coalesce(min(vm), '') from group_members where grp = $1`)}}
	case persistence.RecordNetwork:
		return []dependents{{"static IP assignment", "addresses",
			"list them with hcpctl network addresses, then delete those VMs and free the addresses held for released VMs",
			countRows(`select count(*), coalesce(min(address), '') from network_addresses where network = $1`)}}
	case persistence.RecordRole:
		return []dependents{{"role binding", "role_bindings", "delete the role bindings", countBindings}}
	}
	return nil
}

func (g *Group) checkUnused(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	for _, ref := range p.Unused {
		if e, err := inUse(ctx, g.q, ref); err != nil {
			return nil, err
		} else if e != nil {
			return &persistence.Refusal{Kind: persistence.RefusedReference, Err: e}, nil
		}
	}
	return nil, nil
}

// inUse returns the error that counts what depends on a resource, or nil if nothing does.
func inUse(ctx context.Context, q Querier, ref persistence.Reference) (*hcp.Error, error) {
	var users, hints []string
	counts := map[string]any{}
	for _, d := range dependentsOf(ref.Kind) {
		n, example, err := d.count(ctx, q, ref)
		if err != nil {
			return nil, err
		}
		if counts[d.detail] = n; n == 0 {
			continue
		}
		text := fmt.Sprintf("%d %s", n, d.noun)
		if n > 1 {
			text += "s"
		}
		if example != "" && n > 1 {
			text += " (including " + example + ")"
		} else if example != "" {
			text += " (" + example + ")"
		}
		users, hints = append(users, text), append(hints, d.hint)
	}
	if len(users) == 0 {
		return nil, nil
	}
	e := hcp.Errorf(hcp.CodeConflict, "in_use", "the %s is in use by %s", kindName(ref.Kind), strings.Join(users, ", ")).
		WithHint(strings.Join(hints, "; "))
	e.Details = counts
	return e, nil
}

type countFunc = func(context.Context, Querier, persistence.Reference) (int64, string, error)

func countRows(query string) countFunc {
	return func(ctx context.Context, q Querier, ref persistence.Reference) (n int64, example string, err error) {
		err = q.QueryRow(ctx, query, ref.ID).Scan(&n, &example)
		return n, example, err
	}
}

func countRetainedVolumes(column string) countFunc {
	return func(ctx context.Context, q Querier, ref persistence.Reference) (n int64, example string, err error) {
		vms, err := bodies[hcp.VM](q.Query(ctx, `select body from vms where volume_gib > 0 and gone = 1 and `+column+` = $1`, ref.ID))
		for _, vm := range vms {
			for _, v := range vm.Volumes {
				n, example = n+1, string(v.ID)
			}
		}
		return n, example, err
	}
}

func countRecords(kind persistence.RecordKind) countFunc {
	return func(ctx context.Context, q Querier, ref persistence.Reference) (n int64, example string, err error) {
		rows, err := q.Query(ctx, `select id, parent, body from records where kind = $1`, kind)
		records, err := collect(rows, err, func(rows Rows) (persistence.Record, error) {
			r := persistence.Record{Kind: kind}
			err := rows.Scan(&r.ID, &r.Parent, &r.Body)
			return r, err
		})
		for _, r := range records {
			refs, err := persistence.ReferencesOf(r)
			if err != nil {
				return 0, "", err
			}
			if !slices.Contains(refs, ref) {
				continue
			}
			if n, example = n+1, r.ID; kind == persistence.RecordReservation {
				example += " of project " + r.Parent // Operators have no list of reservations.
			}
		}
		return n, example, err
	}
}

// countBindings compares names, because that is how a binding refers to its role.
func countBindings(ctx context.Context, q Querier, role persistence.Reference) (n int64, example string, err error) {
	var name string
	if err := q.QueryRow(ctx, `select name from records where kind = $1 and id = $2`, role.Kind, role.ID).Scan(&name); err != nil && err != ErrNoRows {
		return 0, "", err
	}
	bindings, err := bodies[hcp.RoleBinding](q.Query(ctx, `select body from records where kind = $1`, persistence.RecordBinding))
	for _, b := range bindings {
		if b.Role == name {
			n, example = n+1, b.ID
		}
	}
	return n, example, err
}

func bodies[T any](rows Rows, err error) ([]T, error) {
	return collect(rows, err, func(rows Rows) (v T, err error) {
		var body []byte
		if err = rows.Scan(&body); err == nil {
			err = parse(body, &v)
		}
		return v, err
	})
}
