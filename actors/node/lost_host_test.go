package node

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestVMsOfADeadHostAreUnknownAndTheOthersGoOn(t *testing.T) {
	// 79 VMs on a dead node of a cluster that else answered were "running and have nothing to
	// do", and what failed there opened the breaker for the VMs of all other nodes.
	b := newBundle(t)
	var all []hcp.Known
	for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
		made := b.create(name)
		b.final(made.Job)
		b.eventually("its host is known", func() bool {
			k, err := b.store.GetVM(context.Background(), "", string(made.VM))
			return err == nil && k.Observed != nil && k.Observed.Host != ""
		})
		k, err := b.store.GetVM(context.Background(), "", string(made.VM))
		b.must(err)
		all = append(all, k)
	}
	host, lost, other := all[0].Observed.Host, map[hcp.VMID]bool{}, hcp.VMID("")
	for _, k := range all {
		if k.Observed.Host == host {
			lost[k.VM.ID] = true
		} else {
			other = k.VM.ID
		}
	}
	if other == "" {
		t.Fatal("all VMs are on one host")
	}
	told := func(typ hcp.EventType, power hcp.Power, n int) bool {
		of := b.told(typ, power)
		for id := range lost {
			if of[id] != n {
				return false
			}
		}
		return len(of) == len(lost)
	}
	for n := 1; n <= 2; n++ {
		down := true
		b.must(b.sim.Host(context.Background(), simapi.HostRequest{Name: host, Down: &down}))
		b.eventually("the loss is told", func() bool { return told(hcp.EventVMUnknown, hcp.PowerUnknown, n) })
		b.restart() // it has never seen these machines
		b.looksAgain()
		if !told(hcp.EventVMUnknown, hcp.PowerUnknown, n) {
			t.Fatalf("told again after a restart: %v", b.told(hcp.EventVMUnknown, hcp.PowerUnknown))
		}
		for _, k := range all {
			now, err := b.store.GetVM(context.Background(), "", string(k.VM.ID))
			b.must(err)
			if v := now.View(); (v.Power == hcp.PowerUnknown) != lost[k.VM.ID] || v.LastSeen.Power != hcp.PowerRunning {
				t.Errorf("%s is %s, last seen %s", v.Name, v.Power, v.LastSeen.Power)
			}
		}
		b.eventually("the explanation names the host to operators", func() bool {
			x := b.explain(all[0].VM.ID)
			if x.State != hcp.StateUnknown || x.HeldBy == nil || !strings.Contains(x.HeldBy.Detail, host) {
				return false
			}
			x.ForTenant("")
			body, err := json.Marshal(x)
			b.must(err)
			if strings.Contains(string(body), host) {
				t.Errorf("a tenant reads the host: %s", body)
			}
			return true
		})
		down = false
		b.must(b.sim.Host(context.Background(), simapi.HostRequest{Name: host, Down: &down}))
		b.eventually("the return is told", func() bool { return told(hcp.EventResourceUpdated, hcp.PowerRunning, n) })
	}
}
