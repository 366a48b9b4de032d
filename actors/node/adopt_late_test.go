package node

import (
	"context"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestAMarkerThatComesLateIsTakenOffAndTheMachineStays(t *testing.T) {
	// The hypervisor hangs on the mark until HCP gives up, and then does it all the same.
	t.Parallel()
	b := newBundle(t)
	m := b.stranger("")
	b.hangPastDeadline(simapi.OpMark, 0)
	a := b.adopt("web", m)
	if job := b.final(a.Job); job.State != hcp.JobFailed || job.Error.Code != hcp.CodeProviderTimeout || len(job.Residue) > 0 {
		t.Fatalf("%s; error %+v, residue %v", stepsOf(job), job.Error, job.Residue)
	}
	if v := b.vm(a.VM); v.State() != hcp.StateDeleted || v.Holding || v.Ref != nil || !v.CreateIntent {
		t.Errorf("the VM is %s, holding %v, ref %v, intent %v", v.State(), v.Holding, v.Ref, v.CreateIntent)
	}
	if ids := b.orphans(); len(ids) != 1 {
		t.Errorf("orphans are %v", ids)
	}
	if n, err := b.sim.Release(context.Background(), simapi.OpMark); err != nil || n == 0 {
		t.Fatalf("%d calls were released: %v", n, err)
	}
	b.do(hcp.Command{Verb: hcp.VerbClusterSweep}) // see hangPastDeadline
	b.eventually("the late marker is taken off", func() bool {
		v := b.vm(a.VM)
		return b.machine(m.ID).Marker == "" && !v.CreateIntent && v.LastJob.Kind == hcp.JobCleanup && v.LastJob.State == hcp.JobSucceeded
	})
	b.onlyMarker(m, "")
	b.none("delete", "power_off", "shutdown")
	b.balanced()
}

func TestAMarkerThatGoesLateIsWrittenAgain(t *testing.T) {
	// The hypervisor hung on the release until HCP gave up and took it back. Then the marker
	// went all the same: an active VM was left whose machine HCP did not know, and said nothing.
	t.Parallel()
	b := newGround(t)
	b.start()
	t.Cleanup(func() { b.stop() })
	b.register()
	a := b.create("web")
	b.final(a.Job)
	b.hangPastDeadline(simapi.OpUnmark, 0)
	u := b.unmanage(a.VM)
	if job := b.final(u.Job); job.State != hcp.JobFailed || b.vm(a.VM).Lifecycle != hcp.LifecycleActive {
		t.Fatalf("%s; error %+v, the VM is %s", stepsOf(job), job.Error, b.vm(a.VM).Lifecycle)
	}
	b.restart()
	if n, err := b.sim.Release(context.Background(), simapi.OpUnmark); err != nil || n == 0 {
		t.Fatalf("%d calls were released: %v", n, err)
	}
	b.eventually("the marker is written again", func() bool {
		c, err := b.sim.Count(context.Background(), simapi.OpMark)
		v := b.vm(a.VM)
		return err == nil && c.Calls > 0 && b.machine(v.Ref.ID).Marker == string(a.VM) && v.Activity == ""
	})
	if v := b.vm(a.VM); v.State() != hcp.StateRunning || len(v.Conditions) > 0 {
		t.Errorf("the VM is %s with %v", v.State(), v.Conditions)
	}
	b.balanced()
}
