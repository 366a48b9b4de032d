package kind

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// DefaultObserveEvery is the default of Definition.ObserveEvery.
const DefaultObserveEvery = 30 * time.Second

// Sight is what an observer can read.
type Sight struct {
	Store persistence.Store
	Now   time.Time
	// Services is Job.Services.
	Services []any
	// Caller is the subject that has requested a read, and May reports whether it has an action on the resource.
	// An observer has neither.
	Caller string
	May    func(action string) bool

	parts []resource.Part
}

// Part reads the part in a slot. It does not exist if the slot is empty.
func (s Sight) Part(ctx context.Context, slot Slot) (Seen, error) {
	if i := slices.IndexFunc(s.parts, func(p resource.Part) bool { return p.Slot == string(slot) }); i >= 0 {
		return See(ctx, s.Store, s.parts[i])
	}
	return Seen{}, nil
}

// Finding is the result of an observation.
type Finding struct {
	// Conditions are all that is wrong now, with one of each type. HCP sets Since.
	Conditions []hcp.Condition
	// Repair is started if the resource has no job and is not frozen. The same verb is repeated only after
	// ObserveEvery, or after five minutes if it has failed.
	Repair *Repair
}

// Repair is one of the kind's verbs.
type Repair struct {
	Verb   string
	Args   any
	Reason string // in snake case, for the job's events
}

// ConditionUnobserved is the condition of a resource whose observer has failed. Its other conditions may be outdated.
const ConditionUnobserved = hcp.ConditionUnobserved

// ConditionRepairWithheld is the condition of a resource that is not repaired, because the store has been restored.
const ConditionRepairWithheld = "repair_withheld"

// ConditionPartsOutdated is the condition of a resource whose parts a job has not made as they are declared.
const ConditionPartsOutdated = "parts_outdated"

// IsObserved reports whether the kind has an observer.
func (k Kind) IsObserved() bool { return k.observe != nil }

// Observe calls the kind's observer, and returns the status after it.
func (k Kind) Observe(ctx context.Context, r resource.Resource, s Sight) (Finding, json.RawMessage, error) {
	s.parts = r.Parts
	return k.observe(ctx, r, s)
}

func (d Definition[S, T]) observe(ctx context.Context, r resource.Resource, s Sight) (Finding, json.RawMessage, error) {
	o, err := Decode[S, T](r)
	if err != nil {
		return Finding{}, nil, err
	}
	found, err := d.Observe(ctx, &o, s)
	status, _ := json.Marshal(o.Status) // The types that a field can have always encode.
	return found, status, err
}

// DerivePhase sets the phase from the rest of the resource.
func (k Kind) DerivePhase(r *resource.Resource) {
	if k.phase != nil && r.ID != "" {
		r.Phase = k.phase(*r)
	}
}

func (d Definition[S, T]) phase(r resource.Resource) string {
	o, _ := Decode[S, T](r) // admit encoded it from an S and a T.
	return d.Phase(o)
}
