package node

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// scannedStore counts the reads of inventory scans, and can block them.
type scannedStore struct {
	*sqlite.Store
	reads atomic.Int64
	gate  sync.RWMutex
}

func (s *scannedStore) ScanVMVersions(ctx context.Context, id hcp.ClusterID, visit func(hcp.VMID, persistence.VMVersion)) error {
	s.gate.RLock()
	defer s.gate.RUnlock()
	s.reads.Add(1)
	return s.Store.ScanVMVersions(ctx, id, visit)
}

func (s *scannedStore) VMsByID(ctx context.Context, ids []hcp.VMID) ([]hcp.Known, error) {
	s.reads.Add(1)
	return s.Store.VMsByID(ctx, ids)
}

func TestScansReadNoVMAtRestAndStillFindChangesOnEitherSide(t *testing.T) {
	t.Parallel()
	b := newGround(t)
	store := &scannedStore{Store: b.store}
	b.wrap = store
	b.start()
	t.Cleanup(b.stop)
	b.register()
	stopped, resized := b.runningOnHost("stopped", true), b.runningOnHost("resized", false)
	b.restart() // No actor remembers a row now.
	for before, tries := int64(-1), 0; before != store.reads.Load(); tries++ {
		if before = store.reads.Load(); tries == 20 {
			t.Fatal("scans keep reading VMs")
		}
		b.awaitScans()
	}

	st, err := b.store.LoadVM(t.Context(), resized)
	b.must(err)
	st.VM.Flavor.VCPUs++
	b.must(b.store.Commit(t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(resized)},
		Epoch: st.Epoch, Seq: st.Seq, VM: &st.VM}))
	b.eventually("a commit without an event leads to drift", func() bool { return len(b.vm(resized).ReportedDrift) == 1 })

	b.outOfBand("stop", stopped)
	b.awaitPower(stopped, hcp.PowerStopped)
}

// largeClusters makes each cluster seem to have enough VMs to need a slot for its first scan.
type largeClusters struct{ scannedStore }

func (*largeClusters) ListObserved(context.Context, hcp.ClusterID) ([]hcp.Observed, error) {
	rows := make([]hcp.Observed, 1000)
	for i := range rows {
		rows[i].VM = hcp.VMID(rune(i))
	}
	return rows, nil
}

func TestAClusterThatWaitsForAScanSlotStillDetectsARestore(t *testing.T) {
	t.Parallel()
	b := newGround(t)
	b.sweep = time.Hour
	b.start()
	for range 3 {
		b.register()
	}
	b.stop()
	_, err := b.sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Marker: b.ids.New(hcp.KindVM)})
	b.must(err)
	before := b.count(simapi.OpList)
	store := &largeClusters{scannedStore{Store: b.store}}
	store.gate.Lock() // The two scans that get a slot stop before they list.
	b.wrap = store
	b.start()
	t.Cleanup(b.stop)
	defer store.gate.Unlock()
	b.eventually("HCP is in observe mode", func() bool { return b.node.Freezes().Observing() != nil })
	if lists := b.count(simapi.OpList) - before; lists != 1 {
		t.Errorf("%d clusters were listed, want only the one without a slot", lists)
	}
}
