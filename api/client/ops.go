package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const ops = "/v1/ops"

// --- clusters ---

func (o *Ops) ListClusters(ctx context.Context) (v1.Page[hcp.ClusterView], error) {
	return get[v1.Page[hcp.ClusterView]](ctx, o.c, ops+"/clusters", nil)
}

func (o *Ops) GetCluster(ctx context.Context, cluster string) (hcp.ClusterView, error) {
	return get[hcp.ClusterView](ctx, o.c, ops+"/clusters/"+escape(cluster), nil)
}

func (o *Ops) RegisterCluster(ctx context.Context, in v1.RegisterCluster, opts ...CallOption) (hcp.ClusterView, error) {
	return mutate[hcp.ClusterView](ctx, o.c, http.MethodPost, ops+"/clusters", in, opts)
}

func (o *Ops) UpdateCluster(ctx context.Context, cluster string, in v1.UpdateCluster, opts ...CallOption) (hcp.ClusterView, error) {
	return mutate[hcp.ClusterView](ctx, o.c, http.MethodPatch, ops+"/clusters/"+escape(cluster), in, opts)
}

func (o *Ops) DeleteCluster(ctx context.Context, cluster string, opts ...CallOption) error {
	return remove(ctx, o.c, ops+"/clusters/"+escape(cluster), opts)
}

// ProbeCluster looks at the cluster now.
func (o *Ops) ProbeCluster(ctx context.Context, cluster string, opts ...CallOption) (hcp.ClusterView, error) {
	return mutate[hcp.ClusterView](ctx, o.c, http.MethodPost, ops+"/clusters/"+escape(cluster)+"/probe", nil, opts)
}

func (o *Ops) SetMaintenance(ctx context.Context, cluster string, enabled bool, opts ...CallOption) (hcp.ClusterView, error) {
	return mutate[hcp.ClusterView](ctx, o.c, http.MethodPost, ops+"/clusters/"+escape(cluster)+"/maintenance", v1.SetMaintenance{Enabled: enabled}, opts)
}

func (o *Ops) SetCredentials(ctx context.Context, cluster string, in v1.SetCredentials, opts ...CallOption) (hcp.ClusterView, error) {
	return mutate[hcp.ClusterView](ctx, o.c, http.MethodPost, ops+"/clusters/"+escape(cluster)+"/credentials", in, opts)
}

func (o *Ops) ListOrphans(ctx context.Context, cluster string) (hcp.OrphanList, error) {
	return get[hcp.OrphanList](ctx, o.c, ops+"/clusters/"+escape(cluster)+"/orphans", nil)
}

// --- zones ---

func (o *Ops) ListZones(ctx context.Context) (v1.Page[v1.OpsZone], error) {
	return get[v1.Page[v1.OpsZone]](ctx, o.c, ops+"/zones", nil)
}

func (o *Ops) GetZone(ctx context.Context, zone string) (v1.OpsZone, error) {
	return get[v1.OpsZone](ctx, o.c, ops+"/zones/"+escape(zone), nil)
}

func (o *Ops) CreateZone(ctx context.Context, in v1.PutZone, opts ...CallOption) (v1.OpsZone, error) {
	return mutate[v1.OpsZone](ctx, o.c, http.MethodPost, ops+"/zones", in, opts)
}

// PutZone replaces name, region and members of a zone.
func (o *Ops) PutZone(ctx context.Context, zone string, in v1.PutZone, opts ...CallOption) (v1.OpsZone, error) {
	return mutate[v1.OpsZone](ctx, o.c, http.MethodPut, ops+"/zones/"+escape(zone), in, opts)
}

func (o *Ops) DeleteZone(ctx context.Context, zone string, opts ...CallOption) error {
	return remove(ctx, o.c, ops+"/zones/"+escape(zone), opts)
}

// --- flavors ---

func (o *Ops) ListFlavors(ctx context.Context) (v1.Page[v1.Flavor], error) {
	return get[v1.Page[v1.Flavor]](ctx, o.c, ops+"/flavors", nil)
}

func (o *Ops) GetFlavor(ctx context.Context, flavor string) (v1.Flavor, error) {
	return get[v1.Flavor](ctx, o.c, ops+"/flavors/"+escape(flavor), nil)
}

func (o *Ops) CreateFlavor(ctx context.Context, in v1.CreateFlavor, opts ...CallOption) (v1.Flavor, error) {
	return mutate[v1.Flavor](ctx, o.c, http.MethodPost, ops+"/flavors", in, opts)
}

func (o *Ops) UpdateFlavor(ctx context.Context, flavor string, in v1.UpdateFlavor, opts ...CallOption) (v1.Flavor, error) {
	return mutate[v1.Flavor](ctx, o.c, http.MethodPatch, ops+"/flavors/"+escape(flavor), in, opts)
}

func (o *Ops) DeleteFlavor(ctx context.Context, flavor string, opts ...CallOption) error {
	return remove(ctx, o.c, ops+"/flavors/"+escape(flavor), opts)
}

// --- VMs, jobs, audit, system ---

func (o *Ops) ListVMs(ctx context.Context, l ListVMs) (v1.Page[v1.OpsVM], error) {
	return get[v1.Page[v1.OpsVM]](ctx, o.c, ops+"/vms", l.query())
}

func (o *Ops) AllVMs(ctx context.Context, l ListVMs) iter.Seq2[v1.OpsVM, error] {
	return All(func(token string) (v1.Page[v1.OpsVM], error) {
		l.PageToken = token
		return o.ListVMs(ctx, l)
	})
}

// GetVM takes a VM id or LRN: names are a project's.
func (o *Ops) GetVM(ctx context.Context, vm string) (v1.OpsVM, error) {
	return get[v1.OpsVM](ctx, o.c, ops+"/vms/"+escape(vm), nil)
}

// ExplainVM also shows the provider's words.
func (o *Ops) ExplainVM(ctx context.Context, vm string) (hcp.Explanation, error) {
	return get[hcp.Explanation](ctx, o.c, ops+"/vms/"+escape(vm)+"/explain", nil)
}

// AllJobs walks every page.
func (o *Ops) AllJobs(ctx context.Context, l ListJobs) iter.Seq2[v1.OpsJob, error] {
	return All(func(token string) (v1.Page[v1.OpsJob], error) {
		l.PageToken = token
		return o.ListJobs(ctx, l)
	})
}

func (o *Ops) ListJobs(ctx context.Context, l ListJobs) (v1.Page[v1.OpsJob], error) {
	return get[v1.Page[v1.OpsJob]](ctx, o.c, ops+"/jobs", l.query())
}

func (o *Ops) GetJob(ctx context.Context, job string) (v1.OpsJob, error) {
	return get[v1.OpsJob](ctx, o.c, ops+"/jobs/"+escape(job), nil)
}

func (o *Ops) ListAudit(ctx context.Context, l ListAudit) (v1.Page[hcp.AuditRecord], error) {
	return get[v1.Page[hcp.AuditRecord]](ctx, o.c, ops+"/audit", l.query())
}

// Status is the control plane at a glance, and what is wrong with it.
func (o *Ops) Status(ctx context.Context) (v1.SystemStatus, error) {
	return get[v1.SystemStatus](ctx, o.c, ops+"/system", nil)
}

// StoreSize tells how large the store is, table by table.
func (o *Ops) StoreSize(ctx context.Context) (v1.StoreSize, error) {
	return get[v1.StoreSize](ctx, o.c, ops+"/system/store", nil)
}

// ListNodes lists the nodes of the control plane, gone ones too, by name.
func (o *Ops) ListNodes(ctx context.Context, size int, token string) (v1.Page[v1.Node], error) {
	q := url.Values{}
	page(q, size, token)
	return get[v1.Page[v1.Node]](ctx, o.c, ops+"/system/nodes", q)
}

// ListUnhealthy returns a page of the resources of all projects whose health is not ok, the worst first. The filter can
// test health, health_reason, kind, project and name, and may be empty.
func (o *Ops) ListUnhealthy(ctx context.Context, filter string, size int, token string) (v1.Page[v1.UnhealthyResource], error) {
	q := url.Values{}
	if filter != "" {
		q.Set("filter", filter)
	}
	page(q, size, token)
	return get[v1.Page[v1.UnhealthyResource]](ctx, o.c, ops+"/system/unhealthy", q)
}

func mutate[T any](ctx context.Context, c *Client, method, path string, body any, opts []CallOption) (T, error) {
	out, _, err := send[T](ctx, c, method, path, body, opts)
	return out, err
}

func remove(ctx context.Context, c *Client, path string, opts []CallOption) error {
	_, _, err := send[struct{}](ctx, c, http.MethodDelete, path, nil, opts)
	return err
}
