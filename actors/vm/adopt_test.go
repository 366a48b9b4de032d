package vm

import (
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// adopting is a VM whose adoption has just been accepted.
func adopting(t *testing.T, c *Core) State {
	t.Helper()
	vm := at(hcp.LifecycleCreating, hcp.PowerRunning).VM
	vm.Holding, vm.DeletionProtection = false, true
	vm.Adoption = &hcp.Adoption{By: "oscar"}
	return accept(t, c, State{}, hcp.Command{Verb: hcp.VerbAdopt, Create: &hcp.CreateVM{VM: vm, Claim: vm.Flavor.Sizes()}})
}

func TestAnAcceptedAdoptionHoldsTheMachineAndItsQuota(t *testing.T) {
	c := newCore()
	vm := at(hcp.LifecycleCreating, hcp.PowerRunning).VM
	vm.Adoption = &hcp.Adoption{By: "oscar", Done: true}
	d, err := c.Accept(State{}, hcp.Command{Verb: hcp.VerbAdopt, Create: &hcp.CreateVM{VM: vm, Claim: vm.Flavor.Sizes()}}, t0)
	if err != nil {
		t.Fatal(err)
	}
	if v := d.Commit.VM; v.Ref == nil || !v.Holding || !v.Adopting() || v.CreateIntent || v.Power != hcp.PowerRunning {
		t.Errorf("the row is %+v", v)
	}
	if len(d.Commit.Holds) != 1 || len(d.Commit.Claims) != 1 || !d.Commit.Claims[0].Standing {
		t.Errorf("holds %+v, claims %+v", d.Commit.Holds, d.Commit.Claims)
	}
	vm.Ref = nil
	if _, err := c.Accept(State{}, hcp.Command{Verb: hcp.VerbAdopt, Create: &hcp.CreateVM{VM: vm}}, t0); err == nil {
		t.Error("an adoption without a machine is accepted")
	}
}

func TestADeleteOfAnUnfinishedAdoptionOnlyLetsGo(t *testing.T) {
	c := newCore()
	st := adopting(t, c)
	if got := reason(t, c, st, hcp.Command{Verb: hcp.VerbDelete}); got != "deletion_protected" {
		t.Errorf("a delete under protection: %s", got)
	}
	off := false
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbUpdate, Update: &hcp.UpdateVM{DeletionProtection: &off}})
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbDelete})
	for _, j := range st.Jobs {
		if j.Kind == hcp.JobDelete {
			t.Fatal("a delete job stands behind an adoption: it would remove a machine that is not ours")
		}
	}
	st = run(t, c, st)
	if st.VM.Lifecycle != hcp.LifecycleDeleted || st.VM.Holding || st.VM.Ref != nil || st.Last.Kind != hcp.JobUnmanage || st.Last.State != hcp.JobSucceeded {
		t.Errorf("the VM is %s, holding %v, ref %v after %s %s", st.VM.Lifecycle, st.VM.Holding, st.VM.Ref, st.Last.Kind, st.Last.State)
	}
}

func TestAReleaseThatComesTooLateToCancelTheAdoptionStillReleases(t *testing.T) {
	c := newCore()
	st := run(t, c, adopting(t, c))
	if st.VM.Lifecycle != hcp.LifecycleActive || st.VM.Adopting() {
		t.Fatalf("the VM is %s, adopting %v", st.VM.Lifecycle, st.VM.Adopting())
	}
	st = run(t, c, accept(t, c, st, hcp.Command{Verb: hcp.VerbUnmanage, Reason: "moves"}))
	if st.VM.Lifecycle != hcp.LifecycleDeleted || st.VM.Holding || st.Last.Params.Reason != "moves" {
		t.Errorf("the VM is %s, holding %v", st.VM.Lifecycle, st.VM.Holding)
	}
}

func TestAReleaseEndsWhatIsBeforeItAndIsJoined(t *testing.T) {
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerStopped), hcp.Command{Verb: hcp.VerbStart})
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbStop})
	d, err := c.Accept(st, hcp.Command{Verb: hcp.VerbUnmanage, Reason: "moves"}, t0)
	if err != nil || len(d.State.Jobs) != 2 || d.State.Jobs[0].Cancel == nil || len(d.Done) != 1 {
		t.Fatalf("%d jobs live, %d ended (%v); want the cancelled start and the release", len(d.State.Jobs), len(d.Done), err)
	}
	again, err := c.Accept(d.State, hcp.Command{Verb: hcp.VerbUnmanage, Reason: "moves"}, t0)
	if err != nil || again.Answer.Job != d.Answer.Job {
		t.Errorf("a second release does not join the first: %v", err)
	}
}

func TestAReleaseIsRefusedWhereThereIsNothingToLetGo(t *testing.T) {
	c := newCore()
	cmd := hcp.Command{Verb: hcp.VerbUnmanage, Reason: "moves"}
	without := at(hcp.LifecycleError, hcp.PowerStopped)
	without.VM.Ref = nil
	unclear := at(hcp.LifecycleError, hcp.PowerStopped)
	unclear.VM.CreateIntent = true
	for want, st := range map[string]State{"wrong_lifecycle": at(hcp.LifecycleCreating, hcp.PowerStopped), "no_machine": without, "unclear_create": unclear,
		"not_found": at(hcp.LifecycleDeleted, hcp.PowerStopped)} {
		if got := reason(t, c, st, cmd); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := reason(t, c, at(hcp.LifecycleDeleting, hcp.PowerStopped), cmd); got != "wrong_lifecycle" {
		t.Errorf("a VM that is deleting: %s", got)
	}
}

func TestACancelledReleaseKeepsTheVM(t *testing.T) {
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.VerbUnmanage, Reason: "moves"})
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbCancel, Job: st.Jobs[0].ID})
	st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 0, Result: saga.Finish("")}, {Index: 1, Result: saga.Repeat(0)}}, t0).State
	if st.Jobs[0].Phase != hcp.PhaseUndo {
		t.Fatalf("the job goes %s", st.Jobs[0].Phase)
	}
	st = run(t, c, st)
	if st.VM.Lifecycle != hcp.LifecycleActive || !st.VM.Holding || st.VM.Ref == nil || st.Last.State != hcp.JobCancelled {
		t.Errorf("the VM is %s, holding %v, ref %v, the job %s", st.VM.Lifecycle, st.VM.Holding, st.VM.Ref, st.Last.State)
	}
}

func TestADeleteThatComesTooLateToCancelTheReleaseLeavesTheMachineAlone(t *testing.T) {
	// The VM's actor panicked at the end of a release that a delete had been asked
	// behind, again after each restart, and both jobs stayed open for good.
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.VerbUnmanage, Reason: "moves"})
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbDelete})
	d := c.Advance(st, *st.Running, []saga.StepResult{{Index: 0, Result: saga.Finish("")}, {Index: 1, Result: saga.Finish("")}}, t0)
	st = d.State
	if st.VM.Lifecycle != hcp.LifecycleDeleted || st.VM.Holding || st.VM.Ref != nil || len(st.Jobs) > 0 {
		t.Errorf("the VM is %s, holding %v, ref %v, %d jobs", st.VM.Lifecycle, st.VM.Holding, st.VM.Ref, len(st.Jobs))
	}
	if len(d.Done) != 2 || d.Done[0].State != hcp.JobSucceeded || d.Done[1].Kind != hcp.JobDelete || d.Done[1].State != hcp.JobCancelled {
		t.Errorf("the jobs ended as %+v", d.Done)
	}
}

func TestAnAdoptionIsNotTriedAgainButAskedForAnew(t *testing.T) {
	c := newCore()
	st := adopting(t, c)
	failed := []saga.StepResult{{Index: 0, Result: saga.Result{Outcome: saga.Failed, NoRetry: true, Err: hcp.Errorf(hcp.CodeConflict, "foreign_object", "x")}}}
	st = c.Advance(st, *st.Running, failed, t0).State
	if st.VM.Lifecycle != hcp.LifecycleDeleted || st.VM.Holding || st.VM.HoldsName() {
		t.Errorf("the VM is %s, holding %v", st.VM.Lifecycle, st.VM.Holding)
	}
	if got := reason(t, c, st, hcp.Command{Verb: hcp.VerbRetry, Job: st.Last.ID}); got != "not_found" {
		t.Errorf("a retry: %s", got)
	}
}
