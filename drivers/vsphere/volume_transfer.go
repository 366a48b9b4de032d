package vsphere

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/vmware/govmomi/vim25/types"
	"github.com/vmware/govmomi/vmdk"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/rawread"
)

var errNoFlatFile = hcp.Errorf(hcp.CodeFeatureNotSupported, "unsupported_storage", "the volume's storage cannot export a detached volume").
	WithHint("attach the volume to a stopped VM, and back up that VM")

// stagingID takes the place of a VM's ID in the name and the keys of the volume's staging VM.
func (v volume) stagingID() hcp.VMID { return hcp.VMID(v.name + "-" + v.vm.Short()) }

// findVolume returns a volume without regard for whether a VM has it attached.
func (d *Driver) findVolume(ctx context.Context, r drivers.VolumeRecord) (volume, home, error) {
	q, at, err := d.volumes(drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{{Name: r.Name, Storage: r.Storage}}), r.Home, nil)
	if v := volumeNamed(q.found, r.Name); v.name != "" {
		return v, at, nil
	}
	if err != nil {
		return volume{}, at, surelyNot(err)
	}
	return volume{}, at, hcp.NotFound("volume")
}

// detachedVolume is findVolume for a volume that no VM may have attached.
func (d *Driver) detachedVolume(ctx context.Context, r drivers.VolumeRecord) (volume, home, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	v, at, err := d.findVolume(ctx, r)
	if err == nil {
		err = d.checkDetached(ctx, v)
	}
	return v, at, err
}

// ReadVolume downloads the volume's flat file from its datastore, which changes nothing. A lease would need a temporary
// VM that has the volume attached, and deleting such a VM by hand after an interruption would delete the volume.
func (d *Driver) ReadVolume(ctx context.Context, _ drivers.Token, r drivers.VolumeRecord, receive func(drivers.DiskLayer) error) error {
	return rawread.Deliver(ctx, receive, func(receive rawread.Receiver) error { return d.readVolume(ctx, r, receive) })
}

func (d *Driver) readVolume(ctx context.Context, r drivers.VolumeRecord, receive rawread.Receiver) error {
	v, at, err := d.detachedVolume(ctx, r)
	if err != nil {
		return err
	}
	file, size, err := d.flatFile(ctx, at, v)
	if err != nil {
		return err
	}
	return d.getFile(ctx, at, file, func(body io.Reader) error {
		content := &io.LimitedReader{R: body, N: size}
		if err := receive(drivers.DiskLayer{Format: hcp.FormatRaw, Size: size, Content: content}); err != nil {
			return err
		}
		if content.N > 0 {
			return transferError(fmt.Errorf("the last %d bytes of %s were not read", content.N, file))
		}
		return nil
	})
}

// flatFile returns the file that has all of a volume's data in the clear. On vSAN and vVols, the descriptor names an
// object instead, such as vsan://UUID.
func (d *Driver) flatFile(ctx context.Context, at home, v volume) (file string, size int64, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	var text []byte
	if err := d.getFile(ctx, at, v.file, func(body io.Reader) (err error) {
		text, err = io.ReadAll(io.LimitReader(body, maxDescriptor))
		return err
	}); err != nil {
		return "", 0, err
	}
	disk, err := vmdk.ParseDescriptor(bytes.NewReader(text))
	switch {
	case err != nil:
		return "", 0, errNoFlatFile.WithCause(err)
	case disk.EncryptionKeys != nil || disk.DDB["iofilters"] != "":
		return "", 0, hcp.Errorf(hcp.CodeFeatureNotSupported, errEncrypted.Reason, "this cluster cannot export a detached volume that is encrypted or has an I/O filter")
	case len(disk.Extent) != 1 || disk.Extent[0].Type != "VMFS" || strings.ContainsAny(disk.Extent[0].Info, "/:"):
		return "", 0, errNoFlatFile.WithCause(fmt.Errorf("%s has the extents %+v", v.file, disk.Extent))
	}
	return directoryOf(v.file) + disk.Extent[0].Info, disk.Capacity(), nil
}

// getFile passes the content of a datastore file to use.
func (d *Driver) getFile(ctx context.Context, at home, file string, use func(io.Reader) error) error {
	s, err := d.site(ctx)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, d.fileURL(file, s.pathOf(at.datacenter.Self)[1:]).String(), nil)
	if err != nil {
		return transferError(err)
	}
	return d.transfer(req, "", func(res *http.Response) error { return use(downloadReader{res.Body}) })
}

// VolumeFormat returns the format that an import lease takes.
func (d *Driver) VolumeFormat(ctx context.Context, r drivers.VolumeRecord) (hcp.ImageFormat, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	if _, _, err := d.findVolume(ctx, r); err != nil {
		return "", err
	}
	return hcp.FormatVMDK, nil
}

// WriteVolume imports the file as the thin disk of a staging VM, and moves that disk over the volume.
func (d *Driver) WriteVolume(ctx context.Context, _ drivers.Token, r drivers.VolumeRecord, file drivers.DiskFile) error {
	id := volume{vm: r.Home, name: r.Name}.stagingID()
	disk, err := stagedDisk(file, id)
	if err != nil {
		return err
	}
	release, err := d.turns.Take(ctx, string(id))
	if err != nil {
		return busy.WithCause(err)
	}
	defer release()
	v, at, err := d.detachedVolume(ctx, r)
	if err != nil {
		return err
	}
	lease, err := d.beginVolumeStaging(ctx, v, disk)
	var staging types.ManagedObjectReference
	if err == nil {
		err = d.useLease(ctx, lease, func(info *types.HttpNfcLeaseInfo) error {
			staging = info.Entity
			return d.sendVerified(ctx, info, file)
		})
	}
	if err == nil {
		err = d.replaceVolume(ctx, at, v, staging)
	}
	ctx, cancel := d.bounded(context.WithoutCancel(ctx))
	defer cancel()
	if cleanUpErr := d.destroyStagingVM(ctx, id); err == nil {
		err = cleanUpErr
	}
	return err
}

// beginVolumeStaging creates the staging VM on the volume's datastore, and returns its lease.
func (d *Driver) beginVolumeStaging(ctx context.Context, v volume, disk *vmdk.Info) (lease types.ManagedObjectReference, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	if err := v.checkCapacity(disk); err != nil {
		return lease, err
	}
	if err := d.destroyStagingVM(ctx, v.stagingID()); err != nil {
		return lease, err
	}
	s, at, err := d.surveyHome(ctx)
	if err != nil {
		return lease, surelyNot(err)
	}
	ds, err := s.store(at, "volume_datastore", v.datastore.Name, gibOf(disk.Size))
	if err != nil {
		return lease, err
	}
	host, err := d.hostFor(ctx, s, at, ds)
	if err != nil {
		return lease, surelyNot(err)
	}
	return d.beginImport(ctx, s, at, importedVM{disk: disk, host: host, datastore: ds.Self,
		key: option(stagingKey, string(v.stagingID())), notes: stagingNotes(v.stagingID())})
}

// replaceVolume moves the staging VM's disk over a volume, which gets its disk UUID when it is attached.
func (d *Driver) replaceVolume(ctx context.Context, at home, v volume, staging types.ManagedObjectReference) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	if err := d.checkDetached(ctx, v); err != nil {
		return err
	}
	disk, err := d.diskOfStagingVM(ctx, staging)
	if err != nil {
		return err
	}
	task, err := d.moveDisk(ctx, at, fileOf(disk), v.file)
	if err != nil {
		return err
	}
	return d.settled(ctx, task)
}
