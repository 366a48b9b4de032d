package storetest

import (
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// model is the store as the contract says it, one commit after the other and small
// enough to be believed: fences, names, provider ids, keys, one quota limit and one
// capacity. It lives in a project and on a cluster of its own.
type model struct {
	w       *world
	org     hcp.OrgID
	project hcp.ProjectID
	cluster hcp.ClusterID

	rows  map[hcp.VMID]modelRow
	order []hcp.VMID
	keys  map[string]hcp.VMID
	names map[string]hcp.VMID
	refs  map[string]hcp.VMID

	vms, claimed int64            // used
	vcpus        map[string]int64 // used by owner
	held         map[string]int64 // VMs by owner
	limit        int64            // of VMs in the project
	room         int64            // vCPUs of the cluster
}

// owners take turns in holding.
func owners() []string { return []string{"alice", "bob"} }

type modelRow struct {
	vm         hcp.VM
	epoch, seq int64
	vcpus      int64  // held, 0 is none
	owner      string // against whom
	claimed    int64
}

func (s *suite) model(w *world, limits, room int64) *model {
	n := w.next.Add(1)
	m := &model{w: w, org: hcp.OrgID(fmt.Sprint("org_", n)), project: hcp.ProjectID(fmt.Sprint("prj_", n)), cluster: hcp.ClusterID(fmt.Sprint("cl_", n)),
		rows: map[hcp.VMID]modelRow{}, keys: map[string]hcp.VMID{}, names: map[string]hcp.VMID{}, refs: map[string]hcp.VMID{},
		vcpus: map[string]int64{}, held: map[string]int64{}, limit: limits, room: room}
	w.must(persistence.Commit{Limits: []persistence.LimitChange{limit(hcp.QuotaProject, string(m.project), hcp.ResourceVMs, m.limit)},
		Capacity: []persistence.CapacityLimit{{Cluster: m.cluster, Limit: hcp.Sizes{VCPUs: m.room, MemoryMiB: 1 << 40, DiskGiB: 1 << 40}}}})
	return m
}

// expect says what must become of the commit; "" is accepted.
func (m *model) expect(c persistence.Commit) persistence.RefusalKind {
	r, exists := m.rows[c.VM.ID]
	if r.epoch != c.Epoch || r.seq != c.Seq {
		return persistence.RefusedFenced
	}
	if c.Key != nil {
		if _, dup := m.keys[c.Key.Key]; dup {
			return persistence.RefusedKey
		}
	}
	holdsAlready := exists && r.vm.HoldsName() && r.vm.Name == c.VM.Name
	if by, taken := m.names[c.VM.Name]; c.VM.HoldsName() && !holdsAlready && taken && by != c.VM.ID {
		return persistence.RefusedName
	}
	if ref := refOf(*c.VM); ref != "" {
		if by, taken := m.refs[ref]; taken && by != c.VM.ID {
			return persistence.RefusedRef
		}
	}
	more := int64(0)
	for _, h := range c.Holds {
		if m.rows[h.VM].vcpus > 0 {
			more--
		}
		if len(h.Amounts) > 0 {
			more++
		}
	}
	if more > 0 && m.vms+more > m.limit {
		return persistence.RefusedQuota
	}
	if len(c.Claims) > 0 {
		if more := c.Claims[0].Sizes.VCPUs - r.claimed; more > 0 && m.claimed+more > m.room {
			return persistence.RefusedCapacity
		}
	}
	return ""
}

func refOf(v hcp.VM) string {
	if v.Ref == nil {
		return ""
	}
	return v.Ref.ID
}

// set puts a row in place of another and keeps the sums and registers right.
func (m *model) set(id hcp.VMID, next modelRow) {
	old, exists := m.rows[id]
	if !exists {
		m.order = append(m.order, id)
	}
	m.count(old, -1)
	m.count(next, 1)
	if m.names[old.vm.Name] == id {
		delete(m.names, old.vm.Name)
	}
	if m.refs[refOf(old.vm)] == id {
		delete(m.refs, refOf(old.vm))
	}
	if next.epoch == 0 { // taken back
		delete(m.rows, id)
		m.order = m.order[:len(m.order)-1]
		return
	}
	if next.vm.HoldsName() {
		m.names[next.vm.Name] = id
	}
	if ref := refOf(next.vm); ref != "" {
		m.refs[ref] = id
	}
	m.rows[id] = next
}

func (m *model) count(r modelRow, sign int64) {
	if r.vcpus > 0 {
		m.vms += sign
		m.held[r.owner] += sign
		m.vcpus[r.owner] += sign * r.vcpus
	}
	m.claimed += sign * r.claimed
}

// apply makes an accepted commit count; undo takes it back. Undo runs in the
// opposite order of apply.
func (m *model) apply(c persistence.Commit) (undo func()) {
	var undos []func()
	put := func(id hcp.VMID, next modelRow) {
		before := m.rows[id]
		m.set(id, next)
		undos = append(undos, func() { m.set(id, before) })
	}
	r := m.rows[c.VM.ID]
	if r.epoch == 0 || c.Claim {
		r.epoch++
	}
	r.seq++
	r.vm = *c.VM
	if len(c.Claims) > 0 {
		r.claimed = c.Claims[0].Sizes.VCPUs
	}
	put(c.VM.ID, r)
	for _, h := range c.Holds {
		r, exists := m.rows[h.VM]
		if !exists {
			continue
		}
		r.vcpus, r.owner = 0, ""
		if len(h.Amounts) > 0 {
			r.vcpus, r.owner = h.Amounts[hcp.ResourceVCPUs], m.ownerOf(h)
		}
		put(h.VM, r)
	}
	if c.Key != nil {
		m.keys[c.Key.Key] = c.VM.ID
		undos = append(undos, func() { delete(m.keys, c.Key.Key) })
	}
	return func() {
		for i := len(undos) - 1; i >= 0; i-- {
			undos[i]()
		}
	}
}

func (m *model) ownerOf(h persistence.QuotaChange) string {
	for _, o := range owners() {
		if h.Subjects[2] == hcp.SubjectsOf(m.org, m.project, o)[2] {
			return o
		}
	}
	m.w.t.Fatalf("nobody is %+v", h.Subjects)
	return ""
}

// chance is where a model's commits come from: rapid, or a seed.
type chance interface {
	upTo(n int, what string) int // 0 <= x < n
}

func one[T any](c chance, what string, of ...T) T { return of[c.upTo(len(of), what)] }

// draw makes a commit: often right, sometimes stale, greedy, or a repetition. at is
// what the commit's author believes of its VM's row.
func (m *model) draw(c chance, at map[hcp.VMID]modelRow) persistence.Commit {
	var v hcp.VM
	var out persistence.Commit
	if len(m.order) == 0 || c.upTo(2, "new") == 0 {
		v = m.w.vm(func(v *hcp.VM) { v.Org, v.Project, v.Cluster = m.org, m.project, m.cluster })
	} else {
		id := m.order[max(0, len(m.order)-1-c.upTo(min(len(m.order), 12), "vm"))] // mostly those that others are busy with
		r, believed := at[id]
		if !believed {
			r = m.rows[id]
		}
		v, out.Epoch, out.Seq = r.vm, r.epoch, r.seq
		out.Claim = c.upTo(5, "claim") == 0
	}
	if c.upTo(10, "stale") == 0 {
		out.Epoch, out.Seq = out.Epoch+int64(c.upTo(2, "epoch")), max(0, out.Seq+int64(c.upTo(3, "seq"))-1)
		if c.upTo(2, "insert") == 0 {
			out.Epoch, out.Seq = 0, 0
		}
	}
	v.Name = fmt.Sprintf("n%d", c.upTo(6, "name"))
	v.Lifecycle = one(c, "lifecycle", hcp.Lifecycles()...)
	v.Activity = ""
	v.Flavor.VCPUs = 1 + c.upTo(4, "vcpus")
	if v.Ref = nil; c.upTo(3, "ref") == 0 {
		v.Ref = &hcp.ProviderRef{ID: fmt.Sprintf("r%d", c.upTo(5, "ref id"))}
	}
	out.Actor, out.VM = vmActor(v.ID), &v
	owner := one(c, "owner", owners()...)
	hold := persistence.QuotaChange{VM: v.ID, Subjects: hcp.SubjectsOf(m.org, m.project, owner)}
	switch c.upTo(3, "hold") {
	case 0:
		hold.Amounts = hcp.HoldsOf(v.Flavor)
		out.Holds, out.Claims = []persistence.QuotaChange{hold}, []persistence.CapacityChange{claimOf(v)}
	case 1:
		if c.upTo(2, "nobody named") == 0 {
			hold.Subjects = nil
		}
		out.Holds, out.Claims = []persistence.QuotaChange{hold}, []persistence.CapacityChange{{Cluster: v.Cluster, VM: v.ID}}
	}
	if len(m.order) > 0 && c.upTo(6, "release another") == 0 {
		if other := m.order[c.upTo(len(m.order), "other")]; other != v.ID {
			out.Holds = append(out.Holds, persistence.QuotaChange{VM: other})
		}
	}
	if c.upTo(3, "keyed") == 0 {
		out.Key = &persistence.IdempotencyRecord{IdempotencyKey: hcp.IdempotencyKey{Principal: "p", Project: m.project, Key: fmt.Sprint(c.upTo(10+len(m.keys), "key"))}, VM: v.ID}
	}
	return out
}
