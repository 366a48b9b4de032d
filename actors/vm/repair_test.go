package vm

import (
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestAnUndoThatGaveUpCanBeGoneOnWith(t *testing.T) {
	// A retry-undo that worked made the VM's actor panic, as its lifecycle was error already,
	// and left it quarantined with its job running for ever.
	c := newCore()
	c.Policy.UndoTries = 1
	vm := at("", "").VM
	d, _ := c.Accept(State{}, hcp.Command{Verb: hcp.VerbCreate, Create: &hcp.CreateVM{VM: vm, Claim: vm.Flavor.Sizes()}}, t0)
	broken := saga.Fail(hcp.Errorf(hcp.CodeInternal, "provider_error", "no"))
	d = c.Advance(d.State, *d.Run, []saga.StepResult{{Index: 0, Result: saga.Finish("")}}, t0)
	d = c.Advance(d.State, *d.Run, []saga.StepResult{{Index: 1, Result: broken}}, t0) // the create fails
	d = c.Advance(d.State, *d.Run, []saga.StepResult{{Index: 1, Result: broken}}, t0) // and its undo
	if d.State.Last.State != hcp.JobNeedsAttention || !d.State.VM.Holding {
		t.Fatalf("the job is %s, holding %v", d.State.Last.State, d.State.VM.Holding)
	}
	for _, worked := range []bool{false, true} {
		d, err := c.Accept(d.State, hcp.Command{Verb: hcp.VerbRetryUndo, Job: d.State.Last.ID}, t0)
		if err != nil {
			t.Fatal(err)
		}
		result, want := broken, hcp.JobNeedsAttention
		if worked {
			result, want = saga.Finish(""), hcp.JobFailed
		}
		d = c.Advance(d.State, *d.Run, []saga.StepResult{{Index: 1, Result: result}}, t0)
		if last := d.State.Last; last.State != want || d.State.VM.Lifecycle != hcp.LifecycleError || d.State.VM.Holding == worked || len(last.Residue) > 0 == worked {
			t.Errorf("undone %v: the job is %s, residue %v, the VM %s, holding %v", worked, last.State, last.Residue, d.State.VM.Lifecycle, d.State.VM.Holding)
		}
	}
}
