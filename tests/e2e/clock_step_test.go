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

// startWithClock starts a single node on SQLite and sets its clock three hours ahead, so that a
// test can set it back without making its tokens invalid.
func startWithClock(t *testing.T, env map[string]string) (*harness.ControlPlane, *harness.Node) {
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true, Clocks: true, Env: env})
	ok(t, p.Nodes[0].SetClock(3*time.Hour))
	return p, p.Nodes[0]
}

// awaitTimeLeft waits until the stored job has begun a step, and times out in 20 to 30 minutes by the clock.
func awaitTimeLeft(t *testing.T, node *harness.Node, job hcp.JobID, offset time.Duration) {
	t.Helper()
	harness.Eventually(t, time.Minute, "the job has its time left", func() string {
		j := node.P.Job(t, job)
		for _, step := range j.Steps {
			if step.Deadline != nil && (time.Until(*step.Deadline)-offset-25*time.Minute).Abs() <= 5*time.Minute {
				return ""
			}
		}
		return harness.DescribeJob(j)
	})
}

// CP7: a step of the clock by one hour failed all jobs of a single node.
func TestJobsSurviveClockSteps(t *testing.T) {
	t.Parallel()
	for _, step := range []time.Duration{3 * time.Hour, -2 * time.Hour} {
		t.Run(step.String(), func(t *testing.T) {
			t.Parallel()
			p, node := startWithClock(t, map[string]string{"HCP_ACTORS__SCAN": "1s"})
			sim, offset := p.Sims[0].Control, 3*time.Hour+step
			var clusters v1.Page[struct{ ID string }]
			ok(t, node.Ops.Get("/v1/ops/clusters").Into(&clusters))
			twoSlots := harness.Request{Method: http.MethodPatch, Path: "/v1/ops/clusters/" + clusters.Items[0].ID,
				Body: map[string]any{"options": map[string]string{"concurrency": "2", "concurrency.create": "2"}}}
			if r := node.Ops.Do(t.Context(), twoSlots); r.Status != http.StatusOK { // The simulator ignores provider.concurrency.
				t.Fatal(r)
			}
			idle := node.P.Made(t, "idle")
			ok(t, sim.HangTask(t.Context(), simapi.OpClone, 2))
			var jobs []hcp.JobID
			for i := range 2 {
				jobs = append(jobs, node.P.Create(t, name("web", i)).JobID)
			}
			harness.Eventually(t, time.Minute, "two clones run", func() string {
				if count, err := sim.Count(t.Context(), simapi.OpClone); err != nil || count.Calls < 3 {
					return fmt.Sprint(count, err)
				}
				return ""
			})
			for i := range 2 { // These are queued.
				jobs = append(jobs, node.P.Create(t, name("queued", i)).JobID)
			}

			ok(t, node.SetClock(offset))
			for _, job := range jobs {
				awaitTimeLeft(t, node, job, offset)
			}
			_, err := sim.Release(t.Context(), simapi.OpClone)
			ok(t, err)
			for _, job := range jobs {
				j := node.P.Succeeds(t, job, time.Minute)
				if (time.Until(*j.FinishedAt) - offset).Abs() > 10*time.Minute {
					t.Errorf("the finish time %v does not follow the system clock", j.FinishedAt)
				}
			}

			_, err = sim.OOB(t.Context(), simapi.OOBRequest{Verb: "stop", VM: string(idle.ID)})
			ok(t, err)
			harness.Eventually(t, time.Minute, "inventory scans continue", func() string {
				if vm := node.P.VM(t, "idle"); vm.State != hcp.StateStopped {
					return string(vm.State)
				}
				return ""
			})
			refused := node.P.Post("/vms/none/start", "", nil)
			var audit v1.Page[hcp.AuditRecord]
			list := node.Ops.Get("/v1/ops/audit?kind=" + string(hcp.AuditCall))
			if list.Into(&audit) != nil || len(audit.Items) == 0 || audit.Items[0].Status != http.StatusNotFound {
				t.Errorf("the audit list does not begin with %s: %s", refused, list)
			}
		})
	}
}

// CP7: a retry was put off for as long as the clock had been set back, also across a restart.
func TestRetriesSurviveClockStepsAndRestarts(t *testing.T) {
	t.Parallel()
	p, node := startWithClock(t, map[string]string{"HCP_ACTORS__SCAN": "1s"})
	node.P.Made(t, "web", harness.With("power", "stopped"))
	ok(t, p.Sims[0].Control.Fail(t.Context(), simapi.OpPowerOn, "503", 1000))
	job := harness.Accepted(t, node.P.Post("/vms/web/start", "start", nil)).JobID
	harness.Eventually(t, time.Minute, "the job waits for a retry", func() string {
		if j := node.P.Job(t, job); j.State != hcp.JobWaiting {
			return string(j.State)
		}
		return ""
	})

	ok(t, node.SetClock(6*time.Hour))
	awaitTimeLeft(t, node, job, 6*time.Hour)
	node.Kill()
	ok(t, node.Start())
	awaitTimeLeft(t, node, job, 6*time.Hour)

	node.Kill()
	ok(t, node.SetClock(time.Hour))
	ok(t, node.Start())
	awaitTimeLeft(t, node, job, time.Hour)
	ok(t, p.Sims[0].Control.Clear(t.Context()))
	node.P.Succeeds(t, job, time.Minute)
}

// CP7: a step of the clock ended a console ticket early, or kept it valid for as long as the step.
func TestConsoleTicketsSurviveClockSteps(t *testing.T) {
	t.Parallel()
	_, node := startWithClock(t, nil)
	node.P.Made(t, "web")
	done(t, node.P.Post("/vms/web/console", "", map[string]any{"type": "serial"}))
	for _, offset := range []time.Duration{9 * time.Hour, time.Hour} {
		ok(t, node.SetClock(offset))
		var list v1.Page[v1.ConsoleSession]
		ok(t, node.P.Get("/consoles").Into(&list))
		if len(list.Items) != 1 || (time.Until(list.Items[0].EndsAt)-offset-4*time.Hour).Abs() > 10*time.Minute {
			t.Errorf("consoles with the clock %v ahead: %+v", offset, list.Items)
		}
	}
}
