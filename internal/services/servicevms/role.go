package servicevms

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Role is what the agents of a service do. C is its part of their documents.
type Role[C any] struct {
	Service      string
	Ports        []int
	VirtualIPs   []string
	MinMemoryMiB int
	// Variants are services with the same documents, by name. The one that Spec.Variant names replaces Service and its own fields.
	Variants map[string]Variant
	// Check refuses a configuration that an Entry would make invalid or too large. It is pure, and optional.
	Check func(C) error
	// Simulate does for a simulated group what agents would do with a document. It is pure and idempotent.
	Simulate func(C, *Simulation, time.Time)
}

// Variant is what differs between the services of a role.
type Variant struct {
	Ports        []int
	MinMemoryMiB int
}

// in returns the role of one group.
func (r Role[C]) in(state *State) Role[C] {
	if v, isVariant := r.Variants[state.Variant]; isVariant {
		r.Service, r.Ports, r.MinMemoryMiB = state.Variant, v.Ports, v.MinMemoryMiB
	}
	return r
}

// Desired is what a service decides about a group.
type Desired[C any] struct {
	Config      C
	ObjectStore *protocol.ObjectStore
	// Labels are for observers, which cannot read the rest. Agents do not get them.
	Labels map[string]string
	// Notes are for steps, and may be secret. Agents do not get them.
	Notes map[string]json.RawMessage
}

// Change edits the documents of a group, if that exists. edit must be idempotent, because a step repeats it while it waits.
func (r Role[C]) Change(ctx context.Context, job *kind.Job, group string, edit func(*Desired[C])) (View, error) {
	return r.Edit(ctx, hubOf(job), group, edit)
}

// Config returns the role's part of a group's documents.
func (r Role[C]) Config(ctx context.Context, hub *Hub, group string) (config C, err error) {
	var d dossier
	if err = hub.unseal(ctx, recordGroup, group, &d); err == nil {
		err = json.Unmarshal(d.Config, &config)
	}
	return config, err
}

// Edit is Change outside of a job.
func (r Role[C]) Edit(ctx context.Context, hub *Hub, group string, edit func(*Desired[C])) (View, error) {
	return hub.amend(ctx, group, func(d *dossier, v View) error {
		if !v.Exists() {
			return nil
		}
		return r.edit(d, v, edit)
	})
}

// Send is Change for a step that does not wait for the members.
func (r Role[C]) Send(ctx context.Context, job *kind.Job, group string, edit func(*Desired[C])) error {
	_, err := r.Change(ctx, job, group, edit)
	return err
}

// Apply is Change for a step that ends when the change is in force.
func (r Role[C]) Apply(ctx context.Context, job *kind.Job, group string, edit func(*Desired[C])) error {
	view, err := r.Change(ctx, job, group, edit)
	if err != nil {
		return err
	}
	return view.Await(job)
}

func (r Role[C]) edit(d *dossier, v View, edit func(*Desired[C])) (err error) {
	if d.Labels == nil {
		d.Labels = map[string]string{}
	}
	if d.Notes == nil {
		d.Notes = map[string]json.RawMessage{}
	}
	desired := Desired[C]{ObjectStore: d.ObjectStore, Labels: d.Labels, Notes: d.Notes}
	if d.Config != nil {
		if err := json.Unmarshal(d.Config, &desired.Config); err != nil {
			return err
		}
	}
	edit(&desired)
	if d.Simulation != nil {
		d.Simulation.Leader = v.Leader().Name
		r.Simulate(desired.Config, d.Simulation, v.now)
	}
	d.ObjectStore = desired.ObjectStore
	d.Config, err = json.Marshal(desired.Config)
	return err
}

const reasonRefused = "change_refused"

// Await returns nil once there is a leader, the needed members are healthy, and all healthy ones have applied their
// documents. The others catch up when they return, and are named in a condition until then.
func (v View) Await(job *kind.Job, needed ...string) error {
	if !v.Exists() {
		return hcp.Errorf(hcp.CodeConflict, "no_members", "the resource that was to be changed has no members")
	}
	if v.IsAhead() {
		return errRestored
	}
	for _, m := range v.Members {
		if m.Received == v.Generation() && m.Rejection != "" {
			return hcp.Errorf(hcp.CodeInvalidRequest, reasonRefused, "%s", v.trouble(m)).WithHint("correct the request, and send it again")
		}
	}
	hasLeader := v.Leader().Name != ""
	for _, m := range v.Members {
		if m.IsHealthy() && !v.HasApplied(m) || !m.IsHealthy() && (!hasLeader || slices.Contains(needed, m.Name)) {
			return v.Wait(job, v.trouble(m))
		}
	}
	if !hasLeader {
		return v.Wait(job, "no member is the primary")
	}
	return nil
}

// AwaitOthers is Await for all members but one.
func (v View) AwaitOthers(job *kind.Job, name string) error {
	var others []string
	for _, m := range v.Members {
		if m.Name != name {
			others = append(others, m.Name)
		}
	}
	return v.Await(job, others...)
}

// patience is how long a step waits for members that make no progress.
const patience = 15 * time.Minute

// Wait is the result of a step that the members hold up.
func (v View) Wait(job *kind.Job, cause string) error {
	since := []time.Time{job.Current().StartedAt, hubOf(job).startedAt, time.UnixMilli(v.Generation())}
	for _, m := range v.Members {
		if !m.IsHealthy() {
			since = append(since, m.movedAt)
		}
	}
	if v.now.Sub(slices.MaxFunc(since, time.Time.Compare)) > patience {
		return hcp.Errorf(hcp.CodeConflict, "members_stalled", "there was no progress for %.0f minutes: %s", patience.Minutes(), cause).
			WithHint("read the resource's conditions and logs; if a member does not report, ask the operator to check the service network")
	}
	return kind.Pending{Wait: cause}
}
