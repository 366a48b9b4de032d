package admission

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// gpuScanTimeout keeps a cluster that hangs from using up the time of a create that another cluster can take.
const gpuScanTimeout = 8 * time.Second

// RequireGPUFormat refuses a request that stores anything about GPUs until all nodes support them.
func (s *Service) RequireGPUFormat(ctx context.Context) error {
	return s.requireFormat(ctx, hcp.FormatVMDevices, "GPUs cannot be used")
}

// ClusterGPUs returns the devices that the cluster reports now, with their pools and VMs. It is for operators.
func (s *Service) ClusterGPUs(ctx context.Context, a *Attempt, c hcp.Cluster) ([]hcp.GPU, error) {
	if err := s.RequireGPUFormat(ctx); err != nil {
		return nil, err
	}
	if c.Info != nil && !c.Info.Capabilities.Has(hcp.CapGPU) {
		return nil, hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "cluster %q cannot pass GPUs through: %s", c.Name,
			cmp.Or(c.Info.Capabilities[hcp.CapGPU].Reason, "its driver does not support that")).WithDetail("capability", hcp.CapGPU)
	}
	gpus, err := s.askGPUs(ctx, *a, c.ID)
	if err != nil {
		return nil, err
	}
	pooled, err := persistence.ListGPUs(ctx, s.Store, "")
	for i, g := range gpus {
		if at := slices.IndexFunc(pooled, func(p persistence.PooledGPU) bool { return p.GPUAddress == g.GPUAddress }); at >= 0 {
			gpus[i].Pool, gpus[i].VM = pooled[at].Pool, pooled[at].VM
		}
	}
	slices.SortFunc(gpus, func(a, b hcp.GPU) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Device, b.Device)) })
	return gpus, err
}

// askGPUs takes a copy of the attempt, because several clusters are asked at once.
func (s *Service) askGPUs(ctx context.Context, a Attempt, cluster hcp.ClusterID) (gpus []hcp.GPU, err error) {
	a.Key = nil
	answer, err := s.Send(ctx, &a, hcp.Command{Verb: hcp.VerbClusterGPUs, Cluster: cluster})
	if err == nil {
		err = json.Unmarshal(answer.Body, &gpus)
	}
	return gpus, err
}

// gpuScan is what the hypervisors reported about the free devices of a pool.
type gpuScan struct {
	pool     string
	usable   map[hcp.GPUAddress]bool // present, and named by no VM on the hypervisor
	answered map[hcp.ClusterID]bool
}

// scanGPUs asks each available cluster of the zones on which the pool has a free device.
func (s *Service) scanGPUs(ctx context.Context, a *Attempt, pool string, zones []hcp.Zone) (gpuScan, error) {
	scan := gpuScan{pool, map[hcp.GPUAddress]bool{}, map[hcp.ClusterID]bool{}}
	if pool == "" {
		return scan, nil
	}
	pic, err := s.Catalog.Infra.Get(ctx, true)
	if err != nil {
		return scan, err
	}
	free, err := s.freeGPUs(ctx, pool)
	if err != nil {
		return scan, err
	}
	ctx, cancel := context.WithTimeout(ctx, gpuScanTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	candidates := pic.Candidates(zones)
	for cluster, devices := range free {
		if !slices.ContainsFunc(candidates, func(c hcp.Candidate) bool { return c.Cluster == cluster && c.IsAvailable() }) {
			continue
		}
		asking.Go(func() {
			listed, err := s.askGPUs(ctx, *a, cluster)
			mu.Lock()
			defer mu.Unlock()
			scan.answered[cluster] = err == nil
			for _, at := range devices {
				scan.usable[at] = slices.ContainsFunc(listed, func(g hcp.GPU) bool { return g.GPUAddress == at && g.UsedBy == "" })
			}
		})
	}
	asking.Wait()
	return scan, nil
}

// freeGPUs returns the devices of a pool that no VM has claimed.
func (s *Service) freeGPUs(ctx context.Context, pool string) (map[hcp.ClusterID][]hcp.GPUAddress, error) {
	gpus, err := persistence.ListGPUs(ctx, s.Store, pool)
	free := map[hcp.ClusterID][]hcp.GPUAddress{}
	for _, g := range gpus {
		if g.VM == "" {
			free[g.Cluster] = append(free[g.Cluster], g.GPUAddress)
		}
	}
	return free, err
}

// withGPUs adds the devices that are free now to the candidates. A cluster whose devices are unconfirmed counts as
// unreachable.
func (s *Service) withGPUs(ctx context.Context, scan gpuScan, candidates []hcp.Candidate) ([]hcp.Candidate, error) {
	if scan.pool == "" {
		return candidates, nil
	}
	free, err := s.freeGPUs(ctx, scan.pool)
	for i := range candidates {
		c := &candidates[i]
		c.Reachable, c.FreeGPUs = c.Reachable && scan.answered[c.Cluster], map[string][]string{}
		for _, at := range free[c.Cluster] {
			if scan.usable[at] || !c.Reachable {
				c.FreeGPUs[at.Host] = append(c.FreeGPUs[at.Host], at.Device)
			}
		}
	}
	return candidates, err
}

// Candidates returns the clusters of a zone as a create with the flavor would find them now.
func (s *Service) Candidates(ctx context.Context, a *Attempt, zone hcp.Zone, flavor hcp.Flavor) ([]hcp.Candidate, error) {
	zones := []hcp.Zone{zone}
	scan, err := s.scanGPUs(ctx, a, flavor.GPUPool, zones)
	if err != nil {
		return nil, err
	}
	pic, err := s.Catalog.Infra.Get(ctx, true)
	if err != nil {
		return nil, err
	}
	return s.withGPUs(ctx, scan, pic.Candidates(zones))
}
