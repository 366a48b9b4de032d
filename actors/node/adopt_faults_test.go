package node

import (
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
)

func TestEveryFailureOfAnAdoptionLeavesTheMachineAsItWas(t *testing.T) {
	for _, op := range []string{"Describe", "Mark", "Get"} {
		for _, when := range []fault.When{fault.Before, fault.After} {
			t.Run(fmt.Sprintf("%s %s", op, []string{"before", "after"}[when]), func(t *testing.T) {
				t.Parallel()
				b := newBundle(t)
				m := b.stranger("")
				b.faults.Set(fault.Rule{Op: op, Nth: b.faults.Calls(op) + 1, When: when, Err: refusedByProvider})
				a := b.adopt("web", m)
				job := b.final(a.Job)
				if job.State != hcp.JobFailed || job.Error == nil || job.Error.Reason != "planted" || len(job.Residue) > 0 {
					t.Fatalf("%s; error %+v, residue %v", stepsOf(job), job.Error, job.Residue)
				}
				b.onlyMarker(m, "")
				b.none("delete", "power_off", "shutdown")
				if v := b.vm(a.VM); v.State() != hcp.StateDeleted || v.Ref != nil || v.Holding {
					t.Errorf("the VM is %s, ref %v, holding %v", v.State(), v.Ref, v.Holding)
				}
				b.balanced()
			})
		}
	}
}

func TestAnUnclearAdoptionOrReleaseIsLookedUp(t *testing.T) {
	for _, op := range []string{"Describe", "Mark", "Get", "Unmark"} {
		for _, when := range []fault.When{fault.Before, fault.After} {
			for name, err := range map[string]*hcp.Error{"unknown": nobodyKnows, "away": awayForAMoment} {
				t.Run(fmt.Sprintf("%s %s %s", op, []string{"before", "after"}[when], name), func(t *testing.T) {
					t.Parallel()
					b := newBundle(t)
					m := b.stranger("")
					b.faults.Set(fault.Rule{Op: op, Nth: b.faults.Calls(op) + 1, When: when, Err: err})
					a := b.adopt("web", m)
					if job := b.final(a.Job); job.State != hcp.JobSucceeded {
						t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
					}
					b.onlyMarker(m, a.VM)
					b.faults.Set(fault.Rule{Op: op, Nth: b.faults.Calls(op) + 1, When: when, Err: err})
					d := b.unmanage(a.VM)
					if job := b.final(d.Job); job.State != hcp.JobSucceeded {
						t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
					}
					b.onlyMarker(m, "")
					b.balanced()
				})
			}
		}
	}
}

func TestEveryFailureOfAReleaseKeepsTheVM(t *testing.T) {
	for _, op := range []string{"Get", "Unmark"} {
		for _, when := range []fault.When{fault.Before, fault.After} {
			t.Run(fmt.Sprintf("%s %s", op, []string{"before", "after"}[when]), func(t *testing.T) {
				t.Parallel()
				b := newBundle(t)
				m := b.stranger("")
				a := b.adopt("web", m)
				b.final(a.Job)
				b.faults.Set(fault.Rule{Op: op, Nth: b.faults.Calls(op) + 1, When: when, Err: refusedByProvider})
				d := b.unmanage(a.VM)
				if job := b.final(d.Job); job.State != hcp.JobFailed || len(job.Residue) > 0 {
					t.Fatalf("%s; error %+v, residue %v", stepsOf(job), job.Error, job.Residue)
				}
				b.onlyMarker(m, a.VM)
				if v := b.vm(a.VM); v.State() != hcp.StateRunning || !v.Holding || v.Ref == nil {
					t.Errorf("the VM is %s, holding %v, ref %v", v.State(), v.Holding, v.Ref)
				}
				b.balanced()
			})
		}
	}
}

func TestTheUndoOfAnAdoptionNamesTheMarkerAndNothingMoreIsRemoved(t *testing.T) {
	// The marker cannot be taken off again: a person must know, and whatever they do
	// then, the machine stays.
	for name, goOn := range map[string]func(b *bundle, a hcp.Answer) hcp.Answer{
		"retry the undo": func(b *bundle, a hcp.Answer) hcp.Answer {
			return b.do(hcp.Command{Verb: hcp.VerbRetryUndo, VM: a.VM, Job: a.Job})
		},
		"delete the VM": func(b *bundle, a hcp.Answer) hcp.Answer {
			off := false
			b.do(hcp.Command{Verb: hcp.VerbUpdate, VM: a.VM, Update: &hcp.UpdateVM{DeletionProtection: &off}})
			return b.do(hcp.Command{Verb: hcp.VerbDelete, VM: a.VM})
		},
		"unmanage it": func(b *bundle, a hcp.Answer) hcp.Answer { return b.unmanage(a.VM) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBundle(t)
			m := b.stranger("")
			b.faults.Set(fault.Rule{Op: "Mark", When: fault.After, Err: refusedByProvider}, fault.Rule{Op: "Unmark", Err: refusedByProvider})
			a := b.adopt("web", m)
			job := b.final(a.Job)
			if job.State != hcp.JobNeedsAttention || len(job.Residue) != 1 || job.Residue[0].Kind != "marker" || job.Residue[0].Name != "web" {
				t.Fatalf("%s; residue %+v", stepsOf(job), job.Residue)
			}
			if v := b.vm(a.VM); v.State() != hcp.StateError || !v.Holding {
				t.Errorf("the VM is %s, holding %v", v.State(), v.Holding)
			}
			b.balanced()
			b.faults.Set()
			next := b.final(goOn(b, a).Job)
			if !next.State.Final() || next.State == hcp.JobNeedsAttention {
				t.Fatalf("%s; error %+v", stepsOf(next), next.Error)
			}
			b.onlyMarker(m, "")
			b.none("delete", "power_off", "shutdown")
			if v := b.vm(a.VM); v.State() != hcp.StateDeleted || v.Holding || v.Ref != nil {
				t.Errorf("the VM is %s, holding %v, ref %v", v.State(), v.Holding, v.Ref)
			}
			b.balanced()
		})
	}
}
