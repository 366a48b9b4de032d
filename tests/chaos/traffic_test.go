package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

const (
	// jobBound is how long an accepted job may take, whatever happens meanwhile.
	jobBound = 2 * time.Minute
	// betweenUpdates is the pause of who updates one VM all the time; every outage
	// that is measured has it inside.
	betweenUpdates = 150 * time.Millisecond
)

// traffic is what tenants do to a control plane without pause: keepers give VMs
// their lives, and one updater for each cluster writes to one VM there, one
// update after the other, so that each gap of service shows.
type traffic struct {
	t     *testing.T
	plane *harness.ControlPlane
	log   history.Log
	began time.Time

	callers []*harness.Caller
	ctx     context.Context // ends when the test has failed
	stopped atomic.Bool
	work    sync.WaitGroup
	// gate is held for reading while a call of startTraffic's clients is under way, its job
	// included: whoever has it alone finds all at rest.
	gate   sync.RWMutex
	epochs func() []history.Epoch
	reader *harness.Follower

	mu     sync.Mutex
	wrong  []string // what no caller should have met
	failed map[string]int
	served map[string]time.Duration // by cluster: the begin of the last update that was acknowledged
}

// busy is the cluster that half of the keepers use.
func (tr *traffic) busy() *harness.Sim { return tr.plane.Sims[0] }

// startTraffic begins with that many keepers and returns once each updater writes.
func startTraffic(t *testing.T, p *harness.ControlPlane, keepers int, seed uint64) *traffic {
	t.Helper()
	for _, s := range p.Sims {
		for _, op := range []simapi.Op{simapi.OpClone, simapi.OpPowerOn, simapi.OpPowerOff, simapi.OpDelete} {
			if err := s.Control.Delay(t.Context(), op, 100*time.Millisecond); err != nil {
				t.Fatal(err)
			}
		}
	}
	tr := newTraffic(t, p)
	for i, s := range p.Sims {
		tr.add(fmt.Sprintf("updater-%d", i), func(c *harness.Caller) { tr.update(c, s) })
	}
	for i := range keepers {
		s := tr.busy()
		if i%2 == 1 {
			s = p.Sims[1+i/2%(len(p.Sims)-1)]
		}
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		tr.add(fmt.Sprintf("keeper-%d", i), func(c *harness.Caller) { tr.keep(c, s, random, i%3 == 0) })
	}
	tr.spread(nil)
	tr.awaitUpdates(60 * time.Second)
	return tr
}

// newTraffic is traffic of nobody yet.
func newTraffic(t *testing.T, p *harness.ControlPlane) *traffic {
	t.Helper()
	tr := &traffic{t: t, plane: p, began: time.Now(), failed: map[string]int{}, served: map[string]time.Duration{}}
	ctx, cancel := context.WithCancel(p.Context())
	tr.ctx = ctx
	t.Cleanup(func() {
		tr.stopped.Store(true)
		cancel()
		tr.work.Wait()
		tr.epochs()
		tr.reader.Stop()
	})
	tr.epochs = func() []history.Epoch { return nil } // nobody competes with a node alone
	if len(p.Nodes) > 1 {
		tr.epochs = p.WatchEpochs(p.Context(), tr.began)
	}
	tr.reader = p.Follow()
	return tr
}

func (tr *traffic) add(name string, work func(*harness.Caller)) {
	c := tr.plane.NewCaller(name, len(tr.callers)%len(tr.plane.Nodes), tr.began, &tr.log)
	tr.callers = append(tr.callers, c)
	tr.work.Go(func() { work(c) })
}

// spread makes callers talk to all nodes but one.
func (tr *traffic) spread(without *harness.Node) {
	at := 0
	for _, c := range tr.callers {
		if at = (at + 1) % len(tr.plane.Nodes); tr.plane.Nodes[at] == without {
			at = (at + 1) % len(tr.plane.Nodes)
		}
		c.Aim(at)
	}
}

// gather makes all callers talk to one node.
func (tr *traffic) gather(at *harness.Node) {
	for i, n := range tr.plane.Nodes {
		if n == at {
			for _, c := range tr.callers {
				c.Aim(i)
			}
		}
	}
}

func (tr *traffic) now() time.Duration { return time.Since(tr.began) }

func (tr *traffic) complain(format string, args ...any) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.wrong = append(tr.wrong, fmt.Sprintf(format, args...))
}

// count counts what ended without success, by what it was.
func (tr *traffic) count(what string) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.failed[what]++
}

// keep gives VMs their lives, one after the other: made, stopped and started a few
// times, deleted. stays leaves the last one where it is.
func (tr *traffic) keep(c *harness.Caller, s *harness.Sim, random *rand.Rand, stays bool) {
	pause := func() { harness.Pause(time.Duration(random.Int64N(int64(time.Second)))) }
	pause() // they do not all begin at once
	for life := 0; !tr.stopped.Load(); life++ {
		name := fmt.Sprintf("%s-%d", c.Name, life)
		vm := tr.create(c, s, name)
		if vm == "" {
			return
		}
		for range 1 + random.IntN(3) {
			for _, verb := range []history.Kind{history.Stop, history.Start} {
				if pause(); tr.stopped.Load() && stays {
					return
				}
				if !tr.verb(c, s, verb, name, vm) {
					return
				}
			}
		}
		if !tr.verb(c, s, history.Delete, name, vm) {
			return
		}
	}
}

func (tr *traffic) create(c *harness.Caller, s *harness.Sim, name string) hcp.VMID {
	tr.gate.RLock()
	defer tr.gate.RUnlock()
	call := history.Call{Kind: history.Create, Name: name, Cluster: s.Cluster, Key: "create-" + name}
	call, r := c.Mutate(tr.ctx, call, harness.Request{Method: http.MethodPost, Path: "/vms", Body: harness.VMSpec(name, harness.With("zone", s.Zone))})
	if !tr.ended(c, call, r) {
		return ""
	}
	return call.VM
}

// verb asks for a change of a VM and waits for its end; false when this keeper
// cannot go on.
func (tr *traffic) verb(c *harness.Caller, s *harness.Sim, kind history.Kind, name string, vm hcp.VMID) bool {
	tr.gate.RLock()
	defer tr.gate.RUnlock()
	call := history.Call{Kind: kind, Name: name, Cluster: s.Cluster, VM: vm, Key: fmt.Sprintf("%s-%s-%d", kind, name, tr.now())}
	q := harness.Request{Method: http.MethodPost, Path: "/vms/" + string(vm) + "/" + string(kind)}
	switch kind {
	case history.Stop:
		q.Body = map[string]any{"mode": "force"}
	case history.Delete:
		q.Method, q.Path = http.MethodDelete, "/vms/"+string(vm)
	}
	call, r := c.Mutate(tr.ctx, call, q)
	return tr.ended(c, call, r)
}

// ended judges the answer and waits for the job.
func (tr *traffic) ended(c *harness.Caller, call history.Call, r harness.Response) bool {
	if !call.Acknowledged() {
		tr.complain("%s of %s (%s): %s after %d tries, the last: %+v", call.Kind, call.Name, call.VM, r, len(call.Tries), call.Tries[len(call.Tries)-1])
		return false
	}
	j, why := tr.await(c, call.Job)
	switch {
	case why != "":
		tr.complain("%s of %s: job %s is not final after %v: %s", call.Kind, call.Name, call.Job, jobBound, why)
	case j.State == hcp.JobSucceeded:
		return true
	case j.Error != nil:
		tr.count(fmt.Sprintf("%s %s %s/%s", j.Kind, j.State, j.Error.Code, j.Error.Reason))
		tr.t.Logf("at %v: %s", tr.now(), harness.DescribeJob(j))
	}
	return false
}

// await waits at whichever node answers.
func (tr *traffic) await(c *harness.Caller, id hcp.JobID) (j hcp.JobView, why string) {
	until := time.Now().Add(jobBound)
	for {
		r := c.Read(tr.ctx, "/jobs/"+string(id)+"/wait?timeout=2s", 4*time.Second)
		if r.Status != http.StatusOK || r.Into(&j) != nil {
			why = r.String()
		} else if why = harness.DescribeJob(j); j.State.Final() {
			return j, ""
		}
		if time.Now().After(until) || tr.ctx.Err() != nil {
			return j, why
		}
	}
}

// update writes to one VM of the cluster, again and again. Its calls have the
// name of the cluster, so that each outage can be told apart.
func (tr *traffic) update(c *harness.Caller, s *harness.Sim) {
	vm := tr.create(c, s, c.Name)
	for n := 1; vm != "" && !tr.stopped.Load(); n++ {
		value := fmt.Sprint(n)
		call := history.Call{Kind: history.Update, Name: c.Name, Cluster: s.Cluster, VM: vm, Value: value, Key: c.Name + "-" + value}
		tr.gate.RLock()
		call, r := c.Mutate(tr.ctx, call, harness.Request{Method: http.MethodPatch, Path: "/vms/" + string(vm),
			Body: map[string]any{"description": value}, Header: map[string]string{"If-Match": "*"}})
		tr.gate.RUnlock()
		if !call.Acknowledged() {
			tr.complain("update %s of %s: %s after %d tries", value, call.Name, r, len(call.Tries))
			return
		}
		tr.mu.Lock()
		tr.served[s.Cluster] = call.Began
		tr.mu.Unlock()
		harness.Pause(betweenUpdates)
	}
}

// updates are the calls of updaters of the clusters that are chosen.
func (tr *traffic) updates(chosen func(cluster string) bool) (calls []history.Call) {
	for _, c := range tr.log.Calls() {
		if c.Kind == history.Update && chosen(c.Cluster) {
			calls = append(calls, c)
		}
	}
	return calls
}

// awaitUpdates waits until every updater has heard back on an update that it began
// after now: the control plane serves all clusters.
func (tr *traffic) awaitUpdates(bound time.Duration) {
	tr.t.Helper()
	from := tr.now()
	harness.Eventually(tr.t, bound, "every cluster is served", func() string {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		for _, s := range tr.plane.Sims {
			if tr.served[s.Cluster] <= from {
				return "nothing from " + s.Cluster
			}
		}
		return ""
	})
}
