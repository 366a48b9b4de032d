package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/rawread"
)

// detachedVolume finds a volume that can be transferred.
func (d *Driver) detachedVolume(ctx context.Context, r drivers.VolumeRecord) (v stored, kinds storageKinds, err error) {
	if d.ssh == nil {
		return v, kinds, errNoSSH
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	found, err := d.findVolume(drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{r}), r.Home, nil, r.Name)
	if found == nil {
		return v, kinds, cmp.Or(err, error(hcp.NotFound("volume")))
	}
	if kinds, err = d.storageKinds(ctx, found.node); err != nil {
		return v, kinds, err
	}
	return *found, kinds, cmp.Or(kinds.checkTransfer(found.volume), d.requireDetached(ctx, *found))
}

// ReadVolume implements drivers.VolumeTransferrer.
func (d *Driver) ReadVolume(ctx context.Context, _ drivers.Token, r drivers.VolumeRecord, receive func(drivers.DiskLayer) error) error {
	return rawread.Deliver(ctx, receive, func(receive rawread.Receiver) error { return d.readVolume(ctx, r, receive) })
}

func (d *Driver) readVolume(ctx context.Context, r drivers.VolumeRecord, receive rawread.Receiver) error {
	v, kinds, err := d.detachedVolume(ctx, r)
	if err != nil {
		return err
	}
	if err := d.exportLayers(ctx, v.node, []string{v.volume}, kinds.isChain(v.volume), receive); err != nil {
		return err
	}
	return d.requireDetached(ctx, v) // A VM that got it meanwhile may have written to it.
}

// VolumeFormat implements drivers.VolumeTransferrer. The node converts the file to the volume's format.
func (d *Driver) VolumeFormat(context.Context, drivers.VolumeRecord) (hcp.ImageFormat, error) {
	return hcp.FormatQCOW2, nil
}

// WriteVolume implements drivers.VolumeTransferrer in the way of WriteDisk.
func (d *Driver) WriteVolume(ctx context.Context, _ drivers.Token, r drivers.VolumeRecord, f drivers.DiskFile) (err error) {
	if f.Format != hcp.FormatQCOW2 {
		return unsupported.WithCause(fmt.Errorf("the disk must be qcow2, not %q", f.Format))
	}
	release, err := d.turn(ctx, uploadName(r.Home))
	if err != nil {
		return err
	}
	defer release()
	v, _, err := d.detachedVolume(ctx, r)
	if err != nil {
		return err
	}
	d.removeVolumeUploads(ctx, r.Home, v)
	source, err := d.uploadDisk(ctx, v.node, volumeUploadName(r.Home, v), f)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := d.bounded(ctx)
		defer cancel()
		err = cmp.Or(err, fail(d.removeFile(ctx, v.node, source), opChange))
	}()
	if err := d.requireDetached(ctx, v); err != nil { // The upload may have taken hours.
		return err
	}
	return d.overwriteVolume(ctx, v.node, v.volume, source, drivers.ReportingProgress(ctx, io.Discard))
}

// volumeUploadName is the file that WriteVolume uploads to. A VM's own volumes share their home with each other and
// with its disks, so each has its own file, and deleting one cannot remove the upload of another.
func volumeUploadName(home hcp.VMID, v stored) string {
	if !wasCreatedFor(v.volume, home) {
		return uploadName(home)
	}
	return strings.TrimSuffix(uploadName(home), ".qcow2") + "-" + v.name + ".qcow2"
}

// takesUploads reports whether uploadDisk may choose a storage.
func (d *Driver) takesUploads(r resource) bool {
	return (store{Content: r.Content}).holds("import") && cmp.Or(d.opts.importStorage, r.Storage) == r.Storage && r.Status == "available"
}

// removeVolumeUploads removes what an interrupted WriteVolume has uploaded through any node that reaches the volume.
// An unrelated storage that is offline must not hold up the caller, so failures are only logged.
func (d *Driver) removeVolumeUploads(ctx context.Context, home hcp.VMID, v stored) {
	if d.ssh == nil {
		return
	}
	ctx, cancel := d.briefly(ctx)
	defer cancel()
	list, err := d.resources(ctx, "storage")
	var places []resource
	isShared := map[string]bool{}
	for _, r := range list {
		if d.takesUploads(r) && !isShared[r.Storage] && v.isReachedBy(r.Node) && !d.api.silence.isOn(r.Node) {
			places, isShared[r.Storage] = append(places, r), r.Shared.isSet()
		}
	}
	name, errs := volumeUploadName(home, v), make([]error, len(places))
	side(len(places), func(i int) {
		errs[i] = d.removeFile(ctx, places[i].Node, places[i].Storage+":import/"+name)
	})
	if err := cmp.Or(append(errs, err)...); err != nil {
		d.log.WarnContext(ctx, "the upload of an interrupted restore may be left over", "file", name, "error", err)
	}
}
