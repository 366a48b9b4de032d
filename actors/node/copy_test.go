package node

import (
	"context"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// copied is what somebody's clone of a VM's machine is, or its backup brought back: all is
// the same, the marker too, but the provider id. With id it is brought back under that one.
func (b *bundle) copied(vm hcp.VMID, id, power string) simapi.Machine {
	b.t.Helper()
	ids, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "create", ID: id, Name: "copy-of-" + string(vm), Marker: string(vm), VCPUs: 1, MemoryMiB: 256, DiskGiB: 1, Power: power})
	b.must(err)
	return b.machine(ids[0])
}

// swept waits until the cluster was looked at several times more.
func (b *bundle) swept() {
	b.t.Helper()
	n := b.faults.Calls("Inventory")
	b.eventually("five more sweeps", func() bool { return b.faults.Calls("Inventory") >= n+5 })
}

func TestACopyMadeByHandOutlivesItsVM(t *testing.T) {
	// The answer of a create was lost, and a retry made it good. For an hour after that HCP
	// took any machine with the VM's marker for what the lost call had made: the VM was
	// deleted, and the clone that an administrator had kept of it was deleted, too.
	for name, id := range map[string]func(hcp.VM) string{
		"a clone":                                func(hcp.VM) string { return "" },
		"a backup brought back under the old id": func(v hcp.VM) string { return v.Ref.ID },
	} {
		for _, when := range []fault.When{fault.Before, fault.After} {
			t.Run(name+[]string{", the lost call had no effect", ", the lost call had worked"}[when], func(t *testing.T) {
				t.Parallel()
				b := newBundle(t)
				b.faults.Set(fault.Rule{Op: "Create", Nth: 1, When: when, Err: nobodyKnows})
				a := b.create("web")
				if job := b.final(a.Job); job.State != hcp.JobSucceeded {
					t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
				}
				v := b.vm(a.VM)
				var kept simapi.Machine
				if id(v) == "" {
					kept = b.copied(a.VM, "", simapi.Running)
				}
				if job := b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: a.VM}).Job); job.State != hcp.JobSucceeded {
					t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
				}
				if id(v) != "" {
					kept = b.copied(a.VM, id(v), simapi.Running)
				}
				b.swept()
				b.onlyMarker(kept, a.VM)
				if ids := b.orphans(); !slices.Equal(ids, []string{kept.ID}) {
					t.Errorf("orphans are %v, want the copy", ids)
				}
			})
		}
	}
}

func TestNoStepTouchesACopy(t *testing.T) {
	// A copy carries the marker as the VM's own machine does. The undo of a create, the delete
	// of a VM without a machine and the cleanup looked for the marker alone, and removed it.
	t.Parallel()
	b := newBundle(t)
	isCopied := make(chan struct{})
	b.faults.Set(fault.Rule{Op: "Start", When: fault.Before, Err: refusedByProvider, Gate: isCopied})
	a := b.create("web")
	b.eventually("the machine is made", func() bool { return len(b.machines()) == 1 })
	kept := b.copied(a.VM, "", simapi.Running)
	close(isCopied)
	if job := b.final(a.Job); job.State != hcp.JobFailed || len(job.Residue) > 0 {
		t.Errorf("create: %s; error %+v", stepsOf(job), job.Error)
	}
	b.onlyMarker(kept, a.VM)
	b.faults.Set()
	if job := b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: a.VM}).Job); job.State != hcp.JobSucceeded {
		t.Errorf("delete: %s; error %+v", stepsOf(job), job.Error)
	}
	b.swept()
	b.onlyMarker(kept, a.VM)
}

func TestACopyOfAMachineWhoseAdoptionFailedKeepsItsMarker(t *testing.T) {
	// The cleanup of a marker that came late took it off every machine that had it.
	t.Parallel()
	b := newBundle(t)
	m := b.stranger("")
	b.hangPastDeadline(simapi.OpMark, 0)
	a := b.adopt("web", m)
	b.final(a.Job)
	kept := b.copied(a.VM, "", simapi.Running)
	if n, err := b.sim.Release(context.Background(), simapi.OpMark); err != nil || n == 0 {
		t.Fatalf("%d calls were released: %v", n, err)
	}
	b.do(hcp.Command{Verb: hcp.VerbClusterSweep}) // see hangPastDeadline
	b.eventually("the late marker is taken off", func() bool {
		v := b.vm(a.VM)
		return b.machine(m.ID).Marker == "" && v.LastJob.Kind == hcp.JobCleanup && v.LastJob.State == hcp.JobSucceeded
	})
	b.onlyMarker(kept, a.VM)
}

func TestACopyIsAnOrphanAndSaysNothingOfItsVM(t *testing.T) {
	// What a sweep saw of a copy was taken for the VM's own machine: a running VM read stopped
	// at every other sweep, its stop was refused, and with the policy accept its wish was
	// rewritten. The copy was among no orphans and could not be adopted.
	t.Parallel()
	b := newBundle(t)
	a := b.create("web")
	b.final(a.Job)
	b.do(hcp.Command{Verb: hcp.VerbUpdate, VM: a.VM, Update: &hcp.UpdateVM{Reconcile: &hcp.Reconcile{Power: hcp.DriftAccept}}})
	before := b.vm(a.VM)
	kept := b.copied(a.VM, "", simapi.Stopped)
	b.eventually("operators are told", func() bool { return slices.Equal(b.cluster().Copied, []hcp.VMID{a.VM}) })
	b.swept()
	if v := b.vm(a.VM); v.Power != hcp.PowerRunning || v.Desired != before.Desired || v.Generation != before.Generation || v.UpdatedAt != before.UpdatedAt {
		t.Errorf("the VM is %s, wished %s, generation %d", v.Power, v.Desired.Power, v.Generation)
	}
	if ids := b.orphans(); !slices.Equal(ids, []string{kept.ID}) {
		t.Errorf("orphans are %v, want the copy", ids)
	}
	b.onlyMarker(kept, a.VM)
	taken := b.adopt("kept", kept)
	if job := b.final(taken.Job); job.State != hcp.JobSucceeded {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.onlyMarker(kept, taken.VM)
	b.eventually("the copy is one no more", func() bool { return len(b.cluster().Copied) == 0 })
	b.balanced()
}

func TestAVMWhoseMachineIsGoneSaysSoWhileACopyLives(t *testing.T) {
	// The copy stood in for the VM's machine: that this was deleted by hand was never noticed.
	t.Parallel()
	b := newBundle(t)
	a := b.create("web")
	b.final(a.Job)
	kept := b.copied(a.VM, "", simapi.Running)
	_, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "delete", VM: b.vm(a.VM).Ref.ID})
	b.must(err)
	b.eventually("the VM has no machine", func() bool {
		v := b.vm(a.VM)
		return v.HasCondition("missing") && v.Power == hcp.PowerUnknown
	})
	if job := b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: a.VM}).Job); job.State != hcp.JobSucceeded {
		t.Errorf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.swept()
	b.onlyMarker(kept, a.VM)
}

func (b *bundle) cluster() hcp.Cluster {
	b.t.Helper()
	st, err := b.store.LoadCluster(context.Background(), string(b.id))
	b.must(err)
	return st.Cluster
}
