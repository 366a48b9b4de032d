package takeover

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	delay    = 30 * time.Second
	holdDown = 5 * time.Minute
)

func member(name string) Member { return Member{Node: name, Incarnation: int64(name[0])} }

func unavailable(reason string) error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, reason, "the probe failed")
}

// owner drives a State as the provider actor does. Node a is the default owner, then b, then c.
type owner struct {
	t         *testing.T
	state     State
	view      View
	faults    map[string]error
	unreached map[string][]string
	probed    []string // nodes that surveys have probed from
	moves     []Move
}

func newOwner(t *testing.T, self string) *owner {
	o := &owner{t: t, state: New(delay, holdDown), faults: map[string]error{}, unreached: map[string][]string{},
		view: View{Now: time.Hour, Self: self, Ranking: []Member{member("a"), member("b"), member("c")}, IsAllowed: true}}
	if self != "a" {
		o.view.Override = &hcp.OwnerOverride{Node: self, Incarnation: member(self).Incarnation, From: "a"}
	}
	o.state.Claimed(o.view)
	return o
}

func (o *owner) probe(m Member) ([]string, error) {
	o.probed = append(o.probed, m.Node)
	return o.unreached[m.Node], o.faults[m.Node]
}

// run probes and decides once a second.
func (o *owner) run(d time.Duration) {
	for end := o.view.Now + d; o.view.Now < end; o.view.Now += time.Second {
		o.state.Probed(o.view.Now, o.unreached[o.view.Self], o.faults[o.view.Self])
		switch next := o.state.Next(o.view); {
		case next.Survey != nil:
			o.state.Surveyed(o.view, next.Survey.Run(o.probe))
		case next.Move != nil:
			o.moves, o.view.Override = append(o.moves, *next.Move), nil
			if to := next.Move.To; to != o.view.Ranking[0] {
				o.view.Override = &hcp.OwnerOverride{Node: to.Node, Incarnation: to.Incarnation}
			}
			o.state.Committed(o.view)
		}
	}
}

func (o *owner) wantMoves(want ...Move) {
	o.t.Helper()
	if !slices.Equal(o.moves, want) {
		o.t.Fatalf("moves are %v, want %v", o.moves, want)
	}
}

func (o *owner) wantProbes(want ...string) {
	o.t.Helper()
	if !slices.Equal(o.probed, want) {
		o.t.Fatalf("probes came from %v, want %v", o.probed, want)
	}
}

func (o *owner) wantLeaving(want bool) {
	o.t.Helper()
	if got := o.state.IsLeaving(); got != want {
		o.t.Fatalf("IsLeaving is %v, want %v", got, want)
	}
}

// CP12: a cluster stayed with an owner that could not reach it.
func TestFirstNodeThatReachesTheClusterTakesOverAfterTheDelay(t *testing.T) {
	for _, fault := range []error{unavailable("unreachable"), hcp.Errorf(hcp.CodeProviderTimeout, "no_answer", "timed out")} {
		o := newOwner(t, "a")
		o.faults["a"], o.faults["b"] = fault, errors.New("no responders")
		o.run(delay)
		o.wantProbes()
		o.run(time.Hour)
		o.wantProbes("b", "c", "a")
		o.wantMoves(Move{Takeover, "a", member("c")})
		o.wantLeaving(true)
	}
}

func TestNothingMovesWhenAllProbesFail(t *testing.T) {
	o := newOwner(t, "a")
	for _, node := range []string{"a", "b", "c"} {
		o.faults[node] = unavailable("unreachable")
	}
	o.run(3 * delay)
	o.wantProbes("b", "c", "b", "c")
	o.wantMoves()
	o.wantLeaving(false)
}

func TestNothingMovesWhenTheHypervisorReturnsForAllNodes(t *testing.T) {
	o := newOwner(t, "a")
	o.state.Probed(o.view.Now-delay, nil, unavailable("unreachable")) // The owner's next probe still hangs.
	if move := o.state.Surveyed(o.view, o.state.Next(o.view).Survey.Run(o.probe)); move != nil {
		t.Fatalf("the cluster moves: %v", move)
	}
	o.wantProbes("b", "a")
}

func TestShortOutagesDoNotAddUp(t *testing.T) {
	o := newOwner(t, "a")
	for range 10 {
		o.faults["a"] = unavailable("unreachable")
		o.run(delay)
		o.faults["a"] = nil
		o.run(time.Second)
	}
	o.wantProbes()
}

func TestOnlyNetworkFaultsCauseProbesFromOtherNodes(t *testing.T) {
	for _, reason := range []string{"auth_failed", "forbidden", "misconfigured", "not_open", "busy"} {
		o := newOwner(t, "a")
		o.faults["a"] = unavailable(reason)
		o.run(time.Hour)
		o.wantProbes()
	}
}

// A firewall may block the owner after its failed logins, which then looks like a network fault.
func TestRejectedAccountIsRememberedUntilItWorksOrChanges(t *testing.T) {
	for name, repair := range map[string]func(*owner){
		"new credentials":  func(o *owner) { o.state.Reconfigured() },
		"successful probe": func(o *owner) { o.state.Probed(o.view.Now, nil, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t, "a")
			o.faults["a"] = unavailable("auth_failed")
			o.run(time.Second)
			o.faults["a"] = unavailable("unreachable")
			o.run(time.Hour)
			o.wantProbes()
			repair(o)
			o.run(2 * delay)
			o.wantMoves(Move{Takeover, "a", member("b")})
		})
	}
}

// CP12: a rejection that only one node gets, such as an untrusted certificate, blocked the takeover by all others.
func TestRejectedPeerIsSkipped(t *testing.T) {
	o := newOwner(t, "a")
	o.faults["a"], o.faults["b"] = unavailable("unreachable"), unavailable("auth_failed")
	o.run(2 * delay)
	o.wantProbes("b")
	o.run(delay)
	o.wantProbes("b", "c", "a")
	o.wantMoves(Move{Takeover, "a", member("c")})
}

func TestWrongPasswordIsSentTwiceAnHourAtMost(t *testing.T) {
	o := newOwner(t, "a")
	o.view.Ranking = append(o.view.Ranking, member("d"))
	o.faults["a"] = unavailable("unreachable")
	for _, node := range []string{"b", "c", "d"} {
		o.faults[node] = unavailable("auth_failed")
	}
	o.run(time.Hour)
	o.wantProbes("b", "c")
	o.run(time.Hour)
	o.wantProbes("b", "c", "b", "c")
}

// CP12: one rejected probe kept the cluster from ever returning.
func TestFailbackResumesAfterARejection(t *testing.T) {
	for name, resume := range map[string]func(*owner){
		"an hour passes":             func(o *owner) { o.run(time.Hour) },
		"the default owner restarts": func(o *owner) { o.view.Ranking[0].Incarnation++ },
		"the settings are saved":     func(o *owner) { o.state.Reconfigured() },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t, "b")
			o.faults["a"] = unavailable("forbidden")
			o.run(time.Hour / 2)
			o.wantProbes("a")
			o.faults["a"] = nil
			resume(o)
			o.run(holdDown + 2*delay)
			o.wantMoves(Move{Failback, "b", o.view.Ranking[0]})
		})
	}
}

// CP12: the first node that reached any host took over, and the other hosts stayed unreachable.
func TestNodeThatReachesTheMostHostsTakesOver(t *testing.T) {
	for name, c := range map[string]struct {
		unreached []string
		fault     error
		want      string
	}{
		"more hosts":     {unreached: []string{"host-1"}, want: "c"},
		"as many hosts":  {unreached: []string{"host-1", "host-3"}, want: "b"},
		"no host":        {fault: unavailable("unreachable"), want: "b"},
		"rejected login": {fault: unavailable("auth_failed"), want: "b"},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t, "a")
			o.faults["a"], o.faults["c"] = unavailable("unreachable"), c.fault
			o.unreached["b"], o.unreached["c"] = []string{"host-1", "host-2"}, c.unreached
			o.run(2 * delay)
			o.wantMoves(Move{Takeover, "a", member(c.want)})
		})
	}
}

// CP12: a node of an earlier release kept sending requests to the default owner, which refused them.
func TestOverrideEndsWhenAMemberIgnoresIt(t *testing.T) {
	o := newOwner(t, "b")
	o.view.IsAllowed, o.view.HasOldMember, o.view.Steps = false, true, 1
	o.run(time.Second)
	o.wantMoves(Move{Lapsed, "b", member("a")})
}

func TestNoProbesWithoutPeersOrPermission(t *testing.T) {
	for _, change := range []func(*View){func(v *View) { v.IsAllowed = false }, func(v *View) { v.Ranking = v.Ranking[:1] }} {
		o := newOwner(t, "a")
		o.faults["a"] = unavailable("unreachable")
		change(&o.view)
		o.run(time.Hour)
		o.wantProbes()
	}
}

// draining returns an owner that has chosen node b and has a step and an upload in progress.
func draining(t *testing.T) *owner {
	o := newOwner(t, "a")
	o.faults["a"], o.view.Steps, o.view.Calls = unavailable("unreachable"), 1, 1
	o.run(2 * delay)
	o.wantLeaving(true)
	return o
}

func TestTakeoverWaitsForCallsInProgress(t *testing.T) {
	o := draining(t)
	for _, busy := range [][2]int{{1, 0}, {0, 1}} {
		o.view.Steps, o.view.Calls = busy[0], busy[1]
		o.run(time.Hour)
		o.wantMoves()
	}
	o.view.Calls = 0
	o.run(time.Second)
	o.wantMoves(Move{Takeover, "a", member("b")})
}

func TestPendingTakeoverIsAbandoned(t *testing.T) {
	for name, change := range map[string]func(*owner){
		"the owner recovers": func(o *owner) { o.faults["a"] = nil },
		"the successor restarts": func(o *owner) {
			o.view.Ranking[1].Incarnation++
			o.faults["b"], o.faults["c"] = o.faults["a"], o.faults["a"]
		},
		"the settings change":  func(o *owner) { o.state.Reconfigured() },
		"an old release joins": func(o *owner) { o.view.IsAllowed = false },
	} {
		t.Run(name, func(t *testing.T) {
			o := draining(t)
			change(o)
			o.view.Steps, o.view.Calls = 0, 0
			o.run(time.Second)
			o.wantMoves()
			o.wantLeaving(false)
		})
	}
}

func TestSurveyOfAnEarlierOutageIsIgnored(t *testing.T) {
	o := newOwner(t, "a")
	o.faults["a"] = unavailable("unreachable")
	o.state.Probed(o.view.Now-delay, nil, o.faults["a"])
	result := o.state.Next(o.view).Survey.Run(o.probe)
	o.state.Probed(o.view.Now, nil, nil)
	o.state.Probed(o.view.Now, nil, o.faults["a"])
	if move := o.state.Surveyed(o.view, result); move != nil {
		t.Fatalf("the cluster moves: %v", move)
	}
}

func TestOwnerStartsNothingWhileTheOverrideIsCommitted(t *testing.T) {
	o := draining(t)
	o.view.Steps, o.view.Calls = 0, 0
	if o.state.Next(o.view).Move == nil {
		t.Fatal("no move")
	}
	o.state.Probed(o.view.Now, nil, nil)
	o.state.Next(o.view)
	o.wantLeaving(true)
	o.state.Committed(o.view) // The commit was refused.
	o.wantLeaving(false)
}

func TestOwnerResumesWhenItsSuccessorDiesBeforeTheHandover(t *testing.T) {
	o := draining(t)
	o.view.Steps, o.view.Calls = 0, 0
	o.run(time.Second)
	o.view.Ranking = slices.Delete(o.view.Ranking, 1, 2)
	o.run(time.Second)
	o.wantMoves(Move{Takeover, "a", member("b")}, Move{Lapsed, "b", member("a")})
	o.wantLeaving(false)
}

func TestHoldDownDelaysTheNextTakeover(t *testing.T) {
	o := newOwner(t, "b")
	o.faults["a"], o.faults["b"] = unavailable("unreachable"), unavailable("unreachable")
	o.run(holdDown)
	o.wantProbes()
	o.run(2 * time.Second)
	o.wantMoves(Move{Takeover, "b", member("c")})
}

func TestClusterReturnsAfterItsDefaultOwnerWasStableForTheHoldDown(t *testing.T) {
	for name, disturb := range map[string]func(*owner) (undo func()){
		"failed probe": func(o *owner) func() {
			o.faults["a"] = unavailable("unreachable")
			return func() { o.faults["a"] = nil }
		},
		"fewer hosts": func(o *owner) func() {
			o.unreached["a"] = []string{"dead", "host-2"}
			return func() { o.unreached["a"] = []string{"dead"} }
		},
		"default owner is briefly down": func(o *owner) func() {
			all := o.view.Ranking
			o.view.Ranking = all[1:]
			return func() { o.view.Ranking = all }
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t, "b")
			o.unreached["a"], o.unreached["b"] = []string{"dead"}, []string{"dead"}
			for range 5 {
				o.run(holdDown)
				undo := disturb(o)
				o.run(delay)
				undo()
			}
			o.wantMoves()
			o.run(holdDown + delay)
			o.wantMoves(Move{Failback, "b", member("a")})
		})
	}
}

func TestFailbackDoesNotInterruptAnUpload(t *testing.T) {
	o := newOwner(t, "b")
	o.view.Calls = 1
	o.run(time.Hour)
	o.wantLeaving(false)
	o.view.Calls = 0
	o.run(delay)
	o.wantMoves(Move{Failback, "b", member("a")})
}

func TestOverrideEndsWhenItsNodeHasBecomeTheDefaultOwner(t *testing.T) {
	o := newOwner(t, "b")
	o.view.Ranking = o.view.Ranking[1:]
	o.run(time.Hour)
	o.wantMoves(Move{Failback, "b", member("b")})
	o.wantLeaving(false)
}
