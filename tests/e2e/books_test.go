package e2e

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// used is what the project counts.
func used(t *testing.T, w *harness.World) map[hcp.Resource]int64 {
	t.Helper()
	var q v1.QuotaSubject
	if r := w.Ops.Get("/v1/ops/quotas/project/" + w.Ready.Project); r.Status != http.StatusOK || r.Into(&q) != nil {
		t.Fatal(r)
	}
	out := map[hcp.Resource]int64{}
	for _, l := range q.Lines {
		out[l.Resource] = l.Used
	}
	return out
}

func claimed(t *testing.T, w *harness.World) hcp.Sizes {
	t.Helper()
	var c hcp.ClusterView
	if r := w.Ops.Get("/v1/ops/clusters/local-sim"); r.Status != http.StatusOK || r.Into(&c) != nil || c.Claimed == nil {
		t.Fatal(r)
	}
	return *c.Claimed
}

func sameUse(t *testing.T, what string, got, want map[hcp.Resource]int64) {
	t.Helper()
	for _, r := range hcp.QuotaResources() {
		if got[r] != want[r] {
			t.Errorf("%s: %d %s are used, want %d", what, got[r], r, want[r])
		}
	}
}

// E05: VMs of a flavor that was taken from the catalogue no longer counted.
func TestE05_AVMCountsAlthoughItsFlavorIsGone(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web")
	before := used(t, w)
	if before[hcp.ResourceMemoryMiB] == 0 || before[hcp.ResourceRunningVMs] != 1 || before[hcp.ResourceStorageGiB] == 0 {
		t.Fatalf("the VM counts as %v", before)
	}
	if r := w.Ops.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: "/v1/ops/flavors/tiny", Body: map[string]any{"retired": true}}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	sameUse(t, "retired", used(t, w), before)
	if r := w.Ops.Delete("/v1/ops/flavors/tiny"); r.Status != http.StatusNoContent {
		t.Fatal(r)
	}
	sameUse(t, "deleted", used(t, w), before)
	w.CheckSums()
	w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/web")).JobID, 60*time.Second)
	sameUse(t, "without the VM", used(t, w), nil)
}

// E06: each try to place what fits nowhere kept something.
func TestE06_WhatFitsNowhereTakesNothing(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	if r := w.Ops.Post("/v1/ops/clusters/local-sim/maintenance", "", map[string]any{"enabled": true}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	for i := range 20 {
		if r := w.P.Post("/vms", name("key", i), harness.VMSpec("web")); r.Code() != hcp.CodeNoCapacity {
			t.Fatalf("want no capacity: %s", r)
		}
	}
	sameUse(t, "after 20 tries", used(t, w), nil)
	if c := claimed(t, w); c != (hcp.Sizes{}) {
		t.Errorf("%+v are claimed", c)
	}
	if jobs := w.Jobs(); len(jobs) != 0 {
		t.Errorf("%d jobs were made", len(jobs))
	}
	if r := w.Ops.Post("/v1/ops/clusters/local-sim/maintenance", "", map[string]any{"enabled": false}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	w.P.Made(t, "web")
}

// E08: doing a thing again counted it again, until nobody could create anything.
func TestE08_DoingItAgainCountsOnce(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web")
	quota, room := used(t, w), claimed(t, w)
	for i := range 50 {
		verb, body := "reboot", any(nil)
		if i%5 == 0 {
			verb, body = "refresh", nil
		}
		w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/web/"+verb, "", body)).JobID, 60*time.Second)
	}
	sameUse(t, "after 50 jobs", used(t, w), quota)
	if c := claimed(t, w); c != room {
		t.Errorf("%+v are claimed, before it were %+v", c, room)
	}
	ok(t, w.Sim.Fail(t.Context(), simapi.OpClone, "400", simapi.Forever))
	job := w.P.Create(t, "bad").JobID
	for range 10 {
		if j := w.P.Ends(t, job, 60*time.Second); j.State != hcp.JobFailed {
			t.Fatal(harness.DescribeJob(j))
		}
		job = harness.Accepted(t, w.P.Post("/jobs/"+string(job)+"/retry", "", nil)).JobID
	}
	w.P.Ends(t, job, 60*time.Second)
	sameUse(t, "after 10 creates that failed", used(t, w), quota)
	ok(t, w.Sim.Clear(t.Context()))
}

// E10: the limit of running VMs was looked at when a VM was made, not when it was started.
func TestE10_EveryStartIsJudgedByTheQuotaOfRunningVMs(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	limit(t, w, map[string]any{"running_vms": 1})
	stopped := harness.With("power", "stopped")
	w.P.Made(t, "a", stopped)
	w.P.Made(t, "b", stopped)
	for round := range 5 {
		var accepted, refused atomic.Int64
		answers := make([]harness.Response, 2)
		parallel(2, func(i int) { answers[i] = w.P.Post("/vms/"+[]string{"a", "b"}[i]+"/start", "", nil) })
		running := ""
		for i, r := range answers {
			switch {
			case r.Status == http.StatusAccepted:
				accepted.Add(1)
				running = []string{"a", "b"}[i]
				w.P.Succeeds(t, harness.Accepted(t, r).JobID, 60*time.Second)
			case r.Code() == hcp.CodeQuotaExceeded:
				refused.Add(1)
			default:
				t.Errorf("neither accepted nor refused by the quota: %s", r)
			}
		}
		if accepted.Load() != 1 || refused.Load() != 1 {
			t.Fatalf("round %d: %d were accepted and %d refused", round, accepted.Load(), refused.Load())
		}
		if r := w.P.Post("/vms", name("key", round), harness.VMSpec("c")); r.Code() != hcp.CodeQuotaExceeded {
			t.Fatalf("a third one may run: %s", r)
		}
		w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/"+running+"/stop", "", map[string]any{"mode": "force"})).JobID, 60*time.Second)
		if n := used(t, w)[hcp.ResourceRunningVMs]; n != 0 {
			t.Fatalf("%d count as running, and none does", n)
		}
	}
	harness.Eventually(t, time.Minute, "the project is told of its quota", func() string { // events are published behind the answer
		var events v1.Page[v1.Event]
		if r := w.P.Get("/history?types=quota.exceeded"); r.Status != http.StatusOK || r.Into(&events) != nil || len(events.Items) != 10 || events.Items[0].Data.Quota == nil {
			return r.String()
		}
		return ""
	})
}

// F03: whether a host can do it was asked after the request had been accepted.
func TestF03_WhatAClusterCannotDoIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	if r := w.Ops.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: "/v1/ops/clusters/local-sim",
		Body: map[string]any{"options": map[string]string{"without": "uefi"}}}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	harness.Eventually(t, 20*time.Second, "the cluster is known to lack UEFI", func() string {
		if r := w.Ops.Post("/v1/ops/clusters/local-sim/probe", "", nil); r.Status != http.StatusOK {
			return r.String()
		}
		var c hcp.ClusterView
		if r := w.Ops.Get("/v1/ops/clusters/local-sim"); r.Into(&c) != nil || c.Info == nil || c.Info.Capabilities.Has(hcp.CapUEFI) {
			return r.String()
		}
		return ""
	})
	harness.Eventually(t, time.Minute, "a UEFI image is refused", func() string {
		r := w.P.Post("/vms?dry_run=true", "dry", harness.VMSpec("web", harness.With("image", "tiny-uefi")))
		if r.Status != http.StatusUnprocessableEntity {
			return r.String()
		}
		return ""
	})
	r := w.P.Post("/vms", "key", harness.VMSpec("web", harness.With("image", "tiny-uefi")))
	if r.Status != http.StatusUnprocessableEntity || r.Code() != hcp.CodeFeatureNotSupported {
		t.Fatalf("want it refused: %s", r)
	}
	if jobs := w.Jobs(); len(jobs) != 0 {
		t.Errorf("%d jobs were made", len(jobs))
	}
	sameUse(t, "refused", used(t, w), nil)
	w.P.Made(t, "web")
}
