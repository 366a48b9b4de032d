package manifest

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// volumeState is what the documents of independent volumes and attachments are compared with.
type volumeState struct {
	err   error // why the caller cannot list them
	all   []hcp.VolumeView
	zones namedref.Candidates
	keys  namedref.Candidates
	vms   map[string]hcp.VMView // by the reference of an attachment; a VM that does not exist has no ID
}

func (s *volumeState) named(name string) (v hcp.VolumeView, exists bool) {
	i := slices.IndexFunc(s.all, func(v hcp.VolumeView) bool { return v.Name == name })
	if i < 0 {
		return v, false
	}
	return s.all[i], true
}

// listIndependentVolumes returns them oldest first.
func listIndependentVolumes(ctx context.Context, p *client.Project) (all []hcp.VolumeView, _ error) {
	for v, err := range p.AllVolumes(ctx, 1000) {
		if err != nil {
			return nil, err
		}
		if v.Independent {
			all = append(all, v)
		}
	}
	slices.Reverse(all)
	return all, nil
}

func labelsOf(v hcp.VolumeView) map[string]string {
	if v.Labels == nil {
		return nil
	}
	return *v.Labels
}

// readVolumes reads the independent volumes of the projects whose documents have any, and the VMs of their attachments.
func (w *World) readVolumes(ctx context.Context, docs []Document) error {
	for _, d := range docs {
		p := w.projects[d.Meta.Project]
		if !d.isAboutIndependentVolume() || p == nil || p.err != nil {
			continue
		}
		s, project := &p.volumes, p.resources.project
		if s.vms == nil {
			s.vms = map[string]hcp.VMView{}
			s.all, s.err = listIndependentVolumes(ctx, project)
		}
		if s.err == nil {
			s.err = s.readReferences(ctx, project, d)
		}
		if passing(ctx, s.err) {
			return s.err
		}
	}
	return nil
}

func (s *volumeState) readReferences(ctx context.Context, p *client.Project, d Document) (err error) {
	switch spec := d.Spec.(type) {
	case *IndependentVolume:
		if spec.Zone != "" && s.zones == nil {
			s.zones, err = namedref.List(ctx, p, "zone")
		}
		if spec.Key != "" && s.keys == nil && err == nil {
			s.keys, err = namedref.Keys(ctx, p)
		}
	case *VolumeAttachment:
		switch vm, err := p.GetVM(ctx, spec.VM); {
		case err == nil && holdsName(vm):
			s.vms[spec.VM] = vm
		case !hcp.IsCode(err, hcp.CodeNotFound) && !hcp.IsCode(err, hcp.CodeInvalidRequest):
			return err
		}
	}
	return err
}

// volumesOf returns the volumes of a document's project, or why they cannot be read.
func (w *World) volumesOf(d Document) (*volumeState, error) {
	p, err := w.project(d)
	if err != nil {
		return nil, err
	}
	return &p.volumes, p.volumes.err
}
