package kind

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// VM is the Kind of a part, a child or a reference that is a VM.
const VM = "vm"

// Slot names a part within its owner.
type Slot string

// Body is the body of an API request. A value that is a Slot or a []Slot stands for the IDs of those parts, and makes the
// request wait for them.
type Body map[string]any

// Part is a VM or a resource that another one operates. Only its owner can change, use or delete it.
type Part struct {
	Slot Slot
	Kind string
	// Body creates the part. A later difference in a field that an update can change is applied, and any other is left for
	// the part's replacement. The name defaults to one that is derived from the slot and the owner's ID.
	Body Body
	// Settings are applied in order, after the create.
	Settings []Setting
	// After has further slots to wait for. A part can wait only for those that are listed before it.
	After []Slot
	// A new Revision deletes the part and creates it again. One that holds data is never replaced while it exists, and
	// never created again without a new revision.
	Revision int
	// IsVisible puts the part in the owner's project instead of its system project. A kind with data or secrets cannot be
	// visible, because its tenant could then copy or read it. A visible VM must likewise have nothing to hide.
	IsVisible bool
}

// Setting is a property of a part that needs verbs other than update, such as a VM's size. Its requests are sent in order
// whenever one of them differs from what was last applied. A refusal with the reason already_in_state counts as success.
type Setting struct {
	Name     string
	Requests []Request
	// IsInCreate says that a new part already has the setting.
	IsInCreate bool
}

// Request is a verb of a part, with its body.
type Request struct {
	Verb string
	Body Body
}

// Seen is the stored state of a part. One of VM and Resource is set, unless the part does not exist.
type Seen struct {
	VM       *hcp.Known
	Resource *resource.Resource
}

// See reads a part.
func See(ctx context.Context, store persistence.Store, p resource.Part) (seen Seen, err error) {
	if p.Kind == VM {
		var k hcp.Known
		if k, err = store.GetVM(ctx, p.Project, p.ID); err == nil && k.VM.Lifecycle != hcp.LifecycleDeleted {
			seen.VM = &k
		}
	} else {
		var st persistence.ResourceState
		if st, err = persistence.ResourcesOf(store).GetResource(ctx, p.Project, p.Kind, p.ID); err == nil {
			seen.Resource = &st.Resource
		}
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		err = nil
	}
	return seen, err
}

// Exists reports whether the store has the part.
func (s Seen) Exists() bool { return s.VM != nil || s.Resource != nil }

// IsBusy reports whether a job of the part is running.
func (s Seen) IsBusy() bool {
	return s.VM != nil && s.VM.VM.Activity != "" || s.Resource != nil && s.Resource.Activity != ""
}

// IsWhole reports whether the part has been created, and is neither lost nor being deleted.
func (s Seen) IsWhole() bool {
	if r := s.Resource; r != nil {
		return r.ObservedGeneration > 0 && r.AcceptsReferences() && (r.State == hcp.ResourceActive || !r.HasFailedDelete())
	}
	return s.VM != nil && s.VM.VM.Lifecycle == hcp.LifecycleActive
}

// IsLost reports whether the part is known to be gone. A VM whose hypervisor is unreachable is not.
func (s Seen) IsLost() bool {
	return !s.Exists() || s.VM != nil && s.VM.VM.HasCondition("missing") && !s.VM.VM.HasChangedID()
}

// HasLostVolume reports whether the part is a VM with a volume that its hypervisor no longer has.
func (s Seen) HasLostVolume() bool {
	return s.VM != nil && slices.ContainsFunc(s.VM.VM.Volumes, func(v hcp.Volume) bool { return v.State == hcp.VolumeMissing })
}

// Wanted is what a kind declares to one step with Parts.
type Wanted struct {
	Parts []Part
	// Selects reports whether the step applies a slot.
	Selects func(Slot) bool
	// CheckSpare is that of the Definition, or nil.
	CheckSpare func(context.Context, Slot) error
}

// WantedParts returns the parts that r should have.
func (s JobStep) WantedParts(r resource.Resource, job *Job) (Wanted, error) { return s.parts(r, job) }

// AppliesParts reports whether the step was declared with Parts.
func (s JobStep) AppliesParts() bool { return s.parts != nil }

// HasParts reports whether the kind declares parts.
func (k Kind) HasParts() bool { return k.parts != nil }

// DeclaredParts returns the parts that r, which has its secrets, should have between jobs.
func (k Kind) DeclaredParts(r resource.Resource) ([]Part, error) { return k.parts(r) }

func (d Definition[S, T]) parts(r resource.Resource) ([]Part, error) {
	o, err := Decode[S, T](r)
	if err != nil {
		return nil, err
	}
	return d.Parts(o), nil
}

// HoldsData reports whether deleting one of the kind's resources may lose data.
func (k Kind) HoldsData() bool { return k.hasData != nil }

// applying completes a step with Parts.
func (d Definition[S, T]) applying(step JobStep, selects func(Object[S, T], Slot) bool, isCreate bool) JobStep {
	step.parts = func(r resource.Resource, job *Job) (Wanted, error) {
		o, err := decodeFor[S, T](r, job)
		if err != nil {
			return Wanted{}, err
		}
		wanted := Wanted{Parts: d.Parts(o), Selects: func(s Slot) bool { return selects(o, s) }}
		if d.CheckSpare != nil {
			o.Job = job
			wanted.CheckSpare = func(ctx context.Context, s Slot) error { return d.CheckSpare(ctx, o, s) }
		}
		return wanted, nil
	}
	step.RemovesParts, step.undoDeletes = isCreate, isCreate
	step.overwrites = func(r resource.Resource) bool { // A restored store may not know that a part was needed after all.
		o, _ := Decode[S, T](r) // The step reports the error.
		wanted := d.Parts(o)
		return slices.ContainsFunc(r.Parts, func(has resource.Part) bool {
			return !slices.ContainsFunc(wanted, func(p Part) bool { return p.Slot == Slot(has.Slot) && p.Revision == has.Revision })
		})
	}
	return step
}

// hasAnyPart is the HasData of a kind with parts that declares none.
func hasAnyPart[S, T any](_ context.Context, o *Object[S, T]) (bool, error) {
	return len(o.parts) > 0, nil
}
