package servicevms

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

const (
	pairMembers = 2
	// pairIP is the name under which the agents' package pair holds the address.
	pairIP               = "primary"
	slotPublic kind.Slot = "public-ip"
)

// Pair is a Group of two members without volumes, of which the active one has their address.
type Pair[S, T, C any] struct {
	Group[S, T, C]
	active func(*C) *string
	asked  func(*kind.Object[S, T]) (Spec, *State) // Of without defaults
}

// NewPair completes a group that has a Role, Of and Initial. It ignores the members and the storage that Of returns, and
// allows all addresses by default. active returns the field of a configuration that names the member to take the address.
func NewPair[S, T, C any](g Group[S, T, C], active func(*C) *string) Pair[S, T, C] {
	of, simulate := g.Of, g.Simulate
	g.isPair, g.VirtualIPs = true, []string{pairIP}
	g.Of = func(o *kind.Object[S, T]) (Spec, *State) {
		spec, state := of(o)
		spec.Members, spec.StorageGiB, spec.MaxStorageGiB = pairMembers, 0, 0
		if len(spec.AllowedCIDRs) == 0 {
			spec.AllowedCIDRs = []string{"0.0.0.0/0"}
		}
		return spec, state
	}
	g.Simulate = func(c C, sim *Simulation, now time.Time) {
		sim.Leader = cmp.Or(*active(&c), sim.Leader)
		simulate(c, sim, now)
	}
	p := Pair[S, T, C]{g, active, of}
	p.HandOver = kind.Step[S, T]{Name: "switch_over", Do: p.switchOver, Undo: p.endHandOver}
	return p
}

// Admit is part of the kind's Admit.
func (p Pair[S, T, C]) Admit(o *kind.Object[S, T]) error {
	spec, _ := p.asked(o)
	if o.Stored != nil && len(spec.AllowedCIDRs) == 0 {
		if stored, _ := p.asked(&kind.Object[S, T]{Spec: *o.Stored}); len(stored.AllowedCIDRs) > 0 {
			return hcp.InvalidField("/allowed_cidrs", "empty_value", "allowed_cidrs is empty; to let every address connect, set 0.0.0.0/0")
		}
	}
	return spec.admitCommon()
}

// Update returns the steps that put the Spec in force. The allowed ranges come first, so that a new public address opens
// no more than was asked.
func (p Pair[S, T, C]) Update() []kind.Step[S, T] {
	publish := p.Publish()
	restrict := kind.Step[S, T]{Name: "send_ranges", Do: func(ctx context.Context, o *kind.Object[S, T]) error {
		view, err := p.publish(ctx, o)
		if spec, _ := p.Of(o); err == nil && spec.IsPublic && o.PartID(slotPublic) == "" {
			return view.Await(o.Job)
		}
		return err
	}}
	return slices.Concat([]kind.Step[S, T]{restrict, kind.ApplyParts[S, T](slotPublic)}, p.Roll(), []kind.Step[S, T]{publish})
}

// MemberArgs are the arguments of a pair's verb replace.
type MemberArgs struct {
	Member string `json:"member" minLength:"1" maxLength:"16" doc:"The name of a member, such as m2"`
}

// Verbs returns those that every pair has, apart from Reapply.
func (p Pair[S, T, C]) Verbs() (verbs []kind.Verb[S, T]) {
	for _, v := range p.Group.Verbs() {
		if v.Name == verbReplace {
			v.Args, v.Steps = MemberArgs{Member: "m2"}, v.Steps[:len(v.Steps)-1]
		}
		if v.Name != verbGrow && v.Name != verbPrune {
			verbs = append(verbs, v)
		}
	}
	return append(verbs, kind.Verb[S, T]{
		Name: "switchover", Summary: "Move the address to the other member", Operator: true, In: Usable(),
		Steps: []kind.Step[S, T]{p.HandOver},
	})
}

// Reapply returns that verb. It begins with the given steps, which may refuse it.
func (p Pair[S, T, C]) Reapply(first ...kind.Step[S, T]) kind.Verb[S, T] {
	endHandOver := kind.Step[S, T]{Name: "end_handover", Do: p.endHandOver}
	confirm := kind.Step[S, T]{Name: "publish", Do: func(ctx context.Context, o *kind.Object[S, T]) error {
		view, err := p.publish(ctx, o)
		if err != nil || view.allBut("", func(m Member) bool { return m.Health == Lost }) { // Their replacement waits for this job.
			return err
		}
		return view.Await(o.Job)
	}}
	return kind.Verb[S, T]{
		Name: "reapply", Summary: "Put HCP's settings in force, after a restore of HCP's own database", In: Usable(),
		Steps: slices.Concat(first, []kind.Step[S, T]{endHandOver, p.Overrule(), confirm}),
	}
}

func (p Pair[S, T, C]) switchOver(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := p.Of(o)
	view, err := p.Look(ctx, o)
	if err != nil {
		return err
	}
	if state.Heir == "" {
		standby := view.Next(func(m Member) bool { return m.IsHealthy() && !m.IsLeader })
		if standby.Name == "" {
			return view.Wait(o.Job, "a switchover needs a healthy standby member")
		}
		state.Heir = standby.Name
		return kind.Pending{} // The choice is stored first, so that a crash causes no second switchover.
	}
	if heir := view.Member(state.Heir); heir.IsHealthy() && heir.IsLeader {
		return p.endHandOver(ctx, o)
	}
	if view, err = p.Change(ctx, o.Job, o.ID, func(to *Desired[C]) { *p.active(&to.Config) = state.Heir }); err != nil {
		return err
	}
	return view.Wait(o.Job, "member "+state.Heir+" has not taken the address")
}

// endHandOver lets the address stay where it is, so that a member which has failed does not take it back.
func (p Pair[S, T, C]) endHandOver(ctx context.Context, o *kind.Object[S, T]) error {
	err := p.Send(ctx, o.Job, o.ID, func(to *Desired[C]) { *p.active(&to.Config) = "" })
	if _, state := p.Of(o); err == nil {
		state.Heir = ""
	}
	return err
}

// PairMember is what tenants see of a member.
type PairMember struct {
	Name    string `json:"name" doc:"The member's name"`
	Role    string `json:"role" enum:"active,standby,unknown" doc:"Its role. The active member has the address"`
	Health  string `json:"health" enum:"healthy,unhealthy,silent,lost" doc:"Its health. A silent member does not report, but may still serve"`
	Address string `json:"address" doc:"Its own IP address, which changes when it is replaced"`
}

// PairView is a View with what belongs in the status of a pair.
type PairView struct {
	View
	Address, PublicAddress string
	Described              []PairMember
}

// ConditionNotServing is that of a pair without an active member, as far as HCP can tell.
const ConditionNotServing = "not_serving"

// Observe is part of the kind's Observe.
func (p Pair[S, T, C]) Observe(ctx context.Context, o *kind.Object[S, T], see kind.Sight) (PairView, kind.Finding, error) {
	_, state := p.Of(o)
	view, found, observeErr := p.Group.Observe(ctx, o, see)
	public, err := see.Part(ctx, slotPublic)
	seen := PairView{View: view, Address: state.Address()}
	if public.Exists() {
		var ip networking.FloatingIP
		ip, err = kind.Decode[networking.FloatingIPSpec, networking.FloatingIPStatus](*public.Resource)
		seen.PublicAddress = ip.Status.IPAddress
	}
	for i, c := range found.Conditions {
		if c.Type == ConditionNoPrimary {
			found.Conditions[i] = hcp.Condition{Type: ConditionNotServing, Reason: c.Reason, Message: "no healthy member has the address"}
		}
	}
	for _, m := range view.Members {
		if m.Health == Silent && m.Applied > 0 && m.Applied < view.Generation() {
			Note(&found, "member_behind", "not_applied", "member "+m.Name+" has not confirmed the last change, and may enforce "+
				"the former settings after a failover; if it stays silent, replace it")
		}
		role := "unknown"
		if m.IsHeard() && m.IsLeader {
			role = "active"
		} else if m.IsHealthy() {
			role = "standby"
		}
		seen.Described = append(seen.Described, PairMember{Name: m.Name, Role: role, Health: string(m.Health), Address: m.Address})
	}
	withheldErr := NoteWithheld(ctx, see, &found, o.Project, networking.KindFloatingIP, o.PartID(slotPublic))
	return seen, found, cmp.Or(observeErr, err, withheldErr)
}

// Address returns that of a pair on its subnet. It is known once the members have been created.
func (s *State) Address() string { return s.VirtualIPs[pairIP] }
