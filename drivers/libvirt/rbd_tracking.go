package libvirt

import (
	"context"
	"errors"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
)

// deliverTrackedImage is deliver for an RBD disk of a stopped VM.
func (d *Driver) deliverTrackedImage(ctx context.Context, l diskLayer, since string, receive func(drivers.DiskLayer) error) (err error) {
	image := l.vol.Name
	brief, cancel := d.bounded(ctx)
	defer cancel()
	if d.opts.tracksChanges && rbd.HasExactDiffs(brief) {
		if l, err = l.atNewPoint(brief, since); err != nil { // A full pool refuses a snapshot, but can still be read.
			d.log.WarnContext(ctx, "failed to track the changes of a disk", "image", image, "error", err)
		}
	}
	if err = deliver(ctx, []diskLayer{l}, receive); err != nil {
		l.point = ""
	}
	after, cancelAfter := d.bounded(context.WithoutCancel(ctx))
	defer cancelAfter()
	if err := l.rbd.removePoints(after, image, l.point); err != nil { // The next backup removes them.
		d.log.WarnContext(ctx, "failed to remove the snapshot of a disk's previous backup", "image", image, "error", err)
	}
	return err
}

// atNewPoint returns a snapshot of the layer's RBD image, or else the layer as it is.
func (l diskLayer) atNewPoint(ctx context.Context, since string) (diskLayer, error) {
	point := newPoint()
	since, err := l.rbd.knownPoint(ctx, l.vol.Name, since)
	if err == nil {
		err = l.rbd.Snapshot(ctx, l.vol.Name, point)
	}
	if err == nil {
		l.vol.Name, l.point, l.since = l.vol.Name+"@"+point, point, since
	}
	return l, err
}

// knownPoint returns point if the image has that snapshot and has kept its size, and otherwise "".
func (p *rbdPool) knownPoint(ctx context.Context, image, point string) (string, error) {
	if !isPoint(point) {
		return "", nil
	}
	snapshots, err := p.Snapshots(ctx, image)
	then, exists := snapshots[point]
	if !exists {
		return "", err
	}
	if now, err := p.Size(ctx, image); err != nil || now != then {
		return "", err
	}
	return point, nil
}

// removePoints removes the snapshots of an image's points, except for keep.
func (p *rbdPool) removePoints(ctx context.Context, image, keep string) error {
	snapshots, err := p.Snapshots(ctx, image)
	if errors.Is(err, rbd.ErrNotFound) {
		return nil
	}
	for name := range snapshots {
		if err == nil && isPoint(name) && name != keep {
			err = p.RemoveSnapshot(ctx, image, name)
		}
	}
	return err
}
