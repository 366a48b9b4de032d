package manifest

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// exportVolumes returns the independent volumes of a project, and their attachments to the VMs that are exported.
// The source of a copy is left out, because the export would fail to apply once that is gone.
func exportVolumes(ctx context.Context, p *client.Project, exported []Document) (docs []Document, _ error) {
	all, err := listIndependentVolumes(ctx, p)
	var keys namedref.Candidates
	if err == nil && slices.ContainsFunc(all, func(v hcp.VolumeView) bool { return v.Key != "" }) {
		if keys, err = namedref.Keys(ctx, p); hcp.IsCode(err, hcp.CodeForbidden) {
			err = nil // The keys are then spelled by their IDs.
		}
	}
	for _, v := range all {
		mayBeInUse := v.LastJob != nil && isOutdated(v.LastJob) // A restore of the database has stopped its create.
		if state := hcp.ResourceState(v.State); state == hcp.ResourceDeleting || state == hcp.ResourceError && !mayBeInUse {
			continue
		}
		spec := &IndependentVolume{SizeGiB: v.SizeGiB, Zone: v.Zone, StorageClass: cmp.Or(v.MigratedTo, v.StorageClass), Key: keys.Spell(v.Key)}
		if v.Description != "" {
			spec.Description = &v.Description
		}
		if v.DeletionProtection {
			spec.DeletionProtection = &v.DeletionProtection
		}
		d := documentOf(kindIndependentVolume, string(v.ID), v.Name, p.Name(), spec)
		d.Meta.Labels = labelsOf(v)
		switch {
		case v.VM == "" || v.State == hcp.VolumeDetached:
		case slices.ContainsFunc(exported, func(vm Document) bool { return vm.ID == string(v.VM) }):
			spec.NearVM = v.VMName
			docs = append(docs, documentOf(kindVolumeAttachment, string(v.ID), v.Name, p.Name(), &VolumeAttachment{VM: v.VMName}))
		default:
			d.Warning = d.String() + " is exported without its attachment, because VM " + v.VMName + " is not exported"
		}
		docs = append(docs, d)
	}
	return docs, err
}
