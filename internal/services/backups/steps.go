package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/background"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

const (
	stepCopy = "copy"
	slotVM   = "vm"
)

// copyDisks ends with what the target has, if the backup was completed before the store was restored.
func copyDisks(ctx context.Context, o *Backup) error {
	b := &o.Status.Private
	if b.IsImported {
		return nil
	}
	err := readDisks(ctx, o)
	if _, isPending := errors.AsType[kind.Pending](err); isPending || mayPass(ctx, err) {
		return err
	}
	earlier, readErr := findCompleted(ctx, *o)
	if earlier.isWhole() {
		earlier.describe(b)
		if err != nil && b.IsOfShare() { // No rollback follows the failed copy.
			return stopShareCopy(ctx, o)
		}
		return nil
	}
	if err := cmp.Or(err, readErr); err != nil {
		return err
	}
	r, err := vaultOf(o.Job).Repository(ctx, b.Target, b.Project)
	if err != nil {
		return err
	}
	return r.Ledger().RemoveManifest(ctx, o.ID) // One without its disks would prevent that of the new copy from being stored.
}

// completed is what a target has of a backup that was once complete. An interrupted delete can leave only its manifest.
type completed struct {
	manifest
	disksLeft int
}

func (c completed) isWhole() bool { return c.disksLeft > 0 && c.disksLeft == len(c.Backup.Disks) }

func (c completed) describe(b *catalog.StoredBackup) {
	c.Backup.Target = b.Target
	b.Backup, b.VM, b.Files = c.Backup.Backup, c.Backup.VM, c.Backup.Files
}

// findCompleted returns zero if the target has no manifest of the backup.
func findCompleted(ctx context.Context, o Backup) (none completed, _ error) {
	r, err := vaultOf(o.Job).Repository(ctx, o.Status.Private.Target, o.Status.Private.Project)
	if err != nil {
		return none, err
	}
	var m manifest
	content, err := r.Ledger().Manifest(ctx, o.ID)
	if content == nil || json.Unmarshal(content, &m) != nil {
		return none, err
	}
	v, err := takeInventory(ctx, r)
	if err != nil {
		return none, err
	}
	return completed{m, len(m.Backup.Disks) - len(v.lacking(m.Backup.Backup))}, nil
}

// readDisks has the VM read the disks, or else the cluster's owner read the detached volume.
func readDisks(ctx context.Context, o *Backup) (err error) {
	job, b := o.Job, &o.Status.Private
	if b.IsOfShare() {
		return copyShare(ctx, o)
	}
	child := kind.Child{Slot: slotVM, Kind: "vm", Verb: hcp.JobBackup.Word(), Target: o.Spec.VM, Body: b.Backup}
	if !b.IsOfVM() && len(job.Children) == 0 {
		volume, err := volumes.Find(ctx, job.Store, o.Project, string(b.Disks[0].Volume))
		switch {
		case err != nil:
			return err
		case volume.VM == nil:
			return copyVolume(ctx, o, volume)
		}
		child.Target = string(volume.VM.VM.ID)
	}
	job.Children, err = children.Of(job).Run(ctx, []kind.Child{child}, false)
	if len(job.Children) == 0 || job.Children[0].Job == "" {
		if pending, isPending := errors.AsType[kind.Pending](err); isPending {
			return kind.Pending{Renew: true, Wait: pending.Wait} // A freeze holds it, or the VM's queue is full.
		}
		if backuptarget.HasReason(asOwn(err), "move_unconfirmed") {
			job.Children = nil // The request is repeated.
			return kind.Pending{Renew: true, Wait: "it is waiting until the operator has finished moving the VM"}
		}
		return asOwn(err)
	}
	read, readErr := job.Store.GetJob(ctx, o.Project, job.Children[0].Job)
	switch _, isPending := errors.AsType[kind.Pending](err); {
	case readErr != nil:
		return readErr
	case isPending:
		pending := kind.Pending{Renew: true, Progress: read.Progress()}
		if read.Step < len(read.Steps) {
			pending.Wait = read.Current().Wait
		}
		return pending
	case err == nil:
		b.Backup = *read.Params.Backup
		return noteRebuilds(ctx, o)
	}
	return asOwn(err)
}

// noteRebuilds records which of the VM's boot disks was read. The copy may have waited for a rebuild.
func noteRebuilds(ctx context.Context, o *Backup) error {
	vm := o.Status.Private.VM
	if vm == nil {
		return nil
	}
	k, err := o.Job.Store.GetVM(ctx, o.Project, string(vm.ID))
	if err == nil {
		vm.Rebuilds = k.VM.Rebuilds
	} else if !hcp.IsCode(err, hcp.CodeNotFound) {
		return err
	}
	return nil
}

// asOwn makes the error of the VM's job that of the backup, so that clients see its reason.
func asOwn(err error) error {
	if failure, is := errors.AsType[children.Failure](err); is {
		failure.IsOwn = true
		return failure
	}
	return err
}

func copyVolume(ctx context.Context, o *Backup, volume volumes.Found) error {
	b := &o.Status.Private
	b.Cluster = volume.Cluster()
	saved, err := volume.Disk.Save(ctx, o.Meta, o.Job, b.Backup)
	if err == nil {
		b.Disks[0], b.TakenAt, b.Consistency = saved, o.Job.StartedAt, hcp.ConsistencyOffline
	}
	return err
}

// stopCopy leaves what was stored, which a retry does not have to send again. The backup's delete removes it.
func stopCopy(ctx context.Context, o *Backup) error {
	if b := o.Status.Private; b.IsOfShare() && !b.IsImported {
		return stopShareCopy(ctx, o)
	}
	if cluster := o.Status.Private.Cluster; cluster != "" {
		if err := volumes.StopTransfer(ctx, o.Meta, o.Job, cluster); err != nil {
			return err
		}
	}
	return children.Of(o.Job).Cancel(ctx, stepCopy, slotVM)
}

// summarizeCopy derives what users see of the copied disks.
func summarizeCopy(s *Status) {
	s.TakenAt, s.Consistency, s.AddedBytes, s.ReadBytes = timestamp(s.Private.TakenAt), string(s.Private.Consistency), 0, 0
	s.Comparison = string(comparisonOf(s.Private.Backup))
	for _, disk := range s.Private.Disks {
		s.AddedBytes += disk.AddedBytes
		s.ReadBytes += disk.ReadBytes
	}
}

func complete(ctx context.Context, o *Backup) error {
	s := &o.Status
	summarizeCopy(s)
	if err := catalog.NoteDifferences(ctx, o.Job.Store, s.Private.Backup); err != nil { // A restored store lacks them.
		return err
	}
	if s.Private.IsImported {
		return declareWhole(ctx, o)
	}
	repository, _, err := catalog.ReadRepository(ctx, o.Job.Store, s.Private.Target, s.Private.Project)
	if err != nil {
		return err
	}
	// A new backup reuses stored data without reading it, so in a damaged repository it may be damaged too.
	if (o.Spec.Verify || repository.IsDamaged()) && s.Private.VerifiedFrom.Before(o.Job.StartedAt) {
		if err := readBack(ctx, o); err != nil {
			return err
		}
	}
	r, err := vaultOf(o.Job).Repository(ctx, s.Private.Target, s.Private.Project)
	if err == nil {
		err = keepPassphrases(ctx, kind.Instance[*keyvault.Keyring](o.Job.Services), r.Ledger(), *o)
	}
	if err == nil {
		err = record(ctx, r, *o)
	}
	s.Usable = false
	if err != nil {
		return err
	}
	return declareWhole(ctx, o)
}

func withdraw(ctx context.Context, o *Backup) error {
	o.Status.Usable = false
	return stopReading(ctx, o)
}

func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// verify first withdraws a backup in which another read has found damage.
func verify(ctx context.Context, o *Backup) error {
	s := &o.Status
	repository, _, err := catalog.ReadRepository(ctx, o.Job.Store, s.Private.Target, s.Private.Project)
	if err != nil {
		return err
	}
	if repository.CannotRestore(s.Private.Backup) {
		s.Usable, s.VerifiedAt = false, ""
	}
	if repository.MayLackChanges(s.Private.Backup) {
		s.Comparison = string(hcp.BackupDoubted)
	}
	if err = readBack(ctx, o); err == nil {
		err = declareWhole(ctx, o)
	}
	return cmp.Or(err, s.Private.CheckKeysKnown())
}

// readBack reads every disk. An outage of the target says nothing about the backup.
func readBack(ctx context.Context, o *Backup) error {
	b := o.Status.Private.Backup
	err := await(ctx, o, vaultOf(o.Job).Reads, func(ctx context.Context, r backuptarget.Repository, progress func(int)) error {
		for i, disk := range b.Disks {
			report := func(n int64) { progress(b.Percent(i, min(int(100*n>>30)/disk.SizeGiB, 100))) }
			if err := r.Load(ctx, disk, &discard{report: report}); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		err = forgetDamage(ctx, o.Job.Store, b)
	}
	if err == nil {
		o.Status.VerifiedAt, o.Status.Private.VerifiedFrom = timestamp(o.Job.Now), o.Job.StartedAt
	} else if backuptarget.HasReason(err, backuptarget.ReasonDamaged) {
		o.Status.Usable, o.Status.VerifiedAt, o.Status.Private.VerifiedFrom = false, "", time.Time{}
		o.Status.Private.WasUsable = false
	}
	return err
}

// discard counts what is written to it.
type discard struct {
	n      int64
	report func(n int64)
}

func (d *discard) Write(p []byte) (int, error) {
	d.n += int64(len(p))
	d.report(d.n)
	return len(p), nil
}

func stopReading(_ context.Context, o *Backup) error {
	if !vaultOf(o.Job).Reads.Stop(o.ID) {
		return kind.Pending{}
	}
	return nil
}

// forget fails if a usable backup's repository is missing, because that may be a file system that is not mounted.
func forget(ctx context.Context, o *Backup) error {
	s := &o.Status
	if s.Usable {
		s.Usable, s.Private.WasUsable = false, true
	}
	if !s.Private.MayHaveData || s.ReadOnly {
		return forgetFindings(ctx, *o)
	}
	b, wasUsable, now := *o, s.Private.WasUsable, o.Job.Now
	err := await(ctx, o, vaultOf(o.Job).Upkeep, func(ctx context.Context, r backuptarget.Repository, _ func(int)) error {
		switch exists, err := r.Exists(ctx); {
		case err != nil, !exists && !wasUsable:
			return err
		case !exists:
			return repositoryMissing()
		}
		if err := checkUnprotected(ctx, r, b, now); err != nil {
			return err
		}
		return r.Forget(ctx, b.ID)
	})
	if err == nil || backuptarget.HasReason(err, backuptarget.ReasonTargetGone) {
		return forgetFindings(ctx, *o)
	}
	s.Usable = wasUsable && isProtected(err) // The keeper then makes it active again.
	return err
}

// await polls work on the backup's repository. The work has time limits of its own.
func await(ctx context.Context, o *Backup, tasks *background.Tasks, work func(context.Context, backuptarget.Repository, func(percent int)) error) error {
	_, err := awaitResult(ctx, o, tasks, func(ctx context.Context, r backuptarget.Repository, progress func(int)) (string, error) {
		return "", work(ctx, r, progress)
	})
	return err
}

// awaitResult is await for work that has a result.
func awaitResult(ctx context.Context, o *Backup, tasks *background.Tasks,
	work func(context.Context, backuptarget.Repository, func(percent int)) (string, error)) (string, error) {
	r, err := vaultOf(o.Job).Repository(ctx, o.Status.Private.Target, o.Status.Private.Project)
	if err != nil {
		return "", err
	}
	group, attempt := string(o.Project)+o.Status.Private.Target, fmt.Sprint(o.Job.Intent)
	state := tasks.Poll(group, o.ID, attempt, func(ctx context.Context, progress func(int)) (string, error) { return work(ctx, r, progress) })
	if !state.IsOver {
		return "", running(o.Job, state)
	}
	return state.Result, state.Err
}

func running(job *kind.Job, state background.State) kind.Pending {
	pending := job.Running(state.Percent)
	pending.Wait = state.Wait
	return pending
}
