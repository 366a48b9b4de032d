package libvirt

import (
	"context"
	"fmt"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.VolumeTransferrer = (*Driver)(nil)

// ReadVolume implements drivers.VolumeTransferrer.
func (d *Driver) ReadVolume(ctx context.Context, _ drivers.Token, r drivers.VolumeRecord, receive func(drivers.DiskLayer) error) error {
	layers, err := d.detachedLayers(ctx, r)
	if err != nil {
		return err
	}
	return deliver(ctx, layers, receive)
}

func (d *Driver) detachedLayers(ctx context.Context, r drivers.VolumeRecord) ([]diskLayer, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	v, err := d.volume(withRecord(ctx, r), r.Home, r.Name, hcp.ProviderRef{}, nil)
	if err != nil {
		return nil, err
	}
	if v == nil {
		return nil, hcp.NotFound("volume")
	}
	if err := d.mustBeDetached(ctx, v, golibvirt.UUID{}); err != nil {
		return nil, err
	}
	if v.rbd == nil {
		layers, err := d.layersOf(ctx, v.host, block{name: v.path, format: volumeFormat(v.path)})
		return layers, fail(err, opRead)
	}
	// Only Ceph knows of a VM that runs on a host that HCP cannot reach.
	watchers, err := v.rbd.Watchers(ctx, rbdName(v.path))
	if err != nil {
		return nil, err
	}
	if len(watchers) > 0 {
		return nil, busy.WithCause(fmt.Errorf("the Ceph client %s has image %s open", watchers[0], v.path))
	}
	return d.rbdLayer(ctx, v.rbd, rbdName(v.path))
}

// VolumeFormat implements drivers.VolumeTransferrer.
func (d *Driver) VolumeFormat(ctx context.Context, r drivers.VolumeRecord) (hcp.ImageFormat, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	_, l, err := d.writableVolume(ctx, r)
	return l.format, err
}

// WriteVolume implements drivers.VolumeTransferrer.
func (d *Driver) WriteVolume(ctx context.Context, _ drivers.Token, r drivers.VolumeRecord, file drivers.DiskFile) error {
	brief, cancel := d.bounded(ctx)
	defer cancel()
	v, l, err := d.writableVolume(brief, r)
	if err == nil {
		err = d.mustBeDetached(brief, v, golibvirt.UUID{})
	}
	if err != nil {
		return err
	}
	if file.Format != l.format {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "disk_format", "the volume's storage accepts only %s disk images", l.format)
	}
	return l.upload(ctx, file)
}

// writableVolume also finds an RBD volume that a write was replacing when it was interrupted, and that has only its
// temporary name.
func (d *Driver) writableVolume(ctx context.Context, r drivers.VolumeRecord) (*stored, diskLayer, error) {
	r.IsUnwanted = true
	v, err := d.volume(withRecord(ctx, r), r.Home, r.Name, hcp.ProviderRef{}, nil)
	switch {
	case err != nil:
		return nil, diskLayer{}, err
	case v == nil || v.isPartial && v.rbd == nil:
		return nil, diskLayer{}, hcp.NotFound("volume")
	case v.rbd != nil:
		return v, diskLayer{rbd: v.rbd, vol: golibvirt.StorageVol{Name: rbdName(v.path)}, format: hcp.FormatRaw}, nil
	}
	return v, diskLayer{host: v.host, vol: v.vol, format: hcp.ImageFormat(volumeFormat(v.path))}, nil
}
