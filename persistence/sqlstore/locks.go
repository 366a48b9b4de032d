package sqlstore

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Locks is what the admission of a commit depends on. An engine with several
// writers holds all of it, of every member of a group, before it judges the first:
// first the keys, then the VMs, then the clusters, each in ascending order.
//
// Keys stand for what may have no row yet: quota counters, capacity, idempotency
// keys, records, and the names and provider ids of what is inserted. They are
// hashes; two things with one hash only wait for each other without need. A name
// or a provider id that a living row takes is left to its unique index.
type Locks struct {
	Keys     []int64
	VMs      []string
	Clusters []string
	// Shared are keys of what must only keep existing. Any number of commits may hold one at once. They are taken
	// together with Keys, in one ascending order.
	Shared []int64

	rows []int64
}

// Locks of a commit.
func (p *Prepared) Locks() Locks {
	var l Locks
	book := func(key int64) { l.Keys = append(l.Keys, key) }
	row := func(class string, parts ...string) { l.rows = append(l.rows, lockKey(class, parts...)) }
	key := func(class string, parts ...string) {
		book(lockKey(class, parts...))
		row(class, parts...)
	}
	switch p.Actor.Kind {
	case persistence.ActorVM:
		l.VMs = append(l.VMs, p.Actor.ID)
	case persistence.ActorCluster:
		l.Clusters = append(l.Clusters, p.Actor.ID)
	}
	if r := p.Resource; r != nil {
		key("record", string(persistence.RecordResource), r.ID)
		key("resource name", string(r.Project), r.Kind, r.Name)
		for _, c := range r.Claims {
			key("claim", c.Scope)
		}
	}
	for _, held := range p.HeldClaims {
		key("record", string(persistence.RecordResource), held.Holder)
		for _, c := range held.Claims {
			key("claim", c.Scope)
		}
	}
	if p.Parent != nil && p.Parent.Resource != "" {
		l.Shared = append(l.Shared, lockKey("record", string(persistence.RecordResource), p.Parent.Resource))
	}
	taken := row
	if p.Inserts() {
		taken = key
	}
	if p.Cluster != nil {
		taken("cluster name", p.cluster.Name)
	}
	if p.VM != nil {
		taken("vm name", string(p.vm.Project), p.vm.Name)
		if ref := refID(&p.vm); ref != "" {
			taken("ref", string(p.vm.Cluster), ref)
		}
	}
	for _, h := range p.Holds {
		l.VMs = append(l.VMs, string(h.VM))
		for _, s := range h.Subjects {
			book(subjectKey(s))
		}
	}
	if f := p.Refill; f != nil {
		key("record", string(persistence.RecordReservation), string(f.Reservation))
		l.VMs = append(l.VMs, string(f.Reservation))
		for _, s := range f.Subjects() {
			book(subjectKey(s))
		}
		book(lockKey("room", string(f.Cluster)))
	}
	for _, c := range p.Limits {
		book(subjectKey(c.Subject))
	}
	for _, c := range p.Claims {
		l.VMs = append(l.VMs, string(c.VM))
		book(lockKey("room", string(c.Cluster)))
	}
	for _, c := range p.Capacity {
		book(lockKey("room", string(c.Cluster)))
	}
	for _, g := range p.Groups {
		key("placement group", string(g.Group))
	}
	for _, a := range p.Addresses {
		key("address", string(a.Network), a.IP)
	}
	for _, g := range p.GPUs {
		key("record", string(persistence.RecordGPU), g.Key())
	}
	if k := p.key(); k != nil {
		key("key", k.Principal, string(k.Project), k.Method, k.Path, k.Key)
	}
	for _, r := range p.Records {
		key("record", string(r.Kind), r.ID)
		if r.Kind == persistence.RecordSubnetVLAN { // A VM that joins the subnet holds this key as a shared one.
			key("record", string(persistence.RecordResource), r.ID)
		}
		if r.Name != "" {
			key("record name", string(r.Kind), r.Name)
		}
	}
	for _, ref := range p.Needs {
		l.Shared = append(l.Shared, lockKey("record", string(ref.Kind), ref.ID))
	}
	for _, ref := range p.Unused {
		key("record", string(ref.Kind), ref.ID)
	}
	for _, loan := range p.Loans {
		key("record", string(persistence.RecordResource), string(loan.Volume))
	}
	if p.spawn != nil {
		spawned := p.spawn.Locks()
		l.Keys, l.Shared, l.rows = append(l.Keys, spawned.Keys...), append(l.Shared, spawned.Shared...), append(l.rows, spawned.rows...)
	}
	for _, h := range p.Hits {
		key("policy hits", string(h.Policy))
	}
	if d := p.Deliveries; d != nil {
		key("deliveries", d.Subscription)
	}
	for _, s := range p.Secrets {
		key("secret", s.Name)
	}
	for _, vm := range slices.Concat(p.DropObserved, p.RebuildEdges) {
		l.VMs = append(l.VMs, string(vm))
	}
	l = l.Sorted()
	for _, id := range l.VMs {
		row("vm", id)
	}
	for _, id := range l.Clusters {
		row("cluster", id)
	}
	return l
}

// Sorted puts locks into the order in which they are taken, each once.
func (l Locks) Sorted() Locks {
	slices.Sort(l.Keys)
	slices.Sort(l.Shared)
	l.Shared = slices.Compact(l.Shared)
	slices.Sort(l.VMs)
	slices.Sort(l.Clusters)
	l.Keys, l.VMs, l.Clusters = slices.Compact(l.Keys), slices.Compact(l.VMs), slices.Compact(l.Clusters)
	return l
}

// Rows are hashes of the rows that the commit reads or writes alone: all but the
// counters, which a group reads once and judges in Go.
func (l Locks) Rows() []int64 { return l.rows }

// Touches are hashes of everything that the commit depends on: two with none in
// common do not see each other.
func (l Locks) Touches() []int64 { return slices.Concat(l.Keys, l.rows) }

func subjectKey(s hcp.QuotaSubject) int64 { return lockKey("quota", string(s.Scope), s.ID) }

// lockKey is the same in every process of every release that shares a database.
func lockKey(class string, parts ...string) int64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte("hcp " + class)) // a hash never fails
	for _, p := range parts {
		_, _ = h.Write([]byte{0})
		_, _ = h.Write([]byte(p))
	}
	return int64(h.Sum64())
}

// NeedsLock is the error of a member that turned out to depend on a key which its
// group does not hold: what a VM holds may count against others than its commit
// names. Nothing was written; the group runs again with the key.
type NeedsLock struct{ Key int64 }

func (n *NeedsLock) Error() string { return fmt.Sprintf("the lock %d is needed", n.Key) }
