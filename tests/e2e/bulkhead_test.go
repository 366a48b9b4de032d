package e2e

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// One hypervisor that hung took the workers of all: creates elsewhere waited, and
// so did the API. Beside one that hangs on every call, with 100 jobs waiting for it,
// another's creates make the same calls, wait behind nobody, and take no longer.
func TestAHungHypervisorSlowsNobodyElse(t *testing.T) {
	t.Parallel()
	// No hung call times out, so a create or a read that waited behind one would never end.
	w := system(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__CALL_TIMEOUT": "10m"}})
	quiet := w.AddSim("quiet", "quiet")
	beside(t, w, quiet, "warm") // first uses of everything
	alone := beside(t, w, quiet, "alone")

	ok(t, w.Sim.Hang(t.Context(), "*", 0))
	stuck := make([]harness.Response, 100)
	parallel(len(stuck), func(i int) {
		stuck[i] = w.P.Post("/vms", name("stuck", i), harness.VMSpec(name("stuck", i), harness.With("zone", "local")))
	})
	for _, r := range stuck {
		harness.Accepted(t, r)
	}
	harness.Eventually(t, time.Minute, "calls hang", func() string {
		var e hcp.Explanation
		if r := w.P.Get("/vms/stuck-0/explain"); r.Into(&e) != nil || e.InFlight == nil && e.HeldBy == nil {
			return r.String()
		}
		return ""
	})
	together := beside(t, w, quiet, "beside")
	t.Logf("alone: %d calls, slowest create %v, slowest read %v; beside the hung one: %d calls, %v, %v",
		alone.calls, alone.create, alone.read, together.calls, together.create, together.read)
	if together.calls > alone.calls+alone.calls/5 {
		t.Errorf("beside a hung hypervisor %d creates made %d calls, alone %d", creates, together.calls, alone.calls)
	}
	if together.waited > 0 {
		t.Errorf("%d looks found a create that waits behind others of another hypervisor", together.waited)
	}
	if j := w.P.Job(t, harness.Accepted(t, stuck[0]).JobID); j.State.Final() {
		t.Errorf("a job of the hung hypervisor ended before the others did: %s", harness.DescribeJob(j))
	}
	testenv.CheckSpeed(t, "the slowest create beside a hung hypervisor", together.create, 3*alone.create+2*time.Second)
	testenv.CheckSpeed(t, "the slowest read beside a hung hypervisor", together.read, 3*alone.read+time.Second)

	ok(t, w.Sim.Clear(t.Context()))
	_, err := w.Sim.Release(t.Context(), "")
	ok(t, err)
	for _, r := range stuck {
		w.P.Ends(t, harness.Accepted(t, r).JobID, 120*time.Second)
	}
}

const creates = 20

// figures of some creates at one hypervisor.
type figures struct {
	calls        int           // at the hypervisor, for all
	waited       int           // looks that found one in a queue
	create, read time.Duration // the slowest
}

func beside(t *testing.T, w *harness.World, sim *simctl.Client, prefix string) (f figures) {
	t.Helper()
	ok(t, sim.ResetCounts(t.Context()))
	for i := range creates {
		a := w.P.Create(t, name(prefix, i), harness.With("zone", "quiet"))
		began := time.Now()
		r := w.P.Get("/vms?page_size=100")
		f.read = max(f.read, time.Since(began))
		if r.Status != http.StatusOK {
			t.Fatalf("list: %s", r)
		}
		var e hcp.Explanation
		if r := w.P.Get("/jobs/" + string(a.JobID) + "/explain"); r.Into(&e) == nil && e.Position != nil && e.Position.Position > 1 {
			f.waited++
		}
		j := w.P.Succeeds(t, a.JobID, 60*time.Second)
		f.create = max(f.create, j.FinishedAt.Sub(j.CreatedAt))
	}
	counts, err := sim.Counts(t.Context())
	ok(t, err)
	for op, c := range counts.Ops {
		// Probes and sweeps come by the clock, not by the create.
		if !slices.Contains([]simapi.Op{simapi.OpList, simapi.OpCluster, simapi.OpStats, simapi.OpLogin}, op) {
			f.calls += int(c.Calls)
		}
	}
	return f
}
