package e2e

import (
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

func limit(t *testing.T, w *harness.World, limits map[string]any) {
	t.Helper()
	if r := w.Ops.Put("/v1/ops/quotas/project/"+w.Ready.Project, map[string]any{"limits": limits}); r.Status != http.StatusOK {
		t.Fatalf("set the quota: %s", r)
	}
}

// E01: a create that failed kept its quota.
func TestE01_AFailedCreateGivesItsQuotaBack(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	limit(t, w, map[string]any{"vms": 1})
	ok(t, w.Sim.Fail(t.Context(), simapi.OpClone, "500", 5))
	for i := range 5 {
		a := w.P.Create(t, name("bad", i))
		if j := w.P.Ends(t, a.JobID, 60*time.Second); j.State != hcp.JobFailed {
			t.Fatalf("want a failed create: %s", harness.DescribeJob(j))
		}
	}
	ok(t, w.Sim.Clear(t.Context()))
	w.P.Made(t, "good")
	if r := w.P.Post("/vms", "one-more", harness.VMSpec("one-more")); r.Code() != hcp.CodeQuotaExceeded {
		t.Fatalf("the quota is not enforced: %s", r)
	}
}

// E02: a create within one limit and over another left its half of the reservation.
func TestE02_ARefusedHoldLeavesNothing(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	limit(t, w, map[string]any{"vms": 10, "memory_mib": 300}) // one tiny has 256
	w.P.Made(t, "fits")
	for i := range 20 {
		if r := w.P.Post("/vms", name("k", i), harness.VMSpec(name("over", i))); r.Code() != hcp.CodeQuotaExceeded {
			t.Fatalf("memory is over its limit: %s", r)
		}
	}
	var q v1.Quota
	if r := w.P.Get("/quota"); r.Into(&q) != nil {
		t.Fatal(r)
	}
	w.CheckSums()
	w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/fits")).JobID, 60*time.Second)
	w.P.Made(t, "fits-again")
}

// E02, second half: hcpd is killed while creates are being accepted.
func TestE02_AKillDuringAcceptLeavesNoHold(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	const seed, rounds, callers = 20261207, 5, 16
	random := rand.New(rand.NewPCG(seed, 1))
	accepted, lost := 0, 0
	for round := range rounds {
		answers := make([]harness.Response, callers)
		offset := time.Duration(random.Int64N(int64(60 * time.Millisecond)))
		parallel(callers+1, func(i int) {
			if i == callers {
				harness.Pause(offset)
				w.Kill()
				return
			}
			key := name(name("web", round), i)
			answers[i] = w.P.Post("/vms", key, harness.VMSpec(key))
		})
		w.Restart()
		for i, r := range answers {
			key := name(name("web", round), i)
			if r.Err != nil {
				lost++
				r = w.P.Post("/vms", key, harness.VMSpec(key)) // as a client does that heard nothing
			} else {
				accepted++
			}
			w.P.Succeeds(t, harness.Accepted(t, r).JobID, 60*time.Second)
		}
		if n := machines(t, w); n != (round+1)*callers {
			t.Fatalf("seed %d, round %d, killed after %v: %d machines, want %d", seed, round, offset, n, (round+1)*callers)
		}
		w.CheckSums()
	}
	t.Logf("%d kills: %d calls were answered before, %d were cut", rounds, accepted, lost)
	if lost == 0 {
		t.Error("no kill cut a call: the test shows nothing")
	}
}
