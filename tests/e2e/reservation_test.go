package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// Room for a release that was known of for days was gone when it came.
func TestWhatIsReservedIsThereForTheProjectUntilItsTime(t *testing.T) {
	t.Parallel()
	p := harness.StartPlane(t, harness.PlaneOptions{})
	first, sim := p.Nodes[0], p.Sims[0]
	var flavor v1.Flavor
	if r := first.P.Get("/flavors/tiny"); r.Into(&flavor) != nil {
		t.Fatal(r)
	}
	for i, n := range []int{3, 1, 1, 1} {
		ok(t, sim.Control.Host(t.Context(), simapi.HostRequest{Name: fmt.Sprintf("host-%d", i+1), MemoryMiB: int64(n * flavor.MemoryMiB)}))
	}
	if r := first.Ops.Post("/v1/ops/clusters/"+sim.Cluster+"/probe", "", nil); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	fits := func(want int) {
		t.Helper()
		harness.Eventually(t, 60*time.Second, fmt.Sprintf("%d more fit", want), func() string {
			var c v1.ZoneCapacity
			if r := first.Ops.Get("/v1/ops/zones/" + sim.Zone + "/capacity/tiny"); r.Into(&c) != nil || c.Fits != want {
				return r.String()
			}
			return ""
		})
	}
	reserve := func(key string, n int, until time.Duration) (r v1.Reservation) {
		t.Helper()
		in := v1.CreateReservation{Zone: sim.Zone, Flavor: "tiny", Count: n, ExpiresAt: time.Now().Add(until).UTC().Format(time.RFC3339)}
		if got := first.P.Post("/reservations", key, in); got.Status != http.StatusCreated || got.Into(&r) != nil {
			t.Fatal(got)
		}
		return r
	}
	create := func(who string, n int, client func(*harness.Node) *harness.Client) (made []hcp.AcceptedView) {
		answers := make([]harness.Response, n)
		parallel(n, func(i int) {
			answers[i] = client(p.Nodes[i%2]).Post("/vms", name(who, i), harness.VMSpec(name(who, i), harness.With("power", "stopped"), harness.With("zone", sim.Zone)))
		})
		for _, r := range answers {
			if r.Status == http.StatusAccepted {
				made = append(made, harness.Accepted(t, r))
			} else if r.Code() != hcp.CodeNoCapacity && r.Code() != hcp.CodeQuotaExceeded {
				t.Errorf("neither accepted nor out of room or quota: %s", r)
			}
		}
		return made
	}
	fits(6)
	r := reserve("release", 4, time.Hour)
	fits(2)
	if too := first.P.Post("/reservations", "more", v1.CreateReservation{Zone: sim.Zone, Flavor: "tiny", Count: 3, ExpiresAt: "2099-01-01T00:00:00Z"}); too.Code() != hcp.CodeNoCapacity {
		t.Errorf("more than there is was reserved: %s", too)
	}
	// What is reserved is all the quota that the project has.
	if got := first.Ops.Put("/v1/ops/quotas/project/"+p.Ready.Project, map[string]any{"limits": map[string]any{"vms": 4}}); got.Status != http.StatusOK {
		t.Fatal(got)
	}
	others := create("other", 5, func(n *harness.Node) *harness.Client { return n.Q })
	if len(others) != 2 {
		t.Errorf("another project got %d of 2", len(others))
	}
	if got := first.P.Post("/vms?dry_run=true", "dry", harness.VMSpec("dry", harness.With("zone", sim.Zone))); got.Status != http.StatusOK {
		t.Errorf("a dry run does not see what is reserved: %s", got)
	}
	for _, a := range others { // the fault is for none of theirs
		first.Q.Succeeds(t, a.JobID, 120*time.Second)
	}
	// A create that failed after it was accepted had used its part of the reservation up.
	ok(t, sim.Control.Fail(t.Context(), "clone", "400", 1))
	failed := harness.Accepted(t, first.P.Post("/vms", "fails", harness.VMSpec("fails", harness.With("zone", sim.Zone))))
	if j := first.P.Ends(t, failed.JobID, 60*time.Second); j.State != hcp.JobFailed {
		t.Fatal(harness.DescribeJob(j))
	}
	ours := create("web", 6, func(n *harness.Node) *harness.Client { return n.P })
	if len(ours) != 4 {
		t.Errorf("the project got %d of the 4 that it had reserved", len(ours))
	}
	var left v1.Page[v1.Reservation]
	if got := first.P.Get("/reservations"); got.Into(&left) != nil || len(left.Items) != 1 || left.Items[0].ID != r.ID || left.Items[0].Left != 0 {
		t.Errorf("the reservation reads %s", got)
	}
	var drift v1.QuotaVerify
	if got := first.P.Get("/quota/verify"); got.Into(&drift) != nil || drift.Drift != 0 {
		t.Errorf("the quota drifts: %s", got)
	}
	for _, a := range ours {
		first.P.Succeeds(t, a.JobID, 120*time.Second)
		first.P.Succeeds(t, harness.Accepted(t, first.P.Delete("/vms/"+string(a.ResourceID))).JobID, 120*time.Second)
	}
	if got := first.P.Delete("/reservations/" + string(r.ID)); got.Status != http.StatusNoContent {
		t.Errorf("the reservation is not deleted: %s", got)
	}
	fits(4)
	reserve("short", 3, 5*time.Second)
	fits(4) // it lapses by itself
}
