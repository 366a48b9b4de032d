package lifecycle

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Deps are what the actors of all kinds share.
type Deps struct {
	Engine      engine.Deps
	Config      engine.Config
	Kinds       kind.Registry
	Children    resource.Submitter
	Sealer      persistence.Sealer
	Syncer      resource.Syncer
	Services    []any
	Freezes     func() hcp.Freezes
	CallTimeout time.Duration // of one call of a step's Do or Undo
	Overdue     *sync.Map     // the IDs of the resources whose observers have stalled
	// InUse gets a hint when an actor of a kind with an observer is activated. It must have room for one.
	InUse chan struct{}
}

// maxCalls bounds the step calls of one kind on one node, so that a back end is not flooded and a slow one delays no other.
const maxCalls = 32

// Activator returns what activates the actors of a kind.
func Activator(deps Deps, k kind.Kind) func(*actors.Self) actors.Behaviour {
	deps.Engine.Kind, deps.Engine.Noun = persistence.ActorResource, k.Noun
	calls := semaphore.NewWeighted(maxCalls)
	return func(self *actors.Self) actors.Behaviour {
		if k.IsObserved() {
			deps.hintInUse()
		}
		a := &adapter{deps: &deps, kind: &k, calls: calls, self: self}
		a.alive, a.stop = context.WithCancel(context.Background())
		a.Actor = engine.NewActor(deps.Engine, self, engine.Adapter[state, result](a))
		return a
	}
}

func (d *Deps) hintInUse() {
	select {
	case d.InUse <- struct{}{}:
	default:
	}
}

type adapter struct {
	*engine.Actor[state, result]
	deps  *Deps
	kind  *kind.Kind
	calls *semaphore.Weighted
	self  *actors.Self
	alive context.Context // ends with the activation
	stop  context.CancelFunc
}

// Stopped also ends the work that is under way. The next activation repeats it.
func (a *adapter) Stopped() {
	a.stop()
	a.Actor.Stopped()
}

func (a *adapter) Load(ctx context.Context) (state, int64, int64, error) {
	st, err := persistence.ResourcesOf(a.deps.Engine.Store).LoadResource(ctx, a.self.ID())
	return state{st.Resource, engine.Queue{Jobs: st.Jobs, Last: st.Last, Attention: st.Attention}}, st.Epoch, st.Seq, err
}

func (a *adapter) Overview(st state) engine.Overview {
	return engine.Overview{Queue: st.Queue, Exists: st.ID != "", Cluster: resource.Shard(a.self.ID())}
}

func (a *adapter) Definition(job hcp.JobKind) engine.Definition { return definitionOf(*a.kind, job) }

func (a *adapter) Creates(verb hcp.Verb) bool {
	return hcp.JobKind(verb) == a.kind.JobKind(resource.Create)
}

func (a *adapter) Decide(st state, now time.Time, change func(*engine.Turn) bool) engine.Decision[state] {
	t := begin(a.deps.Config, *a.kind, st, now)
	return t.decision(change(&t.Turn))
}

func (a *adapter) Accept(st state, cmd hcp.Command, now time.Time) (engine.Decision[state], error) {
	t := begin(a.deps.Config, *a.kind, st, now)
	if err := t.accept(cmd); err != nil {
		return engine.Decision[state]{}, err
	}
	return t.decision(true), nil
}

func (a *adapter) Advance(st state, run engine.Run, results []result, now time.Time) engine.Decision[state] {
	t, r := begin(a.deps.Config, *a.kind, st, now), results[0]
	r.Apply = func(job *hcp.Job) {
		if r.Renew || len(r.Children) > len(job.Children) {
			t.renewDeadline(job, r.Renew)
		}
		job.Children, t.res.Parts = r.Children, r.Parts
		if t.kind.Ops {
			job.Result = new(r.Status)
		} else {
			t.res.Status = r.Status
		}
		if r.Finding != nil {
			t.setConditions(r.Finding.Conditions)
		}
	}
	if job := t.Head(); r.IsOutdated && job != nil && job.ID == run.Job {
		r.Apply(job)
		t.isOutdated = true
		t.EndOutdated(r.Err)
		return t.decision(true)
	}
	return t.decision(t.Advance(run, []engine.Result{r.Result}))
}

func (a *adapter) Explain(m engine.Ask, now time.Time) {
	if !a.deps.Engine.Owns(m.Command.Cluster) {
		m.Reply(a.Moved())
		return
	}
	body, err := json.Marshal(explain(*a.kind, a.State, a.deps.Freezes(), now))
	if err != nil {
		m.Reply(engine.Refuse(err))
		return
	}
	m.Reply(hcp.Answer{Status: http.StatusOK, Body: body, VM: m.Command.VM})
}

func (*adapter) Refused(*persistence.Refusal, engine.Decision[state], any) bool { return false }
