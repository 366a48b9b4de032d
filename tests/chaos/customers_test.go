package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

// shop is where customers buy.
type shop struct {
	cluster, zone, image string
	small                bool // it may be full at times
}

// customer is a tenant without manners: it asks for a VM and changes its mind,
// does not wait for what it asked for, cancels it, and deletes what is not made yet.
// It makes one call at a time, so that the history knows what its last wish was.
type customer struct {
	tr     *traffic
	c      *harness.Caller
	random *rand.Rand
	shop   shop
	pause  time.Duration // the longest, before each wish

	name   string
	vm     hcp.VMID
	job    hcp.JobID // of the last wish that was accepted
	gone   bool      // the last answer was that there is no such VM
	wishes int
}

// opCost is how long each operation of a simulated hypervisor takes: long enough
// for kills to fall into it.
const opCost = 40 * time.Millisecond

// startCustomers begins with that many, who buy in these shops by turns. Half of
// them leave their last VM where it is, unless all must go.
func startCustomers(t *testing.T, p *harness.ControlPlane, shops []shop, count int, pause time.Duration, allGo bool, seed uint64) *traffic {
	t.Helper()
	for _, s := range p.Sims {
		for _, op := range []simapi.Op{simapi.OpClone, simapi.OpConfigure, simapi.OpPowerOn, simapi.OpPowerOff, simapi.OpShutdown, simapi.OpDelete} {
			if err := s.Control.Delay(t.Context(), op, opCost); err != nil {
				t.Fatal(err)
			}
		}
	}
	tr := newTraffic(t, p)
	for i := range count {
		u := &customer{tr: tr, random: rand.New(rand.NewPCG(seed, uint64(i))), shop: shops[i%len(shops)], pause: pause}
		tr.add(fmt.Sprintf("customer-%d", i), func(c *harness.Caller) {
			u.c = c
			u.live(!allGo && i%2 == 0)
		})
	}
	return tr
}

func (u *customer) live(stays bool) {
	for life := 0; !u.tr.stopped.Load(); life++ {
		u.name, u.vm, u.job, u.gone = fmt.Sprintf("%s-%d", u.c.Name, life), "", "", false
		if !u.wish(history.Create) {
			continue
		}
		u.follow()
		for range 1 + u.random.IntN(4) {
			if u.tr.stopped.Load() {
				if stays {
					return
				}
				break
			}
			verb := []history.Kind{history.Stop, history.Start, history.Reboot}[u.random.IntN(3)]
			if u.wish(verb) {
				u.follow()
			}
			if u.gone {
				break
			}
		}
		u.leave()
	}
}

// wish makes one call; false when it was refused.
func (u *customer) wish(kind history.Kind) bool {
	harness.Pause(time.Duration(u.random.Int64N(int64(u.pause))))
	u.wishes++
	call := history.Call{Kind: kind, Name: u.name, Cluster: u.shop.cluster, VM: u.vm, Key: fmt.Sprintf("%s-%s-%d", kind, u.name, u.wishes)}
	q := harness.Request{Method: http.MethodPost, Path: "/vms/" + string(u.vm) + "/" + string(kind)}
	switch kind {
	case history.Create:
		q.Path, q.Body = "/vms", harness.VMSpec(u.name, harness.With("zone", u.shop.zone), harness.With("image", u.shop.image))
	case history.Stop:
		q.Body = map[string]any{"mode": "force"}
	case history.Delete:
		q.Method, q.Path = http.MethodDelete, "/vms/"+string(u.vm)
	case history.Cancel:
		q.Path = "/jobs/" + string(u.job) + "/cancel"
	}
	call, r := u.c.Mutate(u.tr.ctx, call, q)
	switch {
	case call.Acknowledged() && kind == history.Cancel:
		return true
	case call.Acknowledged():
		u.vm, u.job = call.VM, call.Job
		return true
	case kind == history.Create && u.shop.small && r.Code() == hcp.CodeNoCapacity:
	case call.Status == http.StatusConflict && kind != history.Create: // it is so already, or it is on its way out
	case call.Status == http.StatusNotFound && kind != history.Create:
		u.gone = kind != history.Cancel
	default:
		u.tr.complain("%s of %s (%s): %s after %d tries", kind, u.name, u.vm, r, len(call.Tries))
		return false
	}
	u.tr.count(fmt.Sprintf("%s %s/%s", kind, r.Code(), r.Reason()))
	return false
}

// follow waits for the last wish, or goes on at once, or changes its mind.
func (u *customer) follow() {
	switch u.random.IntN(8) {
	case 0, 1:
		return
	case 2:
		u.wish(history.Cancel)
	}
	u.await()
}

// await waits for the end of the last job; true when it succeeded.
func (u *customer) await() bool {
	j, why := u.tr.await(u.c, u.job)
	if why != "" {
		u.tr.complain("job %s of %s is not final after %v: %s", u.job, u.name, jobBound, why)
	}
	return why == "" && j.State == hcp.JobSucceeded
}

// leave deletes the VM. A job before it may have done that already; a delete that
// is cancelled is asked for again.
func (u *customer) leave() {
	for range 20 {
		if u.gone {
			return
		}
		if !u.wish(history.Delete) {
			continue
		}
		if u.random.IntN(8) == 0 {
			u.wish(history.Cancel)
		}
		if u.await() {
			return
		}
	}
	u.tr.complain("20 deletes of %s (%s) did not remove it", u.name, u.vm)
}
