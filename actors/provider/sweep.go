package provider

import (
	"context"
	"encoding/json"
	"iter"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/inventory"
	"github.com/lotuscloud/hcp/persistence"
)

// sweep is one look at every machine of the cluster, beside the VM rows as they
// were read after it. Both leave out the settled VMs.
type sweep struct {
	began     time.Time
	waited    time.Duration // for the turn to read
	moment    int64
	seen      []drivers.Observation
	unreached []string
	known     map[hcp.VMID]hcp.Known
	limit     *hcp.Sizes
	members   []hcp.GroupMember // of placement groups that have a VM here
	// confirmed are VMs whose machine is not theirs any more when asked for directly: nil
	// is "not found", else it is what sits under their provider id without their marker.
	confirmed map[hcp.VMID]*drivers.Observation
	drift     map[string]int
	resumedAt time.Time // when observe mode last ended
	err       error

	counterparts []counterpart // They are not in seen.
	isListFailed bool          // err comes from the hypervisor, not from the store

	index       *inventory.Index
	isWarm      bool // A scan with this index has succeeded.
	slot        *inventory.Slot
	justSettled []drivers.Observation
	settled     int // including those
}

// sweep looks at the whole cluster in a worker.
func (a *Actor) sweep() {
	a.isSweeping = true
	d, info := a.driver, a.cluster.Info
	s := sweep{began: a.deps.Clock.Now(), moment: a.moment, confirmed: map[hcp.VMID]*drivers.Observation{}}
	s.index = a.settled.forScan()
	s.isWarm = a.settled.isWarm
	needsSlot := !s.isWarm && len(a.stored) >= largeCluster
	go func() {
		s.err = a.scan(&s, d, info, needsSlot)
		a.self.Tell(swept(s))
	}()
}

func (a *Actor) scan(s *sweep, d drivers.Driver, info *hcp.ClusterInfo, needsSlot bool) error {
	if needsSlot {
		if err := a.acquireSlot(s, d); err != nil {
			return err
		}
		defer s.slot.Release()
	}
	if err := a.refreshIndex(s); err != nil {
		return err
	}
	if err := a.list(s, d); err != nil {
		return err
	}
	return a.compare(s, d, info)
}

// list reads the machines of the cluster.
func (a *Actor) list(s *sweep, d drivers.Driver) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.deps.Policy.CallTimeout)
	defer cancel()
	began, stop := a.deps.Clock.Now(), s.slot.ReleaseIfSlow(a.deps.Clock)
	s.seen, s.unreached, err = s.index.List(ctx, d)
	stop()
	a.called("inventory", began, err)
	if err != nil {
		s.isListFailed = true
		return err
	}
	if err := a.reportAhead(ctx, s.index.WithoutRow(s.seen)); err != nil {
		return err
	}
	if err := a.reportOrphans(ctx, s.index.WithoutRow(s.seen), s.unreached); err != nil {
		a.log.Debug("failed to store which VMs have no record", "err", err) // The next scan repeats it.
	}
	return nil
}

// reportAhead tells the actor which markers are ahead of the store.
func (a *Actor) reportAhead(ctx context.Context, seen iter.Seq[drivers.Observation]) error {
	ahead, err := aheadOf(ctx, a.deps.Store, a.installation(), seen, a.deps.Clock.Now())
	if err == nil {
		a.self.Tell(weighed{ahead}) // work may wait for it
	}
	return err
}

// compare reads what is stored of those machines, in its turn among the clusters of this
// node, and asks directly for those that are missing.
func (a *Actor) compare(s *sweep, d drivers.Driver, info *hcp.ClusterInfo) (err error) {
	store := a.deps.Store
	a.awaitReading(s)
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.deps.Policy.CallTimeout)
	defer cancel()
	err = a.readRows(ctx, s)
	s.takeCounterparts(a.id)
	if err == nil && info != nil {
		s.limit, err = limitOf(ctx, store, info.Capacity, s, a.id)
	}
	if err == nil {
		s.readGroups(ctx, store, a.id)
	}
	a.deps.Reading.Release(1)
	s.slot.Release() // The hypervisor may hang in confirm.
	if err != nil {
		return err
	}
	a.holdOrphans(ctx, s)
	confirm(ctx, d, s, a.id)
	s.drift = driftOf(s.known)
	return nil
}

// awaitReading acquires Deps.Reading. It needs no timeout, because every holder has one.
func (a *Actor) awaitReading(s *sweep) {
	asked := a.deps.Clock.Now()
	_ = a.deps.Reading.Acquire(context.Background(), 1)
	s.waited += a.deps.Clock.Now().Sub(asked)
}

// rowsOf reads the cluster's VM rows, and those of machines with our marker that
// the list does not have: deleted VMs.
func rowsOf(ctx context.Context, store persistence.Store, id hcp.ClusterID, seen []drivers.Observation) (map[hcp.VMID]hcp.Known, error) {
	known := map[hcp.VMID]hcp.Known{}
	page := persistence.Page{Limit: 1000}
	for {
		rows, err := store.ListVMs(ctx, persistence.VMFilter{Cluster: id, Page: page})
		if err != nil {
			return nil, err
		}
		for _, k := range rows {
			known[k.VM.ID] = k
		}
		if len(rows) < page.Limit {
			break
		}
		last := rows[len(rows)-1].VM
		page.After = &persistence.Position{CreatedAt: last.CreatedAt, ID: string(last.ID)}
	}
	for _, o := range seen {
		if _, ok := known[o.VM]; ok || o.VM == "" {
			continue
		}
		k, err := store.GetVM(ctx, "", string(o.VM))
		switch {
		case hcp.IsCode(err, hcp.CodeNotFound):
		case err != nil:
			return nil, err
		default:
			known[o.VM] = k
		}
	}
	return known, clearRestoredIntents(ctx, store, known)
}

// limitOf is how much may be claimed: capacity x ratio of the most generous zone
// - what machines use that are not ours.
func limitOf(ctx context.Context, store persistence.Catalogue, capacity hcp.Sizes, s *sweep, id hcp.ClusterID) (*hcp.Sizes, error) {
	records, err := store.ListRecords(ctx, persistence.RecordZone, "")
	if err != nil {
		return nil, err
	}
	member := hcp.ZoneCluster{Cluster: id}
	for _, r := range records {
		var z hcp.Zone
		if json.Unmarshal(r.Body, &z) != nil {
			continue
		}
		for _, m := range z.Members {
			if m.Cluster == id {
				member.CPURatio, member.MemoryRatio = max(member.CPURatio, m.CPURatio), max(member.MemoryRatio, m.MemoryRatio)
			}
		}
	}
	var foreign hcp.Sizes
	at := layoutOf(id, s.seen)
	for _, o := range s.seen {
		if k, isKnown := s.known[o.VM]; !isKnown || at.isCopy(k.VM, o.Ref) {
			foreign = foreign.Plus(hcp.Sizes{VCPUs: int64(o.VCPUs), MemoryMiB: int64(o.MemoryMiB), DiskGiB: int64(o.DiskGiB)})
		}
	}
	limit := hcp.LimitOfCluster(capacity, foreign, member)
	return &limit, nil
}

// confirmAtMost bounds the direct questions of one sweep.
const confirmAtMost = 50

// confirm asks directly for VMs that the sweep did not show: absence from a list
// is no proof.
func confirm(ctx context.Context, d drivers.Driver, s *sweep, cluster hcp.ClusterID) {
	present, at := map[hcp.VMID]bool{}, layoutOf(cluster, s.seen)
	for _, o := range s.seen {
		if at.isOwn(s.known[o.VM].VM, o.Ref) {
			present[o.VM] = true
		}
	}
	asked := 0
	for id, k := range s.known {
		vm := k.VM
		settled := vm.Cluster == cluster && vm.Lifecycle == hcp.LifecycleActive && vm.Activity == "" && vm.Ref != nil &&
			(vm.PowerAt.Before(s.began) || clock.IsFuture(vm.PowerAt, s.began))
		if present[id] || !settled || asked >= confirmAtMost || slices.Contains(s.unreached, vm.Ref.Host) {
			continue
		}
		asked++
		switch o, err := d.Get(ctx, *vm.Ref); {
		case hcp.IsCode(err, hcp.CodeNotFound):
			s.confirmed[id] = nil
		case err == nil && !o.Marked(id) && !o.Locked:
			s.confirmed[id] = &o
		}
	}
}
