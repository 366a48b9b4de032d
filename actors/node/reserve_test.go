package node

import (
	"fmt"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
)

// CP11: clones took every concurrency slot, so a forced stop waited for one of them to finish.
func TestASlotIsReservedForShortOperations(t *testing.T) {
	for name, c := range map[string]struct {
		concurrency, creates string
		clones               int
		stops                bool
	}{
		"by default":                      {"3", "", 2, true},
		"with a lower limit for the verb": {"3", "1", 1, true},
		"unless the verb is given all":    {"3", "3", 3, false},
		"unless there is only one":        {"1", "", 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBundle(t)
			web := b.create("web")
			b.final(web.Job)
			b.must(b.put(func(cl *hcp.Cluster) {
				if cl.Options["concurrency"] = c.concurrency; c.creates != "" {
					cl.Options["concurrency.create"] = c.creates
				}
			}))
			gate := make(chan struct{})
			open := sync.OnceFunc(func() { close(gate) })
			defer open()
			b.faults.Set(fault.Rule{Op: "Create", Gate: gate})
			var jobs []hcp.JobID
			for i := range c.clones {
				jobs = append(jobs, b.create(fmt.Sprint("clone-", i)).Job)
			}
			b.eventually("the clones run", func() bool { return b.faults.Calls("Create") == 1+c.clones })
			extra := b.create("extra")
			b.eventually("the next create is queued", func() bool { return b.explain(extra.VM).Position != nil })
			stop := b.do(hcp.Command{Verb: hcp.VerbStop, VM: web.VM, Stop: &hcp.StopVM{Mode: hcp.StopForce}})
			if c.stops {
				b.final(stop.Job)
			} else {
				b.eventually("the stop is queued", func() bool { return b.explain(web.VM).Position != nil })
			}
			if calls := b.faults.Calls("Create") - 1; calls != c.clones {
				t.Errorf("%d clones run, want %d", calls, c.clones)
			}
			open()
			for _, id := range append(jobs, extra.Job, stop.Job) {
				if job := b.final(id); job.State != hcp.JobSucceeded {
					t.Errorf("%s: %s; error %+v", job.Kind, stepsOf(job), job.Error)
				}
			}
		})
	}
}
