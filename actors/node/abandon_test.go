package node

import (
	"context"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestAnAbandonedCallThatMakesItsMachineAfterTheDeleteLeavesNothing(t *testing.T) {
	// A create was abandoned while the hypervisor was at it, its VM was deleted, and the
	// machine that came of it later stayed for ever.
	b := newBundle(t)
	b.must(b.sim.Hang(context.Background(), simapi.OpClone, 1))
	a := b.create("web")
	b.eventually("the call is out", func() bool {
		return b.count(simapi.OpClone) > 0 && b.explain(a.VM).InFlight != nil && b.explain(a.VM).Step == "create"
	})
	b.do(hcp.Command{Verb: hcp.VerbAbandon, VM: a.VM, Job: a.Job, Reason: "it hangs"})
	if job := b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: a.VM}).Job); job.State != hcp.JobSucceeded {
		t.Fatalf("delete: %s; error %+v", stepsOf(job), job.Error)
	}
	if n, err := b.sim.Release(context.Background(), simapi.OpClone); err != nil || n != 1 {
		t.Fatalf("%d calls were released: %v", n, err)
	}
	b.eventually("the late machine is there and goes again", func() bool {
		v := b.vm(a.VM)
		return v.LastJob.Kind == hcp.JobCleanup && v.LastJob.State == hcp.JobSucceeded && len(b.machines()) == 0
	})
	b.balanced()
}
