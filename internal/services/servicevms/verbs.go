package servicevms

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// The verbs that every group has, and that HCP also starts by itself.
const (
	verbReplace = "replace"
	verbUpgrade = "upgrade"
	verbGrow    = "grow"
	verbRenew   = "renew"
	verbPrune   = "prune"
)

// ReplaceArgs are the arguments of the verb replace.
type ReplaceArgs struct {
	Member    string `json:"member" minLength:"1" maxLength:"16" doc:"The name of a member, such as m2"`
	NewVolume bool   `json:"new_volume,omitempty" doc:"Copy the data from the other members to an empty volume, and then delete the member's old one"`
}

// Usable are the states in which a group accepts verbs: also after an update has failed.
func Usable() []string { return []string{string(hcp.ResourceActive), string(hcp.ResourceError)} }

// Verbs returns those that every group has.
func (g Group[S, T, C]) Verbs() []kind.Verb[S, T] {
	return []kind.Verb[S, T]{{
		Name: verbReplace, Summary: "Give a member a new VM", In: Usable(),
		Args:  ReplaceArgs{Member: "m2"},
		Check: func(o kind.Object[S, T]) error { return g.CheckMember(o, kind.ArgsOf[ReplaceArgs](o).Member) },
		Steps: []kind.Step[S, T]{
			{Name: "choose_member", Do: g.chooseNamed, Undo: g.stay},
			{Name: "stop_member", Do: g.shutDown},
			{Name: "replace_member", Parts: g.isInTurn},
			{Name: "join_member", Do: g.join},
			{Name: "delete_old_volumes", Parts: g.isOldVolume},
		},
	}, {
		Name: verbUpgrade, Summary: "Move the members to the current image now, one at a time", Operator: true,
		Steps: slices.Concat([]kind.Step[S, T]{{Name: "plan_upgrade", Do: g.planUpgrade}}, g.Roll()),
	}, {
		Name: verbGrow, Summary: "Grow the volumes by a quarter now, up to max_storage_gib", In: Usable(),
		Check: g.checkGrowth,
		Steps: g.growTo(func(spec Spec, smallest int) int { return min(smallest+(smallest+3)/4, spec.MaxStorageGiB) }),
	}, {
		Name: verbRenew, Summary: "Renew the certificates that are older than 180 days", In: Usable(), Operator: true,
		Steps: []kind.Step[S, T]{g.Publish()},
	}, {
		Name: verbPrune, Summary: "Delete the VMs and volumes that replaced members have left behind", In: Usable(),
		Steps: g.pruneSteps(),
	}}
}

// checkGrowth refuses a grow that would do nothing.
func (g Group[S, T, C]) checkGrowth(o kind.Object[S, T]) error {
	spec, state := g.Of(&o)
	if slices.ContainsFunc(state.Members, func(m memberState) bool { return m.StorageGiB < spec.MaxStorageGiB }) {
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, "at_storage_limit", "the volumes already have the %d GiB of max_storage_gib", spec.MaxStorageGiB).
		WithHint("raise max_storage_gib first")
}

// CheckMember refuses a name that is no member's.
func (g Group[S, T, C]) CheckMember(o kind.Object[S, T], name string) error {
	if _, state := g.Of(&o); state.member(name) == nil {
		return hcp.InvalidField("/member", "unknown_member", "there is no such member; member_status lists them")
	}
	return nil
}

// chooseNamed returns a member to the proven shape, which also reverts a resize or an upgrade that it has not survived.
func (g Group[S, T, C]) chooseNamed(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := g.Of(o)
	args := kind.ArgsOf[ReplaceArgs](*o)
	view, err := g.Look(ctx, o)
	if err != nil {
		return err
	}
	to, err := g.ShapeOf(ctx, o.Job.Store, state, state.Proven.Image, string(state.Proven.Flavor))
	switch m := view.Member(args.Member); {
	case err != nil:
		return err
	case state.HandingOver == o.Job.ID:
		return g.handOver(ctx, o)
	case m.IsHealthy() && !view.allBut(m.Name, Member.IsHealthy):
		return hcp.Errorf(hcp.CodeConflict, "member_needed", "member %s is needed while another is not healthy", m.Name).
			WithHint("replace that one first")
	case m.Name == view.Leader().Name && len(view.Members) > 1:
		return g.handOver(ctx, o)
	case args.NewVolume && !view.hasCopyBeside(m):
		return hcp.Errorf(hcp.CodeConflict, "last_copy", "member %s may have the only current copy of the data", m.Name).
			WithHint("wait until another member is the primary, or restore a backup")
	}
	return g.takeTurn(ctx, o, view, args, to)
}

// hasCopyBeside reports whether another member takes writes, and so has every commit.
func (v View) hasCopyBeside(m Member) bool { return v.Leader().Name != "" && v.Leader().Name != m.Name }

func (g Group[S, T, C]) planUpgrade(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := g.Of(o)
	to, err := g.ShapeOf(ctx, o.Job.Store, state, "", string(state.Proven.Flavor))
	if err == nil {
		state.Wanted, state.TriedImage = to, to.Image
	}
	return err
}
