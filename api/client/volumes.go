package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// ListVolumes lists a page of the project's data volumes, also those of deleted VMs.
func (p *Project) ListVolumes(ctx context.Context, pageSize int, pageToken string) (v1.Page[hcp.VolumeView], error) {
	q := url.Values{}
	page(q, pageSize, pageToken)
	return get[v1.Page[hcp.VolumeView]](ctx, p.c, p.path+"/volumes", q)
}

// AllVolumes walks every page.
func (p *Project) AllVolumes(ctx context.Context, pageSize int) iter.Seq2[hcp.VolumeView, error] {
	return All(func(token string) (v1.Page[hcp.VolumeView], error) { return p.ListVolumes(ctx, pageSize, token) })
}

// VolumesVM lists the data volumes of one VM: all of them.
func (p *Project) VolumesVM(ctx context.Context, vm string) ([]hcp.VolumeView, error) {
	page, err := get[v1.Page[hcp.VolumeView]](ctx, p.c, p.path+"/vms/"+escape(vm)+"/volumes", nil)
	return page.Items, err
}

// CreateVolume makes an empty data volume and attaches it.
func (p *Project) CreateVolume(ctx context.Context, vm string, in v1.CreateVolume, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodPost, "/vms/"+escape(vm)+"/volumes", in, opts)
}

// AttachVolume puts a volume on the machine.
func (p *Project) AttachVolume(ctx context.Context, vm, volume string, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodPost, volumePath(vm, volume)+"/attach", nil, opts)
}

// DetachVolume takes it off and keeps it.
func (p *Project) DetachVolume(ctx context.Context, vm, volume string, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodPost, volumePath(vm, volume)+"/detach", nil, opts)
}

// GrowVolume makes an attached volume larger.
func (p *Project) GrowVolume(ctx context.Context, vm, volume string, in v1.GrowVolume, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodPost, volumePath(vm, volume)+"/grow", in, opts)
}

// DeleteVolume destroys a volume with its data.
func (p *Project) DeleteVolume(ctx context.Context, vm, volume string, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodDelete, volumePath(vm, volume), nil, opts)
}

func volumePath(vm, volume string) string { return "/vms/" + escape(vm) + "/volumes/" + escape(volume) }

// DeleteVMOptions say how a VM goes.
type DeleteVMOptions struct {
	Now     bool // past the recycle bin, or out of it
	Volumes bool // its data volumes, too
}

// DeleteVMWith deletes a VM that way.
func (p *Project) DeleteVMWith(ctx context.Context, vm string, way DeleteVMOptions, opts ...CallOption) (Accepted, error) {
	q := url.Values{}
	if way.Now {
		q.Set("now", "true")
	}
	if way.Volumes {
		q.Set("volumes", "delete")
	}
	path := "/vms/" + escape(vm)
	if len(q) > 0 {
		path += "?" + q.Encode()
	}
	return p.command(ctx, http.MethodDelete, path, nil, opts)
}

// RestoreVM takes a VM out of the recycle bin.
func (p *Project) RestoreVM(ctx context.Context, vm string, in v1.RestoreVM, opts ...CallOption) (hcp.VMView, error) {
	return mutate[hcp.VMView](ctx, p.c, http.MethodPost, p.path+"/vms/"+escape(vm)+"/restore", in, opts)
}

// UpdateProject changes how long the project's recycle bin keeps VMs.
func (o *Ops) UpdateProject(ctx context.Context, project string, in v1.UpdateProject, opts ...CallOption) (v1.Project, error) {
	return mutate[v1.Project](ctx, o.c, http.MethodPatch, ops+"/projects/"+escape(project), in, opts)
}
