package drivers

import (
	"context"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A capability exists exactly when the driver implements its interface and the
// probed cluster supports it. No method only says "not supported".
//
// What Driver promises holds for every method here: a Token is one effect, the
// marker of token.VM is checked before anything is touched (CONFLICT
// "foreign_object", or NOT_FOUND when there is no machine), and a cut call is
// OUTCOME_UNKNOWN. Sizes are absolute, so that a repeated call changes nothing. A
// Task that is done is the provider's word; the proof is the read that stands beside
// the verb, or the same call once more, which then has no effect and a Note. A
// suspended machine takes none but Resume: CONFLICT "suspended". Start resumes it,
// too, and a forced Stop, repeated as a graceful one is, ends it.

// Rebooter restarts a machine and can prove that it happened. Without it a
// reboot is a shutdown and a start, two verifiable steps.
type Rebooter interface {
	Reboot(ctx context.Context, tok Token, ref hcp.ProviderRef) (Task, error)
}

// Watcher pushes hints that something changed; truth is always a later read.
type Watcher interface {
	// Watch calls hint with a VM id (or "" for "look at everything") until ctx ends or
	// the stream breaks, then returns why.
	Watch(ctx context.Context, hint func(hcp.VMID)) error
}

// ImageImporter brings an image file to the cluster and returns its reference there.
type ImageImporter interface {
	// ImportImage is idempotent by (name, sha256).
	ImportImage(ctx context.Context, name, sha256 string, size int64, content io.Reader) (artefact string, err error)
}

// Adopter takes machines that HCP did not make under its marker, and lets them
// go again. Neither changes anything of a machine but its marker: it may run.
type Adopter interface {
	// Describe reads what a machine is, ours or not. NOT_FOUND as Get says it.
	Describe(ctx context.Context, ref hcp.ProviderRef) (Description, error)
	// Mark writes the marker of tok.VM on the machine under ref, which carries the
	// marker was ("" for none) until now. A machine that carries tok.VM's already is
	// success with Task.Note NoteAlreadyThere. With any other marker the answer is
	// CONFLICT "foreign_object" and nothing was done; look and effect are one as far
	// as the provider can do it. CONFLICT "not_adoptable": a machine of this sort can
	// not keep a marker.
	Mark(ctx context.Context, tok Token, ref hcp.ProviderRef, spec Spec, was hcp.VMID) (Task, error)
	// Unmark takes the marker of tok.VM off the machine under ref. One without any
	// marker, or none at all, is success with Task.Note NoteAlreadyUnmarked.
	Unmark(ctx context.Context, tok Token, ref hcp.ProviderRef) (Task, error)
}

// Description is one machine with what an operator wants to know before it is adopted.
type Description struct {
	Observation
	Firmware hcp.Firmware
	Volumes  []hcp.MachineDisk
	// Obstacle says for operators why a machine of this sort cannot be adopted; empty:
	// it can.
	Obstacle string
}

// Resizer gives a machine other sizes. Get is the proof.
type Resizer interface {
	// Resize sets the vCPUs and the memory. A running machine takes them at once where
	// the cluster has the capability resize_live; else the answer is CONFLICT
	// "not_stopped", and nothing is kept for its next start either.
	Resize(ctx context.Context, tok Token, ref hcp.ProviderRef, vcpus, memoryMiB int) (Task, error)
	// GrowDisk makes the boot disk gib large, whether the machine runs or not. Less than
	// it has is CONFLICT "shrink", refused by the driver and never sent. CONFLICT
	// "not_stopped": this disk can be extended only while the machine is off.
	GrowDisk(ctx context.Context, tok Token, ref hcp.ProviderRef, gib int) (Task, error)
}

// Pauser stops the processors of a machine; its memory stays on the host. Get
// shows it as paused.
type Pauser interface {
	// Pause of a paused machine is success with Task.Note NoteAlreadyPaused. CONFLICT
	// "not_running": it is off, or suspended.
	Pause(ctx context.Context, tok Token, ref hcp.ProviderRef) (Task, error)
	// Resume lets it run on, as Suspender says it.
	Resume(ctx context.Context, tok Token, ref hcp.ProviderRef) (Task, error)
}

// Suspender writes the memory of a machine to disk and frees the host. Get shows
// it as suspended.
type Suspender interface {
	// Suspend of a suspended machine is success with Task.Note NoteAlreadySuspended.
	// CONFLICT "not_running": it is off, or paused.
	Suspend(ctx context.Context, tok Token, ref hcp.ProviderRef) (Task, error)
	// Resume lets a machine that is suspended, or paused, run on from where it was. One
	// that runs is success with Task.Note NoteAlreadyRunning. CONFLICT "not_suspended":
	// it is off; to start it would be another effect.
	Resume(ctx context.Context, tok Token, ref hcp.ProviderRef) (Task, error)
}

// Notes of the optional verbs for things that were done already.
const (
	NoteAlreadyPaused    = "already_paused"
	NoteAlreadySuspended = "already_suspended"
	NoteAlreadyDetached  = "already_detached"
)

// Decorator is a driver around another one. It has the methods of every optional
// interface; which of them hold is the affair of the driver inside.
type Decorator interface {
	Driver
	Unwrap() Driver
}

// As is the optional interface T of a driver, if it has one. A type assertion
// would believe a decorator that the driver inside can do everything.
func As[T any](d Driver) (T, bool) {
	t, is := d.(T)
	for inner := d; is; {
		w, wraps := inner.(Decorator)
		if !wraps {
			return t, true
		}
		inner = w.Unwrap()
		_, is = inner.(T)
	}
	var none T
	return none, false
}

func implements[T any](d Driver) bool { _, ok := As[T](d); return ok }

// Optional maps each capability that stands for an interface to a test for it.
func Optional() map[hcp.Capability]func(Driver) bool {
	return map[hcp.Capability]func(Driver) bool{
		hcp.CapReboot:      implements[Rebooter],
		hcp.CapWatch:       implements[Watcher],
		hcp.CapAdopt:       implements[Adopter],
		hcp.CapImageImport: implements[ImageImporter],
		hcp.CapSnapshot:    implements[Snapshotter],
		hcp.CapResize:      implements[Resizer],
		hcp.CapDisks:       implements[DiskManager],
		hcp.CapPause:       implements[Pauser],
		hcp.CapSuspend:     implements[Suspender],
		hcp.CapConsole:     implements[ConsoleOpener],
		hcp.CapMigrate:     implements[Migrator],
		hcp.CapDiskExport:  implements[DiskReader],
		hcp.CapDiskImport:  implements[DiskWriter],
		hcp.CapNICs:        implements[NICManager],
		hcp.CapISO:         implements[ISOManager],
		hcp.CapGrowLive:    implements[Grower],
		hcp.CapBootLog:     implements[BootLogReader],
		hcp.CapGPU:         implements[GPULister],
		hcp.CapClone:       implements[DiskCloner],

		hcp.CapIndependentVolumes: implements[VolumeKeeper],
		hcp.CapCopyVolumes:        implements[VolumeCopier],
		hcp.CapLiveExport:         implements[LiveReader],
		hcp.CapVolumeTransfer:     implements[VolumeTransferrer],
		hcp.CapMigrateDisk:        implements[DiskMigrator],
		hcp.CapMigrateVolumes:     implements[VolumeMigrator],
		hcp.CapHA:                 implements[HASetter],
		hcp.CapSecurityGroups:     implements[FirewallSetter],
	}
}
