package vsphere_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// A list of 600 machines took 13 minutes: one call for each. What 5,000 take through the
// API stands in tests/e2e.
func TestI07_AnInventoryIsReadInPages(t *testing.T) {
	const machines = 1200
	l := newLab(t, vspheretest.Options{Machines: machines}, func(c *drivers.Config) { c.CallTimeout = 3 * time.Minute })
	sweep := func() (n int, took time.Duration, calls int64) {
		ok(t, l.ctl.ResetCounts(t.Context()))
		began := time.Now()
		_, err := l.Inventory(t.Context(), func(o drivers.Observation) error {
			if o.Power != hcp.PowerStopped || o.DiskGiB != 1 || o.VCPUs != 1 {
				t.Fatalf("a machine is shown as %+v", o)
			}
			n++
			return nil
		})
		took = time.Since(began)
		ok(t, err)
		all, err := l.ctl.Count(t.Context(), simapi.Op("every_call"))
		ok(t, err)
		return n, took, all.Calls
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	n, first, calls := sweep()
	runtime.GC()
	runtime.ReadMemStats(&after)
	if n != machines || calls > machines/100+20 {
		t.Errorf("the first sweep shows %d of %d machines and took %d calls", n, machines, calls)
	}
	again, second, fewer := sweep()
	if again != machines || fewer >= calls {
		t.Errorf("the second sweep shows %d machines and took %d calls, the first %d", again, fewer, calls)
	}
	t.Logf("%d machines: the first sweep took %v and %d calls, the next %v and %d; %d KiB are kept",
		machines, first.Round(time.Millisecond), calls, second.Round(time.Millisecond), fewer, (int64(after.HeapAlloc)-int64(before.HeapAlloc))>>10)
}
