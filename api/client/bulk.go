package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (p *Project) bulk(ctx context.Context, verb string, in any, opts []CallOption) (v1.Bulk, error) {
	out, _, err := send[v1.Bulk](ctx, p.c, http.MethodPost, p.path+"/bulk/"+verb, in, opts)
	return out, err
}

// CreateVMs makes up to 200 VMs. An error is about the call as a whole; what was refused
// of single VMs stands at the items, as with the other verbs here.
func (p *Project) CreateVMs(ctx context.Context, in v1.CreateVMs, opts ...CallOption) (v1.Bulk, error) {
	return p.bulk(ctx, "create", in, opts)
}

func (p *Project) StartVMs(ctx context.Context, in v1.PickVMs, opts ...CallOption) (v1.Bulk, error) {
	return p.bulk(ctx, "start", in, opts)
}

func (p *Project) StopVMs(ctx context.Context, in v1.StopVMs, opts ...CallOption) (v1.Bulk, error) {
	return p.bulk(ctx, "stop", in, opts)
}

func (p *Project) RebootVMs(ctx context.Context, in v1.PickVMs, opts ...CallOption) (v1.Bulk, error) {
	return p.bulk(ctx, "reboot", in, opts)
}

func (p *Project) DeleteVMs(ctx context.Context, in v1.DeleteVMs, opts ...CallOption) (v1.Bulk, error) {
	return p.bulk(ctx, "delete", in, opts)
}

// GetBulk shows what became of each VM so far.
func (p *Project) GetBulk(ctx context.Context, bulk string) (v1.Bulk, error) {
	return get[v1.Bulk](ctx, p.c, p.path+"/bulk/"+escape(bulk), nil)
}

// WaitBulkOnce waits on the server, at most timeout (0 to 60 s), and returns the bulk finished or not.
func (p *Project) WaitBulkOnce(ctx context.Context, bulk string, timeout time.Duration) (v1.Bulk, error) {
	q := url.Values{"timeout": {strconv.FormatInt(timeout.Milliseconds(), 10) + "ms"}}
	return get[v1.Bulk](ctx, p.c, p.path+"/bulk/"+escape(bulk)+"/wait", q)
}

// ExplainBulk explains the item that a bulk operation is waiting for, or the first one that failed.
func (p *Project) ExplainBulk(ctx context.Context, bulk string) (hcp.Explanation, error) {
	return get[hcp.Explanation](ctx, p.c, p.path+"/bulk/"+escape(bulk)+"/explain", nil)
}

// CancelBulk asks each job that has not ended to stop at the next point where it can.
func (p *Project) CancelBulk(ctx context.Context, bulk string, opts ...CallOption) (v1.Bulk, error) {
	return p.bulk(ctx, escape(bulk)+"/cancel", nil, opts)
}
