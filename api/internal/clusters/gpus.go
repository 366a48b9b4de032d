package clusters

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

const gpuPoolType = "gpu-pool"

func gpuRoutes() []rest.Route {
	const all, one = "/gpu-pools", "/gpu-pools/{gpu_pool}"
	add := rest.OpsRoute("ops.gpu_pools.add", "POST", one+"/add", auth.ClusterUpdate, "gpu-pool add", "Add devices to a GPU pool",
		v1.GPUDevices{}, v1.GPUPool{}, addGPUs)
	remove := rest.OpsRoute("ops.gpu_pools.remove", "POST", one+"/remove", auth.ClusterUpdate, "gpu-pool remove",
		"Remove unused devices from a GPU pool",
		v1.GPUDevices{}, v1.GPUPool{}, removeGPUs)
	add.Status, remove.Status = http.StatusOK, http.StatusOK
	return []rest.Route{
		rest.OpsRoute("ops.clusters.gpus", "GET", "/clusters/{cluster}/gpus", auth.ClusterRead, "cluster gpus",
			"List the passthrough GPUs of a cluster",
			nil, v1.Page[v1.GPU]{}, listClusterGPUs),
		rest.OpsRoute("ops.gpu_pools.list", "GET", all, auth.ClusterRead, "gpu-pool list", "List GPU pools", nil,
			v1.Page[v1.GPUPool]{}, listGPUPools),
		rest.OpsRoute("ops.gpu_pools.create", "POST", all, auth.ClusterUpdate, "gpu-pool create", "Create an empty GPU pool",
			v1.CreateGPUPool{}, v1.GPUPool{}, createGPUPool),
		rest.OpsRoute("ops.gpu_pools.get", "GET", one, auth.ClusterRead, "gpu-pool get", "Show a GPU pool and which VM has each device",
			nil, v1.GPUPool{}, getGPUPool),
		add, remove,
		rest.OpsRoute("ops.gpu_pools.delete", "DELETE", one, auth.ClusterUpdate, "gpu-pool delete", "Delete a GPU pool that no flavor or VM uses",
			nil, nil, deleteGPUPool),
	}
}

func gpuViews(s *rest.Server, ctx context.Context, gpus []hcp.GPU) ([]v1.GPU, error) {
	pic, err := s.Catalog.Infra.Get(ctx, false)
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

func gpuPoolView(s *rest.Server, ctx context.Context, p hcp.GPUPool, devices []persistence.PooledGPU) (v1.GPUPool, error) {
	var gpus []hcp.GPU
	for _, d := range devices {
		if d.Pool == p.Name {
			gpus = append(gpus, d.GPU)
		}
	}
	slices.SortFunc(gpus, func(a, b hcp.GPU) int { return strings.Compare(a.Key(), b.Key()) })
	views, err := gpuViews(s, ctx, gpus)
	return v1.GPUPool{ID: p.ID, LRN: hcp.LRNOf(gpuPoolType, string(p.ID)), Name: p.Name, Devices: views, CreatedAt: p.CreatedAt}, err
}

// clusterGPUs asks the hypervisor.
func clusterGPUs(s *rest.Server, c *rest.Call, cl hcp.Cluster) ([]hcp.GPU, error) {
	c.SuspendRead() // An unreachable node or hypervisor must not hold up other reads.
	return s.Admission.ClusterGPUs(c.Ctx, c.Attempt(), cl)
}

func listClusterGPUs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	gpus, err := clusterGPUs(s, c, cl)
	if err != nil {
		return rest.Answer{}, err
	}
	views, err := gpuViews(s, c.Ctx, gpus)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(v1.Page[v1.GPU]{Items: views})
}

func listGPUPools(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	s.Catalog.GPUPools.Forget() // Pools are seldom read, so no change invalidates their cache.
	rows, err := s.Catalog.GPUPools.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	devices, err := persistence.ListGPUs(c.Ctx, s.Store, "")
	if err != nil {
		return rest.Answer{}, err
	}
	views := make([]v1.GPUPool, len(rows))
	for i, r := range rows {
		if views[i], err = gpuPoolView(s, c.Ctx, r.Value, devices); err != nil {
			return rest.Answer{}, err
		}
	}
	return rest.OK(v1.Page[v1.GPUPool]{Items: views})
}

// theGPUPool reads the pool of the path, and then its devices.
func theGPUPool(s *rest.Server, c *rest.Call) (rest.Row[hcp.GPUPool], []persistence.PooledGPU, error) {
	pool, err := rest.FindFresh(c, s.Catalog.GPUPools, "gpu_pool", gpuPoolType)
	if err != nil {
		return pool, nil, err
	}
	devices, err := persistence.ListGPUs(c.Ctx, s.Store, pool.Name)
	return pool, devices, err
}

func getGPUPool(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	pool, devices, err := theGPUPool(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	view, err := gpuPoolView(s, c.Ctx, pool.Value, devices)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(view)
}

func createGPUPool(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateGPUPool
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	if err := s.Admission.RequireGPUFormat(c.Ctx); err != nil {
		return rest.Answer{}, err
	}
	pool := hcp.GPUPool{ID: rest.NewID[hcp.GPUPoolID](s, hcp.KindGPUPool), Name: name, CreatedAt: c.Now()}
	return writeGPUPool(s, c, rest.Row[hcp.GPUPool]{Value: pool}, nil,
		rest.Change{Event: hcp.EventResourceCreated, Status: http.StatusCreated})
}

// writeGPUPool commits ch together with the pool. devices are those that the pool has afterwards.
func writeGPUPool(s *rest.Server, c *rest.Call, pool rest.Row[hcp.GPUPool], devices []persistence.PooledGPU,
	ch rest.Change) (rest.Answer, error) {
	view, err := gpuPoolView(s, c.Ctx, pool.Value, devices)
	if err != nil {
		return rest.Answer{}, err
	}
	rec, err := rest.Record(persistence.RecordGPUPool, string(view.ID), view.Name, "", pool.Version, pool.Value)
	if err != nil {
		return rest.Answer{}, err
	}
	c.SharesRecord = true
	ch.Records, ch.Subject, ch.Body = append(ch.Records, rec), view.LRN, view
	return s.Commit(c, ch)
}

// namedGPUs decodes a v1.GPUDevices.
func namedGPUs(c *rest.Call) (cl hcp.Cluster, named []hcp.GPUAddress, err error) {
	var in v1.GPUDevices
	if err = c.Decode(&in); err == nil {
		cl, err = c.ClusterNamed(in.Cluster)
	}
	for _, device := range slices.Compact(slices.Sorted(slices.Values(in.Devices))) {
		named = append(named, hcp.GPUAddress{Cluster: cl.ID, Host: in.Host, Device: device})
	}
	return cl, named, err
}

func addGPUs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, named, err := namedGPUs(c)
	if err != nil {
		return rest.Answer{}, err
	}
	pool, devices, err := theGPUPool(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	listed, err := clusterGPUs(s, c, cl)
	if err != nil {
		return rest.Answer{}, err
	}
	added, err := pool.Value.Admit(named, listed)
	if err != nil {
		return rest.Answer{}, err
	}
	ch := rest.Change{Event: hcp.EventResourceUpdated, Status: http.StatusOK}
	for _, gpu := range added {
		rec, err := rest.Record(persistence.RecordGPU, gpu.Key(), "", pool.Name, 0, gpu)
		if err != nil {
			return rest.Answer{}, err
		}
		ch.Records, devices = append(ch.Records, rec), append(devices, persistence.PooledGPU{GPU: gpu})
	}
	return writeGPUPool(s, c, pool, devices, ch)
}

// removeGPUs does not ask the hypervisor, so it also removes a device that no longer exists.
func removeGPUs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	_, named, err := namedGPUs(c)
	if err != nil {
		return rest.Answer{}, err
	}
	pool, devices, err := theGPUPool(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	ch := rest.Change{Event: hcp.EventResourceUpdated, Status: http.StatusOK}
	for _, at := range named {
		i := slices.IndexFunc(devices, func(d persistence.PooledGPU) bool { return d.GPUAddress == at })
		if i < 0 {
			return rest.Answer{}, hcp.Errorf(hcp.CodeNotFound, "unknown_gpu", "the pool has no device %q on host %q", at.Device, at.Host).
				WithHint("see hcpctl gpu-pool devices")
		}
		if err := dropGPUs(&ch, devices[i]); err != nil {
			return rest.Answer{}, err
		}
		devices = slices.Delete(devices, i, i+1)
	}
	return writeGPUPool(s, c, pool, devices, ch)
}

func deleteGPUPool(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	pool, devices, err := theGPUPool(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	ch := rest.Change{Event: hcp.EventResourceDeleted, Subject: hcp.LRNOf(gpuPoolType, pool.ID), Status: http.StatusNoContent,
		Records: []persistence.RecordChange{rest.DropRecord(persistence.RecordGPUPool, pool.ID, pool.Name, pool.Version)}}
	if err := dropGPUs(&ch, devices...); err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, ch)
}

// dropGPUs takes free devices out of their pool. The commit is refused if a VM claims one of them first.
func dropGPUs(ch *rest.Change, devices ...persistence.PooledGPU) error {
	for _, d := range devices {
		if err := d.CheckFree(); err != nil {
			return err
		}
		ch.Records = append(ch.Records, persistence.RecordChange{Record: d.Record, Delete: true})
	}
	return nil
}

// ResolveFlavorGPUs copies the GPUs of a request into a new flavor.
func ResolveFlavorGPUs(s *rest.Server, c *rest.Call, in v1.CreateFlavor, f *hcp.Flavor) error {
	switch {
	case in.GPUs == 0 && in.GPUPool == "":
		return nil
	case in.GPUs == 0:
		return rest.BadField("/gpus", "required", "a flavor with a GPU pool needs at least one GPU")
	case in.GPUPool == "":
		return rest.BadField("/gpu_pool", "required", "a flavor with GPUs needs a GPU pool")
	}
	s.Catalog.GPUPools.Forget()
	pool, err := rest.FindIn(c, s.Catalog.GPUPools, in.GPUPool, gpuPoolType, "/gpu_pool") // Pools exist only once their format is enabled.
	f.GPUs, f.GPUPool, f.GPUPoolID = in.GPUs, pool.Name, pool.ID
	return err
}
