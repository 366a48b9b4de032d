// Package volumemigration has the driver calls that put a detached volume into another storage. The jobs of a VM and of
// an independent volume both make them, in this order:
//
//  1. Plan chooses the target, which the job stores as the volume's Leftover.
//  2. Copy fills it.
//  3. The job exchanges Storage and Leftover, in one commit.
//  4. RemoveLeftover deletes the source. Before step 3, the same call is the rollback.
package volumemigration

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Driver is what a migration needs of a cluster.
type Driver interface {
	drivers.DiskManager
	drivers.VolumeKeeper
	drivers.VolumeMigrator
}

// Plan only reads. It returns the volume with its present storage, and with the target as its Leftover. That is empty if
// the volume is already in the pool.
func Plan(ctx context.Context, d Driver, v hcp.StoredVolume, want drivers.VolumePlacement) (hcp.StoredVolume, error) {
	source, err := find(ctx, d, v)
	if err != nil {
		return v, err
	}
	if source == nil {
		return v, errMissing
	}
	v.Storage, want.From, want.SizeGiB = source.Storage, source.Storage, source.SizeGiB
	target, err := d.PlaceVolume(ctx, want)
	if err != nil || target == v.Storage {
		return v, err
	}
	switch isTaken, err := hasFileIn(ctx, d, v, target); {
	case err != nil:
		return v, err
	case isTaken:
		return v, drivers.CannotMigrate(fmt.Errorf("%s already has a file with the name of %s; "+
			"if that storage is not %s under another name, move the file away", target, v.Name, v.Storage))
	}
	v.Leftover = target
	return v, nil
}

// Copy copies the volume to its Leftover. The caller repeats it until the note is drivers.NoteAlreadyThere.
func Copy(ctx context.Context, d Driver, tok drivers.Token, v hcp.StoredVolume) (drivers.Task, error) {
	tok.VM = v.Home
	ctx = drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{{Name: v.Name, Storage: v.Storage}})
	task, err := d.CopyVolumeTo(ctx, tok, v.Name, v.Storage, v.Leftover)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		err = errMissing
	}
	return task, err
}

// RemoveLeftover deletes the other copy, but only while the volume itself exists. The caller repeats it until the note is
// drivers.NoteAlreadyAbsent.
func RemoveLeftover(ctx context.Context, d Driver, tok drivers.Token, v hcp.StoredVolume) (drivers.Task, error) {
	if hasFile, err := hasFileIn(ctx, d, v, v.Leftover); err != nil || !hasFile {
		return drivers.Finished(drivers.NoteAlreadyAbsent), err
	}
	switch exists, err := Exists(ctx, d, v); {
	case err != nil:
		return drivers.Task{}, err
	case exists && v.IsInDoubt:
		return drivers.Task{}, twoCopies(v)
	case !exists:
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "only_copy", "the volume is missing, so HCP keeps its other copy").
			WithCause(fmt.Errorf("%s is not in %s, but %s has a copy", v.Name, v.Storage, v.Leftover))
	}
	tok.VM = v.Home
	task, err := d.DeleteVolume(onlyIn(ctx, v, v.Leftover), tok, hcp.ProviderRef{}, v.Name)
	task.Note = "" // The next call looks.
	return task, err
}

// Recover is for a migration that a restored store lists as unfinished. It may have ended long ago, and the Leftover may
// then be the volume. If both copies are complete, only the VM that has one attached can tell. ref is zero without a VM.
func Recover(ctx context.Context, d Driver, v hcp.StoredVolume, vm hcp.VMID, ref hcp.ProviderRef) (hcp.StoredVolume, error) {
	if v.Leftover == "" {
		return v, nil
	}
	switched := hcp.StoredVolume{Name: v.Name, Home: v.Home, Storage: v.Leftover}
	switch exists, err := Exists(ctx, d, v); {
	case err != nil:
		return v, err
	case !exists:
		return switched, nil
	}
	switched.Leftover = v.Storage
	if isComplete, err := Exists(ctx, d, switched); err != nil || !isComplete {
		return v, err
	}
	usesRecorded, err := isAttached(ctx, d, v, vm, ref)
	if err != nil {
		return v, err
	}
	usesOther, err := isAttached(ctx, d, switched, vm, ref)
	if usesOther && !usesRecorded {
		return switched, err
	}
	v.IsInDoubt = usesRecorded == usesOther
	return v, err
}

// CheckCertain refuses a volume that is in doubt, until an operator has removed the other copy.
func CheckCertain(ctx context.Context, d Driver, v hcp.StoredVolume) error {
	if !v.IsInDoubt {
		return nil
	}
	if hasFile, err := hasFileIn(ctx, d, v, v.Leftover); err != nil || !hasFile {
		return err
	}
	return twoCopies(v)
}

// ReasonTwoCopies is the CONFLICT of a volume that is in doubt.
const ReasonTwoCopies = "two_copies"

func twoCopies(v hcp.StoredVolume) error {
	return hcp.Errorf(hcp.CodeConflict, ReasonTwoCopies, "the volume has two copies, and HCP's restored database does not say which is newer").
		WithHint("ask the operator to compare the copies and to remove the older one").
		WithCause(fmt.Errorf("%s is in %s and in %s; keep the newer file in %[2]s, and none in %[3]s", v.Name, v.Storage, v.Leftover))
}

func isAttached(ctx context.Context, d Driver, v hcp.StoredVolume, vm hcp.VMID, ref hcp.ProviderRef) (bool, error) {
	if ref.ID == "" {
		return false, nil
	}
	record := drivers.VolumeRecord{Name: v.Name, Storage: v.Storage, Leftover: v.Leftover}
	if v.Home != vm {
		record.Home = v.Home
	}
	all, err := d.Volumes(drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{record}), vm, ref)
	return slices.ContainsFunc(all, func(one drivers.Volume) bool { return one.IsOurs && one.IsAttached && one.Name == v.Name }), err
}

// ErrCopyNotListed fails a migration before its switch.
var ErrCopyNotListed = hcp.Errorf(hcp.CodeVerificationFailed, "not_migrated",
	"the hypervisor reported the copy as complete, but does not list it")

var errMissing = hcp.Errorf(hcp.CodeNotFound, "volume_missing", "the volume no longer exists on the hypervisor")

// Exists reports whether the volume's Storage has a complete copy.
func Exists(ctx context.Context, d Driver, v hcp.StoredVolume) (bool, error) {
	if found, err := find(ctx, d, v); found == nil {
		return false, err
	}
	return hasFileIn(ctx, d, v, v.Storage) // A host may know the Leftover's storage under a name of its own.
}

func find(ctx context.Context, d Driver, v hcp.StoredVolume) (*drivers.Volume, error) {
	record := drivers.VolumeRecord{Name: v.Name, Storage: v.Storage, Leftover: v.Leftover}
	return listed(drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{record}), d, v)
}

// hasFileIn also counts an incomplete copy.
func hasFileIn(ctx context.Context, d Driver, v hcp.StoredVolume, storage string) (bool, error) {
	found, err := listed(onlyIn(ctx, v, storage), d, v)
	return found != nil, err
}

func onlyIn(ctx context.Context, v hcp.StoredVolume, storage string) context.Context {
	return drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{{Name: v.Name, Storage: storage, IsUnwanted: true}})
}

func listed(ctx context.Context, d Driver, v hcp.StoredVolume) (*drivers.Volume, error) {
	all, err := d.Volumes(ctx, v.Home, hcp.ProviderRef{})
	i := slices.IndexFunc(all, func(one drivers.Volume) bool { return one.IsOurs && one.Name == v.Name })
	if err != nil || i < 0 {
		return nil, err
	}
	return &all[i], nil
}
