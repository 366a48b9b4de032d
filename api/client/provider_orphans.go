package client

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// ListProviderOrphans lists the network and DNS objects and the storage keys that the database has no record of.
func (o *Ops) ListProviderOrphans(ctx context.Context) (v1.ProviderOrphans, error) {
	return get[v1.ProviderOrphans](ctx, o.c, ops+"/system/orphans", nil)
}
