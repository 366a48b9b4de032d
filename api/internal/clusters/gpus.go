package api

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const gpuPoolType = "gpu-pool"

func gpuRoutes() []Route {
	const all, one = "/gpu-pools", "/gpu-pools/{gpu_pool}"
	add := opsRoute("ops.gpu_pools.add", "POST", one+"/add", auth.ClusterUpdate, "gpu-pool add", "Add devices to a GPU pool",
		v1.GPUDevices{}, v1.GPUPool{}, (*Server).addGPUs)
	remove := opsRoute("ops.gpu_pools.remove", "POST", one+"/remove", auth.ClusterUpdate, "gpu-pool remove", "Remove unused devices from a GPU pool",
		v1.GPUDevices{}, v1.GPUPool{}, (*Server).removeGPUs)
	add.Status, remove.Status = http.StatusOK, http.StatusOK
	return []Route{
		opsRoute("ops.clusters.gpus", "GET", "/clusters/{cluster}/gpus", auth.ClusterRead, "cluster gpus", "List the passthrough GPUs of a cluster",
			nil, v1.Page[v1.GPU]{}, (*Server).listClusterGPUs),
		opsRoute("ops.gpu_pools.list", "GET", all, auth.ClusterRead, "gpu-pool list", "List GPU pools", nil, v1.Page[v1.GPUPool]{}, (*Server).listGPUPools),
		opsRoute("ops.gpu_pools.create", "POST", all, auth.ClusterUpdate, "gpu-pool create", "Create an empty GPU pool",
			v1.CreateGPUPool{}, v1.GPUPool{}, (*Server).createGPUPool),
		opsRoute("ops.gpu_pools.get", "GET", one, auth.ClusterRead, "gpu-pool get", "Show a GPU pool and which VM has each device",
			nil, v1.GPUPool{}, (*Server).getGPUPool),
		add, remove,
		opsRoute("ops.gpu_pools.delete", "DELETE", one, auth.ClusterUpdate, "gpu-pool delete", "Delete a GPU pool that no flavor or VM uses",
			nil, nil, (*Server).deleteGPUPool),
	}
}

func (s *Server) gpuViews(ctx context.Context, gpus []hcp.GPU) ([]v1.GPU, error) {
	pic, err := s.infra.Get(ctx, false)
	if err != nil {
		return nil, err
	}
	views := make([]v1.GPU, len(gpus))
	for i, g := range gpus {
		if views[i] = (v1.GPU{GPU: g, ClusterName: pic.Clusters[g.Cluster].Name}); g.VM == "" {
			continue
		}
		k, err := s.Store.GetVM(ctx, "", string(g.VM))
		if err != nil {
			return nil, err
		}
		views[i].VMName, views[i].Project = k.VM.Name, k.VM.Project
	}
	return views, nil
}

func (s *Server) gpuPoolView(ctx context.Context, p hcp.GPUPool, devices []persistence.PooledGPU) (v1.GPUPool, error) {
	var gpus []hcp.GPU
	for _, d := range devices {
		if d.Pool == p.Name {
			gpus = append(gpus, d.GPU)
		}
	}
	slices.SortFunc(gpus, func(a, b hcp.GPU) int { return strings.Compare(a.Key(), b.Key()) })
	views, err := s.gpuViews(ctx, gpus)
	return v1.GPUPool{ID: p.ID, LRN: hcp.LRNOf(gpuPoolType, string(p.ID)), Name: p.Name, Devices: views, CreatedAt: p.CreatedAt}, err
}

// clusterGPUs asks the hypervisor.
func (s *Server) clusterGPUs(c *call, cl hcp.Cluster) ([]hcp.GPU, error) {
	c.suspendRead() // An unreachable node or hypervisor must not hold up other reads.
	return s.Admission.ClusterGPUs(c.ctx, c.attempt(), cl)
}

func (s *Server) listClusterGPUs(c *call) (answer, error) {
	cl, err := c.theCluster()
	if err != nil {
		return answer{}, err
	}
	gpus, err := s.clusterGPUs(c, cl)
	if err != nil {
		return answer{}, err
	}
	views, err := s.gpuViews(c.ctx, gpus)
	if err != nil {
		return answer{}, err
	}
	return ok(v1.Page[v1.GPU]{Items: views})
}

func (s *Server) listGPUPools(c *call) (answer, error) {
	s.catalog.GPUPools.Forget() // Pools are seldom read, so no change invalidates their cache.
	rows, err := s.catalog.GPUPools.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	devices, err := persistence.ListGPUs(c.ctx, s.Store, "")
	if err != nil {
		return answer{}, err
	}
	views := make([]v1.GPUPool, len(rows))
	for i, r := range rows {
		if views[i], err = s.gpuPoolView(c.ctx, r.Value, devices); err != nil {
			return answer{}, err
		}
	}
	return ok(v1.Page[v1.GPUPool]{Items: views})
}

// theGPUPool reads the pool of the path, and then its devices.
func (s *Server) theGPUPool(c *call) (row[hcp.GPUPool], []persistence.PooledGPU, error) {
	pool, err := theFresh(c, s.catalog.GPUPools, "gpu_pool", gpuPoolType)
	if err != nil {
		return pool, nil, err
	}
	devices, err := persistence.ListGPUs(c.ctx, s.Store, pool.Name)
	return pool, devices, err
}

func (s *Server) getGPUPool(c *call) (answer, error) {
	pool, devices, err := s.theGPUPool(c)
	if err != nil {
		return answer{}, err
	}
	view, err := s.gpuPoolView(c.ctx, pool.Value, devices)
	if err != nil {
		return answer{}, err
	}
	return ok(view)
}

func (s *Server) createGPUPool(c *call) (answer, error) {
	var in v1.CreateGPUPool
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	if err := s.Admission.RequireGPUFormat(c.ctx); err != nil {
		return answer{}, err
	}
	pool := hcp.GPUPool{ID: id[hcp.GPUPoolID](s, hcp.KindGPUPool), Name: name, CreatedAt: c.now()}
	return s.writeGPUPool(c, row[hcp.GPUPool]{Value: pool}, nil, change{event: hcp.EventResourceCreated, status: http.StatusCreated})
}

// writeGPUPool commits ch together with the pool. devices are those that the pool has afterwards.
func (s *Server) writeGPUPool(c *call, pool row[hcp.GPUPool], devices []persistence.PooledGPU, ch change) (answer, error) {
	view, err := s.gpuPoolView(c.ctx, pool.Value, devices)
	if err != nil {
		return answer{}, err
	}
	rec, err := record(persistence.RecordGPUPool, string(view.ID), view.Name, "", pool.Version, pool.Value)
	if err != nil {
		return answer{}, err
	}
	ch.records, ch.subject, ch.body = append(ch.records, rec), view.LRN, view
	return s.commit(c, ch)
}

// namedGPUs decodes a v1.GPUDevices.
func (c *call) namedGPUs() (cl hcp.Cluster, named []hcp.GPUAddress, err error) {
	var in v1.GPUDevices
	if err = c.decode(&in); err == nil {
		cl, err = c.clusterNamed(in.Cluster)
	}
	for _, device := range slices.Compact(slices.Sorted(slices.Values(in.Devices))) {
		named = append(named, hcp.GPUAddress{Cluster: cl.ID, Host: in.Host, Device: device})
	}
	return cl, named, err
}

func (s *Server) addGPUs(c *call) (answer, error) {
	cl, named, err := c.namedGPUs()
	if err != nil {
		return answer{}, err
	}
	pool, devices, err := s.theGPUPool(c)
	if err != nil {
		return answer{}, err
	}
	listed, err := s.clusterGPUs(c, cl)
	if err != nil {
		return answer{}, err
	}
	added, err := pool.Value.Admit(named, listed)
	if err != nil {
		return answer{}, err
	}
	ch := change{event: hcp.EventResourceUpdated, status: http.StatusOK}
	for _, gpu := range added {
		rec, err := record(persistence.RecordGPU, gpu.Key(), "", pool.Name, 0, gpu)
		if err != nil {
			return answer{}, err
		}
		ch.records, devices = append(ch.records, rec), append(devices, persistence.PooledGPU{GPU: gpu})
	}
	return s.writeGPUPool(c, pool, devices, ch)
}

// removeGPUs does not ask the hypervisor, so it also removes a device that no longer exists.
func (s *Server) removeGPUs(c *call) (answer, error) {
	_, named, err := c.namedGPUs()
	if err != nil {
		return answer{}, err
	}
	pool, devices, err := s.theGPUPool(c)
	if err != nil {
		return answer{}, err
	}
	ch := change{event: hcp.EventResourceUpdated, status: http.StatusOK}
	for _, at := range named {
		i := slices.IndexFunc(devices, func(d persistence.PooledGPU) bool { return d.GPUAddress == at })
		if i < 0 {
			return answer{}, hcp.Errorf(hcp.CodeNotFound, "unknown_gpu", "the pool has no device %q on host %q", at.Device, at.Host).
				WithHint("see hcpctl gpu-pool devices")
		}
		if err := ch.dropGPUs(devices[i]); err != nil {
			return answer{}, err
		}
		devices = slices.Delete(devices, i, i+1)
	}
	return s.writeGPUPool(c, pool, devices, ch)
}

func (s *Server) deleteGPUPool(c *call) (answer, error) {
	pool, devices, err := s.theGPUPool(c)
	if err != nil {
		return answer{}, err
	}
	ch := change{event: hcp.EventResourceDeleted, subject: hcp.LRNOf(gpuPoolType, pool.ID), status: http.StatusNoContent,
		records: []persistence.RecordChange{dropRecord(persistence.RecordGPUPool, pool.ID, pool.Name, pool.Version)}}
	if err := ch.dropGPUs(devices...); err != nil {
		return answer{}, err
	}
	return s.commit(c, ch)
}

// dropGPUs takes free devices out of their pool. The commit is refused if a VM claims one of them first.
func (ch *change) dropGPUs(devices ...persistence.PooledGPU) error {
	for _, d := range devices {
		if err := d.CheckFree(); err != nil {
			return err
		}
		ch.records = append(ch.records, persistence.RecordChange{Record: d.Record, Delete: true})
	}
	return nil
}

// resolveFlavorGPUs copies the GPUs of a request into a new flavor.
func (s *Server) resolveFlavorGPUs(c *call, in v1.CreateFlavor, f *hcp.Flavor) error {
	switch {
	case in.GPUs == 0 && in.GPUPool == "":
		return nil
	case in.GPUs == 0:
		return badField("/gpus", "required", "a flavor with a GPU pool needs at least one GPU")
	case in.GPUPool == "":
		return badField("/gpu_pool", "required", "a flavor with GPUs needs a GPU pool")
	}
	s.catalog.GPUPools.Forget()
	pool, err := findIn(c, s.catalog.GPUPools, in.GPUPool, gpuPoolType, "/gpu_pool") // Pools exist only once their format is enabled.
	f.GPUs, f.GPUPool, f.GPUPoolID = in.GPUs, pool.Name, pool.ID
	return err
}
