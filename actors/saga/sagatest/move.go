package sagatest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

// secondCluster is the target of a world's moves. Such a world has one VM.
type secondCluster struct {
	id     hcp.ClusterID
	ground *Ground
	// written has the disks that were copied to it, by provider ID and volume.
	written map[[2]string]bool
	wrong   []string
}

func moveWays() []Way {
	ask := func(verb hcp.Verb) func(*World, hcp.VMID) {
		return func(w *World, id hcp.VMID) { w.expect(w.Command(hcp.Command{Verb: verb, VM: id})) }
	}
	move := func(w *World, id hcp.VMID) { w.expect(w.Command(w.MoveOf(id))) }
	moved := func(arrange func(*World) hcp.VMID) func(*World) hcp.VMID {
		return func(w *World) hcp.VMID {
			id := arrange(w)
			move(w, id)
			w.Settle()
			return id
		}
	}
	stopped := func(w *World) hcp.VMID { return made(w, false) }
	startedByHand := func(w *World) hcp.VMID {
		id := moved(stopped)(w)
		st, _ := w.VM(id)
		w.must(w.ground.Act("start", st.VM.Counterpart.Ref.ID))
		return id
	}
	return []Way{
		{hcp.JobMove, "move", withVolume(false), move, false},
		{hcp.JobMove, "move of a stopped VM", stopped, move, true},
		{hcp.JobConfirmMove, "confirm", moved(withVolume(true)), ask(hcp.VerbConfirmMove), false},
		{hcp.JobRollBackMove, "roll back", moved(withVolume(true)), ask(hcp.VerbRollBackMove), false},
		{hcp.JobReconcileMove, "reconcile a move", startedByHand, ask(hcp.VerbReconcileMove), false},
	}
}

// MoveOf is the command that moves a VM to the second cluster, which it registers first.
func (w *World) MoveOf(id hcp.VMID) hcp.Command {
	if w.second == nil {
		w.second = &secondCluster{id: hcp.ClusterID(w.ground.newID(hcp.KindCluster)), ground: w.ground.Second(), written: map[[2]string]bool{}}
		w.register(w.second.id, w.proc.holder)
		w.proc.epochs[w.second.id] = 1
	}
	to := hcp.Site{Cluster: w.second.id, NICs: []hcp.NIC{{MAC: "02:00:00:00:00:01"}}}
	return hcp.Command{Verb: hcp.VerbMove, VM: id, Move: &hcp.MoveVM{To: to, CopyID: hcp.CopyIDFor(id, to.Cluster)}}
}

func (w *World) clusters() []hcp.ClusterID {
	if w.second == nil {
		return []hcp.ClusterID{w.Cluster}
	}
	return []hcp.ClusterID{w.Cluster, w.second.id}
}

func (w *World) groundOf(cluster hcp.ClusterID) *Ground {
	if cluster == w.Cluster {
		return w.ground
	}
	return w.second.ground
}

// homeCluster is the cluster that the world's VMs are on now.
func (w *World) homeCluster() hcp.ClusterID {
	if w.second == nil {
		return w.Cluster
	}
	st, _ := w.VM(w.vms[0])
	return st.VM.Cluster
}

func (w *World) home() *Ground { return w.groundOf(w.homeCluster()) }

// checkOneRuns follows everything that can start a VM: a call, a task that ends, and a call that arrives late.
func (w *World) checkOneRuns() {
	if w.second == nil {
		return
	}
	runs := func(g *Ground) bool {
		all, err := g.Machines()
		w.must(err)
		return slices.ContainsFunc(all, func(m Machine) bool { return m.Marker == w.vms[0] && m.Power != hcp.PowerStopped })
	}
	if runs(w.second.ground) && runs(w.ground) {
		w.second.wrong = append(w.second.wrong, fmt.Sprintf("both copies run at %s", w.Clock.elapsed()))
	}
}

// finishMoves lets the checks for late calls happen, and reports a counterpart as its cluster's inventory scan does.
func (w *World) finishMoves() {
	w.OnCall, w.OnCommit, w.OnStep, w.Twice = nil, nil, nil, false
	w.Settle()
	for _, pause := range []time.Duration{time.Minute, hcp.LateWindow, time.Minute} {
		w.Wait(pause)
		w.Tend()
	}
	st, _ := w.VM(w.vms[0])
	if c := st.VM.Counterpart; c != nil && c.Ref != nil {
		if o, err := w.groundOf(c.Cluster).Driver.Get(context.Background(), *c.Ref); err == nil && (o.Power != hcp.PowerStopped || !o.Retired) {
			w.expect(w.Command(hcp.Command{Verb: hcp.VerbReconcileMove, VM: st.VM.ID}))
			w.Settle()
		}
	}
}

// checkMove compares the VM's record with the cluster that it is not on, and with what was copied.
func (w *World) checkMove() []string {
	if w.second == nil {
		return nil
	}
	ctx, wrong := context.Background(), slices.Clone(w.second.wrong)
	say := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	st, _ := w.VM(w.vms[0])
	vm, c := st.VM, st.VM.Counterpart
	away := slices.DeleteFunc(w.clusters(), func(id hcp.ClusterID) bool { return id == vm.Cluster })[0]
	machines, err := w.groundOf(away).Machines()
	w.must(err)
	volumes, err := w.groundOf(away).Volumes()
	w.must(err)
	room, err := w.ground.Store.ClusterCapacity(ctx)
	w.must(err)
	needsAttention := slices.ContainsFunc(w.JobsOf(vm.ID), func(j hcp.Job) bool { return j.State == hcp.JobNeedsAttention })
	switch claimed := room[away].Claimed; {
	case c == nil && (len(machines)+len(volumes) > 0 || claimed != hcp.Sizes{}):
		say("no counterpart is recorded, but the other cluster has %+v, %+v and the claim %+v", machines, volumes, claimed)
	case c == nil:
	case claimed != c.Sizes || c.Cluster != away:
		say("the counterpart %+v has the claim %+v", c, claimed)
	case slices.ContainsFunc(machines, func(m Machine) bool { return m.Power != hcp.PowerStopped }):
		say("the counterpart runs")
	case !needsAttention && (!c.IsSource || len(machines) != 1 || len(volumes) != len(vm.Volumes) || vm.Lifecycle == hcp.LifecycleDeleted):
		say("no job needs attention for the counterpart %+v, of which there are %+v and %+v", c, machines, volumes)
	}
	if vm.Lifecycle != hcp.LifecycleActive {
		return wrong
	}
	if o, err := w.home().Driver.Get(ctx, *vm.Ref); err != nil || o.Retired {
		say("the VM is retired or missing: %v", err)
	}
	if vm.Power != vm.Desired.Power && !needsAttention && !w.wasLate {
		say("the VM is %s instead of %s", vm.Power, vm.Desired.Power)
	}
	for _, disk := range append([]hcp.Volume{{ID: drivers.BootDisk}}, vm.Volumes...) {
		if vm.Cluster == w.second.id && !w.second.written[[2]string{vm.Ref.ID, string(disk.ID)}] {
			say("the VM has moved without its disk %q", disk.ID)
		}
	}
	return wrong
}

func (p *process) openRemote(_ context.Context, cluster hcp.ClusterID) (provider.Session, error) {
	return provider.Session{Driver: p.spyOn(cluster), Info: hcp.ClusterInfo{SettleTime: p.w.ground.Settle}}, nil
}

// Copy makes the calls of a copy without any content.
func (p *process) Copy(ctx context.Context, r diskcopy.Request, _ func(int)) (string, error) {
	if err := r.From.ReadDisk(ctx, r.Token, r.FromRef, r.Volume, func(drivers.DiskLayer) error { return nil }); err != nil {
		return "", err
	}
	if r.Store != nil {
		return r.Store(ctx, diskcopy.Stream{})
	}
	return "checksum", r.To.WriteDisk(ctx, r.Token, r.ToRef, r.Volume, drivers.DiskFile{})
}

var (
	_ drivers.DiskReader = (*spy)(nil)
	_ drivers.DiskWriter = (*spy)(nil)
)

func (s *spy) SetRetired(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, isRetired bool) (drivers.Task, error) {
	return s.task(tok, "SetRetired", func() (drivers.Task, error) {
		return optional[drivers.Retirer](s).SetRetired(free(ctx), tok, ref, isRetired)
	})
}

func (s *spy) Hardware(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) (drivers.Hardware, error) {
	return through(s, vm, "Hardware", false, nil, nil, func() (drivers.Hardware, error) {
		return optional[drivers.DiskReader](s).Hardware(ctx, vm, ref)
	})
}

func (s *spy) CheckTarget(ctx context.Context, spec drivers.Spec) (drivers.DiskTarget, error) {
	return through(s, spec.VM, "CheckTarget", false, nil, nil, func() (drivers.DiskTarget, error) {
		return optional[drivers.DiskWriter](s).CheckTarget(ctx, spec)
	})
}

func (s *spy) ReadDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, _ string, _ func(drivers.DiskLayer) error) error {
	return s.transfer(ctx, tok, "ReadDisk", ref, func() {})
}

func (s *spy) WriteDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, _ drivers.DiskFile) error {
	return s.transfer(ctx, tok, "WriteDisk", ref, func() {
		if s.w.now.kind.Restores() {
			s.w.cloned = append(s.w.cloned, string(tok.VM)+volume)
		} else {
			s.w.second.written[[2]string{ref.ID, volume}] = true
		}
	})
}

func (s *spy) transfer(ctx context.Context, tok drivers.Token, op string, ref hcp.ProviderRef, effect func()) error {
	_, err := through(s, tok.VM, op, true, nil, nil, func() (drivers.Observation, error) {
		o, err := s.inner.Get(free(ctx), ref)
		if err == nil && (o.Power != hcp.PowerStopped || !o.Retired && s.w.now.kind.IsMove()) {
			err = hcp.Errorf(hcp.CodeConflict, "not_stopped", "the VM runs or is not retired")
		}
		if err == nil {
			effect()
		}
		return o, err
	})
	return err
}

// isLeftOut thins out the troubles of moves, clones, rebuilds, backups and restores, which have too many steps for
// every combination and reuse actions that other jobs have proved. The plain story covers the steps, and the story whose last reversible step
// fails all their undos.
func (s story) isLeftOut(x wrong, base told) bool {
	lastReversible := "verify"
	switch s.way.Kind {
	case hcp.JobRebuild:
		lastReversible = "stop"
	case hcp.JobBackup:
		lastReversible = "copy"
	}
	switch {
	case !s.way.Kind.IsMove() && !s.way.Kind.CreatesCopy() && !s.way.Kind.Restores() && s.way.Kind != hcp.JobRebuild &&
		s.way.Kind != hcp.JobBackup:
		return false
	case s.way.IsBrief:
		return s.twist != plain || x.strike != Late
	case s.twist == withTask:
		return x.strike != DieAfter || !base.calls[x.call-1].Mutates
	case s.twist == fails && x.commit == base.stepCommit && x.commits == CommitDieBefore:
		return false
	case s.twist != plain && (s.twist != fails || s.step != lastReversible):
		return true
	case x.commits == CommitDieAfter && s.diesBeforeNextCall(x.commit, base):
		return true
	case x.commit > 0:
		return x.commit < base.firstUndoCommit || x.commits != CommitDieBefore && x.commits != CommitDieAfter
	}
	c := base.calls[x.call-1]
	if c.Mutates {
		return !slices.Contains([]Strike{DieAfter, ReplyLost, Noop, Late, Refused}, x.strike)
	}
	isFirst := !slices.ContainsFunc(base.calls[:x.call-1], func(o Call) bool { return o.Step == c.Step && o.Undo == c.Undo })
	return !isFirst || x.strike != DieBefore && x.strike != NotSent
}

// diesBeforeNextCall reports whether another run dies before the call that follows a commit, which leaves the same
// state as dying after the commit. The first commit differs, because it has a response to lose.
func (s story) diesBeforeNextCall(commit int, base told) bool {
	made := base.callsBefore[commit-1]
	isNext := made < len(base.calls) && (commit == len(base.callsBefore) || base.callsBefore[commit] > made)
	return commit > 1 && isNext && (s.twist == plain || base.calls[made].Undo) && !s.isLeftOut(wrong{call: made + 1, strike: DieBefore}, base)
}
