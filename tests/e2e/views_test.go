package e2e

import (
	"math/rand/v2"
	"net/http"
	"net/url"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// C06: one view said starting while another said running. VMs are started and stopped all
// the time, and each is looked at in every way there is between two equal looks at itself.
func TestC06_AllViewsAgree(t *testing.T) {
	w := system(t, harness.Options{})
	const vms, samples = 30, 1000
	ids := make([]hcp.VMID, vms)
	for i := range ids {
		ids[i] = w.P.Made(t, name("web", i)).ID
	}
	ok(t, w.Sim.Delay(t.Context(), simapi.OpPowerOn, 50*time.Millisecond))
	ok(t, w.Sim.Delay(t.Context(), simapi.OpPowerOff, 50*time.Millisecond))
	var agreed, tries, transitions atomic.Int64
	isOver := func() bool { return agreed.Load() >= samples || tries.Load() >= 30*samples || t.Failed() }
	parallel(6, func(c int) {
		random := rand.New(rand.NewPCG(uint64(c), 6))
		for n := 0; !isOver(); n++ {
			id := ids[random.IntN(vms)]
			if c < 2 { // the load
				r := w.P.Post("/vms/"+string(id)+[]string{"/start", "/stop"}[random.IntN(2)], name(name("key", c), n), nil)
				if r.Status == http.StatusAccepted {
					w.P.TryEnds(harness.Accepted(t, r).JobID, 30*time.Second)
				}
				continue
			}
			tries.Add(1)
			state, same := looks(t, w.P, id)
			if same {
				agreed.Add(1)
			}
			if same && state != hcp.StateRunning && state != hcp.StateStopped {
				transitions.Add(1)
			}
		}
	})
	if agreed.Load() < samples || transitions.Load() == 0 {
		t.Errorf("%d samples of %d looks, %d of them of VMs on their way", agreed.Load(), tries.Load(), transitions.Load())
	}
}

// looks compares all views of a VM; same is false when it changed meanwhile.
func looks(t *testing.T, c *harness.Client, id hcp.VMID) (state hcp.State, same bool) {
	var before, after hcp.VMView
	var all, found v1.Page[hcp.VMView]
	var why hcp.Explanation
	var history v1.Page[v1.Event]
	for _, look := range []struct {
		path string
		into any
	}{{"/vms/" + string(id), &before}, {"/vms?page_size=1000", &all}, {"/vms?filter=" + url.QueryEscape("id = "+string(id)), &found},
		{"/vms/" + string(id) + "/explain", &why}, {"/vms/" + string(id) + "/history?page_size=50", &history}, {"/vms/" + string(id), &after}} {
		if r := c.Get(look.path); r.Status != http.StatusOK || r.Into(look.into) != nil {
			t.Errorf("GET %s: %s", look.path, r)
			return "", false
		}
	}
	if !reflect.DeepEqual(before, after) {
		return "", false
	}
	views := map[string]hcp.State{"explain": why.State}
	for _, e := range history.Items {
		if e.Data.NewState != "" {
			views["event"] = e.Data.NewState
			break
		}
	}
	for how, list := range map[string][]hcp.VMView{"list": all.Items, "search": found.Items} {
		for _, v := range list {
			if v.ID == id {
				views[how] = v.State
				if !reflect.DeepEqual(v, before) {
					t.Errorf("%s shows %+v, and by itself it is %+v", how, v, before)
				}
			}
		}
	}
	for _, how := range []string{"list", "search", "explain", "event"} {
		if views[how] != before.State {
			t.Errorf("%s says %q of a VM that is %s", how, views[how], before.State)
		}
	}
	return before.State, true
}
