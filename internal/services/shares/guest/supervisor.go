//go:build linux

package guest

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

const (
	// settleFor lets the former gateway cut off its clients before it is fenced, so that they get no errors.
	settleFor = 1500 * time.Millisecond
	// probeEvery is the pause between the probes of a server that works, and probeTimeout bounds each.
	probeEvery, probeTimeout = 2 * time.Second, 5 * time.Second
	// giveUpAfter is how long a server may hang. Its peer may have a better way to Ceph.
	giveUpAfter = time.Minute
	// restFor is how long a member whose server has failed leaves the address to its peer.
	restFor = 15 * time.Second
)

// server is the NFS server. Its start fences the one on the other member.
type server interface {
	start(ctx context.Context, group string, b nfs.Backing) error
	stop(context.Context) error
	probe(context.Context) error
}

type phase int32

const (
	unknown phase = iota // An earlier agent may have left the server running.
	stopped
	starting
	serving
	hanging
	resting
)

// desiredState is what the document and the election ask of the server.
type desiredState struct {
	group                 string
	backing               nfs.Backing
	isActive, hasLostPeer bool
}

// supervisor runs the server while the member is active and has the lease. Only one goroutine calls step.
type supervisor struct {
	clk    clock.Clock
	log    *slog.Logger
	server server
	relay  *relay
	lease  *lease
	state  atomic.Int32
	// hasFailed stays set during the next attempts.
	hasFailed atomic.Bool

	backing nfs.Backing // of the running server
	// heldAt is that of the lease under which the server runs, and goodAt is when the server last started, answered or failed.
	heldAt, goodAt time.Duration
}

func (s *supervisor) phase() phase { return phase(s.state.Load()) }

// keepLease has a goroutine of its own, so that a slow probe delays no renewal.
func (s *supervisor) keepLease(ctx context.Context, want desiredState) {
	hasClients := s.relay.hasClients()
	s.lease.step(ctx, aimOf(s.phase(), want, hasClients), want, hasClients)
}

func aimOf(is phase, want desiredState, hasClients bool) aim {
	switch {
	case is == unknown, is == resting:
		return leave
	case is == stopped && !want.isActive:
		return watch
	case is == stopped && want.hasLostPeer && !hasClients:
		// A member that is cut off from the subnet is active too. No client reaches it, so it fences no idle server either.
		return watch
	}
	return hold
}

var errNoLease = errors.New("the lease cannot be read")

func (s *supervisor) step(ctx context.Context, want desiredState) {
	now, is, lease := s.clk.Mono(), s.phase(), s.lease.standing()
	isOutdated := !want.isActive || want.backing != s.backing || !lease.isHeld || lease.heldAt != s.heldAt
	switch {
	case is == resting:
		if now-s.goodAt >= restFor {
			s.halt(ctx, stopped)
		}
	case is == unknown, is != stopped && isOutdated:
		s.halt(ctx, stopped)
	case is == stopped && !want.isActive:
		s.relay.shut()
	case now-lease.answeredAt >= giveUpAfter: // The probe needs no OSD.
		s.fail(ctx, errNoLease)
	case is == stopped:
		if lease.isHeld && now-lease.heldAt >= settleFor {
			s.backing, s.heldAt, s.goodAt = want.backing, lease.heldAt, now
			s.state.Store(int32(starting))
			if err := s.server.start(ctx, want.group, want.backing); err != nil {
				s.fail(ctx, err)
			}
		}
	case is != serving || now-s.goodAt >= probeEvery:
		s.check(ctx)
	}
}

func (s *supervisor) check(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := s.server.probe(limited)
	switch now, hasServed := s.clk.Mono(), s.phase() != starting; {
	case err == nil:
		s.goodAt = now
		s.state.Store(int32(serving))
		s.hasFailed.Store(false)
		s.relay.open()
	case errors.Is(err, errExport), hasServed && errors.Is(err, syscall.ECONNREFUSED), now-s.goodAt >= giveUpAfter:
		s.fail(ctx, err)
	case hasServed:
		s.state.Store(int32(hanging))
	}
}

func (s *supervisor) fail(ctx context.Context, cause error) {
	s.log.Warn("the NFS server does not work; check that this VM reaches Ceph", "error", cause)
	s.goodAt = s.clk.Mono()
	s.hasFailed.Store(true)
	s.halt(ctx, resting)
}

func (s *supervisor) halt(ctx context.Context, next phase) {
	s.relay.shut()
	if err := s.server.stop(ctx); err != nil { // No client reaches it, and the next start replaces it.
		s.log.Warn("failed to stop the NFS server", "error", err)
	}
	s.state.Store(int32(next))
}
