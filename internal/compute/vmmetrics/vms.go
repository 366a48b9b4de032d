package vmmetrics

import (
	"context"
	"slices"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// VM is what a response says about one VM. Only Reader.Fill adds samples.
type VM struct {
	v1.VMMetrics
	counters namedCounters // those of Current
	cluster  hcp.ClusterID
}

// NewVM returns the VM without samples. Its stored state overrides a sample from just before a stop or an outage.
func NewVM(k hcp.Known) *VM {
	view := k.View()
	status := v1.MetricsNotRunning
	switch {
	case !k.Reachable():
		status = v1.MetricsUnreachable
	case view.Power == hcp.PowerRunning:
		status = v1.MetricsNoData
	}
	return &VM{cluster: k.VM.Cluster, VMMetrics: v1.VMMetrics{ID: view.ID, Name: view.Name, Project: view.Project, Zone: view.Zone,
		VCPUs: view.Flavor.VCPUs, MemoryMiB: view.Flavor.MemoryMiB, Status: status}}
}

// Fill asks the owners of all clusters at once. The VMs of one that does not respond get the status unavailable.
func (r *Reader) Fill(ctx context.Context, vms []*VM, withHistory bool) {
	byCluster := map[hcp.ClusterID][]*VM{}
	for _, vm := range vms {
		if withHistory || vm.Status == v1.MetricsNoData {
			byCluster[vm.cluster] = append(byCluster[vm.cluster], vm)
		}
	}
	var wg sync.WaitGroup
	for cluster, vms := range byCluster {
		wg.Go(func() { r.fillCluster(ctx, query{Cluster: cluster, History: withHistory}, vms) })
	}
	wg.Wait()
}

func (r *Reader) fillCluster(ctx context.Context, q query, vms []*VM) {
	var got reply
	var err error
	for page := range slices.Chunk(vms, q.pageSize()) {
		q.VMs = q.VMs[:0]
		for _, vm := range page {
			q.VMs = append(q.VMs, vm.ID)
		}
		if err == nil { // An owner that timed out would do so for every page.
			got, err = r.ask(ctx, q)
		}
		readings := make(map[hcp.VMID]reading, len(got.VMs))
		for _, reading := range got.VMs {
			readings[reading.VM] = reading
		}
		for _, vm := range page {
			switch {
			case err != nil:
				vm.Status = v1.MetricsUnavailable
			case got.Disabled:
				vm.Status = v1.MetricsDisabled
			default:
				vm.take(readings[vm.ID])
			}
		}
	}
}

func (vm *VM) take(r reading) {
	vm.History = r.History
	if r.IsCurrent && vm.Status == v1.MetricsNoData {
		vm.Status, vm.Current, vm.counters = v1.MetricsCurrent, &r.Latest, r.Counters
	}
}

// statusWithin keeps an owner that hangs from delaying the system status, which reports that node anyway.
const statusWithin = time.Second

// Failures returns, in the order of clusters, why the collections of each keep failing, or nil.
func (r *Reader) Failures(ctx context.Context, clusters []hcp.ClusterID) []*Failure {
	ctx, cancel := context.WithTimeout(ctx, statusWithin)
	defer cancel()
	failures := make([]*Failure, len(clusters))
	var wg sync.WaitGroup
	for i, cluster := range clusters {
		wg.Go(func() {
			if got, err := r.ask(ctx, query{Cluster: cluster}); err == nil {
				failures[i] = got.Failure
			}
		})
	}
	wg.Wait()
	return failures
}
