package servicevms

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Create returns the steps that end with all members serving.
func (g Group[S, T, C]) Create() []kind.Step[S, T] {
	plan := func(ctx context.Context, o *kind.Object[S, T]) (err error) {
		spec, state := g.Of(o)
		if state.Proven, err = g.shapeOf(ctx, o.Job.Store, state, "", string(state.Wanted.Flavor)); err != nil {
			return err
		}
		for i := range state.Members {
			state.Members[i].Shape, state.Members[i].StorageGiB = state.Proven, spec.StorageGiB
		}
		return g.locate(ctx, o)
	}
	start := func(ctx context.Context, o *kind.Object[S, T]) error {
		if _, err := g.publish(ctx, o); err != nil {
			return err
		}
		return g.awaitAll(ctx, o)
	}
	return []kind.Step[S, T]{
		{Name: "plan", Do: plan, Undo: g.forget},
		{Name: "create_members", Parts: g.isDeclared},
		{Name: "start_members", Do: start},
	}
}

// Grow returns the steps that give the volumes the size of the spec.
func (g Group[S, T, C]) Grow() []kind.Step[S, T] {
	return g.growTo(func(spec Spec, _ int) int { return spec.StorageGiB })
}

func (g Group[S, T, C]) growTo(size func(spec Spec, smallest int) int) []kind.Step[S, T] {
	plan := func(ctx context.Context, o *kind.Object[S, T]) error {
		spec, state := g.Of(o)
		if err := state.measureVolumes(ctx, o.Job.Store, o.Project, o.PartID); err != nil {
			return asStepError(err)
		}
		smallest := slices.MinFunc(state.Members, func(a, b memberState) int { return a.StorageGiB - b.StorageGiB })
		for i, m := range state.Members {
			state.Members[i].StorageGiB = max(m.StorageGiB, size(spec, smallest.StorageGiB))
		}
		return nil
	}
	isVolume := func(o kind.Object[S, T], slot kind.Slot) bool {
		_, state := g.Of(&o)
		return slices.ContainsFunc(state.Members, func(m memberState) bool { return m.volumeSlot() == slot && !m.IsChanging })
	}
	return []kind.Step[S, T]{{Name: "plan_storage", Do: plan}, {Name: "grow_volumes", Parts: isVolume}}
}

// Publish returns the step that puts the allowed ranges in force, and renews the certificates that are due.
func (g Group[S, T, C]) Publish() kind.Step[S, T] {
	return kind.Step[S, T]{Name: "publish", Do: func(ctx context.Context, o *kind.Object[S, T]) error {
		view, err := g.publish(ctx, o)
		if err != nil {
			return err
		}
		return view.Await(o.Job)
	}}
}

// Delete returns the steps that follow the deletion of the parts.
func (g Group[S, T, C]) Delete() []kind.Step[S, T] {
	return []kind.Step[S, T]{{Name: "forget_members", Do: g.forget}}
}

func (g Group[S, T, C]) forget(ctx context.Context, o *kind.Object[S, T]) error {
	return hubOf(o.Job).forget(ctx, o.ID)
}

// Roll returns the steps that give each member the wanted image and flavor: one at a time, and the leader last.
func (g Group[S, T, C]) Roll() (steps []kind.Step[S, T]) {
	for round := 1; round <= MaxMembers; round++ {
		steps = append(steps,
			kind.Step[S, T]{Name: fmt.Sprint("choose_member_", round), Do: g.chooseOutdated, Undo: g.HandOver.Undo},
			kind.Step[S, T]{Name: fmt.Sprint("replace_member_", round), Parts: g.isInTurn},
			kind.Step[S, T]{Name: fmt.Sprint("join_member_", round), Do: g.join})
	}
	return append(steps, kind.Step[S, T]{Name: "confirm_members", Do: g.confirm})
}

func (g Group[S, T, C]) confirm(ctx context.Context, o *kind.Object[S, T]) (err error) {
	if _, state := g.Of(o); state.Wanted != (shape{}) {
		if err = g.awaitAll(ctx, o); err == nil {
			state.Proven = state.Wanted
		}
	}
	return err
}

func (g Group[S, T, C]) chooseOutdated(ctx context.Context, o *kind.Object[S, T]) error {
	spec, state := g.Of(o)
	view, err := g.Look(ctx, o)
	if err != nil {
		return err
	}
	state.Turn = ""
	next := view.Next(func(m Member) bool { return state.isOutdated(*state.member(m.Name)) })
	switch {
	case state.HandingOver == o.Job.ID:
		return g.handOver(ctx, o)
	case next.Name == "":
		return nil
	}
	if err := checkQuota(ctx, o.Job.Store, o, spec, state); err != nil {
		return err
	}
	if next.IsHealthy() {
		if err := view.AwaitOthers(o.Job, next.Name); err != nil {
			return err
		}
	}
	if next.Name == view.Leader().Name && len(view.Members) > 1 {
		return g.handOver(ctx, o)
	}
	return g.takeTurn(ctx, o, next.Name, state.Wanted)
}

// handOver has its step repeated until another member leads.
func (g Group[S, T, C]) handOver(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := g.Of(o)
	state.HandingOver = o.Job.ID
	if err := g.HandOver.Do(ctx, o); err != nil {
		return err
	}
	state.HandingOver = ""
	return kind.Pending{}
}

// Next returns the one of some members whose absence would matter least, or zero.
func (v View) Next(isMeant func(Member) bool) (next Member) {
	for _, m := range v.Members {
		if isMeant(m) && (next.Name == "" || next.IsLeader || next.IsHealthy() && !m.IsHealthy()) {
			next = m
		}
	}
	return next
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

func (g Group[S, T, C]) awaitAll(ctx context.Context, o *kind.Object[S, T]) error {
	view, err := g.Look(ctx, o)
	if err != nil {
		return err
	}
	return view.AwaitOthers(o.Job, "")
}

// Look reads the group for a step. It fails if the members are ahead of a restored store.
func (g Group[S, T, C]) Look(ctx context.Context, o *kind.Object[S, T]) (View, error) {
	view, err := Look(ctx, o.Job.Store, o.ID, o.Job.Now)
	if err == nil && view.isAhead() {
		return view, errRestored
	}
	return view, asStepError(err)
}

// takeTurn makes Parts declare a new VM for a member. The delete of the old one comes first, and fences it.
func (g Group[S, T, C]) takeTurn(ctx context.Context, o *kind.Object[S, T], name string, to shape) error {
	_, state := g.Of(o)
	if err := cmp.Or(g.locate(ctx, o), asStepError(state.measureVolumes(ctx, o.Job.Store, o.Project, o.PartID))); err != nil {
		return err
	}
	m := state.member(name)
	m.Revision++
	m.Shape, m.IsChanging, state.Turn = to, true, name
	return nil
}

// locate reads where new VMs find hcpd.
func (g Group[S, T, C]) locate(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := g.Of(o)
	at, siteErr := g.siteOf(ctx, o.Job.Store, state)
	identity, err := hubOf(o.Job).Identity(ctx)
	if err := cmp.Or(siteErr, err); err != nil {
		return err
	}
	state.Site = placement{
		Network:     at.Network,
		IsStatic:    at.network.AllocationRange != "",
		SharesHosts: at.SharesHosts,
		Endpoints:   at.Endpoints,
		ServerKey:   protocol.Fingerprint(identity.Leaf),
	}
	return nil
}

// isDeclared leaves a member's former volume in place.
func (g Group[S, T, C]) isDeclared(o kind.Object[S, T], slot kind.Slot) bool {
	return slices.ContainsFunc(g.Parts(o), func(p kind.Part) bool { return p.Slot == slot })
}

// isInTurn selects the VM and the volume of the member whose turn it is, and the virtual IPs.
func (g Group[S, T, C]) isInTurn(o kind.Object[S, T], slot kind.Slot) bool {
	_, state := g.Of(&o)
	m := state.member(state.Turn)
	isAddress := slices.ContainsFunc(g.VirtualIPs, func(name string) bool { return slot == addressSlot(name) })
	return m != nil && (slot == kind.Slot(m.Name) || slot == m.volumeSlot() || isAddress)
}

// join waits for the member whose turn it is. Without its peers it cannot serve, and must not hold up their replacement.
func (g Group[S, T, C]) join(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := g.Of(o)
	if state.Turn == "" {
		return nil
	}
	view, err := g.publish(ctx, o)
	if err != nil {
		return err
	}
	state.member(state.Turn).IsChanging = false
	if view.Member(state.Turn).IsHeard() && !view.allBut(state.Turn, func(m Member) bool { return m.power() == hcp.PowerRunning }) {
		return nil
	}
	return view.Await(o.Job, state.Turn)
}
