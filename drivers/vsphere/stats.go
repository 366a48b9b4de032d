package vsphere

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

var _ drivers.StatsReader = (*Driver)(nil)

const (
	realTimeInterval = 20 // seconds
	// perfBatch bounds the size of a response. vCenter's maxQueryMetrics applies only to historical statistics.
	perfBatch = 50
	// perfParallel leaves most connections to jobs.
	perfParallel = 8

	cpuUsage     = "cpu.usage.average"  // Hundredths of a percent of all vCPUs.
	memoryActive = "mem.active.average" // KiB
	// These are in KiB per second. The group "disk" lacks the disks on NFS and vSAN, and "virtualDisk" does not.
	diskRead, diskWritten = "virtualDisk.read.average", "virtualDisk.write.average"
	netReceived, netSent  = "net.received.average", "net.transmitted.average"
)

// perfInstances selects the instances of each counter: "" is the aggregate, and "*" is all of them. The
// instances of a network counter cannot be summed, because they include the host's uplinks.
var perfInstances = map[string]string{cpuUsage: "", memoryActive: "", diskRead: "*", diskWritten: "*", netReceived: "", netSent: ""}

// perfCounters are the IDs of the counters, which differ between products and can change with an upgrade.
type perfCounters struct {
	build   string
	manager types.ManagedObjectReference
	names   map[int32]string
	metrics []types.PerfMetricId
}

// statsTarget is a running VM that carries a marker.
type statsTarget struct {
	entity types.ManagedObjectReference
	ref    hcp.ProviderRef
	vm     hcp.VMID
	vcpus  int32
}

// Stats reads the latest real-time sample of each VM. vCenter fetches those from the hosts, and one
// host that fails can fail a whole query, so each query covers one host.
func (d *Driver) Stats(ctx context.Context, yield func(drivers.Stats) error) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	byHost, err := d.statsTargets(ctx)
	if err != nil || len(byHost) == 0 {
		return err
	}
	counters, err := d.perfCounters(ctx)
	if err != nil {
		return err
	}
	type result struct {
		host  string
		stats []drivers.Stats
		err   error
	}
	results, slots := make(chan result, len(byHost)), make(chan struct{}, perfParallel)
	for host, targets := range byHost {
		go func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			stats, err := d.hostStats(ctx, counters, targets)
			results <- result{host, stats, err}
		}()
	}
	failed := 0
	for range len(byHost) {
		r := <-results
		faultlog.Warn(d.log, r.err, "failed to read VM metrics", "host", r.host)
		if r.err != nil {
			if failed++; failed == len(byHost) {
				return r.err
			}
		}
		for _, s := range r.stats {
			if err := yield(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// statsTargets returns the VMs to read, by the name of their host. It fails if no host is connected.
func (d *Driver) statsTargets(ctx context.Context) (map[string][]statsTarget, error) {
	s, err := d.site(ctx)
	if err != nil {
		return nil, err
	}
	at, err := s.home(d.opts)
	if err != nil || len(at.compute.Host) == 0 {
		return nil, err
	}
	var hosts []mo.HostSystem
	if err := d.read(ctx, at.compute.Host, "HostSystem", hostBootProperties(), &hosts); err != nil {
		return nil, err
	}
	connected := map[types.ManagedObjectReference]string{}
	for _, h := range hosts {
		if isUp(h) {
			connected[h.Self] = h.Name
		}
	}
	if len(connected) == 0 {
		return nil, away.WithCause(errors.New("no host of the cluster is connected"))
	}
	list, seen, err := d.sightings(ctx)
	if err != nil {
		return nil, err
	}
	byHost := map[string][]statsTarget{}
	for _, m := range list {
		f := seen[m.Self]
		if host := connected[f.host]; host != "" && f.vm != "" && m.Config != nil && power(m.Runtime) == hcp.PowerRunning {
			ref := hcp.ProviderRef{ID: strings.ToLower(m.Config.InstanceUuid), Host: host}
			byHost[host] = append(byHost[host], statsTarget{m.Self, ref, f.vm, m.Config.Hardware.NumCPU})
		}
	}
	return byHost, nil
}

// perfCounters reads the server's list of counters once for each of its builds.
func (d *Driver) perfCounters(ctx context.Context) (*perfCounters, error) {
	content := d.api.session.about()
	if c := d.counters.Load(); c != nil && c.build == content.About.Build {
		return c, nil
	}
	noCounters := unsupported.WithCause(errors.New("the server has no performance counters for VMs"))
	if content.PerfManager == nil {
		return nil, noCounters
	}
	c := &perfCounters{build: content.About.Build, manager: *content.PerfManager, names: map[int32]string{}}
	var manager mo.PerformanceManager
	if err := d.read(ctx, []types.ManagedObjectReference{c.manager}, "PerformanceManager", []string{"perfCounter"}, &manager); err != nil {
		return nil, err
	}
	for _, info := range manager.PerfCounter {
		if instance, isWanted := perfInstances[info.Name()]; isWanted {
			c.names[info.Key] = info.Name()
			c.metrics = append(c.metrics, types.PerfMetricId{CounterId: info.Key, Instance: instance})
		}
	}
	if len(c.metrics) == 0 { // An empty list would query every counter.
		return nil, noCounters
	}
	d.counters.Store(c)
	return c, nil
}

func (d *Driver) hostStats(ctx context.Context, c *perfCounters, targets []statsTarget) ([]drivers.Stats, error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout/2) // A host that hangs leaves time for the others.
	defer cancel()
	return d.queryBatches(ctx, c, targets, perfBatch)
}

// queryBatches splits a batch that fails because one of its VMs was deleted, and omits that VM.
func (d *Driver) queryBatches(ctx context.Context, c *perfCounters, targets []statsTarget, size int) (all []drivers.Stats, _ error) {
	for batch := range slices.Chunk(targets, size) {
		stats, err := d.queryPerf(ctx, c, batch)
		if _, isGone := faultIn(err).(*types.ManagedObjectNotFound); isGone {
			if len(batch) == 1 {
				continue
			}
			stats, err = d.queryBatches(ctx, c, batch, (len(batch)+1)/2)
		}
		if err != nil {
			return nil, fail(err, opRead)
		}
		all = append(all, stats...)
	}
	return all, nil
}

func (d *Driver) queryPerf(ctx context.Context, c *perfCounters, targets []statsTarget) (all []drivers.Stats, _ error) {
	query := types.QueryPerf{This: c.manager}
	for _, t := range targets {
		query.QuerySpec = append(query.QuerySpec, types.PerfQuerySpec{Entity: t.entity, MetricId: c.metrics, IntervalId: realTimeInterval, MaxSample: 1})
	}
	res, err := methods.QueryPerf(ctx, d.api.reads, &query)
	if err != nil {
		return nil, err
	}
	series := map[types.ManagedObjectReference][]types.BasePerfMetricSeries{}
	for _, one := range res.Returnval {
		if m, ok := one.(*types.PerfEntityMetric); ok {
			series[m.Entity] = m.Value
		}
	}
	for _, t := range targets {
		if values := c.values(series[t.entity]); len(values) > 0 { // A VM that has just started has no sample yet.
			all = append(all, t.stats(values))
		}
	}
	return all, nil
}

// values returns the aggregate of each counter, or the sum of its instances if there is no aggregate.
func (c *perfCounters) values(series []types.BasePerfMetricSeries) map[string]int64 {
	sums, aggregates := map[string]int64{}, map[string]int64{}
	for _, one := range series {
		s, ok := one.(*types.PerfMetricIntSeries)
		if !ok || len(s.Value) == 0 || s.Value[0] < 0 { // -1 stands for a missing sample.
			continue
		}
		if name := c.names[s.Id.CounterId]; s.Id.Instance == "" {
			aggregates[name] = s.Value[0]
		} else {
			sums[name] += s.Value[0]
		}
	}
	maps.Copy(sums, aggregates)
	return sums
}

func (t statsTarget) stats(values map[string]int64) drivers.Stats {
	rate := func(counter string, unit float64) (f drivers.Flow) {
		if v, has := values[counter]; has {
			f.PerSecond = new(float64(v) * unit)
		}
		return f
	}
	s := drivers.Stats{
		Ref: t.ref, VM: t.vm, CPUSeconds: rate(cpuUsage, float64(t.vcpus)/10000),
		DiskReadBytes: rate(diskRead, 1024), DiskWrittenBytes: rate(diskWritten, 1024),
		NetworkReceivedBytes: rate(netReceived, 1024), NetworkSentBytes: rate(netSent, 1024),
	}
	if kib, has := values[memoryActive]; has {
		s.MemoryBytes = new(kib << 10)
	}
	return s
}
