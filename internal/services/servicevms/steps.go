package servicevms

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Create returns the steps that end with all members serving.
func (g Group[S, T, C]) Create() []kind.Step[S, T] {
	plan := func(ctx context.Context, o *kind.Object[S, T]) (err error) {
		spec, state := g.Of(o)
		if state.Proven, err = g.ShapeOf(ctx, o.Job.Store, state, "", string(state.Wanted.Flavor)); err != nil {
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
	if err == nil && view.IsAhead() {
		return view, errRestored
	}
	return view, asStepError(err)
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
