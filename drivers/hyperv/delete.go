package hyperv

import (
	"cmp"
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var errStillThere = hcp.Errorf(hcp.CodeVerificationFailed, "still_there", "the hypervisor reported the VM as deleted, but it still exists").
	WithHint("delete it again; if that fails, ask the operator to check the cluster")

// Delete removes the VM's files before the VM itself. Only the VM says which files are its own,
// so in this order an interrupted delete can always be finished.
func (d *Driver) Delete(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	v, release, err := d.begin(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	d.reservations.release(tok.VM)
	switch {
	case v == nil:
		return d.deleteRemains(ctx, ref)
	case tok.VM == "" || v.marker().vm != tok.VM:
		return drivers.Task{}, errForeign
	}
	if err := d.removeSpared(ctx, v); err != nil {
		return drivers.Task{}, err
	}
	return d.mergeAndDelete(ctx, v, "")
}

// mergeAndDelete deletes the checkpoints one by one, and then the VM. Remove-VM would merge their
// disks only after the VM is gone, when nothing shows whether the merge is over.
func (d *Driver) mergeAndDelete(ctx context.Context, v *vm, _ string) (drivers.Task, error) {
	switch {
	case v.State != stateOff:
		return drivers.Task{}, errNotStopped
	case v.isBusy():
		return v.then(drivers.Task{}, opDelete, ""), nil
	}
	t, err := d.readCheckpoints(ctx, v)
	if err != nil {
		return drivers.Task{}, err
	}
	if len(t.Checkpoints) == 0 {
		// Only the VM says which file has a volume's latest data. A merge may have failed.
		for _, disk := range v.Disks {
			if home, f, _ := d.anyVolumeFile(disk.Path); f.isChild {
				task, err := d.detach(ctx, v, v.volumeKey(home, f.volume))
				if err != nil {
					return drivers.Task{}, err
				}
				return v.then(task, opDelete, ""), nil
			}
		}
		if err := d.tidyVolumes(ctx, v); err != nil {
			return drivers.Task{}, err
		}
		return finishedUnless(d.deleteVM(ctx, v))
	}
	task, err := d.startJob(ctx, v.host, opDelete, "delete-checkpoint", v.target(params{"checkpoint": t.Checkpoints[0].ID, "newNotes": v.Notes}))
	if err != nil {
		return drivers.Task{}, err
	}
	return v.then(task, opDelete, ""), nil
}

func (d *Driver) deleteVM(ctx context.Context, v *vm) error {
	dir := v.dir(d.opts)
	files, err := d.filesToDelete(ctx, v, dir)
	if err != nil {
		return err
	}
	// The role goes first. The cluster would report it as failed for good once its VM is missing.
	if v.IsClustered {
		if err := d.removeRole(ctx, v); err != nil {
			return err
		}
	}
	d.expect(v.providerID(), v.marker().vm, v.host)
	return d.runDelete(ctx, v.host, v.target(params{"dir": dir, "files": files}))
}

// deleteRemains removes the folder of a VM that is gone or was never defined.
func (d *Driver) deleteRemains(ctx context.Context, ref hcp.ProviderRef) (drivers.Task, error) {
	h, dir := cmp.Or(d.sightings.hostOf(ref.ID), d.host(ref.Host)), d.opts.vmDir(ref.ID)
	if h == nil || !guidForm.MatchString(ref.ID) {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	files, err := d.filesToDelete(ctx, &vm{host: h}, dir)
	if err == nil {
		err = d.runDelete(ctx, h, params{"id": "", "dir": dir, "files": files})
	}
	if err != nil {
		return drivers.Task{}, err
	}
	return drivers.Finished(drivers.NoteAlreadyAbsent), nil
}

func (d *Driver) runDelete(ctx context.Context, h *host, p params) error {
	var out struct{ RemainingFile, RemainingVM string }
	switch err := d.change(ctx, h, "delete-vm", p, &out); {
	case err != nil:
		return err
	case out.RemainingFile != "": // Windows deletes a file only when its last handle is closed.
		return errBusy.WithCause(fmt.Errorf("%s is still open on %s", out.RemainingFile, h.name))
	case out.RemainingVM != "":
		return errStillThere.WithCause(fmt.Errorf("%s still has the VM %s", h.name, out.RemainingVM))
	}
	return nil
}
