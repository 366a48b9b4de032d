package sim

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// createVolume gives a volume with a key its wrapped passphrase. The simulator encrypts nothing with it.
func (d *Driver) createVolume(ctx context.Context, name string, req simapi.CreateVolumeRequest) (drivers.Task, error) {
	if key := recordOf(ctx, name).Key; key != "" {
		_, wrapped, err := drivers.NewPassphrase(ctx, key)
		if err != nil {
			return drivers.Task{}, err
		}
		req.Header = simapi.VolumeHeader(wrapped)
	}
	return d.volume(ctx, simapi.OpCreateVolume, req, simapi.CodeExists, drivers.NoteAlreadyThere)
}

// unlock unwraps the passphrases of the VM's chosen volumes, as a real host needs them to open the disks.
func (d *Driver) unlock(ctx context.Context, vm hcp.VMID, isChosen func(simapi.Volume) bool) error {
	records, _ := drivers.VolumeRecords(ctx)
	if !slices.ContainsFunc(records, func(r drivers.VolumeRecord) bool { return r.Key != "" }) {
		return nil
	}
	all, err := d.volumesOf(ctx, vm)
	for _, v := range all {
		if err == nil && v.Header.Key != "" && isChosen(v) {
			_, err = drivers.WrappedPassphrase(v.Header).Unwrap(ctx)
		}
	}
	return err
}
