package load

import (
	"fmt"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// copyPrefix is the ID of a copied VM without its last eight digits.
const copyPrefix = "vm_0193a5b2c4d87e0f9a1b2c3d"

func copyID(i int) hcp.VMID { return hcp.VMID(fmt.Sprintf("%s%08x", copyPrefix, i)) }

// fillRelease returns a stopped installation of commit 99396fb with total running VMs. The current store code never
// touches it, so both versions can open it.
func fillRelease(t testing.TB, total int) *world {
	t.Helper()
	w := startOf(t, firstReleaseBin(t), "--provider.inventory-interval", "1s") // A scan finds the model's address.
	m := newModel(t, w)
	w.stopForFill(t, total)
	w.sqlite(t, fmt.Sprintf(".param set @total %d\n.param set @per_cluster %d\n.param set @prefix %s\n.read testdata/fill.sql\n",
		total, perCluster, copyPrefix))
	var machines []any
	for i := range total {
		if machines = append(machines, m.machineOf(i, copyID(i))); len(machines) == 1000 || i == total-1 {
			w.sims[i/perCluster].journal(t, machines)
			machines = nil
		}
	}
	return w
}

// resume starts the simulators and hcpd from bin.
func (w *world) resume(t testing.TB, bin string) {
	t.Helper()
	w.bin = bin
	w.simulate(t, w.sims...)
	w.serve(t)
}

// awaitMetering reports whether the meter has read all existing VMs in time. It does that once, after an upgrade.
func (w *world) awaitMetering(t testing.TB) bool {
	t.Helper()
	const query = `select count(*) from records where kind = 'cursor' and id = 'metering'
		and cast(body as text) ->> 'running' and cast(body as text) ->> 'seed' is null;`
	return harness.Poll(4*time.Minute, func() string {
		if w.sqlite(t, query) == "1" {
			return ""
		}
		harness.Pause(time.Second)
		return "the meter is still reading"
	}) == ""
}
