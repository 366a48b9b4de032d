package proxmox

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/hoststats"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

var _ drivers.StatsReader = (*Driver)(nil)

// maxCPULag is how many seconds old the cluster's CPU figure may be. pvestatd renews it every ten.
const maxCPULag = 60

// statsEntry is a VM in a node's full list. The counters are totals in bytes, as the guest sees them.
type statsEntry struct {
	entry
	PID       word `json:"pid"`
	Uptime    word `json:"uptime"`
	Mem       word `json:"mem"`
	DiskRead  word `json:"diskread"`
	DiskWrite word `json:"diskwrite"`
	NetIn     word `json:"netin"`
	NetOut    word `json:"netout"`
}

// Stats takes the totals from each node's own list, because the cluster's list has no process ID and keeps a dead
// node's values for five minutes. Only the CPU load comes from the cluster's list: in a node's list, each API worker
// measures it since its own previous request, and reports zero the first time.
func (d *Driver) Stats(ctx context.Context, yield func(drivers.Stats) error) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	list, err := d.resources(ctx, "vm")
	if err != nil {
		return fail(err, opRead)
	}
	byNode := map[string]map[word]resource{}
	for _, r := range list {
		if r.Type != "qemu" || r.Template.isSet() {
			continue
		}
		if byNode[r.Node] == nil {
			byNode[r.Node] = map[word]resource{}
		}
		byNode[r.Node][r.VMID] = r
	}
	nodes := slices.Sorted(maps.Keys(byNode))
	samples, errs := make([][]drivers.Stats, len(nodes)), make([]error, len(nodes))
	side(len(nodes), func(i int) {
		samples[i], errs[i] = d.nodeStats(ctx, nodes[i], byNode[nodes[i]])
		faultlog.Warn(d.log, errs[i], "failed to read VM metrics", "host", nodes[i])
	})
	if len(nodes) > 0 && !slices.Contains(errs, nil) {
		return fail(errs[0], opRead)
	}
	return hoststats.Yield(samples, yield)
}

func (d *Driver) nodeStats(ctx context.Context, node string, cluster map[word]resource) ([]drivers.Stats, error) {
	var list []statsEntry
	if err := d.listVMs(ctx, node, url.Values{"full": {"1"}}, &list); err != nil {
		return nil, err
	}
	var samples []drivers.Stats
	for _, e := range list {
		seen := []sighting{e.sight(node)}
		if seen[0].Power != hcp.PowerRunning {
			continue
		}
		if seen[0].VM == "" {
			_ = d.complete(ctx, seen, true) // The marker may be in the description only. If that is unreadable, the VM is omitted.
		}
		if seen[0].VM != "" {
			samples = append(samples, e.stats(seen[0].Observation, cluster[e.VMID]))
		}
	}
	return samples, nil
}

func (e statsEntry) stats(o drivers.Observation, cluster resource) drivers.Stats {
	// A live migration starts a new process, with new tap devices.
	s := drivers.Stats{Ref: o.Ref, VM: o.VM, Run: o.Ref.Host + "/" + string(e.PID)}
	s.DiskReadBytes, s.DiskWrittenBytes = totals(e.DiskRead, e.DiskWrite)
	s.NetworkReceivedBytes, s.NetworkSentBytes = totals(e.NetIn, e.NetOut)
	if used := min(e.Mem.number(), e.MaxMem.number()); used > 0 { // Without a balloon driver, it includes QEMU's overhead.
		s.MemoryBytes = &used
	}
	// The difference between the two uptimes is the age of the cluster's figure. It is negative for an earlier process.
	lag := e.Uptime.number() - cluster.Uptime.number()
	if share, err := strconv.ParseFloat(string(cluster.CPU), 64); err == nil && cluster.Status == "running" && lag >= 0 && lag <= maxCPULag {
		s.CPUSeconds.PerSecond = new(share * float64(cluster.MaxCPU.number()))
	}
	return s
}

// totals converts the two directions of a counter. Proxmox VE reports zeros when it finds no tap device and, in older
// releases, when QEMU does not respond in time. They must not look like a reset.
func totals(in, out word) (drivers.Flow, drivers.Flow) {
	if in.number() == 0 && out.number() == 0 {
		return drivers.Flow{}, drivers.Flow{}
	}
	return drivers.Flow{Total: new(float64(in.number()))}, drivers.Flow{Total: new(float64(out.number()))}
}
