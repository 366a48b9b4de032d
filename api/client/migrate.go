package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// MigrateVM migrates a VM, given by ID or LRN, to another host of its cluster, or its boot disk to a storage class.
func (o *Ops) MigrateVM(ctx context.Context, vm string, in v1.MigrateVM, opts ...CallOption) (Accepted, error) {
	return o.command(ctx, "/vms/"+escape(vm)+"/migrate", in, opts)
}

// PlanMigration returns the host that MigrateVM would choose, and why the others cannot take the VM.
func (o *Ops) PlanMigration(ctx context.Context, vm string, in v1.MigrateVM) (hcp.MigrationPlan, error) {
	return mutate[hcp.MigrationPlan](ctx, o.c, http.MethodPost, ops+"/vms/"+escape(vm)+"/migrate?dry_run=true", in, nil)
}

// MigrateVolume migrates a project's volume, given by name, ID or LRN, to another storage class.
func (o *Ops) MigrateVolume(ctx context.Context, project, volume string, in v1.MigrateVolume, opts ...CallOption) (Accepted, error) {
	return o.command(ctx, "/projects/"+escape(project)+"/volumes/"+escape(volume)+"/migrate", in, opts)
}

// SetHA turns the hypervisor's high availability on or off for a VM, given by ID or LRN.
func (o *Ops) SetHA(ctx context.Context, vm string, in v1.SetHA, opts ...CallOption) (Accepted, error) {
	return o.command(ctx, "/vms/"+escape(vm)+"/ha", in, opts)
}
