package engine

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// creator accepts every command as a create on the command's cluster.
type creator struct{ Adapter[Overview, struct{}] }

func (creator) Overview(o Overview) Overview { return o }

func (creator) Creates(hcp.Verb) bool { return true }

func (creator) Accept(_ Overview, c hcp.Command, _ time.Time) (Decision[Overview], error) {
	return Decision[Overview]{State: Overview{Exists: true, Cluster: c.Cluster}, Commit: &persistence.Commit{}, Answer: &hcp.Answer{}}, nil
}

// slowStore delivers a message before the result of a commit.
type slowStore struct {
	persistence.Store
	meanwhile func()
}

func (s slowStore) Submit(_ persistence.Commit, done func(error)) {
	s.meanwhile()
	done(nil)
}

// An actor that leaves during its commit abandons the accepted job until the next scan.
func TestAnActorLeavesDuringACommitOnlyIfItLostItsCluster(t *testing.T) {
	for name, c := range map[string]struct {
		msg            any
		isLost, leaves bool
	}{
		"the periodic ownership check":  {msg: Moved{}},
		"a read of its own commit":      {msg: stale{}},
		"a handover of another cluster": {msg: Moved{Now: true, Cluster: "cl_other"}},
		"a handover of its cluster":     {msg: Moved{Now: true, Cluster: "cl_own"}, leaves: true},
		"the check after a takeover":    {msg: Moved{}, isLost: true, leaves: true},
	} {
		t.Run(name, func(t *testing.T) {
			log, isLost := slog.New(slog.DiscardHandler), false
			system := actors.NewSystem(log)
			defer system.Shutdown()
			registry := actors.NewRegistry(system, clock.Real(), actors.Limits{Idle: time.Hour}, func(_ string, self *actors.Self) actors.Behaviour {
				return NewActor[Overview, struct{}](Deps{Clock: clock.Real(), Log: log, Stepped: &sync.Map{},
					Store:     slowStore{meanwhile: func() { isLost = c.isLost; self.Tell(c.msg) }},
					Owns:      func(id hcp.ClusterID) bool { return id == "cl_own" && !isLost },
					MayAct:    func() error { return nil },
					Committed: func([]hcp.Job, bool) {}}, self, creator{})
			})
			answers := make(chan hcp.Answer, 1)
			if err := registry.Tell("vm_1", Ask{hcp.Command{Cluster: "cl_own"}, func(a hcp.Answer) { answers <- a }}); err != nil {
				t.Fatal(err)
			}
			if fault := (<-answers).Fault; c.leaves != (fault != nil) || c.leaves && fault.Reason != hcp.ReasonMoved {
				t.Errorf("the command's error is %+v; should the actor leave: %t", fault, c.leaves)
			}
		})
	}
}

// poller accepts a job whose only step asks to run again after an hour.
type poller struct {
	creator
	submitted chan Work[struct{}]
}

func (poller) Definition(hcp.JobKind) Definition { return nil }

func (p poller) Submit(w Work[struct{}]) { p.submitted <- w }

func (poller) Accept(Overview, hcp.Command, time.Time) (Decision[Overview], error) {
	run := &Run{}
	queue := Queue{Jobs: []hcp.Job{{State: hcp.JobQueued, Steps: []hcp.Step{{}}}}, Running: run}
	return Decision[Overview]{State: Overview{Queue: queue, Exists: true}, Run: run}, nil
}

func (poller) Advance(o Overview, last Run, _ []struct{}, _ time.Time) Decision[Overview] {
	o.Running = &Run{Round: last.Round + 1, After: time.Hour}
	return Decision[Overview]{State: o, Run: o.Running}
}

func TestHastenSkipsOnePause(t *testing.T) {
	log, p := slog.New(slog.DiscardHandler), poller{submitted: make(chan Work[struct{}], 9)}
	system := actors.NewSystem(log)
	defer system.Shutdown()
	var a *Actor[Overview, struct{}]
	registry := actors.NewRegistry(system, clock.Real(), actors.Limits{Idle: time.Hour}, func(_ string, self *actors.Self) actors.Behaviour {
		a = NewActor[Overview, struct{}](Deps{Clock: clock.Real(), Log: log, Stepped: &sync.Map{},
			Owns: func(hcp.ClusterID) bool { return true }, MayAct: func() error { return nil }}, self, p)
		return a
	})
	if err := registry.Tell("vm_1", Ask{Reply: func(hcp.Answer) {}}); err != nil {
		t.Fatal(err)
	}
	first := <-p.submitted
	a.Hasten() // while the step runs
	first.Report(first.Run, nil)
	second := <-p.submitted
	second.Report(second.Run, nil)
	a.Hasten() // during the pause
	third := <-p.submitted
	a.self.Tell(due{id: 3}) // The timer of that pause.
	third.Report(third.Run, nil)
	if err := registry.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if third.Run.Round != 2 || len(p.submitted) > 0 {
		t.Errorf("round %d was followed by %d more; want round 2 to be the last", third.Run.Round, len(p.submitted))
	}
}
