package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

func TestARestartAtAnyMomentEndsTheSame(t *testing.T) {
	// The node stops anywhere in a create, stop, start or delete, and another takes up
	// its jobs: each ends as it would have, with one machine or none.
	random := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	for round := range 8 {
		pause := time.Duration(random.IntN(120)) * time.Millisecond
		t.Run(fmt.Sprintf("%d after %s", round, pause), func(t *testing.T) {
			t.Parallel()
			b := newBundle(t)
			for _, op := range []simapi.Op{"clone", "power_on", "power_off", "delete"} {
				b.must(b.sim.Delay(context.Background(), op, 40*time.Millisecond))
			}
			var vm hcp.VMID
			for _, verb := range []hcp.Verb{hcp.VerbCreate, hcp.VerbStop, hcp.VerbStart, hcp.VerbDelete} {
				var a hcp.Answer
				if verb == hcp.VerbCreate {
					a = b.create("web")
					vm = a.VM
				} else {
					a = b.do(hcp.Command{Verb: verb, VM: vm, Stop: &hcp.StopVM{Mode: hcp.StopForce}})
				}
				over := make(chan struct{})
				time.AfterFunc(pause, func() { close(over) })
				<-over
				b.restart()
				if job := b.final(a.Job); job.State != hcp.JobSucceeded {
					t.Fatalf("%s: %s; error %+v", verb, stepsOf(job), job.Error)
				}
				want := 1
				if verb == hcp.VerbDelete {
					want = 0
				}
				if n := len(b.machines()); n != want {
					t.Errorf("after %s: %d machines, want %d", verb, n, want)
				}
				b.balanced()
			}
		})
	}
}

func TestADeleteDuringACreateEndsWithNothing(t *testing.T) {
	// A delete at any moment of a create: the create is cancelled or done, the delete
	// succeeds, nothing is left.
	for _, pause := range []time.Duration{0, 10, 30, 60, 100, 150, 250} {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			t.Parallel()
			b := newBundle(t)
			b.must(b.sim.Delay(context.Background(), "clone", 100*time.Millisecond))
			a := b.create("web")
			over := make(chan struct{})
			time.AfterFunc(pause*time.Millisecond, func() { close(over) })
			<-over
			d := b.do(hcp.Command{Verb: hcp.VerbDelete, VM: a.VM})
			if job := b.final(d.Job); job.State != hcp.JobSucceeded {
				t.Fatalf("delete: %s; error %+v", stepsOf(job), job.Error)
			}
			if job := b.final(a.Job); job.State != hcp.JobCancelled && job.State != hcp.JobSucceeded {
				t.Errorf("create: %s", stepsOf(job))
			}
			if n := len(b.machines()); n != 0 {
				t.Errorf("%d machines are left", n)
			}
			if v := b.vm(a.VM); v.Lifecycle != hcp.LifecycleDeleted {
				t.Errorf("the VM is %s", v.Lifecycle)
			}
			b.balanced()
		})
	}
}

func TestALateMachineIsResidueAndGoes(t *testing.T) {
	// A create hung, HCP gave up, and the machine came into being later: the sweep finds
	// it by our marker on a failed VM and removes it.
	t.Parallel()
	b := newBundle(t)
	b.hangPastDeadline(simapi.OpClone, 1)
	a := b.create("web")
	job := b.final(a.Job)
	if job.State != hcp.JobFailed || job.Error.Code != hcp.CodeProviderTimeout || job.Error.Details["call_started_at"] == nil {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.restart()
	if _, err := b.sim.Release(context.Background(), "clone"); err != nil {
		t.Fatal(err)
	}
	b.eventually("the late machine is there and goes again", func() bool {
		v := b.vm(a.VM)
		return v.LastJob != nil && v.LastJob.Kind == hcp.JobCleanup && v.LastJob.State == hcp.JobSucceeded && len(b.machines()) == 0
	})
	b.balanced()
}

func TestAnActorLearnsWhatHappenedBehindItsBack(t *testing.T) {
	// Somebody stopped the machine by hand: the record follows within a sweep, and a
	// start is not refused as done already.
	t.Parallel()
	b := newBundle(t)
	a := b.create("web")
	b.final(a.Job)
	if _, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "stop", VM: string(a.VM)}); err != nil {
		t.Fatal(err)
	}
	b.eventually("the record says stopped", func() bool { return b.vm(a.VM).Power == hcp.PowerStopped })
	s := b.do(hcp.Command{Verb: hcp.VerbStart, VM: a.VM})
	if job := b.final(s.Job); job.State != hcp.JobSucceeded {
		t.Fatalf("start: %s", stepsOf(job))
	}
	b.balanced()
}

func TestAnUndoWithACopyBesideItEndsAndLeavesTheCopy(t *testing.T) {
	// Somebody copied a machine, marker and all: an undo that found two gave up, and left a
	// person with both. Which is the VM's own, its provider id says.
	t.Parallel()
	b := newBundle(t)
	isCopied := make(chan struct{})
	b.faults.Set(fault.Rule{Op: "Start", When: fault.Before, Err: refusedByProvider, Gate: isCopied})
	// The VM is stored first, because a scan takes the marker of an unknown VM for a restored store and holds all jobs.
	a := b.create("web")
	copied, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "create", Name: "copy", Marker: string(a.VM)})
	b.must(err)
	b.swept()
	close(isCopied)
	job := b.final(a.Job)
	if job.State != hcp.JobFailed || len(job.Residue) > 0 {
		t.Fatalf("%s; residue %v", stepsOf(job), job.Residue)
	}
	if ids := b.machines(); !slices.Equal(ids, copied) {
		t.Errorf("machines %v, want the copy %v alone", ids, copied)
	}
}
