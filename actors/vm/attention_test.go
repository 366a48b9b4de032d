package vm

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// gaveUp is a VM whose create could not be undone.
func gaveUp(c *Core) State {
	st := at(hcp.LifecycleError, hcp.PowerStopped)
	job := hcp.Job{ID: "job_create", Kind: hcp.JobCreate, State: hcp.JobNeedsAttention, Phase: hcp.PhaseUndo, Step: 1, VM: "vm_1",
		Steps: c.Kinds[hcp.JobCreate].Initial(), Error: errPlanted.Fault(), StartedAt: t0, Residue: []hcp.Residue{{Kind: "vm", Name: "web"}}}
	job.Steps[0].State, job.Steps[1].State = hcp.StepSucceeded, hcp.StepUndoFailed
	st.Last = &job
	st.VM.SetCondition(hcp.Condition{Type: "residue"})
	return st
}

// stored finds a job in what the decision makes durable.
func stored(t *testing.T, d Decision, id hcp.JobID) hcp.Job {
	t.Helper()
	i := slices.IndexFunc(d.Commit.Jobs, func(j hcp.Job) bool { return j.ID == id })
	if i < 0 {
		t.Fatalf("%s is not in the commit", id)
	}
	return d.Commit.Jobs[i]
}

func TestNoJobNeedsAPersonForWhatIsGone(t *testing.T) {
	// A create that needed attention did so for ever: the VM's delete had removed all of it,
	// and neither a retry nor an abandonment was taken of a VM that was gone.
	c := newCore()
	st := run(t, c, accept(t, c, gaveUp(c), hcp.Command{Verb: hcp.VerbRefresh}))
	if len(st.Attention) != 1 {
		t.Fatalf("%d jobs before the last need attention", len(st.Attention))
	}
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbDelete})
	var results []saga.StepResult
	for i := range c.Kinds[hcp.JobDelete].Steps {
		results = append(results, saga.StepResult{Index: i, Result: saga.Finish("").With(saga.Change{Gone: true})})
	}
	d := c.Advance(st, *st.Running, results, t0)
	old := stored(t, d, "job_create")
	if d.State.VM.Lifecycle != hcp.LifecycleDeleted || old.State != hcp.JobFailed || len(old.Residue) > 0 || len(d.State.Attention) > 0 {
		t.Errorf("the VM is %s, the create %s with residue %v", d.State.VM.Lifecycle, old.State, old.Residue)
	}
}

func TestAJobOfADeletedVMCanBeAbandoned(t *testing.T) {
	// An operator who abandoned such a job was told that there is no such VM.
	c := newCore()
	st := gaveUp(c)
	st.VM.Lifecycle, st.VM.Holding, st.VM.Ref = hcp.LifecycleDeleted, false, nil
	st.Attention, st.Last = []hcp.Job{*st.Last}, &hcp.Job{ID: "job_delete", Kind: hcp.JobDelete, State: hcp.JobSucceeded}
	d, err := c.Accept(st, hcp.Command{Verb: hcp.VerbAbandon, Job: "job_create", Reason: "by hand"}, t0)
	if err != nil {
		t.Fatal(err)
	}
	if j := stored(t, d, "job_create"); j.State != hcp.JobFailed || j.Abandoned == nil || d.State.VM.Lifecycle != hcp.LifecycleDeleted {
		t.Errorf("the job is %s, the VM %s", j.State, d.State.VM.Lifecycle)
	}
	if got := reason(t, c, d.State, hcp.Command{Verb: hcp.VerbAbandon, Job: "job_create"}); got != "job_over" {
		t.Errorf("once more: %s", got)
	}
}

func TestAbandoningAnOldJobLeavesTheVMToTheOneAtWork(t *testing.T) {
	// The abandonment of a create that was being tried again gave back the quota of the new
	// try; that of a delete that was asked for again ended the VM under it.
	c := newCore()
	st := accept(t, c, gaveUp(c), hcp.Command{Verb: hcp.VerbRetry, Job: "job_create"})
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbAbandon, Job: "job_create"})
	if !st.VM.Holding || st.VM.Lifecycle != hcp.LifecycleCreating || len(st.Jobs) != 1 {
		t.Errorf("the VM is %s, holding %v, %d jobs", st.VM.Lifecycle, st.VM.Holding, len(st.Jobs))
	}
}

func TestWhatAnAbandonedCallMakesLaterIsResidue(t *testing.T) {
	// A create was abandoned while its call was out, and the VM deleted. The machine that the
	// call made later was nobody's for ever.
	c := newCore()
	st := accept(t, c, State{}, hcp.Command{Verb: hcp.VerbCreate, Create: &hcp.CreateVM{VM: hcp.VM{ID: "vm_1"}}})
	st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 0, Result: saga.Finish("").With(saga.Change{Ref: &hcp.ProviderRef{ID: "1"}})}}, t0).State
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbAbandon, Job: st.Jobs[0].ID})
	st = run(t, c, accept(t, c, st, hcp.Command{Verb: hcp.VerbDelete}))
	if st.VM.Lifecycle != hcp.LifecycleDeleted || !st.VM.MayBeLate(t0) {
		t.Fatalf("the VM is %s, a late machine expected %v", st.VM.Lifecycle, st.VM.MayBeLate(t0))
	}
	seen := &drivers.Observation{VM: "vm_1", Ref: hcp.ProviderRef{ID: "1"}}
	st = c.Observe(st, Notice{Seen: seen, Residue: true, At: t0}, t0).State
	if len(st.Jobs) != 1 || st.Jobs[0].Kind != hcp.JobCleanup {
		t.Errorf("the late machine led to %d jobs", len(st.Jobs))
	}
}
