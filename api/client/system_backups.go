package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// SystemBackups lists HCP's backups of itself.
func (o *Ops) SystemBackups(ctx context.Context) (v1.SystemBackups, error) {
	return get[v1.SystemBackups](ctx, o.c, ops+"/system/backups", nil)
}

// RequestSystemBackup asks for a backup of HCP. It is finished once SystemBackups no longer reports it as pending.
func (o *Ops) RequestSystemBackup(ctx context.Context, opts ...CallOption) (v1.SystemBackups, error) {
	return mutate[v1.SystemBackups](ctx, o.c, http.MethodPost, ops+"/system/backups", nil, opts)
}

// DeleteSystemBackup has a backup of HCP removed from the nodes and the backup target.
func (o *Ops) DeleteSystemBackup(ctx context.Context, name string, opts ...CallOption) error {
	return remove(ctx, o.c, ops+"/system/backups/"+escape(name), opts)
}
