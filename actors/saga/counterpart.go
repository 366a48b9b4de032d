package saga

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

// Remote is the cluster of a VM's counterpart.
type Remote struct {
	Driver drivers.Driver // behind the same fence as Input.Driver
	Spec   func() (drivers.Spec, error)
	Settle time.Duration
	// IsSameKind says that the VM's own cluster uses the same kind of driver, and so gives files the same kind of name.
	IsSameKind bool
}

// Mover is what the jobs of a move need besides the VM's own cluster.
type Mover interface {
	// TakeSlot reports whether the node has capacity for this move, and reserves it until the disks are copied.
	TakeSlot() bool
	// Remote connects to the cluster of the counterpart.
	Remote(context.Context) (Remote, error)
	// IsRefTaken reports whether another VM's row has a provider ID of that cluster.
	IsRefTaken(ctx context.Context, ref string) (bool, error)
	// Copy starts a copy in the background, unless one with the same token and volume has started, and returns its state.
	Copy(diskcopy.Request) Copy
	// CancelCopy cancels the copy in progress, and reports whether it has ended.
	CancelCopy() bool
}

// Copy is the state of a copy of one disk. It has ended once SHA256 or Err is set.
type Copy struct {
	Percent int
	Moved   int64  // It grows whenever bytes move.
	Wait    string // as in Result
	SHA256  string
	Err     error
}

// AtCounterpart runs an action on the VM's counterpart as if that were the VM. Without a counterpart it does nothing.
func AtCounterpart(action Action) Action {
	return func(ctx context.Context, in Input) Result {
		if in.VM.Counterpart == nil {
			return Finish(drivers.NoteAlreadyAbsent)
		}
		remote, err := in.Mover.Remote(ctx)
		if err != nil {
			return Fail(err)
		}
		in.VM, in.Driver, in.Spec, in.Settle, in.LostImage = in.VM.Switched(), remote.Driver, remote.Spec, remote.Settle, nil
		res := action(withVolumesOf(ctx, in), in)
		learned := res.Change
		res.Change = Change{Residue: learned.Residue, Edit: func(vm *hcp.VM) { vm.ChangeCounterpart(learned.Apply) }}
		return res
	}
}
