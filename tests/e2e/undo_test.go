package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// B08: jobs could not be cancelled, or a cancel left things behind. One cancel at
// each step of a create, all at once.
func TestB08_CancelAtEachStepLeavesNothing(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{Valve: true})
	slow(t, w, 500*time.Millisecond)
	steps := []string{"prepare", "create", "configure", "start", "verify"}
	vms, jobs := make([]hcp.VMID, len(steps)), make([]hcp.AcceptedView, len(steps))
	for i, step := range steps {
		jobs[i] = w.P.Create(t, "at-"+step)
		vms[i] = jobs[i].ResourceID
	}
	cancels := map[int]harness.Response{}
	cancelAtStep := func() (why string) {
		for i, a := range jobs {
			if _, isSent := cancels[i]; isSent {
				continue
			}
			if where := atStep(w, a, steps[i]); where != "" {
				why += fmt.Sprintf("\nstep %s: %s", steps[i], where)
				continue
			}
			cancels[i] = w.P.Post("/jobs/"+string(a.JobID)+"/cancel", "", nil)
		}
		return why
	}
	harness.Eventually(t, time.Minute, "each job is cancelled at its step", func() string { return w.Valve.Step(cancelAtStep) })
	w.Valve.Open()
	parallel(len(steps), func(i int) {
		asked := cancels[i]
		j, why := w.P.TryEnds(jobs[i].JobID, 30*time.Second)
		switch {
		case why != "":
			t.Errorf("cancelled at %s: %s", steps[i], why)
		case asked.Status == http.StatusConflict && asked.Reason() == "job_over" && j.State == hcp.JobSucceeded:
		case asked.Status != http.StatusAccepted:
			t.Errorf("cancel at %s: %s", steps[i], asked)
		case j.State != hcp.JobCancelled && j.State != hcp.JobSucceeded, len(j.Residue) > 0:
			t.Errorf("cancelled at %s: %s", steps[i], harness.DescribeJob(j))
		}
		for _, s := range j.Steps {
			if !s.Cancellable {
				t.Errorf("the step %s does not say that it can be cancelled", s.Name)
			}
		}
		t.Logf("cancelled at %s: %s", steps[i], harness.DescribeJob(j))
	})
	ok(t, w.Sim.Clear(t.Context()))
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	made := map[string]bool{}
	for _, m := range list.Machines {
		made[m.Marker] = true
	}
	cancelled := 0
	for i, id := range vms {
		var j hcp.JobView
		for _, job := range w.Jobs() {
			if job.Target.ID == id && job.Kind == hcp.JobCreate {
				j = job.JobView
			}
		}
		if j.State == hcp.JobCancelled {
			cancelled++
		}
		if made[string(id)] != (j.State == hcp.JobSucceeded) {
			t.Errorf("cancelled at %s: the job is %s, a machine exists: %v", steps[i], j.State, made[string(id)])
		}
	}
	// Start and verify are one piece of work: a cancel from there on may come too late.
	if cancelled < 3 {
		t.Errorf("%d of %d creates were cancelled; from start on it may be too late, before it is not", cancelled, len(steps))
	}
}

// slow makes each call to the hypervisor take that long, and shuts the valve: from here on,
// jobs advance only while reaches watches them.
func slow(t *testing.T, w *harness.World, d time.Duration) {
	t.Helper()
	ok(t, w.Sim.Delay(t.Context(), "*", d))
	w.Valve.Shut()
}

// reaches advances the job to that step. It stays there until the valve is opened.
func reaches(w *harness.World, a hcp.AcceptedView, step string) string {
	return harness.Poll(time.Minute, func() string {
		return w.Valve.Step(func() string { return atStep(w, a, step) })
	})
}

// atStep returns "" if the job is at that step. One that shares its intent with the
// step before is not recorded when it begins: there the call that is out and the
// machine tell.
func atStep(w *harness.World, a hcp.AcceptedView, step string) string {
	if step == "prepare" {
		return "" // it has begun with the 202, and needs no call to this hypervisor
	}
	var e hcp.Explanation
	if r := w.P.Get("/jobs/" + string(a.JobID) + "/explain"); r.Status != http.StatusOK || r.Into(&e) != nil || e.Job == nil {
		return r.String()
	}
	if e.Job.State.Final() {
		return "too late: " + harness.DescribeJob(*e.Job)
	}
	before := ""
	for i, s := range e.Job.Steps {
		if s.State == hcp.StepRunning && s.Name == step {
			return ""
		}
		if s.State == hcp.StepRunning && i+1 < len(e.Job.Steps) {
			before = s.Name
		}
	}
	list, err := w.Sim.List(w.Context())
	if err != nil {
		return err.Error()
	}
	machine := "absent"
	for _, m := range list.Machines {
		if m.Marker == string(a.ResourceID) {
			machine = m.Power
			if m.Lock != nil {
				machine = "locked"
			}
		}
	}
	call := ""
	if e.InFlight != nil {
		call = e.InFlight.Op
	}
	at := false
	switch step {
	case "configure": // nothing is to be done here for it: the moment before is meant
		at = before == "create" && machine == simapi.Stopped
	case "delete":
		at = call == "delete"
	case "verify":
		at = call == "get" && (before == "start" && machine == simapi.Running || (before == "stop" || before == "delete") && machine == "absent")
	}
	if at {
		return ""
	}
	return fmt.Sprintf("%s; call %q, machine %s", harness.DescribeJob(*e.Job), call, machine)
}

// D03: an undo failed once, and the VM was stuck for ever.
func TestD03_AnUndoIsTriedAgain(t *testing.T) {
	t.Parallel()
	everywhere(t, anUndoIsTriedAgain)
}

func anUndoIsTriedAgain(t *testing.T, on harness.Options) {
	w := system(t, on)
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOn, "500", 1))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpDelete, "503", 2))
	a := w.P.Create(t, "web")
	j := w.P.Ends(t, a.JobID, 60*time.Second)
	if j.State != hcp.JobFailed || len(j.Residue) > 0 {
		t.Fatalf("want a failed job without residue: %s", harness.DescribeJob(j))
	}
	count, err := w.Sim.Count(t.Context(), simapi.OpDelete)
	ok(t, err)
	if count.Calls != 3 || count.Effects != 1 || machines(t, w) != 0 {
		t.Fatalf("delete: %+v and %d machines are left; want 3 calls, one effect, none left", count, machines(t, w))
	}
}

// D03, second half: what cannot be undone is named, and retry-undo goes on.
func TestD03_WhatCannotBeUndoneIsNamed(t *testing.T) {
	t.Parallel()
	everywhere(t, whatCannotBeUndoneIsNamed)
}

func whatCannotBeUndoneIsNamed(t *testing.T, on harness.Options) {
	on.Env = map[string]string{"HCP_JOBS__UNDO_TRIES": "3"}
	w := system(t, on)
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOn, "500", 1))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpDelete, "500", simapi.Forever))
	a := w.P.Create(t, "web")
	j := w.P.Ends(t, a.JobID, 60*time.Second)
	if j.State != hcp.JobNeedsAttention || len(j.Residue) != 1 || j.Residue[0].Kind != "vm" || j.Residue[0].Name == "" {
		t.Fatalf("want needs_attention with the machine named: %s", harness.DescribeJob(j))
	}
	count, err := w.Sim.Count(t.Context(), simapi.OpDelete)
	ok(t, err)
	if count.Calls != 3 {
		t.Errorf("%d tries of the undo, want 3", count.Calls)
	}
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	if len(list.Machines) != 1 || list.Machines[0].Name != j.Residue[0].Name {
		t.Fatalf("the residue is %+v, the hypervisor has %+v", j.Residue, list.Machines)
	}
	ok(t, w.Sim.Clear(t.Context()))
	again := harness.Accepted(t, w.P.Post("/jobs/"+string(a.JobID)+"/retry-undo", "", nil))
	j = w.P.Ends(t, again.JobID, 60*time.Second)
	if again.JobID == a.JobID && j.State != hcp.JobFailed || j.State == hcp.JobNeedsAttention || len(j.Residue) > 0 {
		t.Fatalf("after retry-undo: %s", harness.DescribeJob(j))
	}
	if j = w.P.Ends(t, a.JobID, time.Minute); j.State != hcp.JobFailed || len(j.Residue) > 0 {
		t.Fatalf("the job after retry-undo: %s", harness.DescribeJob(j))
	}
	if n := machines(t, w); n != 0 {
		t.Fatalf("%d machines are left", n)
	}
}

// D04: the hypervisor went away during an undo, and the user read "creating".
func TestD04_AnUndoThatWaitsSaysSo(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOn, "500", 1))
	ok(t, w.Sim.HangTask(t.Context(), simapi.OpDelete, 1))
	a := w.P.Create(t, "web")
	harness.Eventually(t, 30*time.Second, "the undo is at work", func() string {
		status, err := w.Sim.Status(t.Context())
		if err != nil {
			return err.Error()
		}
		for _, task := range status.Running {
			if task.Op == simapi.OpDelete {
				return ""
			}
		}
		return harness.DescribeJob(w.P.Job(t, a.JobID))
	})
	ok(t, w.Sim.Down(t.Context(), ""))
	harness.Eventually(t, 30*time.Second, "the VM says that its undo waits for the hypervisor", func() string {
		asked := time.Now()
		r := w.P.Get("/vms/" + string(a.ResourceID))
		var v hcp.VMView
		if r.Status != http.StatusOK || r.Into(&v) != nil {
			return r.String()
		}
		if v.State != hcp.StateError || v.Activity != string(hcp.ActivityUndo) {
			return r.String()
		}
		if v.Waiting == nil || v.Waiting.Code != hcp.CodeProviderUnavailable || !v.Waiting.NextAttemptAt.After(asked) {
			return r.String()
		}
		return ""
	})
	release(t, w, simapi.OpDelete)
	ok(t, w.Sim.Up(t.Context()))
	if j := w.P.Ends(t, a.JobID, 60*time.Second); j.State != hcp.JobFailed || len(j.Residue) > 0 {
		t.Fatalf("want a failed job without residue: %s", harness.DescribeJob(j))
	}
	if n := machines(t, w); n != 0 {
		t.Fatalf("%d machines are left", n)
	}
}

// D11: the hypervisor forgot a task, and the job showed as running for ever.
func TestD11_ALostTaskIsLookedUp(t *testing.T) {
	t.Parallel()
	everywhere(t, aLostTaskIsLookedUp)
}

func aLostTaskIsLookedUp(t *testing.T, on harness.Options) {
	w := system(t, on)
	for round, when := range []string{"after", "before"} {
		ok(t, w.Sim.ResetCounts(t.Context()))
		ok(t, w.Sim.Delay(t.Context(), simapi.OpClone, 500*time.Millisecond))
		ok(t, w.Sim.LoseTask(t.Context(), simapi.OpClone, when, 1))
		a := w.P.Create(t, "lost-"+when)
		w.P.Succeeds(t, a.JobID, 60*time.Second)
		count, err := w.Sim.Count(t.Context(), simapi.OpClone)
		ok(t, err)
		if count.Effects != 1 || machines(t, w) != round+1 {
			t.Fatalf("task lost %s its effect: clone %+v, %d machines; want one effect and %d", when, count, machines(t, w), round+1)
		}
		if want := map[string]int64{"after": 1, "before": 2}[when]; count.Calls != want {
			t.Errorf("task lost %s its effect: %d clones were asked for, want %d", when, count.Calls, want)
		}
	}
}
