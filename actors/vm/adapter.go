package vm

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// adapter connects Core and the provider's workers to the engine's actor.
type adapter struct {
	*engine.Actor[State, saga.StepResult]
	deps      *Deps
	self      *actors.Self
	calls     provider.CallLog
	imageCopy seenCopy
	remote    *remote
	slot      *slot
	transfer  atomic.Pointer[transfer] // the last one; it can outlast its remote
	portSync  atomic.Pointer[portSync] // the last one
}

func (a *adapter) Load(ctx context.Context) (State, int64, int64, error) {
	st, err := a.deps.Store.LoadVM(ctx, hcp.VMID(a.self.ID()))
	return State{VM: st.VM, Jobs: st.Jobs, Last: st.Last, Attention: st.Attention}, st.Epoch, st.Seq, err
}

func (*adapter) Overview(st State) engine.Overview {
	return engine.Overview{Queue: st.queue(), Exists: st.exists(), Cluster: st.VM.Cluster}
}

func (a *adapter) Definition(kind hcp.JobKind) engine.Definition { return a.deps.Core.Kinds[kind] }

func (*adapter) Creates(verb hcp.Verb) bool { return begins(verb) }

func (a *adapter) Decide(st State, now time.Time, change func(*engine.Turn) bool) engine.Decision[State] {
	return a.convert(a.deps.Core.decide(st, now, change))
}

func (a *adapter) Accept(st State, cmd hcp.Command, now time.Time) (engine.Decision[State], error) {
	d, err := a.deps.Core.Accept(st, cmd, now)
	return a.convert(d), err
}

func (a *adapter) Advance(st State, run engine.Run, results []saga.StepResult, now time.Time) engine.Decision[State] {
	return a.convert(a.deps.Core.Advance(st, Run(run), results, now))
}

// convert prepares a decision for the engine. Each commit encrypts the user data with the current key.
func (a *adapter) convert(d Decision) engine.Decision[State] {
	if r, can := a.deps.Sealer.(persistence.Renewer); can && d.Commit != nil && len(d.Commit.VM.UserData) > 0 {
		vm := d.Commit.VM
		vm.UserData = r.Renew(vm.UserData, hcp.UserDataContext(vm.ID))
		d.State.VM.UserData = vm.UserData
	}
	out := engine.Decision[State]{State: d.State, Commit: d.Commit, Answer: d.Answer, Run: (*engine.Run)(d.Run), WakeAt: d.WakeAt, Done: d.Done}
	if d.checksLateCalls {
		out.Then = a.checkLateCalls
	}
	return out
}

func (a *adapter) perform(msg any, d Decision) { a.Perform(msg, a.convert(d)) }

func (a *adapter) Handle(msg any, now time.Time) bool {
	core := a.deps.Core
	switch m := msg.(type) {
	case Tend:
		a.perform(msg, core.tend(a.State, m, now))
	case lateReport:
		if m.seq == a.Seq() { // Otherwise the VM has changed meanwhile, and the next check decides.
			a.perform(msg, core.applyLateReport(a.State, m, now))
		}
	case Notice:
		a.perform(msg, core.Observe(a.State, m, now))
	case volumes.Attachments:
		a.perform(msg, core.recordAttachments(a.State, m, now))
	case ClusterUp:
		if m.Cluster == a.State.VM.Cluster && a.State.Running == nil {
			a.perform(msg, core.Hurry(a.State, now))
		}
	default:
		return false
	}
	return true
}

func (a *adapter) Refused(r *persistence.Refusal, d engine.Decision[State], msg any) bool {
	switch _, isObserved := msg.(volumes.Attachments); {
	case isObserved: // A volume was taken or changed meanwhile, and a later inventory scan asks again.
	case a.State.VM.Counterpart != nil && a.State.Running != nil && d.State.VM.Cluster != a.State.VM.Cluster:
		a.perform(msg, a.deps.Core.switchRefused(a.State, r, a.Now()))
	case r.Kind == persistence.RefusedRef && d.State.VM.Ref != nil:
		a.perform(msg, a.deps.Core.RefTaken(a.State, d.State.VM.Ref.ID, a.Now()))
	case r.Kind == persistence.RefusedName && a.State.VM.Name != ownName(a.State.VM):
		a.State = renamed(a.State)
		a.deps.Log.WarnContext(a.About(), "the VM's name was reused while the VM was being deleted", "name", a.State.VM.Name)
		a.Actor.Handle(msg)
	case r.Kind == persistence.RefusedQuota:
		a.perform(msg, a.deps.Core.QuotaFull(a.State, r.Err, a.Now()))
	case r.Kind == persistence.RefusedCapacity && a.State.placesLeft() > 0:
		a.State = a.State.withoutNextPlace() // it is full by now: the same turn tries the one after it
		a.Actor.Handle(msg)
	default:
		return false
	}
	return true
}

// renamed is the state of a VM whose delete gave its name away and then failed,
// when somebody else has the name by now: it comes back under the one it bears on
// its provider, which nobody else can have.
func renamed(st State) State {
	st = st.clone()
	st.VM.Name = ownName(st.VM)
	for i := range st.Jobs {
		st.Jobs[i].VMName = st.VM.Name
	}
	return st
}

// ownName is a name that no other VM can have. An adopted machine bears one on
// its provider that somebody else chose.
func ownName(vm hcp.VM) string {
	if vm.Adoption == nil || vm.Name == hcp.ProviderName(vm.Name, vm.ID) {
		return vm.ProviderName
	}
	return hcp.ProviderName(vm.Name, vm.ID)
}
