package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// several is more than one node over one store, in one process.
type several struct {
	*bundle
	nodes map[string]*Node
	regs  map[string]*cluster.Register
	left  map[string]func()
	// policy applies to nodes added later. By default no lease expires because the machine is slow.
	policy cluster.Policy
}

func newSeveral(t *testing.T, names ...string) *several {
	t.Helper()
	s := &several{bundle: newGround(t), nodes: map[string]*Node{}, regs: map[string]*cluster.Register{}, left: map[string]func(){}}
	s.policy = cluster.Policy{Heartbeat: 5 * time.Second, TTL: 30 * time.Second}
	var err error
	s.bus, err = transport.OpenEmbedded(slog.New(slog.DiscardHandler))
	s.must(err)
	t.Cleanup(s.bus.Close)
	for _, n := range names {
		s.add(n)
	}
	if len(names) > 0 {
		s.begin(names[0])
	}
	return s
}

// begin makes a node the one that is asked, and registers the sim. All nodes must
// know each other then: one that knew itself alone would take a cluster that is not its own.
func (s *several) begin(name string) {
	s.t.Helper()
	s.eventually("all nodes know each other", func() bool {
		for _, reg := range s.regs {
			if len(reg.Nodes()) != len(s.nodes) {
				return false
			}
		}
		return true
	})
	s.router = s.routerOf(s.nodes[name], s.regs[name], slog.New(slog.DiscardHandler))
	s.register()
}

func (s *several) add(name string) {
	s.t.Helper()
	log := slog.New(slog.NewTextHandler(s.t.Output(), nil)).With("node", name)
	wakes, err := transport.NewWakes(s.bus)
	s.must(err)
	reg, err := cluster.NewRegister(cluster.RegisterDeps{Store: s.store, Bus: s.bus, Clock: clock.Real(), Log: log, Node: name,
		Jitter: func(d time.Duration) time.Duration { return d }, Policy: s.policy})
	s.must(err)
	s.nodes[name], s.regs[name] = s.startNode(s.store, reg, wakes, log), reg
	s.must(reg.Join(context.Background()))
	s.left[name] = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := s.nodes[name].Stop(ctx); err != nil {
			s.t.Errorf("stop %s: %v", name, err)
		}
		if err := reg.Leave(ctx); err != nil {
			s.t.Errorf("%s leaves: %v", name, err)
		}
		wakes.Close()
	})
	s.t.Cleanup(s.left[name])
}

// owner is who governs the sim by the store.
func (s *several) owner() string {
	st, err := s.store.LoadCluster(context.Background(), string(s.id))
	s.must(err)
	return st.Holder.Node
}

func (s *several) other(name string) string {
	for n := range s.nodes {
		if n != name {
			return n
		}
	}
	return ""
}

// load starts n creates, which take long on the sim, and returns their jobs.
func (s *several) load(n int) (jobs []hcp.JobID) {
	s.t.Helper()
	s.must(s.sim.Delay(context.Background(), simapi.OpClone, 300*time.Millisecond))
	for i := range n {
		jobs = append(jobs, s.create(fmt.Sprintf("vm-%d", i)).Job)
	}
	return jobs
}

// allSucceed waits for the jobs, and sees that nothing was done twice and that the cluster
// never looked away: creates would have been refused meanwhile.
func (s *several) allSucceed(jobs []hcp.JobID) {
	s.t.Helper()
	for _, id := range jobs {
		if j := s.final(id); j.State != hcp.JobSucceeded {
			s.t.Errorf("%s: %v", stepsOf(j), j.Error)
		}
	}
	if got := len(s.machines()); got != len(jobs) {
		s.t.Errorf("%d machines for %d VMs", got, len(jobs))
	}
	s.balanced()
	outages, _, err := s.store.EventsAfter(context.Background(), persistence.EventFilter{Types: []hcp.EventType{hcp.EventClusterDown}}, 0, 10)
	s.must(err)
	if len(outages) > 0 || !s.reachable() {
		s.t.Errorf("the cluster changed its owner and looked away: %+v", outages)
	}
}

func TestANodeThatStopsHandsItsJobsOver(t *testing.T) {
	s := newSeveral(t, "a", "b")
	owner := s.owner()
	next := s.other(owner)
	s.router = s.routerOf(s.nodes[next], s.regs[next], slog.New(slog.DiscardHandler))
	jobs := s.load(12)
	s.left[owner]()
	jobs = append(jobs, s.create("late").Job)
	s.allSucceed(jobs)
	if got := s.owner(); got != next {
		t.Errorf("%s governs, want %s", got, next)
	}
}

func TestANodeThatComesTakesItsShareFromALivingOne(t *testing.T) {
	s := newSeveral(t, "a")
	// Names until one wins the cluster: which one does is the hash's affair.
	name := "b"
	for i := 0; cluster.Owner(s.id, []string{"a", name}) != name; i++ {
		name = fmt.Sprintf("b%d", i)
	}
	jobs := s.load(12)
	was := s.regs["a"].Self().Incarnation
	s.add(name)
	began := clock.Real()
	from := began.Mono()
	s.eventually("the claim moves", func() bool { return s.owner() == name })
	testenv.CheckSpeed(t, "the hand-over", began.Mono()-from, 5*time.Second)
	if now := s.regs["a"].Self().Incarnation; now != was {
		t.Errorf("the claim moved only after the old owner was evicted: its incarnation was %d and is %d", was, now)
	}
	jobs = append(jobs, s.create("late").Job)
	s.allSucceed(jobs)
}

func TestANodeThatWasTakenOffComesBackAndNothingIsDoneTwice(t *testing.T) {
	s := newSeveral(t)
	s.policy = cluster.Policy{Heartbeat: 200 * time.Millisecond, TTL: 600 * time.Millisecond} // the old lease must expire
	s.add("a")
	s.add("b")
	s.begin("a")
	owner := s.owner()
	jobs := s.load(12)
	was := s.regs[owner].Self().Incarnation
	marked, err := s.store.MarkGone(context.Background(), persistence.Gone{Node: owner, Incarnation: was, Why: persistence.GoneEvicted})
	s.must(err)
	if !marked {
		t.Fatal("it could not be marked")
	}
	s.eventually("it is back as another", func() bool { return s.regs[owner].Self().Incarnation > was })
	jobs = append(jobs, s.create("late").Job)
	s.allSucceed(jobs)
	s.eventually("it may act", func() bool { return s.regs[owner].MayAct() == nil }) // one late renewal suspends it
}

func TestAMessageOnItsWayDoesNotTakeTheClusterFromItsOwner(t *testing.T) {
	// Work that was under way while its cluster moved called an activation on the old
	// node. It waited for the owner's lease, claimed the cluster from it, and the owner
	// never heard: its calls were fenced from then on.
	s := newSeveral(t)
	s.scan = time.Hour
	s.add("n1")
	s.add("n2")
	s.eventually("both know of both", func() bool { return len(s.regs["n1"].Nodes()) == 2 && len(s.regs["n2"].Nodes()) == 2 })
	s.begin("n1")
	ctx := context.Background()
	owner := s.owner()
	before, err := s.store.LoadCluster(ctx, string(s.id))
	s.must(err)
	other := s.nodes[s.other(owner)]
	refused := make(chan *hcp.Error, 1)
	s.must(other.clusters.Tell(string(s.id), provider.Work{VM: "vm_1", Kind: hcp.JobStart,
		Do:      func(context.Context, provider.Session) error { refused <- nil; return nil },
		Refused: func(err *hcp.Error) { refused <- err }}))
	if err := <-refused; err == nil {
		t.Error("a node that does not own the cluster did its work")
	}
	after, err := s.store.LoadCluster(ctx, string(s.id))
	s.must(err)
	if after.Epoch != before.Epoch || after.Holder != before.Holder {
		t.Errorf("the cluster went from %+v at %d to %+v at %d", before.Holder, before.Epoch, after.Holder, after.Epoch)
	}
}
