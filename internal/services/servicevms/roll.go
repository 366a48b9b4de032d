package servicevms

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Roll returns the steps that give each member the wanted image and flavor: one at a time, and the leader last.
func (g Group[S, T, C]) Roll() (steps []kind.Step[S, T]) {
	rounds := MaxMembers
	if g.isPair {
		rounds = pairMembers
	}
	for round := 1; round <= rounds; round++ {
		steps = append(steps,
			kind.Step[S, T]{Name: fmt.Sprint("choose_member_", round), Do: g.chooseOutdated, Undo: g.HandOver.Undo},
			kind.Step[S, T]{Name: fmt.Sprint("stop_member_", round), Do: g.shutDown},
			kind.Step[S, T]{Name: fmt.Sprint("replace_member_", round), Parts: g.isInTurn},
			kind.Step[S, T]{Name: fmt.Sprint("join_member_", round), Do: g.join})
	}
	return append(steps, kind.Step[S, T]{Name: "confirm_members", Do: g.confirm})
}

func (g Group[S, T, C]) confirm(ctx context.Context, o *kind.Object[S, T]) (err error) {
	if _, state := g.Of(o); state.Wanted != (Shape{}) {
		if err = g.awaitAll(ctx, o); err == nil {
			state.Proven = state.Wanted
		}
	}
	return err
}

func (g Group[S, T, C]) chooseOutdated(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := g.Of(o)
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
		o.Job.Note = hcp.NoteNotNeeded
		return nil
	case next.Health == Lost:
	case next.Health == Silent && next.power() != hcp.PowerStopped: // It may serve, and a new VM may be cut off too.
		return view.Wait(o.Job, view.trouble(next))
	case isOutOfReach(next.vm):
		return view.Wait(o.Job, "the host of member "+next.Name+" does not answer")
	case !view.allBut(next.Name, Member.IsHealthy):
		return view.Wait(o.Job, "member "+next.Name+" is needed while another is not healthy")
	case next.Name == view.Leader().Name && len(view.Members) > 1:
		return g.handOver(ctx, o)
	}
	return g.takeTurn(ctx, o, view, ReplaceArgs{Member: next.Name}, state.Wanted)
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

// takeTurn makes Parts declare a new VM for a member. The delete of the old one comes first, and fences it. If that is out
// of reach, the new one gets another slot.
func (g Group[S, T, C]) takeTurn(ctx context.Context, o *kind.Object[S, T], v View, args ReplaceArgs, to Shape) error {
	_, state := g.Of(o)
	m := state.member(args.Member)
	present, err := see(ctx, o.Job.Store, o.Project, kind.VM, o.PartID(m.vmSlot()))
	err = asStepError(cmp.Or(err, state.measureVolumes(ctx, o.Job.Store, o.Project, o.PartID)))
	if err := cmp.Or(err, g.locate(ctx, o), v.checkHeardSinceRestore(ctx, o.Job.Store, errRestored.Hint)); err != nil {
		return err
	}
	if err := checkHosts(ctx, o.Job.Store, v.Member(m.Name)); err != nil {
		return err
	}
	next, needs := *m, demand{}
	next.Revision, next.Job, next.Shape, next.IsChanging = m.Revision+1, o.Job.ID, to, true
	if args.NewVolume {
		next.Volume++
		needs[hcp.ResourceStorageGiB] = m.StorageGiB
	}
	var leaving *memberState
	replaced := *m
	if isOutOfReach(present) {
		next.Moves++
		leaving, replaced, err = new(*m), next, v.checkFence(args)
	}
	err = cmp.Or(err, needs.addVM(ctx, o.Job.Store, o.Project, o.PartID, replaced, to))
	if err := cmp.Or(err, needs.check(ctx, o.Job.Store, o.Meta)); err != nil {
		return err
	}
	*m, state.Turn, state.Leaving = next, next.Name, leaving
	return nil
}

// checkHosts refuses to take a healthy member from a host that accepts no new VM, because no other may suit it or have its volume.
func checkHosts(ctx context.Context, store persistence.Store, members ...Member) error {
	for _, m := range members {
		if !m.IsHealthy() {
			continue
		}
		st, err := store.LoadCluster(ctx, string(m.vm.VM.VM.Cluster))
		if err != nil {
			return asStepError(err)
		}
		if st.Cluster.Maintenance || st.Cluster.CordonOf(m.host()) != nil {
			return hcp.Errorf(hcp.CodeConflict, "maintenance", "the host of member %s is in maintenance, and accepts no new VM", m.Name).
				WithHint("try again later, or ask the operator to migrate the member")
		}
	}
	return nil
}

// checkHeardSinceRestore fails if the members may have newer settings than the store. A new VM, which accepts any
// document, would then bring old ones to a newer volume.
func (v View) checkHeardSinceRestore(ctx context.Context, store persistence.Store, hint string) error {
	_, until, err := v.LostChanges(ctx, store)
	if !until.IsZero() {
		return hcp.Errorf(hcp.CodeConflict, errRestored.Reason, "HCP's database was restored, and the members may have newer settings").
			WithHint(hint)
	}
	return asStepError(err)
}

// LostChanges returns the time up to which the group may have had changes that a restored store lacks, or zero. The
// witness has the newest of them, and is zero if no member has reported since the restore.
func (v View) LostChanges(ctx context.Context, store persistence.Store) (witness Member, until time.Time, _ error) {
	resume, err := catalog.LastResume(ctx, store)
	isUnheard := func(m Member) bool { return m.ReportedAt.Before(resume.At) }
	if v.OverruledAt.Before(resume.At) && v.allBut("", isUnheard) {
		until = resume.At
	}
	if witness = v.witness(); witness.Name != "" {
		until = time.UnixMilli(witness.Received)
	}
	return witness, until, err
}

// shutDown lets the member whose turn it is hand over its work. If that fails, the delete cuts the power.
func (g Group[S, T, C]) shutDown(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := g.Of(o)
	if state.Turn == "" {
		o.Job.Note = hcp.NoteNotNeeded
		return nil
	}
	view, err := g.Look(ctx, o)
	m := view.Member(state.Turn)
	if err != nil || m.power() != hcp.PowerRunning || !m.IsHeard() && !m.vm.IsBusy() {
		return err
	}
	job, id := children.Of(o.Job), string(m.vm.VM.VM.ID)
	job.Parts = []resource.Part{{ID: id, Project: o.Project.System()}}
	stop, err := job.Follow(ctx, kind.Child{Slot: m.Name + " stop", Kind: kind.VM, Verb: "stop", Target: id}, id)
	if err == nil && !stop.State.Final() {
		return kind.Pending{Wait: "member " + m.Name + " is shutting down"}
	}
	return err
}

// isInTurn selects the VM and the volume of the member whose turn it is, and the virtual IPs.
func (g Group[S, T, C]) isInTurn(o kind.Object[S, T], slot kind.Slot) bool {
	_, state := g.Of(&o)
	m := state.member(state.Turn)
	return m != nil && (slot == m.vmSlot() || slot == m.volumeSlot() || g.isAddress(slot))
}

// join waits for the member whose turn it is. Without its peers it cannot serve, and must not hold up their replacement.
func (g Group[S, T, C]) join(ctx context.Context, o *kind.Object[S, T]) error {
	_, state := g.Of(o)
	if state.Turn == "" {
		o.Job.Note = hcp.NoteNotNeeded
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
