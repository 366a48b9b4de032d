package node

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// forgetful leaves rebootHost out of its probes, like a driver whose endpoint no longer lists the host.
type forgetful struct {
	drivers.Driver
	isRemoved *atomic.Bool
}

func (d forgetful) Probe(ctx context.Context) (hcp.ClusterInfo, error) {
	info, err := d.Driver.Probe(ctx)
	info.Hosts = slices.DeleteFunc(info.Hosts, func(h hcp.Host) bool { return h.Name == rebootHost && d.isRemoved.Load() })
	return info, err
}

// DZ7: removing a dead host from its cluster made its VMs "running" again.
func TestTheVMsOfARemovedHostStayUnknown(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	id := b.runningOnHost("web", false)
	var isRemoved atomic.Bool
	b.configure = func(deps *Deps) {
		open := deps.Openers["sim"]
		deps.Openers["sim"] = func(ctx context.Context, c drivers.Config) (drivers.Driver, error) {
			d, err := open(ctx, c)
			return forgetful{d, &isRemoved}, err
		}
	}
	b.restart()
	known := func() hcp.Known {
		k, err := b.store.GetVM(t.Context(), "", string(id))
		b.must(err)
		return k
	}
	b.eventually("its host is known", func() bool { return known().Observed != nil })
	b.must(b.sim.Host(t.Context(), simapi.HostRequest{Name: rebootHost, Down: new(true)}))
	b.eventually("the loss is told", func() bool { return b.told(hcp.EventVMUnknown, hcp.PowerUnknown)[id] == 1 })

	isRemoved.Store(true)
	b.eventually("the host is removed", func() bool { return !slices.Contains(b.cluster().HostNames(), rebootHost) })
	for range 2 {
		b.awaitScans()
		if state := known().View().State; state != hcp.StateUnknown || b.told(hcp.EventResourceUpdated, hcp.PowerRunning)[id] > 0 {
			t.Fatalf("the VM is %s, or was reported as running", state)
		}
		b.restart()
	}

	isRemoved.Store(false)
	b.must(b.sim.Host(t.Context(), simapi.HostRequest{Name: rebootHost, Down: new(false)}))
	b.eventually("the VM is back with its host", func() bool {
		return known().View().State == hcp.StateRunning && len(b.cluster().RemovedHosts) == 0
	})
}
