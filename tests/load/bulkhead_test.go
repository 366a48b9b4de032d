package load

import (
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

// bulkhead measures creates on one hypervisor of two control planes, turn by turn:
// in one the other hypervisor is idle, in the other it hangs on every call and 100
// jobs wait for it.
func bulkhead(t *bench) {
	const rounds = 300
	planes := []*harness.World{harness.Start(t.T, harness.Options{}), harness.Start(t.T, harness.Options{})}
	for _, w := range planes {
		w.AddSim("quiet", "quiet")
	}
	hung := planes[1]
	if err := hung.Sim.Hang(t.Context(), "*", 0); err != nil {
		t.Fatal(err)
	}
	stuck := make([]harness.Response, 100)
	for i := range stuck {
		stuck[i] = hung.P.Post("/vms", fmt.Sprint("stuck-", i), harness.VMSpec(fmt.Sprint("stuck-", i), harness.With("zone", "local")))
		harness.Accepted(t, stuck[i])
	}
	var accept, done, list [2][]time.Duration
	for i := range rounds {
		for n, w := range planes {
			began := now()
			a := w.P.Create(t, fmt.Sprint("b-", i), harness.With("zone", "quiet"))
			accept[n] = append(accept[n], now().Sub(began))
			j := w.P.Succeeds(t, a.JobID, 60*time.Second)
			done[n] = append(done[n], j.FinishedAt.Sub(j.CreatedAt))
			began = now()
			w.P.Get("/vms?page_size=100")
			list[n] = append(list[n], now().Sub(began))
		}
	}
	t.say("%d creates on one cluster, alternating, while another cluster", rounds)
	for n, what := range []string{"is idle", "hangs on every call, 100 jobs waiting for it"} {
		t.say("  %-46s accept p50 %s p95 %s, done p50 %s p95 %s, list p95 %s", what, ms(accept[n], .5), ms(accept[n], .95),
			ms(done[n], .5), ms(done[n], .95), ms(list[n], .95))
	}
	letGo(t, hung, hung.Sim, stuck)
}

// letGo frees what hangs, so that the books can be checked.
func letGo(t *bench, w *harness.World, sim *simctl.Client, stuck []harness.Response) {
	if err := sim.Clear(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := sim.Release(t.Context(), "*"); err != nil {
		t.Fatal(err)
	}
	for _, r := range stuck {
		w.P.Ends(t, harness.Accepted(t, r).JobID, 120*time.Second)
	}
}
