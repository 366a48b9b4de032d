package sqlstore

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// sums are what a set of rows adds up to, per counter.
type sums map[counterKey]int64

func (s sums) add(subject hcp.QuotaSubject, resource hcp.Resource, n int64) {
	if subject.ID != "" && n != 0 {
		s[counterKey{subject, resource}] += n
	}
}

// chargedTo selects the rows that count toward a project's quota, or all if project is empty.
func (w *where) chargedTo(project hcp.ProjectID) {
	if project != "" {
		w.and("project in (?, ?)", project, project.System())
	}
}

// VerifyQuota compares three things that must say the same: the counters, the
// holds, and the VMs and reservations that must hold.
func (r Reads) VerifyQuota(ctx context.Context, project hcp.ProjectID) ([]persistence.QuotaDrift, error) {
	var counters, holds, vms sums
	err := r.DB.Snapshot(ctx, func(q Querier) (err error) {
		if counters, err = sumCounters(ctx, q); err != nil {
			return err
		}
		if holds, err = sumHolds(ctx, q, project); err != nil {
			return err
		}
		if vms, err = sumVMs(ctx, q, project); err != nil {
			return err
		}
		if err = sumGPUs(ctx, q, project, vms); err != nil {
			return err
		}
		if err = sumImages(ctx, q, project, vms); err != nil {
			return err
		}
		return sumResources(ctx, q, project, vms)
	})
	if err != nil {
		return nil, err
	}
	keep := func(s hcp.QuotaSubject) bool {
		switch {
		case project == "":
			return true
		case s.Scope == hcp.QuotaProject:
			return s.ID == string(project)
		case s.Scope == hcp.QuotaUser:
			return strings.HasPrefix(s.ID, string(project)+"/")
		}
		return false // an org's counter adds up over its projects
	}
	return driftOf(counters, vms, holds, keep), nil
}

// driftOf lists the counters that differ from what the VMs add up to, or else
// from what the holds do.
func driftOf(counters, vms, holds sums, keep func(hcp.QuotaSubject) bool) []persistence.QuotaDrift {
	keys := map[counterKey]bool{}
	for _, s := range []sums{counters, vms, holds} {
		for k := range s {
			keys[k] = true
		}
	}
	var out []persistence.QuotaDrift
	for k := range keys {
		if !keep(k.subject) {
			continue
		}
		d := persistence.QuotaDrift{Subject: k.subject, Resource: k.resource, Counter: counters[k], Derived: vms[k]}
		if d.Counter == d.Derived {
			d.Derived = holds[k]
		}
		if d.Counter != d.Derived {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b persistence.QuotaDrift) int {
		return cmp.Or(cmp.Compare(a.Subject.Scope, b.Subject.Scope), cmp.Compare(a.Subject.ID, b.Subject.ID), cmp.Compare(a.Resource, b.Resource))
	})
	return out
}

func sumCounters(ctx context.Context, q Querier) (sums, error) {
	out := sums{}
	rows, err := q.Query(ctx, `select scope, id, resource, used from quota_counters`)
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		var s hcp.QuotaSubject
		var resource string
		var used int64
		err := rows.Scan((*string)(&s.Scope), &s.ID, &resource, &used)
		out.add(s, hcp.Resource(resource), used)
		return struct{}{}, err
	})
	return out, err
}

func sumHolds(ctx context.Context, q Querier, project hcp.ProjectID) (sums, error) {
	out := sums{}
	var w where
	w.equal("project", string(project))
	rows, err := q.Query(ctx, `select org, project, holder, resource, cast(sum(amount) as bigint) from quota_holds`+w.String()+
		` group by org, project, holder, resource`, w.args...)
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		var ids [3]string
		var resource string
		var n int64
		err := rows.Scan(&ids[0], &ids[1], &ids[2], &resource, &n)
		var h hold
		if err == nil {
			err = h.addRow(resource, n)
		}
		for i, id := range ids {
			for resource, n := range h.amounts {
				out.add(hcp.QuotaSubject{Scope: holdScopes[i], ID: id}, resource, n)
			}
		}
		return struct{}{}, err
	})
	return out, err
}

// readReservations reads the reservation records of a project, or of all if it is empty. They
// say what must be held and claimed; the holds and claims are what is being checked.
func readReservations(ctx context.Context, q Querier, project hcp.ProjectID) ([]hcp.Reservation, error) {
	var w where
	w.equal("kind", string(persistence.RecordReservation))
	w.equal("parent", string(project))
	rows, err := q.Query(ctx, `select body from records`+w.String(), w.args...)
	return collect(rows, err, func(rows Rows) (r hcp.Reservation, err error) {
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return r, err
		}
		err = parse(body, &r)
		return r, err
	})
}

// sumVMs adds up the sizes of the VMs that must hold, and of all data volumes, and what
// reservations hold.
func sumVMs(ctx context.Context, q Querier, project hcp.ProjectID) (sums, error) {
	out := sums{}
	var w where
	w.and("(quota_class = ? or volume_gib > 0)", holdsSizes)
	w.chargedTo(project)
	rows, err := q.Query(ctx, `select org, project, owner, cast(sum(quota_class) as bigint), cast(sum(quota_class * vcpus) as bigint),
		cast(sum(quota_class * memory_mib) as bigint), cast(sum(quota_class * disk_gib + volume_gib) as bigint),
		cast(sum(quota_class * snapshots) as bigint), cast(sum(quota_class * runs) as bigint) from vms`+w.String()+
		` group by org, project, owner`, w.args...)
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		var org, project, owner string
		var n, vcpus, memory, storage, snapshots, running int64
		err := rows.Scan(&org, &project, &owner, &n, &vcpus, &memory, &storage, &snapshots, &running)
		for _, s := range hcp.SubjectsOf(hcp.OrgID(org), hcp.ProjectID(project), owner) {
			out.add(s, hcp.ResourceVMs, n)
			out.add(s, hcp.ResourceVCPUs, vcpus)
			out.add(s, hcp.ResourceMemoryMiB, memory)
			out.add(s, hcp.ResourceStorageGiB, storage)
			out.add(s, hcp.ResourceSnapshots, snapshots)
			out.add(s, hcp.ResourceRunningVMs, running)
		}
		return struct{}{}, err
	})
	if err != nil {
		return nil, err
	}
	reservations, err := readReservations(ctx, q, project)
	for _, r := range reservations {
		for resource, n := range r.Holds() {
			for _, s := range r.Subjects() {
				out.add(s, resource, n)
			}
		}
	}
	return out, err
}

// scopeCluster is the scope of capacity drift.
const scopeCluster hcp.QuotaScope = "cluster"

// VerifyCapacity compares the claimed counters, the claims, and the VMs that must
// claim: a VM that holds claims what its claim says, or its sizes when it has none.
func (r Reads) VerifyCapacity(ctx context.Context) ([]persistence.QuotaDrift, error) {
	counters, claims, vms := sums{}, sums{}, sums{}
	err := r.DB.Snapshot(ctx, func(q Querier) error {
		rooms, err := rooms(ctx, q)
		if err != nil {
			return err
		}
		for id, room := range rooms {
			counters.addSizes(id, room.claimed)
		}
		if err := claims.scanSizes(q.Query(ctx, `select cluster, cast(sum(vcpus) as bigint), cast(sum(memory_mib) as bigint), cast(sum(disk_gib) as bigint)
			from capacity_claims group by cluster`)); err != nil {
			return err
		}
		reservations, err := readReservations(ctx, q, "")
		if err != nil {
			return err
		}
		for _, reservation := range reservations {
			one := reservation.Flavor.Sizes()
			for cluster, left := range reservation.Left {
				n := int64(left)
				vms.addSizes(cluster, hcp.Sizes{VCPUs: n * one.VCPUs, MemoryMiB: n * one.MemoryMiB, DiskGiB: n * one.DiskGiB})
			}
		}
		disks, err := bodies[resource.Resource](q.Query(ctx, `select body from resources where kind in ('volume', 'volume-snapshot')`))
		if err != nil {
			return err
		}
		for _, r := range disks {
			if r.Disk.GiB > 0 {
				vms.addSizes(r.Disk.Cluster, hcp.Sizes{DiskGiB: r.Disk.GiB})
			}
		}
		moved, err := bodies[hcp.VM](q.Query(ctx, `select v.body from capacity_claims c join vms v on v.id = c.vm where c.cluster <> v.cluster`))
		if err != nil {
			return err
		}
		for _, v := range moved {
			if c := v.Counterpart; c != nil {
				vms.addSizes(c.Cluster, c.Sizes)
			}
		}
		return vms.scanSizes(q.Query(ctx, `select v.cluster, coalesce(c.vcpus, v.quota_class * v.vcpus), coalesce(c.memory_mib, v.quota_class * v.memory_mib),
				coalesce(c.disk_gib, v.quota_class * v.disk_gib + v.volume_gib)
			from vms v left join capacity_claims c on c.cluster = v.cluster and c.vm = v.id
			where v.cluster <> '' and (v.quota_class = $1 or v.volume_gib > 0)`, holdsSizes))
	})
	if err != nil {
		return nil, err
	}
	return driftOf(counters, vms, claims, func(hcp.QuotaSubject) bool { return true }), nil
}

// resourceDiskGiB is the third dimension of capacity; quota does not count it.
const resourceDiskGiB hcp.Resource = "disk_gib"

func (s sums) addSizes(cluster hcp.ClusterID, n hcp.Sizes) {
	subject := hcp.QuotaSubject{Scope: scopeCluster, ID: string(cluster)}
	s.add(subject, hcp.ResourceVCPUs, n.VCPUs)
	s.add(subject, hcp.ResourceMemoryMiB, n.MemoryMiB)
	s.add(subject, resourceDiskGiB, n.DiskGiB)
}

func (s sums) scanSizes(rows Rows, err error) error {
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		var cluster string
		var n hcp.Sizes
		err := rows.Scan(&cluster, &n.VCPUs, &n.MemoryMiB, &n.DiskGiB)
		s.addSizes(hcp.ClusterID(cluster), n)
		return struct{}{}, err
	})
	return err
}
