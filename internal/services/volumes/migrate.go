package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/volumemigration"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

const (
	delegateStep = "delegate"
	vmSlot       = "vm"
	// leftoverTries is how often a job tries to delete the other copy. No VM can attach the volume meanwhile.
	leftoverTries = 5
)

// VMMigration is the body of the request with which a volume has its VM migrate it.
type VMMigration struct {
	Volume hcp.VolumeID         `json:"volume"`
	To     hcp.StorageMigration `json:"to"`
}

// migrateVerb follows the order that package volumemigration describes, unless a VM has the volume and does that itself.
func migrateVerb() kind.Verb[Spec, Status] {
	alone := func(action func(work, context.Context) error) func(context.Context, *Volume) error {
		return func(ctx context.Context, o *Volume) error {
			if len(o.Job.Children) > 0 {
				return nil
			}
			return action(work{&o.Status.Private, o.Meta, o.Job}, ctx)
		}
	}
	always := func(Volume) bool { return true }
	remove := alone(work.removeLeftover)
	return kind.Verb[Spec, Status]{Name: hcp.JobMigrateIndependentVolume.Word(), Summary: "Migrate a volume to another storage class",
		Steps: []kind.Step[Spec, Status]{
			{Name: delegateStep, Do: delegate, Undo: cancelDelegated},
			{Name: "clean_up", Do: remove, Overwrites: always},
			{Name: "plan", Do: alone(work.planCopy), Undo: remove, UndoDeletes: true},
			{Name: "copy", Do: alone(work.copyToTarget), Undo: remove, Overwrites: always, UndoDeletes: true},
			{Name: "switch", Do: alone(work.switchToCopy), Overwrites: always, Irreversible: true},
			{Name: "delete_source", Do: remove, Overwrites: always, Irreversible: true},
		}}
}

// delegate has the VM migrate a volume that it has borrowed. No VM can borrow it while this job runs.
func delegate(ctx context.Context, o *Volume) error {
	job := o.Job
	child := kind.Child{Slot: vmSlot, Kind: "vm", Verb: hcp.JobMigrateVolume.Word(),
		Body: VMMigration{Volume: hcp.VolumeID(o.ID), To: *job.Params.Storage}}
	if len(job.Children) == 0 {
		now, err := Find(ctx, job.Store, o.Project, o.ID)
		if err != nil {
			return err
		}
		d := &o.Status.Private
		d.StoredVolume, d.LocationVersion = now.Disk.StoredVolume, now.Disk.LocationVersion
		if now.VM == nil {
			return nil
		}
		child.Target = string(now.VM.VM.ID)
	}
	var err error
	job.Children, err = children.Of(job).Run(ctx, []kind.Child{child}, false)
	if _, isPending := errors.AsType[kind.Pending](err); isPending {
		return kind.Pending{Renew: true}
	}
	if failure, isFailure := errors.AsType[children.Failure](err); isFailure {
		failure.IsOwn = true
		return failure
	}
	if err != nil {
		return err
	}
	return recordDelegated(ctx, o)
}

func cancelDelegated(ctx context.Context, o *Volume) error {
	if err := children.Of(o.Job).Cancel(ctx, delegateStep, vmSlot); err != nil {
		return err
	}
	return recordDelegated(ctx, o)
}

// recordDelegated reads the result from the VM's job, because the VM may have returned the volume by now.
func recordDelegated(ctx context.Context, o *Volume) error {
	if len(o.Job.Children) == 0 || o.Job.Children[0].Job == "" {
		return nil
	}
	child, err := o.Job.Store.GetJob(ctx, o.Project, o.Job.Children[0].Job)
	if err != nil || child.Params.Storage.Volume == nil {
		return err
	}
	d, v := &o.Status.Private, child.Params.Storage.Volume
	d.Storage, d.Leftover, d.MigratedTo = cmp.Or(v.Storage, d.Storage), v.Leftover, cmp.Or(v.MigratedTo, d.MigratedTo)
	d.IsInDoubt = v.IsInDoubt
	return nil
}

func (w work) planCopy(ctx context.Context) error {
	target := Disk{StoredVolume: w.StoredVolume, Cluster: w.Cluster, Pool: w.job.Params.Storage.Pool}
	p, err := work{&target, w.meta, w.job}.call(ctx, hcp.VolumePlanCopy, w.Storage)
	if err == nil {
		w.Storage, w.Leftover = p.Storage, p.Leftover
		w.Task, w.Percent, w.IsSettled, w.AbsentSince = nil, 0, true, time.Time{}
	}
	return err
}

func (w work) copyToTarget(ctx context.Context) error {
	if w.Leftover == "" {
		return nil
	}
	_, err := w.call(ctx, hcp.VolumeCopyTo, w.Storage)
	if hcp.IsCode(err, hcp.CodeOutcomeUnknown) || w.job.Intent.Attempt > 1 {
		w.IsSettled = false
	}
	return err
}

// switchToCopy makes the copy the volume, once the hypervisor lists it as the calls that follow will look for it.
func (w work) switchToCopy(ctx context.Context) error {
	if w.Leftover != "" {
		switched := hcp.StoredVolume{Name: w.Name, Home: w.Home, Storage: w.Leftover, Leftover: w.Storage}
		if _, err := w.find(ctx, switched); hcp.IsCode(err, hcp.CodeNotFound) {
			return volumemigration.ErrCopyNotListed
		} else if err != nil {
			return err
		}
		w.StoredVolume = switched
	}
	w.MigratedTo, w.IsSettled = w.job.Params.Storage.Class, true
	return nil
}

func (w work) removeLeftover(ctx context.Context) error {
	if w.Leftover == "" {
		return nil
	}
	err := w.removeSettled(ctx, hcp.VolumeRemoveLeftover)
	if hcp.IsCode(err, hcp.CodeNotFound) { // A lost call has deleted it.
		return kind.Pending{}
	}
	if err == nil {
		w.Leftover, w.IsInDoubt = "", false
	}
	e, isFailure := errors.AsType[*hcp.Error](err)
	if isFailure && e.Reason != volumemigration.ReasonTwoCopies && (w.job.Intent.Attempt >= leftoverTries || !e.Code.Entry().Retryable) {
		return hcp.Errorf(hcp.CodeConflict, "copy_kept", "a second copy of the volume could not be deleted: %s", e.Message).
			WithHint("the volume is usable; an operator can delete the copy by repeating the migration").
			WithCause(fmt.Errorf("%s in %s: %w", w.Name, w.Leftover, e))
	}
	return err
}

// recoverMigration finds out which copy is left after a migration from a restored store.
func (w work) recoverMigration(ctx context.Context) error {
	p, err := w.call(ctx, hcp.VolumeRecover, w.Storage)
	if err != nil {
		return err
	}
	if p.Storage != w.Storage {
		w.MigratedTo = w.job.Params.Storage.Class
	}
	w.Storage, w.Leftover, w.IsInDoubt = p.Storage, p.Leftover, p.IsInDoubt
	return nil
}
