package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// bulkEnds waits for all jobs of the bulk.
func bulkEnds(t *testing.T, c *harness.Client, r harness.Response) (b v1.Bulk) {
	t.Helper()
	if r.Status != http.StatusAccepted || r.Into(&b) != nil {
		t.Fatal(r)
	}
	harness.Eventually(t, 180*time.Second, "all jobs of the bulk end", func() string {
		if r := c.Get("/bulk/" + string(b.ID) + "/wait?timeout=10s"); r.Status != http.StatusOK || r.Into(&b) != nil {
			return r.String()
		}
		if b.State == hcp.BulkRunning {
			return fmt.Sprintf("%d succeeded and %d failed of %d", b.Succeeded, b.Failed, b.Total)
		}
		return ""
	})
	return b
}

func manyVMs(count int, name string, more ...func(map[string]any)) map[string]any {
	return map[string]any{"count": count, "vm": harness.VMSpec(name, more...)}
}

// I14: a stop of many VMs said that it was done although some of them still ran.
func TestI14_ABulkTellsTheResultOfEachVM(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	const total, faulty = 100, 7
	spec := manyVMs(total, "web", harness.With("labels", map[string]string{"tier": "web"}))
	r := w.P.Post("/bulk/create", "make", spec)
	made := bulkEnds(t, w.P, r)
	if made.State != hcp.BulkSucceeded || made.Succeeded != total || made.Items[9].Name != "web-10" {
		t.Fatalf("%d of %d were made, %d failed: %+v", made.Succeeded, made.Total, made.Failed, made.Items[0])
	}
	if again := w.P.Post("/bulk/create", "make", spec); string(again.Body) != string(r.Body) || machines(t, w) != total {
		t.Errorf("the same call again: %s, %d machines", again, machines(t, w))
	}
	w.P.Made(t, "other")
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOff, "400", faulty))
	code, out, errOut := hcpctl(t, w, "vm", "stop", "-l", "tier=web", "--force", "--yes")
	_, id, _ := strings.Cut(errOut, "--retry-failed ")
	id, _, _ = strings.Cut(id, " ")
	if code != hcp.ExitPartial || id == "" || strings.Count(out, "succeeded") != total-faulty {
		t.Fatalf("exit %d, stdout:\n%s\nstderr:\n%s", code, out, errOut)
	}
	var b v1.Bulk
	if r := w.P.Get("/bulk/" + id); r.Into(&b) != nil || b.State != hcp.BulkPartial || b.Succeeded != total-faulty || b.Failed != faulty {
		t.Errorf("the bulk reads %s", r)
	}
	for _, it := range b.Items {
		if isFailed := it.State == hcp.BulkItemState(hcp.JobFailed); isFailed != (it.Error != nil) {
			t.Errorf("%s is %s with the error %v", it.Name, it.State, it.Error)
		}
	}
	code, out, errOut = hcpctl(t, w, "vm", "stop", "--retry-failed", id, "--force", "--yes")
	if code != hcp.ExitOK || strings.Count(out, "succeeded") != faulty {
		t.Errorf("the failed ones again: exit %d, stdout:\n%s\nstderr:\n%s", code, out, errOut)
	}
	if v := w.P.VM(t, "other"); v.Power != hcp.PowerRunning {
		t.Errorf("a VM without the label is %s", v.Power)
	}
	if r := w.P.Post("/bulk/delete", "few", map[string]any{"labels": map[string]string{"tier": "web"}, "max": total - 1}); r.Status != http.StatusConflict || r.Reason() != "too_many" {
		t.Errorf("more than were allowed: %s", r)
	}
	gone := bulkEnds(t, w.P, w.P.Post("/bulk/delete", "all", map[string]any{"labels": map[string]string{"tier": "web"}}))
	if gone.Succeeded != total || machines(t, w) != 1 {
		t.Errorf("%d of %d are deleted, %d machines are left", gone.Succeeded, gone.Total, machines(t, w))
	}
}

func TestABulkOperationIsExplainedByItsBlockingJob(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOn, "503", simapi.Forever))
	r := w.P.Post("/bulk/create", "make", manyVMs(2, "web"))
	var b v1.Bulk
	if r.Status != http.StatusAccepted || r.Into(&b) != nil {
		t.Fatal(r)
	}
	var x hcp.Explanation
	if r := w.P.Get("/bulk/" + string(b.ID) + "/explain"); r.Into(&x) != nil || x.Child == nil || x.Child.Job.ID != b.Items[0].JobID ||
		x.Child.Job.ParentID != string(b.ID) || !strings.HasSuffix(x.Summary, x.Child.Summary) {
		t.Errorf("the explanation is %s", r)
	}
	if code, out, errOut := hcpctl(t, w, "bulk", "explain", string(b.ID)); code != hcp.ExitOK || !strings.Contains(out, "\n  Job:") {
		t.Errorf("exit %d, stdout:\n%s\nstderr:\n%s", code, out, errOut)
	}
	ok(t, w.Sim.Clear(t.Context()))
	bulkEnds(t, w.P, r)
}

// A bulk judges quota and names of each VM, and can be cancelled as a whole.
func TestABulkIsJudgedByItemAndCancelledAsAWhole(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web-2")
	if r := w.Ops.Put("/v1/ops/quotas/project/"+w.Ready.Project, map[string]any{"limits": map[string]int{"vms": 4}}); r.Status >= 300 {
		t.Fatal(r)
	}
	made := bulkEnds(t, w.P, w.P.Post("/bulk/create", "make", manyVMs(6, "web", harness.With("power", "stopped"))))
	codes, names := map[hcp.Code]int{}, []string{"web-2", "nobody"}
	for _, it := range made.Items {
		if it.JobID != "" {
			names = append(names, it.Name)
		}
		if it.Error != nil {
			codes[it.Error.Code]++
		}
	}
	if made.State != hcp.BulkPartial || made.Succeeded != 3 || codes[hcp.CodeConflict] != 1 || codes[hcp.CodeQuotaExceeded] != 2 {
		t.Errorf("%d were made, refused are %v", made.Succeeded, codes)
	}
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOn, "503", simapi.Forever))
	r := w.P.Post("/bulk/start", "start", map[string]any{"vms": names})
	var b v1.Bulk
	if r.Status != http.StatusAccepted || r.Into(&b) != nil {
		t.Fatal(r)
	}
	if r := w.P.Post("/bulk/"+string(b.ID)+"/cancel", "stop-it", nil); r.Status != http.StatusAccepted {
		t.Fatal(r)
	}
	ok(t, w.Sim.Clear(t.Context()))
	b = bulkEnds(t, w.P, r)
	states := map[hcp.BulkItemState]int{}
	for _, it := range b.Items {
		states[it.State]++
	}
	if states[hcp.BulkItemRefused] != 1 || states[hcp.BulkItemUnchanged] != 1 || states[hcp.BulkItemState(hcp.JobCancelled)]+states[hcp.BulkItemState(hcp.JobSucceeded)] != len(b.Items)-2 {
		t.Errorf("after the cancel: %v", states)
	}
}
