package e2e

import (
	"net/http"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// I07: the list of 600 VMs of a vCenter took 13 minutes, and every page of it asked the
// vCenter anew.
func TestI07_AVCenterWithThousandsIsReadOnceAndAdoptedFrom(t *testing.T) {
	t.Parallel()
	const machines, adopted = 5000, 10
	w := system(t, harness.Options{OnVSphere: true, Machines: machines, Env: map[string]string{"HCP_PROVIDER__CALL_TIMEOUT": "120s"}})
	orphans := func() (list hcp.OrphanList) {
		t.Helper()
		harness.Eventually(t, 5*time.Minute, "the vCenter is read", func() string {
			began := time.Now()
			r := w.Ops.Get("/v1/ops/clusters/vcenter/orphans")
			if r.Status != http.StatusOK || r.Into(&list) != nil || len(list.Unreached) > 0 {
				return r.String()
			}
			t.Logf("%d machines without a VM were read in %v", len(list.Items), time.Since(began).Round(time.Millisecond))
			return ""
		})
		return list
	}
	first := orphans()
	if len(first.Items) != machines {
		t.Fatalf("%d machines are shown, want %d", len(first.Items), machines)
	}
	jobs := make([]harness.Response, adopted)
	parallel(adopted, func(i int) {
		jobs[i] = w.Ops.Post("/v1/ops/clusters/vcenter/adopt", name("adopt", i), adoption(first.Items[i*100].Ref.ID, w.Ready.Project, name("old", i)))
	})
	for _, r := range jobs {
		w.P.Succeeds(t, harness.Accepted(t, r).JobID, 2*time.Minute)
	}
	if left := orphans(); len(left.Items) != machines-adopted || slices.ContainsFunc(left.Items, func(o hcp.Orphan) bool { return o.Ref.ID == first.Items[0].Ref.ID }) {
		t.Errorf("%d machines are left without a VM, want %d", len(left.Items), machines-adopted)
	}
	harness.Eventually(t, 2*time.Minute, "all are shown as they were observed", func() string {
		var page v1.Page[hcp.VMView]
		r := w.P.Get("/vms?page_size=100")
		if r.Into(&page) != nil || len(page.Items) != adopted || slices.ContainsFunc(page.Items, func(v hcp.VMView) bool { return v.Observed == nil || v.Observed.ObservedAt.IsZero() }) {
			return r.String()
		}
		return ""
	})
	// The list comes from HCP's own records: no call, and never long, whatever else goes on.
	ok(t, w.Sim.Down(t.Context(), "cut"))
	fastest := time.Hour
	for range 30 {
		began := time.Now()
		var page v1.Page[hcp.VMView]
		if r := w.P.Get("/vms?page_size=100"); r.Status != http.StatusOK || r.Into(&page) != nil || len(page.Items) != adopted {
			t.Fatal(r)
		}
		fastest = min(fastest, time.Since(began))
	}
	ok(t, w.Sim.Up(t.Context()))
	testenv.CheckSpeed(t, "the fastest first page", fastest, 200*time.Millisecond)
	if c, err := w.Sim.Count(t.Context(), simapi.OpMark); err != nil || c.Effects != adopted {
		t.Errorf("%d markers were written for %d adoptions: %v", c.Effects, adopted, err)
	}
}
