package e2e

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// C07: a new VM showed up in lists only half an hour later.
func TestC07_OwnChangesAtOnceForeignOnesWithinAPoll(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{}) // polls each second
	a := w.P.Create(t, "web")
	w.P.Succeeds(t, a.JobID, 60*time.Second)
	var page v1.Page[hcp.VMView]
	if r := w.P.Get("/vms"); r.Into(&page) != nil || len(page.Items) != 1 || page.Items[0].State != hcp.StateRunning {
		t.Fatalf("the list right after the job: %s", r)
	}
	ids, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Name: "stranger"})
	ok(t, err)
	if got := orphans(t, w); len(got) != 1 || got[0] != ids[0] {
		t.Fatalf("orphans are %v, want only %v", got, ids)
	}
	// Adopted it is the tenant's at once, as its own would be; let go, an orphan again.
	adopted := harness.Accepted(t, w.Ops.Post(adoptPath, "", adoption(ids[0], "demo", "was-foreign")))
	w.P.Succeeds(t, adopted.JobID, 60*time.Second)
	if r := w.P.Get("/vms"); r.Into(&page) != nil || len(page.Items) != 2 || page.Items[0].Name != "was-foreign" {
		t.Fatalf("the list right after the adoption: %s", r)
	}
	if got := orphans(t, w); len(got) != 0 {
		t.Errorf("orphans are %v after the adoption", got)
	}
	r := w.Ops.Post("/v1/ops/vms/"+string(adopted.ResourceID)+"/unmanage", "", map[string]any{"reason": "back"})
	opsEnds(t, w, harness.Accepted(t, r).JobID)
	if got := orphans(t, w); len(got) != 1 || got[0] != ids[0] {
		t.Errorf("orphans are %v, want %v again", got, ids)
	}
}

// C09: a build could hang for ever, as no deadline was set by default.
func TestC09_AHangingCallEndsTheJob(t *testing.T) {
	t.Parallel()
	// The calls before the clone must succeed within these timeouts, also on a busy machine.
	w := system(t, harness.Options{Env: map[string]string{"HCP_JOBS__STEP_TIMEOUT": "10s", "HCP_PROVIDER__CALL_TIMEOUT": "8s",
		"HCP_JOBS__UNDO_TIMEOUT": "1s"}})
	ok(t, w.Sim.Hang(t.Context(), simapi.OpClone, 0))
	began := time.Now()
	a := w.P.Create(t, "web")
	named := false
	j := hcp.JobView{}
	harness.Eventually(t, time.Minute, "the job ends", func() string {
		var e hcp.Explanation
		if r := w.P.Get("/vms/web/explain"); r.Status == http.StatusOK && r.Into(&e) == nil {
			named = named || e.InFlight != nil && !e.InFlight.Since.IsZero() && !e.InFlight.Since.Before(began.Add(-time.Second))
		}
		if j = w.P.Job(t, a.JobID); j.State.Final() {
			return ""
		}
		return harness.DescribeJob(j)
	})
	// The call still hangs, and the default step timeout is 30 minutes: the configured one ended the job.
	testenv.CheckSpeed(t, "ending the job", time.Since(began), 13*time.Second)
	if j.State != hcp.JobFailed && j.State != hcp.JobNeedsAttention || j.Error == nil || j.Error.Code != hcp.CodeProviderTimeout {
		t.Errorf("want a job that failed with PROVIDER_TIMEOUT: %s", harness.DescribeJob(j))
	}
	if !named {
		t.Error("explain never named the hung call with its start")
	}
	if v := w.P.VM(t, string(a.ResourceID)); v.State != hcp.StateError {
		t.Errorf("the VM is %s, want error", v.State)
	}
	// The hung call completes late: its machine is found and removed.
	_, err := w.Sim.Release(t.Context(), simapi.OpClone)
	ok(t, err)
	harness.Eventually(t, 30*time.Second, "what came late is removed", func() string {
		list, err := w.Sim.List(t.Context())
		if err != nil {
			return err.Error()
		}
		if len(list.Machines) > 0 {
			return harness.DescribeJob(w.P.Job(t, a.JobID))
		}
		return ""
	})
}

// C09, defaults: with no configuration every deadline is above zero.
func TestC09_EveryDeadlineIsSetByDefault(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("the binaries are not built with -short")
	}
	dir, err := harness.Bin()
	ok(t, err)
	cmd := exec.Command(filepath.Join(dir, "hcpd"), "config", "print")
	cmd.Env = append(harness.CleanEnv(), "XDG_DATA_HOME="+t.TempDir())
	out, err := cmd.Output()
	ok(t, err)
	for _, key := range []string{"step_timeout", "job_timeout", "undo_timeout", "call_timeout"} {
		if !regexp.MustCompile(key + `"?:? *"?[1-9][0-9]*(h|m|s)`).Match(out) {
			t.Errorf("%s has no deadline by default:\n%s", key, out)
		}
	}
}

// D16: jobs had no end time, so that nobody could tell how long they took. The
// sums check this for every job of every test; here for each kind and ending.
func TestD16_EveryJobHasItsTimes(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web")
	for _, verb := range []string{"stop", "start", "reboot"} {
		w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/web/"+verb, "", nil)).JobID, 60*time.Second)
	}
	ok(t, w.Sim.Fail(t.Context(), simapi.OpClone, "400", 1))
	failed := w.P.Create(t, "bad")
	if j := w.P.Ends(t, failed.JobID, 60*time.Second); j.State != hcp.JobFailed {
		t.Fatalf("want a failed create: %s", harness.DescribeJob(j))
	}
	ok(t, w.Sim.HangTask(t.Context(), simapi.OpClone, 1))
	cancelled := w.P.Create(t, "never")
	harness.Accepted(t, w.P.Post("/jobs/"+string(cancelled.JobID)+"/cancel", "", nil))
	release(t, w, simapi.OpClone)
	if j := w.P.Ends(t, cancelled.JobID, 60*time.Second); j.State != hcp.JobCancelled {
		t.Fatalf("want a cancelled create: %s", harness.DescribeJob(j))
	}
	w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/web")).JobID, 60*time.Second)
	kinds := map[hcp.JobKind]int{}
	for _, j := range w.Jobs() {
		kinds[j.Kind]++
		if why := harness.TimesInOrder(j.JobView); why != "" {
			t.Errorf("%s: %s", harness.DescribeJob(j.JobView), why)
		}
	}
	if kinds[hcp.JobCreate] != 3 || kinds[hcp.JobStop] != 1 || kinds[hcp.JobStart] != 1 || kinds[hcp.JobReboot] != 1 || kinds[hcp.JobDelete] != 1 {
		t.Fatalf("the jobs are %v", kinds)
	}
}
