package sqlstore

import (
	"context"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// dependents is one kind of resource that prevents a delete.
type dependents struct {
	noun   string // singular, for the message
	detail string // key of the count in the error's details
	hint   string
	finder
}

// refersTo selects the rows that have an edge to $1, other than what it owns or what backs it up.
const refersTo = `id in (select source from edges where target = $1 and owned = 0 and type <> '` + string(hcp.EdgeBacksUp) + `')`

// dependentsOf lists what prevents the deletion of a kind of resource.
func dependentsOf(kind persistence.RecordKind) []dependents {
	vms := func(column string) dependents {
		return dependents{"VM", "vms", "delete the VMs, including those in the recycle bin",
			findRows(`vms where gone = 0 and `+column+` = $1`, persistence.VMDependent)}
	}
	volumes := func(column string) dependents {
		return dependents{"retained data volume", "volumes", "delete the volumes that deleted VMs left", findRetainedVolumes(column)}
	}
	reservations := dependents{"reservation", "reservations", "have the tenants delete their reservations, or wait until they expire",
		findRecords(persistence.RecordReservation)}
	independentVolumes := dependents{"independent volume", "independent_volumes", "have the tenants delete their volumes",
		findRows(`resources where kind = 'volume' and `+refersTo, resourceDependent)}
	switch kind {
	case persistence.RecordOrg:
		return []dependents{{"project", "projects", "delete the projects", findRecords(persistence.RecordProject)}}
	case persistence.RecordProject:
		return []dependents{vms("project"), volumes("project"), {"other resource", "resources", "delete the project's other resources",
			findRows(`resources where project = $1 and record_only = 0`, resourceDependent)},
			{"captured image", "images", "delete the project's images", findRecords(persistence.RecordImage)}}
	case persistence.RecordResource:
		return []dependents{{"VM", "vms", "detach or delete the VMs, including those in the recycle bin, or wait for their restores",
			findRows(`vms where (gone = 0 or volume_gib > 0) and `+refersTo, persistence.VMDependent)},
			{"resource", "resources", "delete those resources, or change them to refer to another", findRows(`resources where `+refersTo, resourceDependent)}}
	case persistence.RecordZone:
		return []dependents{vms("zone"), {"network", "networks", "delete the networks", findRecords(persistence.RecordNetwork)}, reservations,
			{"subnet", "subnets", "have the tenants delete their subnets", findRows(`resources where kind = 'subnet' and `+refersTo, resourceDependent)},
			independentVolumes}
	case persistence.RecordCluster:
		return []dependents{vms("cluster"), volumes("cluster"), independentVolumes, {"unfinished job", "jobs", "wait for the jobs or abandon them",
			findRows(`jobs where final = 0 and cluster = $1`, jobDependent)}, reservations,
			{"unconfirmed move", "moves", "confirm the moves or roll them back",
				findRows(`vms where cluster <> $1 and id in (select vm from capacity_claims where cluster = $1)`, moveDependent)}}
	case persistence.RecordImage:
		return []dependents{{"VM", "vms", "retire the image instead, so that no new VM uses it", findVMsOfImage()}}
	case persistence.RecordPlacementGroup:
		return []dependents{{"VM", "vms", "delete the VMs of the group",
			finder{countRows(`select count(*) from group_members where grp = $1`), findReferringVMs().list}}}
	case persistence.RecordNetwork:
		return []dependents{{"static IP assignment", "addresses",
			"list them with hcpctl network addresses, then delete those VMs and free the addresses held for released VMs",
			finder{count: countRows(`select count(*) from network_addresses where network = $1`)}},
			{"VM", "vms", "delete the connected VMs, including those in the recycle bin", findReferringVMs()}}
	case persistence.RecordGPUPool:
		return []dependents{{"flavor", "flavors", "delete the flavors", findRecords(persistence.RecordFlavor)}}
	case persistence.RecordProvider:
		return []dependents{{"resource", "resources", "have the tenants delete them, or point the provider elsewhere with hcpctl provider update", findResourcesOfProvider()}}
	case persistence.RecordIPPool:
		return []dependents{{"resource", "resources", "list them with hcpctl ip-pool addresses, and have the tenants delete them",
			findRows(`resources where id in (select vm from network_addresses where network = $1)`, resourceDependent)}}
	case persistence.RecordRole:
		return []dependents{{"role binding", "role_bindings", "delete the role bindings", findAll(listBindings)}}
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

// inUse returns the error that counts what depends on a resource, or nil if nothing does. It names no
// dependent, because the store does not know what the caller may see.
func inUse(ctx context.Context, q Querier, ref persistence.Reference) (*hcp.Error, error) {
	var users, hints []string
	counts := map[string]any{}
	for _, d := range dependentsOf(ref.Kind) {
		n, err := d.count(ctx, q, ref)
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
		if d.detail == "resources" && ref.Kind == persistence.RecordProject {
			kinds, err := kindsInProject(ctx, q, ref.ID)
			if err != nil {
				return nil, err
			}
			text += " (" + strings.Join(kinds, ", ") + ")"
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

// kindsInProject counts the resources that keep a project, such as "subnet: 2".
func kindsInProject(ctx context.Context, q Querier, project string) ([]string, error) {
	const query = `select kind, count(*) from resources where project = $1 and record_only = 0 group by kind order by kind`
	rows, err := q.Query(ctx, query, project)
	return collect(rows, err, func(rows Rows) (string, error) {
		var kind string
		var n int64
		err := rows.Scan(&kind, &n)
		return fmt.Sprintf("%s: %d", kind, n), err
	})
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
