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
