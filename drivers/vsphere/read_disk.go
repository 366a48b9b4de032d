package vsphere

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/rawread"
)

// exportKey names a detached volume while it is attached for an export, because a lease covers only attached disks.
const exportKey = "hcp.exported_volume"

// ReadDisk downloads a disk through an export lease. The host merges its chain into one stream-optimized VMDK.
func (d *Driver) ReadDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, receive func(drivers.DiskLayer) error) error {
	return rawread.Deliver(ctx, receive, func(receive rawread.Receiver) error {
		lease, slot, err := d.beginExport(ctx, tok, ref, volume)
		if err == nil {
			err = d.useLease(ctx, lease, func(info *types.HttpNfcLeaseInfo) error { return d.download(ctx, info, slot, receive) })
		}
		return d.endTransfer(ctx, tok, ref, err)
	})
}

// beginExport returns the lease, and how the disk's key in it ends.
func (d *Driver) beginExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (lease types.ManagedObjectReference, slot string, err error) {
	m, ctx, end, err := d.beginTransfer(ctx, tok, ref)
	if err != nil {
		return lease, "", err
	}
	defer end()
	if m.Config.KeyId != nil {
		return lease, "", errEncrypted
	}
	v, err := d.diskNamed(ctx, m, name)
	if err != nil {
		return lease, "", err
	}
	if v.disk == nil {
		if err := d.checkReach(ctx, m, v); err != nil {
			return lease, "", err
		}
		if err := d.checkDetached(ctx, v); err != nil {
			return lease, "", err
		}
		change, err := m.attachment(v)
		if err != nil {
			return lease, "", err
		}
		change.ExtraConfig = []types.BaseOptionValue{option(exportKey, name)}
		if err := d.reconfigure(ctx, m, change); err != nil {
			return lease, "", err
		}
		if v, err = d.diskNamed(ctx, m, name); err != nil {
			return lease, "", err
		}
	}
	if slot = m.leaseSlot(v.disk); slot == "" {
		return lease, "", busy.WithCause(errText("the VM's disks changed before the export"))
	}
	res, err := methods.ExportVm(ctx, d.api.changes, &types.ExportVm{This: m.Self})
	if err != nil {
		return lease, "", fail(err, opChange)
	}
	return res.Returnval, slot, nil
}

// leaseSlot returns the end of a disk's key in a lease, such as "/ParaVirtualSCSIController0:1", or "".
func (m *machine) leaseSlot(disk *types.VirtualDisk) string {
	if disk == nil || disk.UnitNumber == nil {
		return ""
	}
	c, ok := m.controllerOf(disk).(types.BaseVirtualController)
	if !ok {
		return ""
	}
	return fmt.Sprintf("/%s%d:%d", reflect.TypeOf(c).Elem().Name(), c.GetVirtualController().BusNumber, *disk.UnitNumber)
}

func (m *machine) controllerOf(disk *types.VirtualDisk) types.BaseVirtualDevice {
	return object.VirtualDeviceList(m.Config.Hardware.Device).FindByKey(disk.ControllerKey)
}

func (d *Driver) download(ctx context.Context, lease *types.HttpNfcLeaseInfo, slot string, receive func(drivers.DiskLayer) error) error {
	i := slices.IndexFunc(lease.DeviceUrl, func(u types.HttpNfcLeaseDeviceUrl) bool { return strings.HasSuffix(u.Key, slot) })
	if i < 0 {
		return unsupported.WithCause(errText("the export lease does not cover the disk " + slot))
	}
	sums := newDigests()
	err := d.callNFC(ctx, lease.DeviceUrl[i], nil, 0, func(res *http.Response) error {
		content := sums.tee(downloadReader{res.Body})
		if err := receive(drivers.DiskLayer{Format: hcp.FormatVMDK, Size: max(res.ContentLength, 0), Content: content}); err != nil {
			return err
		}
		_, err := io.Copy(io.Discard, content) // The checksum also covers what receive did not read.
		return err
	})
	if err != nil {
		return err
	}
	return d.verify(ctx, lease, lease.DeviceUrl[i].Key, sums)
}

// downloadReader reports a broken download as an error of the provider.
type downloadReader struct{ body io.Reader }

func (r downloadReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = transferError(err)
	}
	return n, err
}
