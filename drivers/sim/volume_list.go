package sim

import (
	"cmp"
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var _ drivers.VolumeLister = (*Driver)(nil)

// ListVolumes implements drivers.VolumeLister.
func (d *Driver) ListVolumes(ctx context.Context, isKnown drivers.VolumeFilter) (found []drivers.ListedVolume, unread []string, _ error) {
	var a simapi.VolumesAnswer
	if err := d.api.call(ctx, simapi.OpAllVolumes, struct{}{}, &a); err != nil {
		return nil, nil, classify(simapi.OpAllVolumes, err)
	}
	for _, v := range a.Volumes {
		one := drivers.ListedVolume{Name: strings.TrimPrefix(v.ID, v.Owner+"."), Home: hcp.VMID(v.Owner), SizeGiB: v.GiB,
			Storage: cmp.Or(v.Pool, storageName), Pool: v.Pool, AttachedTo: v.Machine, Key: v.Header.Key}
		if v.CopyPool != "" {
			isKnown(one.Name, v.CopyPool)
		}
		if isKnown(one.Name, one.Storage) {
			continue
		}
		var err error
		if one.IsKeyLost, err = drivers.WrappedPassphrase(v.Header).IsLost(ctx); err != nil {
			return nil, nil, err
		}
		if v.Machine != "" {
			m, err := d.get(ctx, hcp.ProviderRef{ID: v.Machine})
			if err != nil {
				unread = append(unread, "VM "+v.Machine)
			}
			one.Marker = hcp.VMID(m.Marker)
		}
		found = append(found, one)
	}
	return found, unread, nil
}
