package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// ListProviderOrphans lists all that this installation has created, and that the database has no record of.
func (o *Ops) ListProviderOrphans(ctx context.Context) (v1.ProviderOrphans, error) {
	return get[v1.ProviderOrphans](ctx, o.c, ops+"/system/orphans", nil)
}

// AdoptOrphans brings orphans back under HCP's management. An orphan that is refused is in the result, and is no error.
func (o *Ops) AdoptOrphans(ctx context.Context, in v1.AdoptOrphans, opts ...CallOption) (v1.AdoptedOrphans, error) {
	return mutate[v1.AdoptedOrphans](ctx, o.c, http.MethodPost, ops+"/system/orphans/adopt", in, opts)
}

// ForgetOrphans discards the lost records of orphans and of their parts, and returns them.
func (o *Ops) ForgetOrphans(ctx context.Context, in v1.ForgetOrphans, opts ...CallOption) (v1.Page[v1.ProviderOrphan], error) {
	return mutate[v1.Page[v1.ProviderOrphan]](ctx, o.c, http.MethodPost, ops+"/system/orphans/forget", in, opts)
}
