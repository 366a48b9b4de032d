package resources

import (
	"context"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func gpuPoolType() object.Type {
	return object.Type{
		Name: "gpu_pool", Noun: "GPU pool",
		Doc: "A GPU pool is a set of passthrough devices that flavors draw from. It requires an operator token.",
		Example: `resource "lotuscloud_gpu_pool" "l40s" {
  name = "l40s"
  devices = [
    { cluster = "pve-a", host = "pve1", device = "0000:3b:00.0" },
  ]
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which is unique."},
			{Name: "devices", Kind: object.ObjectSet, Same: sameCanonical("devices", gpuAddresses),
				Doc: "All devices of the pool. A device that a VM has cannot be removed.", Fields: []object.Field{
					{Name: "cluster", Use: object.Required, Doc: "The name, ID or LRN of the cluster."},
					{Name: "host", Use: object.Required, Doc: "The name of the host."},
					{Name: "device", Use: object.Required, Doc: "The hypervisor's ID of the device, as `lotuscloud_gpus` lists it."},
				}},
			lrnField(),
		},
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			pool, err := s.Ops().GetGPUPool(ctx, key.String("id"))
			return gpuPoolValues(pool), err
		},
		Plan: func(ctx context.Context, s *session.Session, p *object.Plan) error {
			noteName(s, "GPU pool", p)
			respell(p, "devices")
			warnIfDeleteFails(ctx, p, s.Ops().DeleteGPUPool, "The apply fails unless it first deletes those flavors and VMs.")
			return nil
		},
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			pool, err := s.Ops().CreateGPUPool(ctx, v1.CreateGPUPool{Name: want.String("name")})
			return string(pool.ID), func(ctx context.Context) error { return setGPUs(ctx, s, string(pool.ID), want) }, err
		},
		Update: func(ctx context.Context, s *session.Session, c object.Change) error {
			return setGPUs(ctx, s, c.Old.String("id"), c.New)
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Ops().DeleteGPUPool(ctx, have.String("id"))
		},
	}
}

func gpuPoolID(ctx context.Context, s *session.Session, ref string) (string, error) {
	pool, err := s.Ops().GetGPUPool(ctx, ref)
	return idOrRenamed(s, "GPU pool", ref, string(pool.ID), err)
}

func gpuPoolValues(pool v1.GPUPool) object.Values {
	devices := []object.Values{}
	for _, gpu := range pool.Devices {
		devices = append(devices, object.Values{"cluster": gpu.ClusterName, "host": gpu.Host, "device": gpu.Device})
	}
	return valuesOf(pool, object.Values{"devices": devices})
}

// gpuAddresses returns the devices with the IDs of their clusters.
func gpuAddresses(ctx context.Context, s *session.Session, v object.Values) (map[hcp.GPUAddress]bool, error) {
	var in struct{ Devices []hcp.GPUAddress }
	if err := v.Into(&in); err != nil {
		return nil, err
	}
	all, ids := map[hcp.GPUAddress]bool{}, map[hcp.ClusterID]hcp.ClusterID{}
	for _, gpu := range in.Devices {
		if ids[gpu.Cluster] == "" {
			id, err := clusterID(ctx, s, string(gpu.Cluster))
			if err != nil {
				return nil, err
			}
			ids[gpu.Cluster] = hcp.ClusterID(id)
		}
		gpu.Cluster = ids[gpu.Cluster]
		all[gpu] = true
	}
	return all, nil
}

// setGPUs adds before it removes, so that a mistyped device takes no other out of the pool.
func setGPUs(ctx context.Context, s *session.Session, id string, want object.Values) error {
	missing, err := gpuAddresses(ctx, s, want)
	if err != nil {
		return err
	}
	pool, err := s.Ops().GetGPUPool(ctx, id)
	if err != nil {
		return err
	}
	surplus := map[hcp.GPUAddress]bool{}
	for _, gpu := range pool.Devices {
		if !missing[gpu.GPUAddress] {
			surplus[gpu.GPUAddress] = true
		}
		delete(missing, gpu.GPUAddress)
	}
	if err := changeGPUs(ctx, id, missing, s.Ops().AddGPUs); err != nil {
		return err
	}
	return changeGPUs(ctx, id, surplus, s.Ops().RemoveGPUs)
}

// changeGPUs sends one request for each host.
func changeGPUs(ctx context.Context, id string, gpus map[hcp.GPUAddress]bool,
	send func(context.Context, string, v1.GPUDevices, ...client.CallOption) (v1.GPUPool, error)) error {
	byHost := map[hcp.GPUAddress][]string{}
	for gpu := range gpus {
		host := hcp.GPUAddress{Cluster: gpu.Cluster, Host: gpu.Host}
		byHost[host] = append(byHost[host], gpu.Device)
	}
	for host, devices := range byHost {
		if _, err := send(ctx, id, v1.GPUDevices{Cluster: string(host.Cluster), Host: host.Host, Devices: devices}); err != nil {
			return err
		}
	}
	return nil
}

func gpuPoolListing() listing {
	return listing{name: "gpu_pool", noun: "GPU pool", fields: gpuPoolType().Fields, get: gpuPoolType().Read,
		list: func(ctx context.Context, s *session.Session) ([]object.Values, error) {
			page, err := s.Ops().ListGPUPools(ctx)
			return pageValues(page, gpuPoolValues), err
		},
	}
}

func gpusQuery() object.Query {
	return object.Query{Name: "gpus", Noun: "GPUs",
		Doc: "Lists the passthrough devices on the reachable hosts of a cluster. It requires an operator token, and fails " +
			"if the cluster is unreachable.",
		Fields: []object.Field{
			{Name: "cluster", Use: object.Required, Doc: "The name, ID or LRN of the cluster."},
			{Name: "gpus", Kind: object.Objects, Use: object.Computed, Doc: "The devices.", Fields: object.Outputs(
				object.Field{Name: "host", Doc: "The name of the host."},
				object.Field{Name: "device", Doc: "The hypervisor's ID of the device."},
				object.Field{Name: "model", Doc: "The model."},
				object.Field{Name: "pool", Doc: "The name of the device's GPU pool."})},
		},
		Read: func(ctx context.Context, s *session.Session, config object.Values) (object.Values, error) {
			page, err := s.Ops().ListGPUs(ctx, config.String("cluster"))
			return object.Values{"gpus": page.Items}, err
		},
	}
}
