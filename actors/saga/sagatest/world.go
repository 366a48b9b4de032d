package sagatest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// TB is what a World needs of a test; *testing.T and *rapid.T have it.
type TB interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
}

// Ground is what worlds stand on: a store, and a hypervisor seen from both sides.
type Ground struct {
	Store persistence.Store
	// Driver is the driver under test. Its clock is the Steady one of Clock.
	Driver drivers.Driver
	Clock  *Clock
	// Machines is what is on the hypervisor, whatever the driver is told.
	Machines func() ([]Machine, error)
	// Slow makes calls that change something answer with a task that takes d; nil
	// where the hypervisor has no tasks.
	Slow func(d time.Duration) error
	// Lock makes the tasks that take a machine's power fail, as those of a machine that
	// a backup has locked; nil where the hypervisor has no tasks.
	Lock func(on bool) error
	// Act lets somebody act behind HCP's back: "stop", "start" or "delete" a machine.
	Act func(verb, id string) error
	// Settle is how long an unknown create may take to show.
	Settle time.Duration
	// Volumes is what there is of data volumes made for VMs.
	Volumes func() ([]Volume, error)
	// Stranger makes a running machine that HCP knows nothing of. The driver is an
	// Adopter.
	Stranger func() (hcp.Machine, error)

	// Second returns the hypervisor that VMs move to, always the same. Only its hypervisor's fields are used.
	Second func() *Ground

	system *actors.System
	log    *slog.Logger
	next   atomic.Int64
	worlds atomic.Int64
}

// Machine is one machine on the hypervisor.
type Machine struct {
	ID     string
	Host   string
	Marker hcp.VMID
	Power  hcp.Power
	Disks  int
	IsBusy bool
	ISO    string // the artifact in its drive

	Sizes     hcp.Sizes
	Snapshots []string
}

// Prepare makes the ground ready; Close it after the last world.
func (g *Ground) Prepare() {
	g.log = slog.New(slog.DiscardHandler)
	g.system = actors.NewSystem(g.log)
}

// Close ends what Prepare began.
func (g *Ground) Close() { g.system.Shutdown() }

// newID makes ids that sort by age.
func (g *Ground) newID(kind hcp.IDKind) string {
	n := g.next.Add(1)
	var u [16]byte
	for i := range 6 {
		u[5-i], u[15-i] = byte(n>>(8*i)), byte(n>>(8*i))
	}
	u[6], u[8] = 0x70, 0x80
	return hcp.FormatID(kind, u)
}

// World is one run: VMs of one project on one cluster, and the processes of HCP
// that come and go over them. It is used by one goroutine.
type World struct {
	Clock   *Clock
	Cluster hcp.ClusterID
	Project hcp.ProjectID
	Policy  vm.Policy // of the next process
	// OnCall says what becomes of each provider call; nil: all pass.
	OnCall func(Call) Strike
	// OnCommit says what becomes of the n-th commit of a VM, from 1; nil: all pass. It
	// is called in the actor's turn.
	OnCommit func(n int) CommitStrike
	// OnStep is told when an action begins; an error fails the step after it was done.
	OnStep func(Position) *hcp.Error
	// Twice runs every action two times with the same input.
	Twice bool

	ground   *Ground
	t        TB
	kinds    map[hcp.JobKind]saga.Definition
	proc     *process
	stalled  []*process // frozen ones: others have taken over
	node     string
	org      hcp.OrgID
	freezes  hcp.Freezes
	now      position
	late     []lateCall
	calls    int
	commits  int
	restarts int
	vms      []hcp.VMID
	asked    map[hcp.VMID]hcp.VM
	// strangers were there before HCP, as they were then.
	strangers []Machine
	second    *secondCluster // nil until a move is asked for
	cloned    []string       // the VM and volume ID of each disk that a clone has got
	captured  []hcp.ImageID  // whose files were stored
	enforced  *[]string      // the security groups of the last sync
	wasLate   bool           // A call has arrived late.

	mu         sync.Mutex
	trace      []string
	followed   map[hcp.VMID]followed
	mismetered []string
}

// position is the action that runs now.
type position struct {
	vm   hcp.VMID
	kind hcp.JobKind
	step string
	undo bool
}

// Position names an action of a declared step.
type Position struct {
	VM   hcp.VMID
	Kind hcp.JobKind
	Step string
	Undo bool
}

// patience bounds every wait for an actor, in real time.
const patience = 30 * time.Second

// New begins a world with one process of HCP.
func New(t TB, g *Ground, kinds map[hcp.JobKind]saga.Definition) *World {
	t.Helper()
	n := g.worlds.Add(1)
	w := &World{followed: map[hcp.VMID]followed{}, asked: map[hcp.VMID]hcp.VM{}, Clock: g.Clock, ground: g, t: t, Policy: vm.DefaultPolicy(), node: fmt.Sprintf("node-%d", n),
		Cluster: hcp.ClusterID(g.newID(hcp.KindCluster)), Project: hcp.ProjectID(g.newID(hcp.KindProject)), org: hcp.OrgID(g.newID(hcp.KindOrg))}
	w.kinds = w.watched(kinds)
	inc, err := g.Store.Join(context.Background(), persistence.Joining{Node: w.node, Version: "test"})
	w.must(err)
	holder := persistence.Holder{Node: w.node, Incarnation: inc}
	w.register(w.Cluster, holder)
	w.proc = w.spawn(holder, map[hcp.ClusterID]int64{w.Cluster: 1})
	return w
}

func (w *World) register(id hcp.ClusterID, holder persistence.Holder) {
	at := w.Now()
	w.must(w.ground.Store.Commit(context.Background(), persistence.Commit{Actor: clusterRef(id), Holder: holder,
		Cluster:  &hcp.Cluster{ID: id, Name: "c-" + string(id), Driver: "sim", CreatedAt: at, UpdatedAt: at},
		Capacity: []persistence.CapacityLimit{{Cluster: id, Limit: hcp.Sizes{VCPUs: 1 << 20, MemoryMiB: 1 << 30, DiskGiB: 1 << 30}}}}))
}

func clusterRef(id hcp.ClusterID) persistence.ActorRef {
	return persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(id)}
}

func (w *World) must(err error) {
	w.t.Helper()
	if err != nil {
		w.fatalf("%v", err)
	}
}

// fatalf ends the test, with what happened so far.
func (w *World) fatalf(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf(format+"\nwhat happened:\n%s", append(args, w.Trace())...)
}

// Now is the wall clock of HCP.
func (w *World) Now() time.Time { return view{w.Clock, nil, true}.Now() }

// VMs lists the ids of the VMs that were asked for, oldest first.
func (w *World) VMs() []hcp.VMID { return w.vms }

// Calls, Commits and Restarts count over the World.
func (w *World) Calls() int    { return w.calls }
func (w *World) Commits() int  { return w.commits }
func (w *World) Restarts() int { return w.restarts }

func (w *World) note(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.trace = append(w.trace, fmt.Sprintf("%10s ", w.Clock.elapsed().Round(time.Millisecond))+fmt.Sprintf(format, args...))
}

// Note adds a line to the trace.
func (w *World) Note(format string, args ...any) { w.note(format, args...) }

// Trace is what happened, a line each; the oldest of very many are left out.
func (w *World) Trace() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(w.trace[max(len(w.trace)-400, 0):], "\n")
}

// Lines is the whole trace.
func (w *World) Lines() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.trace)
}

func (w *World) commitStrike(c persistence.Commit) CommitStrike {
	w.commits++
	strike := CommitPass
	if w.OnCommit != nil {
		strike = w.OnCommit(w.commits)
	}
	if strike != CommitPass {
		w.note("%s: commit %d [%s]", hcp.VMID(c.Actor.ID).Short(), w.commits, strike)
	}
	return strike
}

// watched wraps every action of every step, so that the world knows what runs.
func (w *World) watched(kinds map[hcp.JobKind]saga.Definition) map[hcp.JobKind]saga.Definition {
	out := make(map[hcp.JobKind]saga.Definition, len(kinds))
	for kind, d := range kinds {
		d.Steps = slices.Clone(d.Steps)
		for i := range d.Steps {
			s := &d.Steps[i]
			s.Do = w.watch(kind, s.Name, false, s.Do)
			if s.Undo != nil {
				s.Undo = w.watch(kind, s.Name, true, s.Undo)
			}
		}
		out[kind] = d
	}
	return out
}

func (w *World) watch(kind hcp.JobKind, step string, undo bool, do saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		w.now = position{in.VM.ID, kind, step, undo}
		var fail *hcp.Error
		if w.OnStep != nil {
			fail = w.OnStep(Position{in.VM.ID, kind, step, undo})
		}
		if w.Twice {
			_ = do(ctx, in)
		}
		res := do(ctx, in)
		if fail != nil && res.Outcome == saga.Done {
			w.note("%s: %s %s fails by the test's wish", in.VM.ID.Short(), kind.Word(), step)
			return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: fail, Change: res.Change}
		}
		return res
	}
}

// errDied is the answer of a process that ended before it answered.
var errDied = errors.New("the process died before it answered")

// Ask sends a command once. Without an answer it is errDied; a refusal is an error.
func (w *World) Ask(c hcp.Command) (hcp.Answer, error) {
	w.t.Helper()
	c.Cluster = w.Cluster
	if c.Key == nil {
		c.Key = w.NewKey(c.Verb)
	}
	c.Call = hcp.Call{RequestID: hcp.RequestID(w.ground.newID(hcp.KindRequest)), Actor: "tester", Action: string(c.Verb), TraceID: "t"}
	if f := w.freezes.Of(w.Cluster, w.Project, hcp.JobKind(c.Verb)); f != nil {
		w.note("%s: asked for %s: %v", c.VM.Short(), c.Verb, f.Refusal())
		return hcp.Answer{}, f.Refusal()
	}
	a, err := w.tell(w.proc, c)
	w.note("%s: asked for %s: %s", c.VM.Short(), c.Verb, toldAs(a, err))
	w.drain(w.proc)
	return a, err
}

func toldAs(a hcp.Answer, err error) string {
	switch {
	case err != nil:
		return err.Error()
	case a.Replayed:
		return string(a.Job) + " (replayed)"
	}
	return string(a.Job)
}

// NewKey makes a key of idempotency, as the API does for a caller without one.
func (w *World) NewKey(verb hcp.Verb) *hcp.IdempotencyKey {
	return &hcp.IdempotencyKey{Principal: "tester", Project: w.Project, Method: "POST", Path: "/" + string(verb),
		Key: w.ground.newID(hcp.KindCommand), Fingerprint: "f"}
}

func (w *World) tell(p *process, c hcp.Command) (hcp.Answer, error) {
	replies := make(chan hcp.Answer, 1)
	if err := p.registry.Tell(string(c.VM), vm.Ask{Command: c, Reply: func(a hcp.Answer) { replies <- a }}); err != nil {
		return hcp.Answer{}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	select {
	case a := <-replies:
		if a.Fault != nil {
			return a, a.Fault.Error()
		}
		return a, nil
	case <-p.dead:
		return hcp.Answer{}, errDied
	case <-ctx.Done():
		w.fatalf("no answer to %s within %s", c.Verb, patience)
	}
	return hcp.Answer{}, nil
}

// Command asks as a client does that wants to know: with one key, again when no
// answer came or the store was in trouble.
func (w *World) Command(c hcp.Command) (hcp.Answer, error) {
	w.t.Helper()
	if c.Key == nil {
		c.Key = w.NewKey(c.Verb)
	}
	for range 20 {
		a, err := w.Ask(c)
		switch {
		case errors.Is(err, errDied):
			w.Restart()
		case hcp.IsCode(err, hcp.CodeUnavailable):
		default:
			return a, err
		}
	}
	w.fatalf("no answer to %s after many tries", c.Verb)
	return hcp.Answer{}, nil
}

// drain waits until the actors of a process have handled what they were told.
func (w *World) drain(p *process) {
	w.t.Helper()
	active := p.registry.Active()
	slices.Sort(active)
	for _, id := range active {
		for w.asksAgain(p, id) {
		}
	}
	p.takeReload()
}

// asksAgain asks an actor something that it answers in its turn. It reports whether
// the answer came before the actor was through: it turns away who waits while it
// cannot store an outcome, and then reads its row anew.
func (w *World) asksAgain(p *process, id string) bool {
	answers := make(chan hcp.Answer, 1)
	barrier := vm.Ask{Command: hcp.Command{Verb: hcp.VerbExplain, VM: hcp.VMID(id)}, Reply: func(a hcp.Answer) { answers <- a }}
	if !p.registry.TellActive(id, barrier) {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	select {
	case a := <-answers:
		return a.Fault != nil && a.Fault.Reason == "store_unavailable"
	case <-p.dead:
	case <-ctx.Done():
		w.fatalf("the actor of %s hangs", id)
	}
	return false
}
