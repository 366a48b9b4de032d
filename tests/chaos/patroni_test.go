package chaos

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/history"
	"github.com/lotuscloud/hcp/tests/harness/patroni"
)

// Six installations share one Patroni cluster, each with its own database and another order of the servers in its
// store URL. Whichever server fails and whichever succeeds it, each fault therefore meets all six orders.
func TestPatroniFailoversKeepEveryVM(t *testing.T) {
	if testing.Short() {
		t.Skip("minutes of failovers")
	}
	db := patroni.Start(t)
	var installations []*creating
	for _, order := range [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		name := fmt.Sprintf("hcp_%d%d%d", order[0]+1, order[1]+1, order[2]+1)
		db.CreateDatabase(name)
		store := db.URL(name, db.Servers[order[0]], db.Servers[order[1]], db.Servers[order[2]])
		p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 1, Store: store})
		installations = append(installations, &creating{traffic: newTraffic(t, p), name: name})
	}
	for _, in := range installations {
		in.add("creator", in.createVMs)
	}
	for _, fault := range append(patroni.Faults(), patroni.Divergence()) {
		roles := db.AwaitHealthy()
		awaitCreates(t, installations)
		repair := fault.Inject(roles)
		began := time.Now()
		roles.Synchronous.AwaitPromotion()
		promoted := time.Since(began)
		roles.Synchronous.AwaitStandby()
		canCommit := time.Since(began)
		awaitCreates(t, installations) // The former primary is still dead or frozen.
		t.Logf("%s of %s: %s was promoted after %.1f s and could commit after %.1f s; all installations had new VMs after %.1f s",
			fault.Name, roles.Primary.Name, roles.Synchronous.Name, promoted.Seconds(), canCommit.Seconds(), time.Since(began).Seconds())
		repair()
		if primary := db.AwaitHealthy().Primary; primary != roles.Synchronous {
			t.Fatalf("after the %s, the primary is %s instead of %s", fault.Name, primary.Name, roles.Synchronous.Name)
		}
		awaitCreates(t, installations)
		checkVMs(installations)
	}
	for _, in := range installations {
		in.stopped.Store(true)
	}
	for _, in := range installations {
		in.finish()
		for what, count := range in.failed {
			t.Errorf("%s: %d times: %s", in.name, count, what)
		}
		if in.plane.Nodes[0].Said("observe mode") > 0 {
			t.Errorf("%s entered observe mode", in.name)
		}
	}
}

// creating is an installation whose client keeps creating VMs.
type creating struct {
	*traffic
	name   string
	newest atomic.Int64 // when the last create that has succeeded began, as a duration of traffic.now
}

// createVMs deletes its oldest VM to stay within the quota.
func (in *creating) createVMs(c *harness.Caller) {
	const kept = 20
	c.Patience = patroni.Bound // Nothing commits while Patroni rewinds a standby.
	name := func(n int) string { return fmt.Sprint(c.Name, "-", n) }
	var vms []hcp.VMID
	for n := 0; !in.stopped.Load(); n++ {
		began := in.now()
		vm := in.create(c, in.busy(), name(n))
		if vm == "" {
			return
		}
		in.newest.Store(int64(began))
		vms = append(vms, vm)
		if n >= kept && !in.verb(c, in.busy(), history.Delete, name(n-kept), vms[n-kept]) {
			return
		}
		harness.Pause(rand.N(3 * time.Second)) // Six busy clients would starve Patroni on two cores.
	}
}

// checkVMs holds the clients back, and compares their history with the store and the hypervisor.
func checkVMs(installations []*creating) {
	for _, in := range installations {
		in.gate.Lock()
		defer in.gate.Unlock()
	}
	for _, in := range installations {
		in.examine(nil)
	}
}

// awaitCreates waits until each installation has a VM that was requested after this call.
func awaitCreates(t *testing.T, installations []*creating) {
	t.Helper()
	var from []time.Duration
	for _, in := range installations {
		from = append(from, in.now())
	}
	for i, in := range installations {
		harness.Eventually(t, jobBound, in.name+" creates a VM", func() string {
			if time.Duration(in.newest.Load()) > from[i] {
				return ""
			}
			in.mu.Lock()
			defer in.mu.Unlock()
			return fmt.Sprintf("complaints: %v; failed jobs: %v", in.wrong, in.failed)
		})
	}
}
