package drivers

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// DiskMigrator puts the disks that are deleted with a VM into another pool that its host can access, with any
// firmware state that is stored beside them. Data volumes and other people's disks stay where they are. A running VM keeps
// running, and a linked clone becomes a full copy. The pool is as in VolumePlacement.
//
// Whenever a call, HCP or the host fails, the VM uses exactly one complete copy of each disk, which Delete removes. The
// other copy is deleted only at the location that the driver recorded, and is otherwise passed to ReportKeptDisks.
type DiskMigrator interface {
	// CheckDiskMigration only reads. CONFLICT ReasonCannotMigrate says in Err, for operators, what prevents it and what
	// they can do. CONFLICT "already_in_state": all disks are in the pool. INVALID_REQUEST "unknown_pool". NO_CAPACITY.
	CheckDiskMigration(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, pool string) error
	// MigrateDisks starts the next copy, or returns the task of the one in progress, and Poll reports its progress. The
	// caller repeats it until the note is NoteAlreadyThere, which means that all disks are in the pool and that their
	// sources are gone. Until then, it refuses what CheckDiskMigration refuses.
	MigrateDisks(ctx context.Context, tok Token, ref hcp.ProviderRef, pool string) (Task, error)
	// AbortDiskMigration cancels a copy to the pool if the hypervisor can, and otherwise waits for it. It then removes
	// whichever copy the VM does not use. It never moves a disk back. The caller repeats it until the note is
	// NoteAlreadyAbsent.
	AbortDiskMigration(ctx context.Context, tok Token, ref hcp.ProviderRef, pool string) (Task, error)
}

// VolumeMigrator copies a detached volume to another storage. Its driver is also a VolumeKeeper.
//
// The copy has the name and the home of its source, so for a while two storages have the volume. The Storage of its
// VolumeRecord then says which one every other call is about. With IsUnwanted, Volumes and DeleteVolume see no other.
type VolumeMigrator interface {
	// CopyVolumeTo copies the volume whose home is tok.VM between two storages. PlaceVolume has returned to, given
	// VolumePlacement.From. The copy depends on nothing in from, and the source is never changed.
	// A long copy is a Task. The caller repeats the call until the note is NoteAlreadyThere, which an interrupted copy
	// never gets. Whatever that leaves, the next CopyVolumeTo or DeleteVolume removes, and no call attaches it.
	// NOT_FOUND: from does not have the volume. NO_CAPACITY. CONFLICT "attached": a VM has it attached.
	// CONFLICT "in_snapshot": a snapshot of a VM needs it.
	CopyVolumeTo(ctx context.Context, tok Token, name, from, to string) (Task, error)
}

// CannotMigrate is the CONFLICT of a migration's check. The cause is for operators.
func CannotMigrate(cause error) *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, ReasonCannotMigrate, "the disk cannot be migrated to that storage").WithCause(cause)
}

// AlreadyInPool is the error of CheckDiskMigration for disks that need no migration.
func AlreadyInPool() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "already_in_state", "the disk is already in that storage class")
}
