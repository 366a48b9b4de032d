package sagatest_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// TestAnySequenceEndsAsTheModelSays plays random commands, deaths, lost calls, lies,
// failing commits, clock jumps, freezes, frozen processes and hands of others on up
// to three VMs, and compares with the model after each. A failure prints its seed:
//
//	HCP_MODEL_STEPS=1 go test ./actors/saga/sagatest -run AnySequence -rapid.seed=N
//
// HCP_MODEL_STEPS is how many steps it takes at least, in longer runs than those of
// each test run; leave it out for the seed of one of these.
func TestAnySequenceEndsAsTheModelSays(t *testing.T) {
	wanted, length := 1, 40
	if s := os.Getenv("HCP_MODEL_STEPS"); s != "" {
		var err error
		wanted, err = strconv.Atoi(s)
		must(t, err)
		length = 100
	}
	sum := tally{}
	for round := 1; sum.steps < wanted && !t.Failed(); round++ {
		// A ground for each hundred runs: the books of all are looked at in each.
		g := ground(t)
		rapid.Check(t, func(rt *rapid.T) { playAny(rt, g, length, &sum) })
		if wanted > 1 && round%10 == 0 {
			t.Logf("%s", sum)
		}
	}
	t.Logf("%s", sum)
}

// tally counts what was played.
type tally struct {
	runs, steps, jobs, calls, commits, restarts, strikes, orphans int
	ends                                                          map[hcp.JobState]int
}

func (s tally) String() string {
	return fmt.Sprintf("%d runs, %d steps, %d jobs %v, %d provider calls, %d commits, %d restarts, %d strikes, %d orphans of late creates",
		s.runs, s.steps, s.jobs, s.ends, s.calls, s.commits, s.restarts, s.strikes, s.orphans)
}

// op is one random step; every field means something to some kinds only.
type op struct {
	What   string
	VM     int
	N      int
	At     int // which call of the work is struck
	Strike sagatest.Strike
	Commit sagatest.CommitStrike
}

// weights of the kinds of steps.
var weights = []struct {
	n    int
	what string
}{
	{1, "nothing"}, {38, "work"}, {14, "tick"}, {4, "create"}, {3, "start"}, {2, "stop"}, {3, "force"}, {2, "reboot"}, {3, "delete"}, {2, "refresh"},
	{3, "cancel"}, {1, "cancel last"}, {3, "retry"}, {2, "retry-undo"}, {1, "abandon"}, {4, "repeat"}, {3, "kill"}, {2, "restart"},
	{2, "stall"}, {3, "thaw"}, {2, "deliver"}, {3, "sweep"}, {1, "freeze"}, {3, "unfreeze"}, {1, "jump back"}, {1, "jump ahead"},
	{1, "others stop"}, {1, "others start"}, {1, "others delete"}, {1, "scan"}, {1, "slow"}, {1, "quick"}, {1, "break"}, {2, "repair"}, {2, "run"},
}

func genOp() *rapid.Generator[op] {
	var kinds []string
	for _, w := range weights {
		for range w.n {
			kinds = append(kinds, w.what)
		}
	}
	strikes := []sagatest.Strike{sagatest.DieBefore, sagatest.DieAfter, sagatest.NotSent, sagatest.ReplyLost, sagatest.SentInVain,
		sagatest.Noop, sagatest.TaskLost, sagatest.TaskInVain, sagatest.Late, sagatest.LateAndDies, sagatest.Refused}
	commits := []sagatest.CommitStrike{sagatest.CommitDieBefore, sagatest.CommitDieAfter, sagatest.CommitFails, sagatest.CommitUnknown, sagatest.CommitUnknownNot}
	for range len(strikes) {
		strikes = append(strikes, sagatest.Pass)
	}
	slices.Reverse(strikes) // the simplest first: what shrinks passes
	for range 12 * len(commits) {
		commits = append(commits, sagatest.CommitPass)
	}
	slices.Reverse(commits)
	return rapid.Custom(func(t *rapid.T) op {
		return op{What: rapid.SampledFrom(kinds).Draw(t, "what"), VM: rapid.IntRange(0, 2).Draw(t, "vm"), N: rapid.IntRange(0, 3).Draw(t, "n"),
			At: rapid.IntRange(1, 3).Draw(t, "at"), Strike: rapid.SampledFrom(strikes).Draw(t, "strike"), Commit: rapid.SampledFrom(commits).Draw(t, "commit")}
	})
}

// player plays one run.
type player struct {
	rt       *rapid.T
	g        *sagatest.Ground
	w        *sagatest.World
	m        model
	op       op
	count    int // calls within the step
	commits  int
	isFrozen bool
	isBroken bool // the hypervisor refuses to delete
	asked    []asked
	jumped   time.Duration
	strikes  int
	orphans  int
}

// asked is a command that was taken, with its answer.
type asked struct {
	command hcp.Command
	answer  hcp.Answer
}

func playAny(rt *rapid.T, g *sagatest.Ground, length int, sum *tally) {
	ops := rapid.SliceOfN(genOp(), length*3/5, length).Draw(rt, "ops")
	w := sagatest.New(rt, g, steps.Definitions())
	p := &player{rt: rt, g: g, w: w, m: model{w: w}}
	defer p.end()
	w.OnCall, w.OnCommit = p.onCall, p.onCommit
	p.create(op{})
	for _, o := range ops {
		p.op, p.count, p.commits = o, 0, 0
		w.Note("-- %s %d %d", o.What, o.VM, o.N)
		p.step(o)
		sum.steps++
		if problem := p.m.sync(); problem != "" {
			rt.Fatalf("%s\n%s", problem, w.Trace())
		}
		if wrong := w.CheckAlways(); len(wrong) > 0 {
			rt.Fatalf("%v\n%s", wrong, w.Trace())
		}
	}
	p.heal()
	if sum.ends == nil {
		sum.ends = map[hcp.JobState]int{}
	}
	for _, id := range w.VMs() {
		for _, j := range w.JobsOf(id) {
			sum.jobs++
			sum.ends[j.State]++
		}
	}
	sum.runs++
	sum.calls += w.Calls()
	sum.commits += w.Commits()
	sum.restarts += w.Restarts()
	sum.strikes += p.strikes
	sum.orphans += p.orphans
}

// end gives the ground back as it was.
func (p *player) end() {
	p.w.Clock.Jump(-p.jumped)
	if err := p.g.Slow(0); err != nil {
		p.rt.Errorf("%v", err)
	}
	p.w.Close()
}

// harms are strikes after which a job may fail: the provider lied, or refused.
func harms(s sagatest.Strike) bool { return s == sagatest.Noop || s == sagatest.Refused }

func (p *player) onCall(c sagatest.Call) sagatest.Strike {
	p.count++
	if p.isBroken && c.Op == "Delete" {
		p.vm(c.VM).harm(c.Kind)
		return sagatest.Refused
	}
	if p.op.What != "work" && p.op.What != "thaw" || p.count != p.op.At || p.op.Strike == sagatest.Pass {
		return sagatest.Pass
	}
	p.strikes++
	if v := p.vm(c.VM); v != nil && harms(p.op.Strike) {
		v.harm(c.Kind)
	}
	return p.op.Strike
}

func (p *player) onCommit(int) sagatest.CommitStrike {
	if p.commits++; p.commits > 1 {
		return sagatest.CommitPass
	}
	if p.op.Commit != sagatest.CommitPass {
		p.strikes++
	}
	return p.op.Commit
}

func (p *player) vm(id hcp.VMID) *modelVM {
	for _, v := range p.m.vms {
		if v.id == id {
			return v
		}
	}
	return nil
}

// heal ends the trouble: everything comes to its rest, and the books are right. Then
// every VM is deleted, and nothing is left.
func (p *player) heal() {
	w := p.w
	w.Note("-- the trouble ends")
	w.OnCall, w.OnCommit = nil, nil
	p.deliver()
	p.unfreeze()
	for w.Thaw(0) {
	}
	w.Settle()
	w.Sweep() // one comes each half minute, long before the window of late machines is over
	w.Settle()
	p.tooLate()
	w.Pass(3 * time.Hour) // beyond every jump: what was seen counts as older than what will be
	p.rest()
	for i, v := range p.m.vms {
		if l := v.last; l != nil && l.kind == hcp.JobCreate && l.state == hcp.JobNeedsAttention && i%2 == 0 {
			p.command(v, hcp.Command{Verb: hcp.VerbRetryUndo, VM: v.id, Job: l.id}, l)
		}
	}
	p.rest()
	for _, v := range p.m.vms {
		if v.lifecycle != hcp.LifecycleDeleted {
			p.command(v, hcp.Command{Verb: hcp.VerbDelete, VM: v.id}, nil)
		}
	}
	p.rest()
	for _, v := range p.m.vms {
		if v.lifecycle != hcp.LifecycleDeleted {
			p.rt.Fatalf("%s cannot be deleted, it is %s\n%s", v.id.Short(), v.lifecycle, w.Trace())
		}
	}
}

// rest checks the books when nothing is left to do.
func (p *player) rest() {
	p.w.Rest()
	if problem := p.m.sync(); problem != "" {
		p.rt.Fatalf("%s\n%s", problem, p.w.Trace())
	}
	if wrong := p.w.Check(); len(wrong) > 0 {
		p.rt.Fatalf("%v\n%s", wrong, p.w.Trace())
	}
}
