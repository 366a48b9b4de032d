package saga

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// Action is one try of a step. It is idempotent: the process may die after any
// call it makes, and it will be run again with what the journal knows.
type Action func(ctx context.Context, in Input) Result

// Step declares one step of a job.
type Step struct {
	Name string
	Do   Action
	// Undo takes back what Do may have done, wholly or in part; nil when there is
	// nothing to take back. It is as idempotent as Do.
	Undo Action
	// Reads marks a step that only reads the provider: it needs no intent on disk
	// before it runs, and runs together with the step before it.
	Reads bool
	// Follows marks a step that runs under the intent of the step before it: running
	// both again is as safe as running either again, so no commit stands between.
	Follows bool
	// Makes marks the step whose effect is the provider object itself: from its begin
	// until its outcome is known the VM has an open create intent.
	Makes bool
	// Cancellable says whether a cancel request ends the job at this step.
	Cancellable bool
	// Irreversible marks a step whose failure ends the job without undoing the steps before it.
	Irreversible bool
}

// joined reports whether the step runs without a commit of its own before it.
func (s Step) joined() bool { return s.Reads || s.Follows }

// Definition is the declaration of a kind of job.
type Definition struct {
	Kind  hcp.JobKind
	Steps []Step
}

// IntentOf is the step whose begin was committed for step i: i itself, or the
// nearest step before it that is not joined to its predecessor.
func (d Definition) IntentOf(i int) int {
	for i > 0 && d.Steps[i].joined() {
		i--
	}
	return i
}

// Undoes reports whether any of the first n+1 steps has something to undo.
func (d Definition) Undoes(n int) bool {
	for i := 0; i <= n && i < len(d.Steps); i++ {
		if d.Steps[i].Undo != nil {
			return true
		}
	}
	return false
}

// HasUndo reports whether step i has something to undo.
func (d Definition) HasUndo(i int) bool { return d.Steps[i].Undo != nil }

// IsIrreversible reports whether the job can no longer be rolled back at step i.
func (d Definition) IsIrreversible(i int) bool { return d.Steps[i].Irreversible }

// Knows reports whether the job has these steps: a node of another release may have made it.
func (d Definition) Knows(j hcp.Job) bool {
	return slices.EqualFunc(d.Steps, j.Steps, func(s Step, of hcp.Step) bool { return s.Name == of.Name })
}

// Initial is the stored form of the steps of a new job.
func (d Definition) Initial() []hcp.Step {
	steps := make([]hcp.Step, len(d.Steps))
	for i, s := range d.Steps {
		steps[i] = hcp.Step{Name: s.Name, State: hcp.StepPending, Cancellable: s.Cancellable}
	}
	return steps
}

// Input is all an action may look at.
type Input struct {
	VM     hcp.VM
	Job    hcp.Job
	Step   hcp.Step // as stored, with the journalled task, and Unknown after a try without outcome
	Token  drivers.Token
	Driver drivers.Driver // fenced: it refuses a mutating call when the intent has moved
	// Spec opens what is sealed and builds the driver's spec; only a create needs it.
	Spec func() (drivers.Spec, error)
	// LostImage says that the cluster does not have the image of the VM; see vm.Deps. Only
	// a create needs it; nil: nobody can help.
	LostImage func(ctx context.Context) (artefact string, coming bool)
	// Settle is how long an object may take to show after an unknown create.
	Settle time.Duration
	Now    func() time.Time
	// Round counts the runs of this step without a durable change in between (polls,
	// repeated requests), from 0.
	Round int
	// Mover is for the jobs of a move, while the VM has a counterpart. A capture uses its slots and copies.
	Mover Mover
	// Peers is for the jobs of a clone and its source.
	Peers Peers
	// Images is for a capture.
	Images ImageStore
	// Backups is for a backup and a restore.
	Backups backuptarget.Opener
	// SyncPorts has the network provider apply what the store says of the VM's ports, once for each attempt of a step.
	// That goes on in the background, so the step repeats the call until it is done.
	SyncPorts func(ctx context.Context) (isDone bool, err error)
	// PortsNote returns hcp.NoteUnconfirmed if SyncPorts is done, and a host has not applied the change. It may be nil.
	PortsNote func() string
	// ApplyFirewall is for a VM with hcp.VM.HasFirewall.
	ApplyFirewall drivers.ApplyFirewall
	// Keyring is needed only by encrypted volumes.
	Keyring drivers.Keyring
	// Stored reads the VM as the API shows it. Only the removal of a NIC has it.
	Stored func(ctx context.Context) (hcp.Known, error)
}

// Outcome of one action.
type Outcome int

const (
	// Done: the step's goal is reached, and was read back where it can be.
	Done = Outcome(engine.Done)
	// Again: nothing durable has changed; run the action again after Result.After.
	Again = Outcome(engine.Again)
	// Journal: store Result.Change and the task, then run again. Nothing may wait on a
	// provider task before it is journalled.
	Journal = Outcome(engine.Journal)
	// Failed: Result.Err says why; the decision what to do is not the action's.
	Failed = Outcome(engine.Failed)
)

// Result is what an action found out.
type Result struct {
	Outcome Outcome
	After   time.Duration
	Task    *hcp.TaskRef
	Note    string
	// Trail is a line for the job's trail, which tenants see. It needs the outcome Done or Journal.
	Trail string
	Err   *hcp.Error
	// TaskOver says that the journalled task has ended and must not be asked again.
	TaskOver bool
	// NoRetry says that trying again cannot help, whatever the code's entry says.
	NoRetry bool
	// Latest is when the next try after a failure comes at the latest; zero: as the policy says.
	Latest time.Time
	Change Change
	// Captured is the file that a capture has stored.
	Captured *hcp.ImageFile
	// Backup and Restore replace those of the job's parameters.
	Backup  *hcp.Backup
	Restore *hcp.RestoreBackup
	// Progress is the percentage that a step has reached, with the outcome Again. Each increase restarts its timeout.
	Progress int
	// IsQueued keeps a step from timing out while it waits to begin, with the outcome Again.
	IsQueued bool
	// Moved is any measure of the work done, with the outcome Again. Each change restarts the timeout, also of an undo.
	Moved int64
	// Wait names the lock for which the step is waiting, with the outcome Again. It does not time out meanwhile.
	Wait string
}

// Change is what a step learnt about the VM; nil fields leave things alone.
type Change struct {
	Ref          *hcp.ProviderRef // the provider's identity is now this
	Gone         bool             // verified absent: the VM has no provider object
	Power        hcp.Power        // read back at PowerAt
	PowerAt      time.Time
	CreateIntent *bool
	Observed     *drivers.Observation
	Residue      []hcp.Residue // what a delete had to leave
	Volumes      *Volumes      // nil: nobody looked
	// LeftOn is a machine that lost the VM's marker to somebody and may still use its volumes.
	LeftOn *hcp.ProviderRef

	Flavor   *hcp.FlavorPin    // the sizes that the machine has now
	Taken    *drivers.Snapshot // one of the VM's, by its id, as the provider shows it
	Artefact string            // the image's reference on the cluster is now this

	// Edit is any other change, and is applied last. It may be applied to several copies of the VM.
	Edit func(*hcp.VM)
}

// Merge lays a later change over an earlier one.
func (c Change) Merge(later Change) Change {
	if later.Ref != nil {
		c.Ref, c.Gone = later.Ref, false
	}
	if later.Gone {
		c.Ref, c.Gone = nil, true
	}
	if later.Power != "" {
		c.Power, c.PowerAt = later.Power, later.PowerAt
	}
	if later.CreateIntent != nil {
		c.CreateIntent = later.CreateIntent
	}
	if later.Observed != nil {
		c.Observed = later.Observed
	}
	if later.Residue != nil {
		c.Residue = later.Residue
	}
	if later.Volumes != nil {
		c.Volumes = later.Volumes
	}
	if later.LeftOn != nil {
		c.LeftOn = later.LeftOn
	}
	if later.Flavor != nil {
		c.Flavor = later.Flavor
	}
	if later.Taken != nil {
		c.Taken = later.Taken
	}
	if later.Artefact != "" {
		c.Artefact = later.Artefact
	}
	if earlier := c.Edit; earlier == nil {
		c.Edit = later.Edit
	} else if later.Edit != nil {
		c.Edit = func(vm *hcp.VM) { earlier(vm); later.Edit(vm) }
	}
	return c
}

// Apply lays the change on a VM.
func (c Change) Apply(vm *hcp.VM) {
	if c.Ref != nil {
		ref := *c.Ref
		vm.Ref = &ref
	}
	if c.Gone {
		vm.Ref, vm.CreateIntent, vm.Power = nil, false, hcp.PowerStopped
	}
	if c.Power != "" {
		vm.Power, vm.PowerAt = c.Power, c.PowerAt
	}
	if c.CreateIntent != nil {
		vm.CreateIntent = *c.CreateIntent
	}
	for i := range vm.Volumes {
		if v := &vm.Volumes[i]; c.LeftOn != nil && v.State == hcp.VolumeAttached {
			on := *c.LeftOn
			v.LeftOn = &on
		}
	}
	c.Volumes.apply(vm)
	if c.Flavor != nil {
		vm.Flavor = *c.Flavor
	}
	if c.Taken != nil {
		if s := vm.Snapshot(c.Taken.Name); s != nil {
			s.HasMemory = c.Taken.HasMemory
		}
	}
	if c.Artefact != "" {
		vm.Image.Artefact = c.Artefact
	}
	if c.Edit != nil {
		c.Edit(vm)
	}
}
