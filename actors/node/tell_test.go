package node

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// told counts the events of each VM that say what typ says of its cluster.
func (b *bundle) told(typ hcp.EventType, power hcp.Power) map[hcp.VMID]int {
	b.t.Helper()
	counts := map[hcp.VMID]int{}
	for pos := int64(0); ; {
		events, searched, err := b.store.EventsAfter(context.Background(), persistence.EventFilter{Project: testProject, Types: []hcp.EventType{typ}}, pos, 1000)
		b.must(err)
		for _, e := range events {
			if e.Data.NewPower == power {
				counts[e.VM]++
			}
		}
		if searched == pos {
			return counts
		}
		pos = searched
	}
}

func TestAnOutageIsAnEventOfEachVMOnce(t *testing.T) {
	// Nobody who listens for events heard that power had become unknown: vm.unknown was in
	// the list of event types, and nothing wrote it.
	b := newBundle(t)
	running := b.create("web-1")
	b.final(running.Job)
	v := b.newVM("web-2") // stays off
	stopped := b.do(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes()}})
	b.final(stopped.Job)
	gone := b.create("web-3")
	b.final(gone.Job)
	b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: gone.VM}).Job)
	both := func(of map[hcp.VMID]int, n int) bool {
		return len(of) == 2 && of[running.VM] == n && of[stopped.VM] == n
	}
	for n := 1; n <= 2; n++ {
		b.must(b.sim.Down(context.Background(), ""))
		b.eventually("the outage is told", func() bool { return both(b.told(hcp.EventVMUnknown, hcp.PowerUnknown), n) })
		b.restart() // it goes on
		b.looksAgain()
		if got := b.told(hcp.EventVMUnknown, hcp.PowerUnknown); !both(got, n) {
			t.Fatalf("outage %d: %v after a restart", n, got)
		}
		b.must(b.sim.Up(context.Background()))
		b.eventually("the return is told", func() bool {
			return b.told(hcp.EventResourceUpdated, hcp.PowerRunning)[running.VM] == n && b.told(hcp.EventResourceUpdated, hcp.PowerStopped)[stopped.VM] == n
		})
	}
}

// looksAgain is over when the node has judged the cluster several times anew.
func (b *bundle) looksAgain() {
	b.t.Helper()
	for range 5 {
		b.do(hcp.Command{Verb: hcp.VerbClusterProbe})
	}
}

func TestAnOutageOfManyVMsIsToldOnceOverTroubleInTheMiddle(t *testing.T) {
	// The events of an outage go out in parts: an owner that ends between two of them must
	// neither leave the rest out nor tell the first once more.
	b := newBundle(t)
	store := &troubled{Store: b.store}
	b.wrap = store
	b.stop()
	b.must(b.sim.Down(context.Background(), ""))
	const vms = 1100
	var stored sync.WaitGroup
	var failed atomic.Int64
	for i := range vms {
		v := b.newVM(fmt.Sprintf("web-%d", i))
		now := time.Now()
		v.Lifecycle, v.Power, v.PowerAt, v.CreatedAt = hcp.LifecycleActive, hcp.PowerRunning, now, now
		v.Ref, v.Holding = &hcp.ProviderRef{ID: fmt.Sprint(5000 + i)}, false
		stored.Add(1)
		b.store.Submit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(v.ID)}, VM: &v}, func(err error) {
			defer stored.Done()
			if err != nil {
				failed.Add(1)
			}
		})
	}
	stored.Wait()
	if n := failed.Load(); n > 0 {
		t.Fatalf("%d VMs could not be stored", n)
	}
	second := func(c persistence.Commit) bool {
		return ofClusters(c) && c.Cluster != nil && c.Cluster.Told != nil && c.Cluster.Told.Done
	}
	store.refuse(second)
	b.start()
	b.eventually("the first part is told", func() bool { return len(b.told(hcp.EventVMUnknown, hcp.PowerUnknown)) >= 1000 })
	b.eventually("the activation leaves", func() bool { _, c := b.node.Counts(); return c.Activations > 1 })
	store.recover()
	b.eventually("all is told", func() bool { return len(b.told(hcp.EventVMUnknown, hcp.PowerUnknown)) == vms })
	b.restart()
	b.looksAgain()
	for vm, n := range b.told(hcp.EventVMUnknown, hcp.PowerUnknown) {
		if n != 1 {
			t.Fatalf("%s was told %d times", vm, n)
		}
	}
}
