package node

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence"
)

// openStop leaves a running VM with a stop that waits for its next attempt, and no node.
func openStop(b *bundle) hcp.Answer {
	b.t.Helper()
	made := b.create("web")
	b.final(made.Job)
	b.faults.Set(fault.Rule{Op: "Stop", When: fault.Before, Err: hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "planted")})
	a := b.do(hcp.Command{Verb: hcp.VerbStop, VM: made.VM, Stop: &hcp.StopVM{Mode: hcp.StopForce}})
	b.eventually("the stop waits", func() bool {
		j, err := b.store.GetJob(context.Background(), "", a.Job)
		return err == nil && j.State == hcp.JobWaiting
	})
	b.stop()
	b.faults.Set()
	b.must(b.sim.ResetCounts(context.Background()))
	return a
}

func (b *bundle) isObserving() bool {
	records, err := b.store.ListRecords(context.Background(), persistence.RecordFreeze, "")
	return err == nil && len(records) > 0
}

func (b *bundle) count(op simapi.Op) int64 {
	b.t.Helper()
	c, err := b.sim.Count(context.Background(), op)
	b.must(err)
	return int64(c.Calls)
}

func (b *bundle) explain(vm hcp.VMID) (x hcp.Explanation) {
	b.t.Helper()
	b.must(json.Unmarshal(b.do(hcp.Command{Verb: hcp.VerbExplain, VM: vm}).Body, &x))
	return x
}

func TestJobsOfABackupWaitForTheFirstLook(t *testing.T) {
	// The database was restored together with its lock file: only a machine that is newer
	// than it told so, and a job that was open in the backup had made its step by then.
	for name, isAway := range map[string]bool{"the hypervisor answers": false, "the hypervisor is away at first": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBundle(t)
			a := openStop(b)
			_, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "create", Name: "newer", Marker: b.ids.New(hcp.KindVM)})
			b.must(err)
			b.must(b.sim.Delay(context.Background(), simapi.OpList, 300*time.Millisecond))
			if isAway {
				b.must(b.sim.Down(context.Background(), ""))
			}
			b.start()
			if isAway {
				b.eventually("the cluster is seen to be away", func() bool { return !b.reachable() })
				b.must(b.sim.Up(context.Background()))
			}
			b.eventually("HCP only observes", b.isObserving)
			b.eventually("the explanation says so", func() bool {
				x := b.explain(a.VM)
				return x.HeldBy != nil && x.HeldBy.Kind == hcp.HoldObserve
			})
			if n := b.count(simapi.OpPowerOff); n != 0 {
				t.Errorf("%d calls to cut the power of a VM after the restore", n)
			}
		})
	}
}

func TestAListThatHangsAtTheStartHoldsJobsForAWhileOnly(t *testing.T) {
	// The first look comes before the first step, and a list can hang on a hypervisor that
	// does all else: its VMs must not be stuck for that, nor without a word.
	b := newBundle(t)
	b.firstLook = 10 * time.Minute
	a := openStop(b)
	b.must(b.sim.Hang(context.Background(), simapi.OpList, 0))
	t.Cleanup(func() { _, _ = b.sim.Release(context.Background(), "") })
	b.start()
	b.eventually("the job says what it waits for", func() bool {
		x := b.explain(a.VM)
		return x.HeldBy != nil && x.HeldBy.Kind == hcp.HoldLook
	})
	if n := b.count(simapi.OpPowerOff); n != 0 {
		t.Errorf("%d calls were made before the first look", n)
	}
	// The wait starts again when the first probe has succeeded, which is before the second is sent.
	probes := b.count(simapi.OpCluster)
	b.eventually("two more probes are sent", func() bool { return b.count(simapi.OpCluster) >= probes+2 })
	b.clock.skip(b.firstLook)
	if job := b.final(a.Job); job.State != hcp.JobSucceeded {
		t.Errorf("%s; error %+v", stepsOf(job), job.Error)
	}
}

func TestWhatARestoredRecordCallsResidueStays(t *testing.T) {
	// In the backup a create had ended without a clear outcome. Its retry had succeeded
	// since, and the VM served somebody: after the restore HCP removed its machine.
	t.Parallel()
	b := newBundle(t)
	ctx := context.Background()
	refused := hcp.Errorf(hcp.CodeInternal, "refused", "planted")
	b.faults.Set(fault.Rule{Op: "Create", When: fault.Before, Err: refused}, fault.Rule{Op: "Find", Err: refused})
	a := b.create("web")
	if job := b.final(a.Job); job.State != hcp.JobNeedsAttention || !b.vm(a.VM).CreateIntent {
		t.Fatalf("%s; the VM has an intent: %v", stepsOf(job), b.vm(a.VM).CreateIntent)
	}
	b.faults.Set()
	body, err := json.Marshal(hcp.Judged{At: time.Now().Add(time.Minute)})
	b.must(err)
	b.must(b.store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{
		Kind: persistence.RecordJudged, ID: hcp.JudgedID, Body: body}}}}))
	_, err = b.sim.OOB(ctx, simapi.OOBRequest{Verb: "create", Name: "serves", Marker: string(a.VM), Power: "running"})
	b.must(err)
	seen := b.count(simapi.OpList)
	b.eventually("its machine was seen twice", func() bool { return b.count(simapi.OpList) >= seen+3 })
	if v := b.vm(a.VM); len(b.machines()) != 1 || v.LastJob.Kind != hcp.JobCreate {
		t.Errorf("%d machines are left, the VM's last job is %s", len(b.machines()), v.LastJob.Kind)
	}
}
