package sagatest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Seen counts what the proof has done to each action.
type Seen struct {
	Ran, Twice, Died, Struck map[Position]int
	DiedAtCommit             map[Position]int
	Runs                     int
}

func newSeen() *Seen {
	return &Seen{Ran: map[Position]int{}, Twice: map[Position]int{}, Died: map[Position]int{}, Struck: map[Position]int{}, DiedAtCommit: map[Position]int{}}
}

func (s *Seen) add(o *Seen) {
	for into, from := range map[*map[Position]int]map[Position]int{&s.Ran: o.Ran, &s.Twice: o.Twice, &s.Died: o.Died, &s.Struck: o.Struck, &s.DiedAtCommit: o.DiedAtCommit} {
		for p, n := range from {
			(*into)[p] += n
		}
	}
	s.Runs += o.Runs
}

// Missing names every declared action that was not proved: a step that is added
// fails the proof until it is run, run twice, and survives a death in it and a lost
// answer.
func (s *Seen) Missing(kinds map[hcp.JobKind]saga.Definition) (missing []string) {
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		for _, step := range kinds[kind].Steps {
			undos := []bool{false}
			if step.Undo != nil {
				undos = append(undos, true)
			}
			for _, undo := range undos {
				p := Position{Kind: kind, Step: step.Name, Undo: undo}
				for what, n := range map[string]int{"run": s.Ran[p], "run twice": s.Twice[p], "a death in it": s.Died[p],
					"a death between effect and commit": s.DiedAtCommit[p], "a lost answer": s.Struck[p]} {
					if n == 0 {
						missing = append(missing, fmt.Sprintf("%s %s%s: no %s", kind.Word(), map[bool]string{true: "undo:"}[undo], step.Name, what))
					}
				}
			}
		}
	}
	slices.Sort(missing)
	return missing
}

// turn of events at a step.
type twist string

const (
	plain    twist = ""
	fails    twist = "fails"
	cancels  twist = "is cancelled"
	deleted  twist = "is deleted"
	withTask twist = "takes its time"
	runTwice twist = "runs twice"
)

// story is one way to a job with one twist, before anything goes wrong.
type story struct {
	way   Way
	twist twist
	step  string // at which it comes; the first time that step runs
}

func (s story) String() string {
	return strings.TrimSpace(strings.ReplaceAll(fmt.Sprintf("%s %s %s", s.way.Name, s.step, s.twist), "  ", " "))
}

// told is what became of a story.
type told struct {
	end     End
	calls   []Call
	commits int
	trace   string
	wrong   []string

	stepCommit      int   // the first commit after the step of the twist has run
	firstUndoCommit int   // the first commit after an undo has run
	callsBefore     []int // how many calls preceded each commit
}

// wrong is one thing that goes wrong in a story: the n-th call or commit of it.
type wrong struct {
	call    int
	strike  Strike
	commit  int
	commits CommitStrike
}

func (x wrong) String() string {
	if x.strike != Pass {
		return fmt.Sprintf("call %d %s", x.call, x.strike)
	}
	return fmt.Sprintf("%d %s", x.commit, x.commits)
}

// Prove runs every declared step of every kind of job, and every undo, on a ground
// of each way's own: with each call to the provider struck in each way, and with the
// process dying before and after each commit. The end must be the one of the story
// without trouble, or one that Check has nothing against where the provider lied.
// With -short only the plain stories are told.
func Prove(t *testing.T, kinds map[hcp.JobKind]saga.Definition, ground func(*testing.T) *Ground) *Seen {
	return proveWith(t, kinds, ground, func(wrong, told) bool { return true })
}

// proveWith is Prove with only the faults that selects accepts.
func proveWith(t *testing.T, kinds map[hcp.JobKind]saga.Definition, ground func(*testing.T) *Ground, selects func(wrong, told) bool) *Seen {
	seen := newSeen()
	var mu sync.Mutex
	ways := Ways()
	t.Run("ways", func(t *testing.T) {
		for _, way := range ways {
			t.Run(way.Name, func(t *testing.T) {
				t.Parallel()
				p := &prover{t: t, ground: ground, kinds: kinds, seen: newSeen(), selects: selects}
				defer func() {
					mu.Lock()
					defer mu.Unlock()
					seen.add(p.seen)
				}()
				p.prove(way)
			})
		}
	})
	return seen
}

type prover struct {
	t      *testing.T
	ground func(*testing.T) *Ground
	g      *Ground
	kinds  map[hcp.JobKind]saga.Definition
	seen   *Seen

	selects func(wrong, told) bool
}

// prove tells every story of a way.
func (p *prover) prove(way Way) {
	p.vary(story{way: way})
	if testing.Short() {
		return
	}
	p.vary(story{way: way, twist: withTask})
	if way.IsBrief {
		return
	}
	p.vary(story{way: way, twist: runTwice})
	for _, s := range p.kinds[way.Kind].Steps {
		p.vary(story{way, fails, s.Name})
		if way.Kind != hcp.JobDelete && way.Kind != hcp.JobCleanup {
			if way.Kind != hcp.JobSetSecurityGroups { // Only a delete cancels it.
				p.vary(story{way, cancels, s.Name})
			}
			p.vary(story{way, deleted, s.Name})
		}
	}
}

// vary tells a story as it should go, and then with one thing going wrong at a time.
func (p *prover) vary(s story) {
	p.g = p.ground(p.t)
	if s.twist == withTask && p.g.Slow == nil {
		return
	}
	base := p.tell(s, wrong{})
	if len(base.wrong) > 0 {
		p.t.Errorf("%s: %s\n%+v\n%s", s, strings.Join(base.wrong, "; "), base.end, base.trace)
		return
	}
	for _, x := range p.troubles(s, base) {
		if s.isLeftOut(x, base) || !p.selects(x, base) {
			continue
		}
		got := p.tell(s, x)
		switch {
		case len(got.wrong) > 0:
			p.t.Errorf("%s, %s: %s\n%+v\n%s", s, x, strings.Join(got.wrong, "; "), got.end, got.trace)
		case x.mustEndAs(s) && !s.same(got.end, base.end):
			p.t.Errorf("%s, %s: ends\n%+v\nand not\n%+v\n%s", s, x, got.end, base.end, got.trace)
		}
	}
}

// mustEndAs reports whether the story ends as without the trouble: unless the
// provider lies or refuses, or something comes late. A wish to cancel takes effect
// sooner where a call fails, but not where the process dies.
func (x wrong) mustEndAs(s story) bool {
	switch x.strike {
	case Noop, Refused, Late, LateAndDies:
		return false
	case NotSent, ReplyLost:
		return s.twist != cancels && s.twist != deleted
	}
	return true
}

// same compares two ends. Whether a wish to cancel came too late may differ where
// that leaves the VM alike.
func (s story) same(a, b End) bool {
	if (s.twist == cancels || s.twist == deleted) && s.way.Kind != hcp.JobCreate {
		a.Jobs, b.Jobs = "", ""
	}
	if (s.twist == cancels || s.twist == deleted) && s.way.Kind == hcp.JobCreateVolume {
		a.Volumes, b.Volumes = "", "" // there is one where the wish came too late, and Check has compared it
	}
	return a == b
}

// troubles are what goes wrong, one at a time, in a story that went as base did.
func (p *prover) troubles(s story, base told) (all []wrong) {
	strikes := []Strike{DieBefore, DieAfter, NotSent, ReplyLost}
	onMutating := []Strike{SentInVain, Noop, TaskLost, TaskInVain, Late, LateAndDies, Refused}
	commits := []CommitStrike{CommitDieBefore, CommitDieAfter}
	switch s.twist {
	case plain, withTask:
		commits = append(commits, CommitFails, CommitUnknown, CommitUnknownNot)
	case cancels, deleted:
		onMutating = nil
	case runTwice:
		// A migration expects a late detach after a second attempt. This story repeats a step without counting one.
		if s.way.Kind == hcp.JobMigrateVolume {
			onMutating = slices.DeleteFunc(onMutating, func(strike Strike) bool { return strike == Late })
		}
	}
	for i, c := range base.calls {
		if s.twist == fails && !c.Undo {
			continue // as in the plain story up to here
		}
		for _, strike := range strikes {
			all = append(all, wrong{call: i + 1, strike: strike})
		}
		if c.Mutates {
			for _, strike := range onMutating {
				all = append(all, wrong{call: i + 1, strike: strike})
			}
		}
	}
	for n := range base.commits {
		for _, strike := range commits {
			all = append(all, wrong{commit: n + 1, commits: strike})
		}
	}
	return all
}

// tell tells a story once, in a world of its own, with x going wrong in it.
func (p *prover) tell(s story, x wrong) (got told) {
	w := New(p.t, p.g, p.kinds)
	defer w.Close()
	id := s.way.Arrange(w)
	calls, commits := w.calls, w.commits
	last := Position{}
	plain := func(c Position) Position { return Position{Kind: c.Kind, Step: c.Step, Undo: c.Undo} }
	w.OnCall = func(c Call) Strike {
		got.calls = append(got.calls, c)
		if c.N-calls != x.call {
			return Pass
		}
		at := Position{Kind: c.Kind, Step: c.Step, Undo: c.Undo}
		p.seen.Struck[at]++
		if x.strike == DieBefore || x.strike == DieAfter {
			p.seen.Died[at]++
		}
		return x.strike
	}
	w.OnCommit = func(n int) CommitStrike {
		if got.commits++; last.Undo && got.firstUndoCommit == 0 {
			got.firstUndoCommit = got.commits
		}
		got.callsBefore = append(got.callsBefore, len(got.calls))
		if last.Step == s.step && got.stepCommit == 0 {
			got.stepCommit = got.commits
		}
		if n-commits != x.commit {
			return CommitPass
		}
		if x.commits == CommitDieBefore {
			p.seen.DiedAtCommit[last]++
		}
		return x.commits
	}
	turned := false
	key := w.NewKey(hcp.VerbCancel)
	w.OnStep = func(at Position) *hcp.Error {
		last = plain(at)
		if s.twist == fails && s.way.Kind.IsMove() { // The story that runs twice covers its many forward steps.
			w.Twice = at.Undo
		}
		p.seen.Ran[last]++
		if s.twist == runTwice || w.Twice {
			p.seen.Twice[last]++
		}
		if at.Undo || at.Step != s.step || at.Kind != s.way.Kind {
			return nil
		}
		switch s.twist {
		case fails:
			return errPlanted
		case cancels, deleted:
			if !turned {
				turned = w.interrupt(s, id, key)
			}
		}
		return nil
	}
	if s.twist == withTask {
		w.must(p.g.Slow(300 * time.Millisecond))
		defer func() { w.must(p.g.Slow(0)) }()
		if s.way.Kind.IsMove() {
			w.must(p.g.Second().Slow(300 * time.Millisecond))
			defer func() { w.must(p.g.Second().Slow(0)) }()
		}
	}
	// What fails is undone; each undo runs twice as well.
	w.Twice = s.twist == runTwice || s.twist == fails
	s.way.Ask(w, id)
	w.Settle()
	jobs := w.JobsOf(id)
	asked := jobs[len(jobs)-1]
	got.wrong = w.CheckGoal(asked)
	if isUndisturbed := s.step == "" && x == (wrong{}); isUndisturbed && asked.State != hcp.JobSucceeded {
		got.wrong = append(got.wrong, "nothing went wrong, and the job did not succeed: "+Steps(asked))
	}
	// A temporary volume may have come back, or a migrated one may have been detached.
	if late := w.Deliver(); len(late) > 0 && (asked.Kind == hcp.JobRestoreInPlace || asked.Kind == hcp.JobMigrateVolume) {
		w.Pass(time.Minute)
		w.Tend()
	}
	if w.second != nil {
		w.finishMoves()
	}
	w.Rest()
	p.seen.Runs++
	got.end, got.wrong, got.trace = w.EndOf(id), append(got.wrong, w.Check()...), w.Trace()
	return got
}

// interrupt asks, in the middle of a step, for the job's cancel or the VM's delete;
// it reports whether that was heard.
func (w *World) interrupt(s story, id hcp.VMID, key *hcp.IdempotencyKey) bool {
	st, _ := w.VM(id)
	c := hcp.Command{Verb: hcp.VerbCancel, VM: id, Job: st.Jobs[0].ID, Key: key}
	if s.twist == deleted {
		c.Verb = hcp.VerbDelete
	}
	_, err := w.Ask(c)
	if err == errDied {
		panic(died{})
	}
	if hcp.IsCode(err, hcp.CodeUnavailable) { // the caller repeats it
		_, err = w.Ask(c)
	}
	w.must(err)
	return true
}
