//go:build linux

package guest

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// stage is the clock and the Ceph of some gateways.
type stage struct {
	clock.Clock
	t        *testing.T
	now      time.Duration
	gateways []*gateway

	claim   claim
	isFull  bool
	session *gateway // The last start has fenced all others.
	starts  int
}

func (s *stage) Mono() time.Duration { return s.now }

// gateway is a supervisor with its server and its ledger.
type gateway struct {
	supervisor
	stage               *stage
	want                desiredState
	isRunning, isFrozen bool
	answer, ledgerErr   error
}

func (s *stage) add(name string, want desiredState) *gateway {
	g, log := &gateway{stage: s, want: want, isRunning: true}, slog.New(slog.DiscardHandler)
	g.clk, g.log, g.server, g.relay = s, log, g, newRelay(nil)
	g.lease = &lease{clk: s, log: log, ledger: g, holder: name}
	s.gateways = append(s.gateways, g)
	return g
}

func (g *gateway) start(context.Context, string, nfs.Backing) error {
	g.isRunning, g.stage.session = true, g
	g.stage.starts++
	return nil
}

func (g *gateway) stop(context.Context) error {
	g.isRunning = false
	return nil
}

func (g *gateway) probe(context.Context) error {
	if g.stage.session != g {
		return errExport
	}
	return g.answer
}

func (g *gateway) swap(_ context.Context, _ nfs.Backing, next *claim) (claim, error) {
	if s := g.stage; g.ledgerErr == nil && next != nil && next.Version == s.claim.Version && !s.isFull {
		s.claim = *next
		s.claim.Version++
	}
	return g.stage.claim, g.ledgerErr
}

func (*gateway) disconnect() {}

// setClient gives the gateway a client that reconnects at once, or takes it away.
func (g *gateway) setClient(isHeard bool) {
	g.relay.clients = map[*client]struct{}{{cut: func() {}, isHeard: func() bool { return isHeard }}: {}}
}

func (g *gateway) observe() agent.Observation {
	var seen agent.Observation
	seen.IsReady, seen.IsLeader = true, g.want.isActive
	if g.want.hasLostPeer {
		seen.Unreachable = []string{"peer"}
	}
	return qualify(seen, g.phase(), g.hasFailed.Load(), g.lease.standing(), g.stage.now)
}

// expect lets time pass, and checks the phase of each gateway.
func (s *stage) expect(what string, d time.Duration, phases ...phase) {
	s.t.Helper()
	for end := s.now + d; s.now < end; s.now += stepEvery {
		for _, g := range s.gateways {
			if !g.isFrozen {
				g.keepLease(s.t.Context(), g.want)
				g.step(s.t.Context(), g.want)
			}
		}
	}
	for i, want := range phases {
		g, letsIn := s.gateways[i], want == serving || want == hanging
		if g.phase() != want || g.isRunning != (letsIn || want == starting) || g.relay.isOpen != letsIn {
			s.t.Fatalf("%s: gateway %d has phase %d, want %d; running %v, open %v", what, i, g.phase(), want, g.isRunning, g.relay.isOpen)
		}
	}
}

var active, alone = desiredState{isActive: true}, desiredState{isActive: true, hasLostPeer: true}

func TestTheServerRunsOnlyWhereItFencesNoWorkingOne(t *testing.T) {
	s := &stage{t: t}
	g := s.add("m1", desiredState{})
	s.expect("a standby after a restart of the agent", time.Second, stopped)
	g.want = alone
	s.expect("cut off from the subnet", 2*time.Minute, stopped)

	g.setClient(true)
	g.answer = context.DeadlineExceeded
	s.expect("while the former server may have clients", time.Second, stopped)
	s.expect("alone with a client", time.Second, starting)
	g.answer = nil
	s.expect("once the export answers", time.Second, serving)
	g.answer = context.DeadlineExceeded
	s.expect("during a short outage of Ceph", giveUpAfter/2, hanging)
	s.expect("during a long one", giveUpAfter/2+time.Second, resting)
	g.answer = nil
	s.expect("after its rest", restFor+3*time.Second, serving)
	g.answer = errExport
	s.expect("once it is fenced", probeEvery+time.Second, resting)
}

func TestGatewaysThatCannotReachEachOtherDoNotTakeTurns(t *testing.T) {
	s := &stage{t: t}
	first, second := s.add("m1", alone), s.add("m2", alone)
	first.setClient(true)
	second.setClient(true)
	s.expect("with clients on both sides", 10*time.Minute, serving, stopped)
	first.answer = context.DeadlineExceeded
	s.expect("while the MDS is slow", giveUpAfter/2, hanging, stopped)
	first.answer = nil
	first.ledgerErr, second.ledgerErr = context.DeadlineExceeded, context.DeadlineExceeded
	s.expect("while an OSD is down", giveUpAfter/2, serving, stopped)
	if first.observe().IsLeader {
		t.Error("a gateway keeps the address although the other may have taken the lease")
	}
	first.ledgerErr, second.ledgerErr = nil, nil
	s.expect("after that", time.Minute, serving, stopped)
	if s.starts != 1 || !first.observe().IsLeader || second.observe().IsLeader {
		t.Fatalf("%d starts, and the gateways report %+v and %+v", s.starts, first.observe(), second.observe())
	}

	first.setClient(false)
	s.expect("once no client reaches the first", 4*time.Second, stopped, serving)
	first.setClient(true)
	s.expect("when they return", 10*time.Minute, stopped, serving)

	second.isFrozen = true
	s.expect("while the lease of a frozen gateway lasts", leaseFor-renewEvery, stopped)
	s.expect("once it has expired", renewEvery+4*time.Second, serving)
	second.isFrozen = false
	s.expect("when that gateway continues", 10*time.Minute, serving, stopped)

	first.want, second.want = desiredState{}, active
	s.expect("after a handover", 3*time.Second, stopped, serving)
	if s.starts != 4 {
		t.Errorf("%d starts, want 4", s.starts)
	}
}

// Announcing the address for a moment is enough to draw the clients away.
func TestAStandbyTakesNoAddressOnItsOldKnowledgeOfTheLease(t *testing.T) {
	s := &stage{t: t}
	first, second := s.add("m1", active), s.add("m2", desiredState{})
	s.expect("without clients", 2*readIdleEvery+time.Second, serving, stopped)
	first.setClient(true)
	s.expect("with a new client", time.Second, serving, stopped)
	first.want, second.want = alone, alone
	for range 10 {
		if second.observe().IsLeader {
			t.Fatal("the former standby takes the address from a gateway that serves")
		}
		s.expect("in a split pair", stepEvery, serving, stopped)
	}
}

// The probe notices neither.
func TestAGatewayReportsAFullPoolAndUnreachableOSDs(t *testing.T) {
	s := &stage{t: t}
	g := s.add("m1", active)
	expect := func(what string, d time.Duration, want phase, reason string) {
		t.Helper()
		s.expect(what, d, want)
		if got := g.observe().Conditions; len(got) > 0 != (reason != "") || reason != "" && got[0].Reason != reason {
			t.Fatalf("%s: got %v, want %q", what, got, reason)
		}
	}
	expect("without clients", 5*time.Minute, serving, "")
	s.isFull = true
	expect("on a full pool", 5*time.Minute, serving, "writes_stalled")
	if health := (hcp.Condition{Type: g.observe().Conditions[0].Type}).Health(); health != hcp.HealthFailing {
		t.Errorf("a share that takes no writes is %s", health)
	}
	s.isFull = false
	expect("once it has space", renewIdleEvery+time.Second, serving, "")
	g.ledgerErr = context.DeadlineExceeded
	expect("without OSDs", stalledAfter+time.Second, serving, "storage_unavailable")
	expect("after a minute of that", giveUpAfter-stalledAfter, resting, "storage_unavailable")
	g.want = desiredState{}
	expect("as a standby", time.Minute, stopped, "storage_unavailable")
	g.ledgerErr = nil
	expect("once it reaches Ceph", readIdleEvery+time.Second, stopped, "")
	g.want, g.answer = active, context.DeadlineExceeded
	expect("during its next attempt", giveUpAfter/2, starting, "storage_unavailable")
}
