package sim

import (
	"context"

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

// withKeys is verb for an operation that opens or closes the disks of a machine. target is that of the request.
func (d *Driver) withKeys(ctx context.Context, op simapi.Op, target *simapi.Target, req any, already, note string) (drivers.Task, error) {
	task, err := d.verb(ctx, op, req, already, note)
	if !said(err, simapi.CodeEncrypted) {
		return task, err
	}
	if err := d.checkKeys(ctx, op, target.ID); err != nil {
		return drivers.Task{}, err
	}
	target.KeysChecked = true
	return d.verb(ctx, op, req, already, note)
}

// checkKeys does with the keys of a machine's volumes what a real host needs for the operation.
func (d *Driver) checkKeys(ctx context.Context, op simapi.Op, machine string) error {
	isAttached := func(v simapi.Volume) bool { return v.Machine == machine }
	mode := hcp.StopGraceful
	switch op {
	case simapi.OpPowerOn, simapi.OpResume:
		return d.unlock(ctx, isAttached)
	case simapi.OpPowerOff:
		mode = hcp.StopForce
	}
	return drivers.CheckClose(ctx, mode, func() ([]drivers.WrappedPassphrase, error) { return d.passphrases(ctx, isAttached) })
}

// unlock unwraps the passphrases of the chosen volumes, as a real host needs them to open the disks.
func (d *Driver) unlock(ctx context.Context, isChosen func(simapi.Volume) bool) error {
	all, err := d.passphrases(ctx, isChosen)
	for i := 0; err == nil && i < len(all); i++ {
		_, err = all[i].Unwrap(ctx)
	}
	return err
}

func (d *Driver) passphrases(ctx context.Context, isChosen func(simapi.Volume) bool) (all []drivers.WrappedPassphrase, _ error) {
	var a simapi.VolumesAnswer
	if err := d.api.call(ctx, simapi.OpAllVolumes, struct{}{}, &a); err != nil {
		return nil, classify(simapi.OpAllVolumes, err)
	}
	for _, v := range a.Volumes {
		if v.Header.Key != "" && isChosen(v) {
			all = append(all, drivers.WrappedPassphrase(v.Header))
		}
	}
	return all, nil
}
