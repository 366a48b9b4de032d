package e2e

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// D14: of 20 parallel deploys some stayed in "starting" for minutes, and nobody
// could see what they waited for.
func TestD14_ManyCreatesGoInOrderAndShowTheirPlace(t *testing.T) {
	t.Parallel()
	over(t, manyCreatesGoInOrderAndShowTheirPlace)
}

func manyCreatesGoInOrderAndShowTheirPlace(t *testing.T, on harness.Options) {
	const atOnce = 5
	const creates = 100
	w := system(t, on)
	options := map[string]string{"concurrency": "5"}
	if on.OnProxmox { // by default it copies one image twice at once
		options["clones_per_image"], options["clones_per_storage"] = "5", "5"
	}
	if r := w.Ops.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: "/v1/ops/clusters/" + w.Cluster(),
		Body: map[string]any{"options": options}}); r.Status != http.StatusOK {
		t.Fatalf("set the cap: %s", r)
	}
	ok(t, w.Sim.Delay(t.Context(), simapi.OpClone, 800*time.Millisecond))
	took := func(j hcp.JobView) time.Duration { return j.FinishedAt.Sub(j.CreatedAt) }
	alone := w.P.Create(t, "alone")
	single := took(w.P.Succeeds(t, alone.JobID, 60*time.Second))
	jobs := make([]harness.Response, creates)
	const wave = creates / 2 // the first wave is accepted before the second is sent
	for _, from := range []int{0, wave} {
		parallel(wave, func(i int) { jobs[from+i] = w.P.Post("/vms", name("key", from+i), harness.VMSpec(name("web", from+i))) })
	}
	ids := make([]hcp.JobID, creates)
	for i, r := range jobs {
		ids[i] = harness.Accepted(t, r).JobID
	}
	// The cap is of what the hypervisor does: a clone that is only polled counts.
	watched := make(chan int)
	watch, enough := context.WithCancel(t.Context())
	go func() { watched <- mostAtOnce(watch, w) }()
	var shown atomic.Int64
	parallel(4, func(part int) { // as somebody who wonders why it takes so long
		for i := part; i < creates; i += 4 {
			var e hcp.Explanation
			r := w.P.Get("/jobs/" + string(ids[i]) + "/explain")
			if r.Status != http.StatusOK || r.Into(&e) != nil || e.Position == nil {
				continue
			}
			if p := e.Position; p.Position < 1 || p.Position > creates || p.Cap != atOnce || p.Running > atOnce {
				t.Errorf("a job's place is %d, %d run of at most %d", p.Position, p.Running, p.Cap)
			}
			shown.Add(1)
		}
	})
	if int(shown.Load()) < creates/4 {
		t.Errorf("only %d of %d jobs showed their place in the queue", shown.Load(), creates)
	}
	var longest time.Duration
	var firstWaveEnd time.Time
	overtook := 0
	for i, id := range ids {
		j := w.P.Succeeds(t, id, 120*time.Second)
		longest = max(longest, took(j))
		switch {
		case i < wave && j.FinishedAt.After(firstWaveEnd):
			firstWaveEnd = *j.FinishedAt
		case i >= wave && j.FinishedAt.Before(firstWaveEnd):
			overtook++
		}
	}
	enough()
	t.Logf("%d creates of the second wave finished before the last of the first", overtook)
	if overtook > wave/2 {
		t.Errorf("%d of %d later creates overtook an earlier one, want %d at most", overtook, wave, wave/2)
	}
	if most := <-watched; most > atOnce || most < 2 {
		t.Errorf("%d clones ran at the hypervisor at once, the cap is %d", most, atOnce)
	}
	t.Logf("one create alone took %v, the longest of %d at %d at once %v (%.1f times); %d places were shown",
		single, creates, atOnce, longest, float64(longest)/float64(single), shown.Load())
	const busy = 8 * time.Second // what a machine that does other things as well may add to 20 rounds
	testenv.CheckSpeed(t, "the slowest create", longest, 25*single+busy)
}

// D18: a storm of sessions, until the hypervisor refused everybody.
func TestD18_ManyJobsShareFewSessions(t *testing.T) {
	t.Parallel()
	everywhere(t, manyJobsShareFewSessions)
}

func manyJobsShareFewSessions(t *testing.T, on harness.Options) {
	w := system(t, on)
	jobs := 500
	if on.OnVSphere || on.OnHyperV { // These fakes take ten times as long for each
		jobs = 100
	}
	if on.OnHyperV { // The driver uses all four sessions, so the login of the registration check is left out.
		ok(t, w.Sim.ResetCounts(t.Context()))
	}
	ok(t, w.Sim.Delay(t.Context(), simapi.OpClone, 50*time.Millisecond))
	answers := make([]harness.Response, jobs)
	most := 0
	count := func() {
		s, err := w.Sim.Sessions(t.Context())
		if err != nil {
			t.Error(err)
		}
		most = max(most, s.Sessions)
	}
	parallel(jobs+1, func(i int) {
		if i == jobs {
			for range 5 {
				count()
			}
			return
		}
		answers[i] = w.P.Post("/vms", name("key", i), harness.VMSpec(name("web", i), harness.With("power", "stopped")))
	})
	for _, r := range answers {
		count()
		w.P.Succeeds(t, harness.Accepted(t, r).JobID, 120*time.Second)
	}
	s, err := w.Sim.Sessions(t.Context())
	ok(t, err)
	t.Logf("%d jobs: at most %d sessions at once, %d logins", jobs, most, s.Logins)
	if most > 4 || most == 0 || s.Logins > 4 {
		t.Errorf("%d jobs had %d sessions at once and %d logins, want 4 at most", jobs, most, s.Logins)
	}
	w.CheckSums()
	asked := time.Now()
	if !w.Stop() {
		t.Fatal("hcpd did not end by itself")
	}
	testenv.CheckSpeed(t, "stopping hcpd", time.Since(asked), 5*time.Second)
	for _, timeout := range []string{"provider calls are still in progress", context.DeadlineExceeded.Error()} {
		if _, stopping, _ := strings.Cut(w.Log(), "hcpd is shutting down"); stopping == "" || strings.Contains(stopping, timeout) {
			t.Errorf("hcpd did not stop before its shutdown timeouts: %q", stopping)
		}
	}
	if s, err = w.Sim.Sessions(t.Context()); err != nil || s.Sessions != 0 {
		t.Errorf("%d sessions are left behind (%v)", s.Sessions, err)
	}
	w.Restart()
}

// D18, second half: a password that is wrong is not tried again and again, which
// locks accounts.
func TestD18_AWrongPasswordIsNotTriedAgainAndAgain(t *testing.T) {
	t.Parallel()
	everywhere(t, aWrongPasswordIsNotTriedAgainAndAgain)
}

func aWrongPasswordIsNotTriedAgainAndAgain(t *testing.T, on harness.Options) {
	on.Env = map[string]string{"HCP_PROVIDER__PROBE_INTERVAL": "200ms"}
	w := system(t, on)
	w.P.Made(t, "web")
	ok(t, w.Sim.Password(t.Context(), "another"))
	ok(t, w.Sim.ResetCounts(t.Context()))
	ok(t, w.Sim.ExpireSessions(t.Context()))
	began := time.Now()
	a := harness.Accepted(t, w.P.Post("/vms/web/stop", "", map[string]any{"mode": "force"}))
	harness.Eventually(t, time.Minute, "the cluster is shown with auth_failed", func() string {
		r := w.Ops.Get("/v1/ops/clusters/" + w.Cluster())
		var c hcp.ClusterView
		if err := r.Into(&c); err != nil {
			return err.Error()
		}
		if c.Reachability == nil || c.Reachability.Reachable || c.Reachability.Reason != "auth_failed" {
			return r.String()
		}
		return ""
	})
	if on.OnProxmox {
		// Every request carries the API token, so all that were in flight at the first refusal count as logins.
		ok(t, w.Sim.ResetCounts(t.Context()))
	}
	// Many probes and tries of the job later there is still no more than one login.
	harness.Eventually(t, 30*time.Second, "the job has tried five times", func() string {
		j := w.P.Job(t, a.JobID)
		for _, s := range j.Steps {
			if s.Attempts >= 5 {
				return ""
			}
		}
		return harness.DescribeJob(j)
	})
	s, err := w.Sim.Sessions(t.Context())
	ok(t, err)
	t.Logf("%d logins in %v", s.Logins, time.Since(began))
	if s.Logins > 2 {
		t.Errorf("%d logins with a wrong password in %v, want 2 at most", s.Logins, time.Since(began))
	}
	// The operator brings the right one: that is tried at once.
	if r := w.Ops.Post("/v1/ops/clusters/"+w.Cluster()+"/credentials", "", map[string]any{"credentials": w.Credentials("another")}); r.Status != http.StatusOK {
		t.Fatalf("new credentials: %s", r)
	}
	w.P.Succeeds(t, a.JobID, 30*time.Second)
}

// mostAtOnce is the largest number of clones that were seen at work at once.
func mostAtOnce(ctx context.Context, w *harness.World) (most int) {
	for ctx.Err() == nil {
		list, err := w.Sim.List(ctx)
		if err != nil {
			continue
		}
		n := 0
		for _, m := range list.Machines {
			if m.Lock != nil && m.Lock.Op == simapi.OpClone {
				n++
			}
		}
		most = max(most, n)
		harness.Pause(5 * time.Millisecond)
	}
	return most
}
