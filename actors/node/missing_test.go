package node

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestAJobThatFindsNoMachineSaysSoOfTheVM(t *testing.T) {
	// The machine was removed by hand, and a stop failed for it had none. The VM read running
	// all the same until the next sweep: a start was refused as done already, and explain told
	// of a power that somebody had changed.
	for _, verb := range []hcp.Verb{hcp.VerbStop, hcp.VerbReboot, hcp.VerbRefresh} {
		for how, reason := range map[string]string{"delete": "not_found", "unmark": "unmarked"} {
			t.Run(string(verb)+" after "+how, func(t *testing.T) {
				t.Parallel()
				b := newBundle(t)
				a := b.create("web")
				b.final(a.Job)
				b.sweep = time.Hour // the job alone must tell
				b.restart()
				b.orphans()
				b.eventually("the first sweep is over", func() bool { return b.faults.Calls("Inventory") >= 2 })
				_, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: how, VM: string(a.VM)})
				b.must(err)
				job := b.final(b.do(hcp.Command{Verb: verb, VM: a.VM}).Job)
				v := b.vm(a.VM)
				if job.State != hcp.JobFailed || v.Power != hcp.PowerUnknown || len(v.Conditions) != 1 || v.Conditions[0].Type != "missing" || v.Conditions[0].Reason != reason {
					t.Fatalf("%s; the VM is %s with %+v", stepsOf(job), v.Power, v.Conditions)
				}
				if v.DriftsPower() {
					t.Error("a machine that is not there has a power that drifts")
				}
				again, err := b.ask(hcp.Command{Verb: hcp.VerbStart, VM: a.VM})
				if err != nil {
					t.Fatalf("a start is refused: %v", err)
				}
				if job := b.final(again.Job); job.State != hcp.JobFailed {
					t.Errorf("start: %s", stepsOf(job))
				}
			})
		}
	}
}
